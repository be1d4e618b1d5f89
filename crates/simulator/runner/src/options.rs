//! Options as data, and the parser that reads them.
//!
//! PROBLEM     `splitbrain sim` and a user's own program must take the same options, but a learner
//!             should not have to compile a large library for command lines.
//! IDEA        Each command describes its options in a table. This file reads a command line with
//!             the table, and the command then asks for each value with its type.

use std::fmt::{self, Write as _};
use std::ops::RangeInclusive;
use std::time::Duration;

use splitbrain_core::quantity::{self, Span};
use splitbrain_term::nearest;

use crate::columns::entry;
use crate::error::{Result, bail};

/// An option of a command.
#[derive(Clone, Copy, Debug)]
pub struct Opt {
    /// Its name without the dashes.
    pub name: &'static str,
    /// Its name of one letter.
    pub short: Option<char>,
    /// What its value is called; `None` for a flag.
    pub value: Option<&'static str>,
    /// What it does. An option without help is not shown.
    pub help: &'static str,
    excludes: &'static [&'static str],
    requires: Option<&'static str>,
}

/// A command with its options.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// Its name.
    pub name: &'static str,
    /// What it does.
    pub about: &'static str,
    /// What the words without an option are called, and what they mean.
    pub operand: Option<(&'static str, &'static str)>,
    /// Its options, in groups.
    pub groups: &'static [&'static [Opt]],
}

/// What the user has typed after the name of a command.
#[derive(Clone, Debug)]
pub struct Given {
    usage: &'static Usage,
    values: Vec<(&'static Opt, String)>,
    pub(crate) operands: Vec<String>,
}

/// Reads the value of an option. The error says which values there are.
pub(crate) type Read<T> = fn(&str) -> Result<T, String>;

pub(crate) const JSON: Opt = Opt::flag("json", "Print the verdict as JSON");
pub(crate) const THREADS: Opt =
    Opt::value("threads", "N", "Number of threads (does not affect the verdict)");
pub(crate) const RUNS: Opt = Opt::value("runs", "N", "Number of runs; the same as --seeds 0..N")
    .excluding(&["seeds", "seed"]);
pub(crate) const WORKLOAD: Opt = Opt {
    short: Some('w'),
    ..Opt::value(
        "workload",
        "WORKLOAD",
        "The expected workload; fail if the node implements a different one",
    )
};

impl Opt {
    pub(crate) const fn flag(name: &'static str, help: &'static str) -> Self {
        Self { name, short: None, value: None, help, excludes: &[], requires: None }
    }

    pub(crate) const fn value(name: &'static str, value: &'static str, help: &'static str) -> Self {
        Self { value: Some(value), ..Self::flag(name, help) }
    }

    /// The same option, which cannot be used with these.
    pub(crate) const fn excluding(self, excludes: &'static [&'static str]) -> Self {
        Self { excludes, ..self }
    }

    /// The same option, which can only be used with this one.
    pub(crate) const fn requiring(self, other: &'static str) -> Self {
        Self { requires: Some(other), ..self }
    }
}

impl fmt::Display for Opt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--{}", self.name)?;
        self.value.map_or(Ok(()), |value| write!(f, " <{value}>"))
    }
}

impl Usage {
    /// All its options.
    pub fn options(&self) -> impl Iterator<Item = &'static Opt> + use<> {
        self.groups.iter().copied().flatten()
    }

    /// The option that a word names, and the value if the word contains one.
    pub(crate) fn option<'a>(&self, word: &'a str) -> Option<(&'static Opt, Option<&'a str>)> {
        let (name, value) = word.split_once('=').map_or((word, None), |(a, b)| (a, Some(b)));
        let is_it = |option: &&Opt| {
            name.strip_prefix("--") == Some(option.name)
                || option.short.is_some_and(|short| name.chars().eq(['-', short]))
        };
        Some((self.options().find(is_it)?, value))
    }

    /// Reads the words after the name of the command.
    ///
    /// # Errors
    /// When an option is unknown, lacks its value, or does not fit to another one.
    pub fn read(&'static self, words: &[String]) -> Result<Given> {
        let mut given = Given { usage: self, values: Vec::new(), operands: Vec::new() };
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if word == "--" {
                given.operands.extend(words.by_ref().cloned());
            } else if !word.starts_with('-') {
                given.operands.push(word.clone());
            } else {
                let Some((option, value)) = self.option(word) else {
                    bail!("{}", self.lacks(word))
                };
                let value = match (option.value, value) {
                    (None, None) => "",
                    (None, Some(_)) => bail!("{option} takes no value"),
                    (Some(_), Some(value)) => value,
                    (Some(_), None) => words.next().ok_or(format!("{option} needs a value"))?,
                };
                given.values.push((option, value.into()));
            }
        }
        if let (None, Some(word)) = (self.operand, given.operands.first()) {
            bail!("unexpected argument {word:?}; see --help");
        }
        given.check()?;
        given.expand_runs()?;
        Ok(given)
    }

    fn lacks(&self, word: &str) -> String {
        let typed = word.split('=').next().unwrap_or(word);
        let shown = self.options().filter(|option| !option.help.is_empty());
        match nearest(typed.trim_start_matches('-'), shown.map(|option| option.name)) {
            Some(near) => format!("{} has no option {typed}; did you mean --{near}?", self.name),
            None => format!("{} has no option {typed}; see --help", self.name),
        }
    }

    /// The help of the command, which people type after `program`.
    pub(crate) fn help(&self, program: &str) -> String {
        let Self { name, about, operand, .. } = self;
        let place = operand.map_or_else(String::new, |(name, _)| format!(" {name}"));
        let mut text = format!("{about}.\n\nUsage: {program} {name} [OPTIONS]{place}\n\n");
        if let Some((name, help)) = operand {
            _ = write!(text, "{}", entry(&format!("  {name}"), help));
        }
        for option in self.options().filter(|option| !option.help.is_empty()) {
            text += &entry(&format!("  {option}"), option.help);
        }
        text
    }
}

impl Given {
    fn check(&self) -> Result<()> {
        for (option, _) in &self.values {
            if let Some(other) = option.excludes.iter().find(|other| self.has(other)) {
                bail!("--{} cannot be used with --{other}", option.name);
            }
            if let Some(other) = option.requires.filter(|other| !self.has(other)) {
                bail!("--{} can only be used with --{other}", option.name);
            }
        }
        Ok(())
    }

    /// Rewrites `--runs N` as `--seeds 0..N`, so that commands and baselines see one spelling.
    fn expand_runs(&mut self) -> Result<()> {
        let Some((seeds, _)) = self.usage.option("--seeds") else { return Ok(()) };
        for (option, text) in self.values.iter_mut().filter(|(it, _)| it.name == RUNS.name) {
            let Some(runs @ 1..) = quantity::count(text) else {
                bail!("{}", invalid(option, text, "expected a number above 0, such as 200 or 10k"))
            };
            (*option, *text) = (seeds, format!("0..{runs}"));
        }
        Ok(())
    }

    /// Each use of an option.
    fn uses(&self, name: &str) -> Vec<(&'static Opt, &str)> {
        assert!(self.usage.options().any(|it| it.name == name), "--{name} is in the table");
        let uses = self.values.iter().filter(|(option, _)| option.name == name);
        uses.map(|(option, value)| (*option, value.as_str())).collect()
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        !self.uses(name).is_empty()
    }

    /// All values of an option, as they were typed.
    pub(crate) fn texts(&self, name: &str) -> Vec<String> {
        self.uses(name).into_iter().map(|(_, value)| value.into()).collect()
    }

    /// The last value of an option, as it was typed.
    pub(crate) fn text(&self, name: &str) -> Option<String> {
        self.texts(name).pop()
    }

    /// The last value of an option.
    pub(crate) fn value<T>(&self, name: &str, read: Read<T>) -> Result<Option<T>> {
        self.read(name, read)
    }

    /// The values of an option that takes several, separated by commas.
    pub(crate) fn list<T>(&self, name: &str, read: Read<T>) -> Result<Option<Vec<T>>> {
        let mut list = Vec::new();
        for (option, texts) in self.uses(name) {
            for text in quantity::items(texts) {
                list.push(read(&text).map_err(|why| invalid(option, &text, &why))?);
            }
        }
        Ok(self.has(name).then_some(list))
    }

    /// The last value of an option that takes a number.
    pub(crate) fn number<T>(&self, name: &str, range: RangeInclusive<T>) -> Result<Option<T>>
    where
        T: TryFrom<u64> + PartialOrd + fmt::Display,
    {
        self.read(name, |text| quantity::count_within(text, &range))
    }

    /// The last value of an option that takes a time.
    pub(crate) fn time(&self, name: &str, span: &Span) -> Result<Option<Duration>> {
        self.read(name, |text| span.read(text))
    }

    /// The same in whole milliseconds.
    pub(crate) fn millis(&self, name: &str, span: &Span) -> Result<Option<u64>> {
        Ok(self.time(name, span)?.map(|span| u64::try_from(span.as_millis()).unwrap_or(u64::MAX)))
    }

    fn read<T>(&self, name: &str, read: impl Fn(&str) -> Result<T, String>) -> Result<Option<T>> {
        let Some((option, text)) = self.uses(name).pop() else { return Ok(None) };
        read(text).map(Some).map_err(|why| invalid(option, text, &why).into())
    }

    /// The options with the wanted names, each as one word.
    pub(crate) fn words(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
        let word = |(Opt { name, value: has_value, .. }, value): &(&Opt, String)| match has_value {
            Some(_) => format!("--{name}={value}"),
            None => format!("--{name}"),
        };
        self.values.iter().filter(|(option, _)| is_wanted(option.name)).map(word).collect()
    }

    /// The only word without an option.
    pub(crate) fn operand(&self) -> Result<Option<String>> {
        if let Some(word) = self.operands.get(1) {
            bail!("unexpected argument {word:?}; see --help");
        }
        Ok(self.operands.first().cloned())
    }
}

fn invalid(option: &Opt, text: &str, why: &str) -> String {
    format!("invalid value '{}' for '{option}': {why}", text.escape_debug())
}

#[cfg(test)]
mod tests {
    use super::*;

    const USAGE: Usage = Usage {
        name: "try",
        about: "Try",
        operand: Some(("RUN", "A run")),
        groups: &[
            &[WORKLOAD, JSON],
            &[
                Opt::value("nodes", "N", "Nodes").excluding(&["json"]),
                Opt::flag("torn", "Torn").requiring("nodes"),
            ],
        ],
    };

    fn read(line: &str) -> Result<Given> {
        USAGE.read(&line.split_whitespace().map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn values_follow_a_blank_or_a_sign() {
        let given = read("-w a 7 --nodes=3,4 --nodes 5 --torn -- --json").unwrap();
        assert_eq!(given.text("workload").as_deref(), Some("a"));
        assert_eq!(given.number("nodes", 1..=9), Ok(Some(5)));
        assert_eq!(given.list("nodes", |text| Ok(text.len())), Ok(Some(vec![1, 1, 1])));
        assert!(given.has("torn") && !given.has("json"));
        assert_eq!(given.operands, ["7", "--json"]);
    }

    #[test]
    fn an_error_names_the_option() {
        for (line, why) in [
            ("--node 3", "try has no option --node; did you mean --nodes?"),
            ("--nodes", "--nodes <N> needs a value"),
            ("--json=1", "--json takes no value"),
            ("--json --nodes 1", "--nodes cannot be used with --json"),
            ("--torn", "--torn can only be used with --nodes"),
            ("--nodes 0", "invalid value '0' for '--nodes <N>': expected a number from 1 to 9"),
        ] {
            let error = read(line).and_then(|given| given.number("nodes", 1..=9)).unwrap_err();
            assert_eq!(error.to_string(), why);
        }
    }
}
