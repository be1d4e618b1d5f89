//! Finds the commands that the user docs show, and decides whether one run stands for another.
//!
//! A test rarely types exactly what the manual shows, because the manual has placeholders, the
//! reader's own files and a million seeds. A run therefore counts if it has the same program, the
//! same words before the first option, and at least the same options. Their values may differ.

use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};
use regex_lite::Regex;

pub(crate) const SPLITBRAIN: &str = "splitbrain";

/// In prose, other programs are usually only mentioned.
const INLINE_PROGRAMS: [&str; 2] = [SPLITBRAIN, "cargo"];
/// Shell syntax and plumbing, which no change to splitbrain can break.
const PLUMBING: [&str; 7] = ["cd", "cp", "done", "export", "for", "kill", "printf"];

static WORD: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r#"'[^']*'|"[^"]*"|[^\s()]+"#).expect("the pattern is valid"));

/// A command in a document.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Shown {
    pub(crate) line: usize,
    pub(crate) place: Place,
    pub(crate) command: ShellCommand,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Place {
    /// A `console` block, which its page's job runs.
    Console,
    /// An `sh` block, or a line after a `$` prompt in any other block.
    Block,
    Inline,
    /// A line that splitbrain prints, such as an example in its help.
    Output,
}

/// A program and its arguments, with their quotes.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct ShellCommand(Vec<String>);

/// Lists the commands in a Markdown document.
pub(crate) fn shown(text: &str) -> Vec<Shown> {
    let mut all = Vec::new();
    let mut block = None;

    for (event, range) in Parser::new(text).into_offset_iter() {
        let line = text[..range.start].matches('\n').count() + 1;
        match event {
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => {
                block = Some((line + 1, language, String::new()));
            }
            Event::Text(piece) => block.iter_mut().for_each(|(_, _, code)| code.push_str(&piece)),
            Event::End(TagEnd::CodeBlock) => {
                if let Some((line, language, code)) = block.take() {
                    all.extend(in_block(line, &language, &code));
                }
            }
            Event::Code(code) => {
                let commands = ShellCommand::split(&code).into_iter().filter(|command| {
                    INLINE_PROGRAMS.contains(&command.program()) && command.0.len() > 1
                });
                all.extend(commands.map(|command| Shown { line, place: Place::Inline, command }));
            }
            _ => {}
        }
    }
    all
}

/// Joins each line that ends with a backslash to the next, and numbers the results from `first`.
pub(crate) fn logical_lines(first: usize, code: &str) -> Vec<(usize, String)> {
    let mut lines: Vec<(usize, String)> = Vec::new();
    for (number, text) in (first..).zip(code.lines()) {
        match lines.last_mut().filter(|(_, last)| last.ends_with('\\')) {
            Some((_, last)) => last.replace_range(last.len() - 1.., text),
            None => lines.push((number, text.to_owned())),
        }
    }
    lines
}

fn in_block(first_line: usize, language: &str, code: &str) -> Vec<Shown> {
    let mut all = Vec::new();
    for (line, text) in logical_lines(first_line, code) {
        let text = text.trim_start();
        let (place, typed) = match (language, text.strip_prefix("$ ")) {
            ("console", Some(typed)) => (Place::Console, typed),
            (_, Some(typed)) => (Place::Block, typed),
            ("sh" | "bash" | "shell", None) => (Place::Block, text),
            // Two spaces separate an example from its description.
            ("text", None) if text.starts_with("splitbrain ") => {
                (Place::Output, text.split_once("  ").map_or(text, |(example, _)| example))
            }
            _ => continue,
        };
        let commands = ShellCommand::split(typed).into_iter();
        all.extend(commands.map(|command| Shown { line, place, command }));
    }
    all
}

impl ShellCommand {
    /// Splits a line of shell code into its commands, without comments, redirections and plumbing.
    pub(crate) fn split(line: &str) -> Vec<Self> {
        let words = WORD.find_iter(line).map(|word| word.as_str().to_owned());
        let words = Vec::from_iter(words.take_while(|word| word != "#" && word != ">"));
        let commands = words.split(|word| word == "&&" || word == "|");
        let commands = commands.filter(|words| !words.is_empty()).map(|words| Self(words.into()));
        commands.filter(|command| !PLUMBING.contains(&command.program())).collect()
    }

    pub(crate) fn program(&self) -> &str {
        &self.0[0]
    }

    /// Whether running this command also tests `shown`.
    pub(crate) fn covers(&self, shown: &Self) -> bool {
        let options = self.options();
        self.subject().starts_with(&shown.subject())
            && shown.options().iter().all(|option| options.contains(option))
    }

    /// The names of its options.
    pub(crate) fn options(&self) -> Vec<&str> {
        let options = self.own_words().filter(|word| word.starts_with('-'));
        options.map(|option| option.split_once('=').map_or(option, |(name, _)| name)).collect()
    }

    /// The arguments that a parser can check: all but the placeholders and their options.
    pub(crate) fn literal_arguments(&self) -> Vec<&str> {
        let mut arguments: Vec<&str> = Vec::new();
        for word in self.own_words().skip(1) {
            if is_placeholder(word) {
                arguments.pop_if(|last| last.starts_with('-'));
            } else {
                arguments.push(word.trim_matches(['\'', '"']));
            }
        }
        arguments
    }

    /// The words before the first option, except for those that each reader chooses.
    fn subject(&self) -> Vec<&str> {
        let is_chosen = |word: &&str| {
            let is_number = word.starts_with(|first: char| first.is_ascii_digit());
            let is_address = word.starts_with('.') || word.contains("://");
            is_placeholder(word) || is_number || is_address || word.starts_with('"')
        };
        let words = self.own_words().take_while(|word| !word.starts_with('-'));
        let words = words.map(|word| if word.ends_with(".toml") { "system.toml" } else { word });
        words.filter(|word| !is_chosen(word)).collect()
    }

    /// Leaves out the command that splitbrain is asked to run, which follows `--`.
    fn own_words(&self) -> impl Iterator<Item = &str> {
        let is_splitbrain = self.program() == SPLITBRAIN;
        self.0.iter().map(String::as_str).take_while(move |word| !is_splitbrain || *word != "--")
    }
}

impl std::fmt::Display for ShellCommand {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.0.join(" "))
    }
}

/// Matches `NAME`, `analyses/NAME`, `...` and `[OPTIONS]`, but not an ID such as `SET-LOST`.
fn is_placeholder(word: &str) -> bool {
    let is_capitals = |part: &str| !part.is_empty() && part.bytes().all(|c| c.is_ascii_uppercase());
    word.split('/').any(is_capitals) || word.contains("...") || word.starts_with(['[', '<'])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(line: &str) -> ShellCommand {
        ShellCommand::split(line).remove(0)
    }

    #[test]
    fn finds_commands_in_prose_and_in_each_kind_of_block() {
        let text = "Run `splitbrain view a | less`, not `npm ci` or `splitbrain`.\n\n\
                    ```sh\ncargo new a && cd a  # b && c\n(cd a && oha \\\n  -q 'x | y') > z\n```\n\
                    ```console\n$ splitbrain list\nsplitbrain 1\n```\n\
                    ```text\n$ nc a\n  splitbrain demo   a demo\nother\n```\n";
        let found = shown(text).into_iter();
        let found = found.map(|it| format!("{} {:?} {}", it.line, it.place, it.command));
        let expected = [
            "1 Inline splitbrain view a",
            "4 Block cargo new a",
            "5 Block oha -q 'x | y'",
            "9 Console splitbrain list",
            "13 Block nc a",
            "14 Output splitbrain demo",
        ];
        assert_eq!(Vec::from_iter(found), expected);
    }

    #[test]
    fn a_run_needs_the_same_subject_and_options() {
        let covers = |run: &str, shown: &str| command(run).covers(&command(shown));
        assert!(covers("splitbrain sim a.toml --for=1 --json", "splitbrain sim b.toml --for 10m"));
        assert!(covers("splitbrain replay latest", "splitbrain replay N"));
        assert!(covers("splitbrain init --record -- a", "splitbrain init --record -- b -c"));
        assert!(!covers("splitbrain check", "splitbrain check benchmark"));
        assert!(!covers("splitbrain report", "splitbrain report --export ../store"));
        assert!(!covers("splitbrain test", "cargo test"));
        assert!(!covers("cargo run -- explore", "cargo run -- explore --crashes 1"));
    }

    #[test]
    fn a_placeholder_takes_its_option_with_it() {
        let command = command("splitbrain convert RUN --to FORMAT -o 'a b' -- c");
        assert_eq!(command.literal_arguments(), ["convert", "-o", "a b"]);
    }
}
