//! The first traceback that a node writes to stderr.
//!
//! PROBLEM     If one thread dies, the process lives on, and the judge sees only the consequences.
//!             The cause is somewhere in a log that may have millions of lines.
//! IDEA        Each language has a line that only its tracebacks contain: the *anchor*. The lines
//!             around the first anchor are kept. The error and its place are looked up in them
//!             after the run, because other threads may write in between.
//! CAVEATS     A traceback that a program logs on purpose looks the same. So a traceback never
//!             changes a verdict.

use std::collections::VecDeque;

use serde::Serialize;

use super::last_words::names_error;
use crate::protocol::shown;

/// The number of lines that are kept before the anchor, and after it.
const BEFORE: usize = 12;
const AFTER: usize = 400;
/// The number of lines of [`Traceback::text`].
const TEXT_LINES: usize = 60;
/// Parts of frames that belong to a runtime or a library, and not to the program.
const FOREIGN: [&str; 16] = [
    "/lib/python",
    "<frozen ",
    "node:",
    "node_modules/",
    "(<anonymous>)",
    "at java.",
    "at jdk.",
    "at System.",
    "/src/runtime/",
    "\truntime/",
    "/pkg/mod/",
    "/lib/ruby/",
    "<internal:",
    "/rustc/",
    "/.cargo/",
    "[C]:",
];

/// A traceback of a node. All texts are escaped.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Traceback {
    /// The name of the node.
    pub node: String,
    /// The number of the line in the node's stderr at which it begins, counted from 1.
    pub line: u64,
    /// The error, such as `KeyError: 'n1'`.
    pub error: String,
    /// The innermost frame of the program's own code, without the folders of its file.
    pub place: Option<String>,
    /// Its lines. Of a long one, only the first and the last ones.
    pub text: Vec<String>,
}

/// Looks for the first traceback in the lines of a node.
#[derive(Debug, Default)]
pub(crate) struct FirstTraceback {
    lines: VecDeque<String>,
    /// The number of earlier lines, which are not kept.
    dropped: u64,
    /// The position of the anchor in `lines`, and its language.
    anchor: Option<(usize, Language)>,
    /// Whether the process that wrote it has ended.
    is_sealed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Language {
    Python,
    Rust,
    Go,
    Ruby,
    /// The error, and then indented frames: JavaScript, Java, C#, Lua.
    ErrorFirst,
}

/// The parts of a traceback, as positions in the kept lines.
struct Parts {
    first: usize,
    last: usize,
    error: String,
    place: Option<usize>,
}

impl Traceback {
    /// The first traceback in the log of a node.
    pub fn first_in(node: &str, log: &str) -> Option<Self> {
        let mut first = FirstTraceback::default();
        log.lines().for_each(|line| first.hear(line));
        first.get(node)
    }
}

impl FirstTraceback {
    /// Handles the next line.
    pub(crate) fn hear(&mut self, line: &str) {
        if self.is_sealed || self.lines.len() > BEFORE + AFTER {
            return;
        }
        let line = without_colours(line.trim_end());
        if self.anchor.is_none() {
            if self.lines.len() > BEFORE {
                self.lines.pop_front();
                self.dropped += 1;
            }
            self.anchor = language(&line).map(|language| (self.lines.len(), language));
        }
        self.lines.push_back(line);
    }

    /// Notes the end of a process. The lines of the next one are no part of its traceback.
    pub(crate) fn restart(&mut self) {
        self.is_sealed = self.is_found();
    }

    pub(crate) const fn is_found(&self) -> bool {
        self.anchor.is_some()
    }

    /// The traceback, if there is one.
    pub(crate) fn get(&self, node: &str) -> Option<Traceback> {
        let (anchor, language) = self.anchor?;
        let lines: Vec<&str> = self.lines.iter().map(String::as_str).collect();
        let Parts { first, last, error, place } = match language {
            Language::Python => python(&lines, anchor),
            Language::Rust => rust(&lines, anchor),
            Language::Go => go(&lines, anchor),
            Language::Ruby => ruby(&lines, anchor),
            Language::ErrorFirst => error_first(&lines, anchor),
        };
        let escaped = |line: &str| shown(line.replace('\t', "  ").as_bytes());
        let mut text: Vec<String> = lines[first..=last].iter().map(|line| escaped(line)).collect();
        if text.len() > TEXT_LINES {
            text.splice(TEXT_LINES / 2..=text.len() - TEXT_LINES / 2, ["…".into()]);
        }
        Some(Traceback {
            node: node.into(),
            line: self.dropped + first as u64 + 1,
            error: escaped(error.trim()),
            place: place.map(|at| escaped(&brief(lines[at]))),
            text,
        })
    }
}

/// The language of which this line is the anchor.
fn language(line: &str) -> Option<Language> {
    if line.ends_with("Traceback (most recent call last):") {
        Some(Language::Python)
    } else if line.contains("thread '") && line.contains(" panicked at ") {
        Some(Language::Rust)
    } else if line.contains("goroutine ") && line.contains(" [running") && line.ends_with("]:") {
        Some(Language::Go)
    } else if is_ruby_frame(line) {
        Some(Language::Ruby)
    } else {
        (is_at_frame(line) || line == "stack traceback:").then_some(Language::ErrorFirst)
    }
}

/// Python names the frames from the outside in, and then the error.
fn python(lines: &[&str], anchor: usize) -> Parts {
    // The members of a group of exceptions are drawn in a box.
    let unboxed = |at: usize| lines[at].trim_start().strip_prefix("| ").unwrap_or(lines[at]);
    let name = |at: usize| unboxed(at).split(':').next().unwrap_or_default();
    let is_name = |at: &usize| {
        let is_word = name(*at).chars().all(|c| c.is_alphanumeric() || "_.<>".contains(c));
        let is_type = name(*at).contains('.') || name(*at).starts_with(char::is_uppercase);
        is_word && is_type && name(*at).contains(char::is_lowercase)
    };
    let is_frame = |at: &usize| unboxed(*at).trim_start().starts_with("File \"");
    // A line of another thread may look like an error. The real one follows the last frame.
    let is_end = |at: &usize| language(lines[*at]).is_some() && !lines[*at].contains("| ");
    // Threads that fail together mix their tracebacks, so the next one may begin before the error.
    let first = (anchor + 1..lines.len()).find(|at| is_name(at) && !is_end(at)).unwrap_or(anchor);
    let end = (first + 1..lines.len()).find(is_end).unwrap_or(lines.len());
    let names = (anchor + 1..end).filter(is_name).filter(|at| !name(*at).ends_with("Group"));
    let error = names.clone().take(4).find(|at| names_error(name(*at)));
    let error = error.or_else(|| names.clone().next());
    let last = error.or_else(|| (anchor..end).rfind(is_frame)).unwrap_or(anchor);
    Parts {
        first: anchor,
        last,
        error: unboxed(error.unwrap_or(anchor)).into(),
        place: own_frame(lines, (anchor..=last).rev().filter(is_frame)),
    }
}

/// Rust names the place in the anchor, and the message in the next line.
fn rust(lines: &[&str], anchor: usize) -> Parts {
    let message = lines.get(anchor + 1).filter(|_| lines[anchor].ends_with(':'));
    let is_more = |line: &str| is_indented(line) || line == "stack backtrace:";
    Parts {
        first: anchor,
        last: last_of(lines, anchor + usize::from(message.is_some()), is_more),
        error: (*message.unwrap_or(&lines[anchor])).into(),
        place: message.map(|_| anchor),
    }
}

/// Go has two lines for each frame. The error is above them, or in front of the anchor.
fn go(lines: &[&str], anchor: usize) -> Parts {
    let before = lines[anchor].split("goroutine ").next().unwrap_or_default();
    let near = (anchor.saturating_sub(4)..anchor).rev().filter(|at| !lines[*at].is_empty());
    let is_panic = |at: &usize| lines[*at].contains("panic") || lines[*at].contains("fatal error");
    let first = near.clone().find(is_panic).or_else(|| near.clone().next());
    let first = first.filter(|_| !before.contains(char::is_alphabetic)).unwrap_or(anchor);
    let is_file = |at: &usize| lines.get(*at).is_some_and(|line| line.starts_with('\t'));
    let files = (anchor + 2..).step_by(2).take_while(is_file);
    // If the program has recovered, the frames of its handler are above the call of `panic`.
    let panic = files.clone().find(|at| lines[at - 1].starts_with("panic(")).unwrap_or(anchor);
    Parts {
        first,
        last: files.clone().last().unwrap_or(anchor),
        error: lines[first].into(),
        place: own_frame(lines, files.filter(|at| *at > panic)),
    }
}

/// Ruby writes the error behind the first frame. A program that logs one writes it above.
fn ruby(lines: &[&str], anchor: usize) -> Parts {
    let is_more = |line: &str| is_ruby_frame(line) || is_indented(line) || line.is_empty();
    let frames = (anchor..=last_of(lines, anchor, is_more)).filter(|at| is_ruby_frame(lines[*at]));
    let (first, error) = match lines[anchor].split_once("': ") {
        Some((_, error)) => (anchor, error),
        None => (error_above(lines, anchor), lines[error_above(lines, anchor)]),
    };
    let last = frames.clone().next_back().unwrap_or(anchor);
    Parts { first, last, error: error.into(), place: own_frame(lines, frames) }
}

fn error_first(lines: &[&str], anchor: usize) -> Parts {
    let first = error_above(lines, anchor);
    let last = last_of(lines, anchor, |line| is_indented(line) || line.starts_with("Caused by: "));
    // Java wraps errors in others. The last cause is the one that began it.
    let cause = (anchor..=last).rfind(|at| lines[*at].starts_with("Caused by: "));
    let frames = (cause.unwrap_or(anchor)..=last).filter(|at| is_indented(lines[*at]));
    let error = lines[cause.unwrap_or(first)].trim_start_matches("Caused by: ").into();
    Parts { first, last, error, place: own_frame(lines, frames) }
}

/// The line with the error above the first frame. A message may have several lines, and then only
/// the first one has the name of the error.
fn error_above(lines: &[&str], frame: usize) -> usize {
    let mut above = (0..frame).rev().filter(|at| !lines[*at].is_empty());
    let named = above.clone().take(6).find(|at| names_error(lines[*at]));
    named.or_else(|| above.next()).unwrap_or(frame)
}

/// The last line of the run of lines after `from` that belong to the traceback.
fn last_of(lines: &[&str], from: usize, belongs: impl Fn(&str) -> bool) -> usize {
    from + lines[from + 1..].iter().take_while(|line| belongs(line)).count()
}

/// The first of these frames that is in the program's own code, or else the first.
fn own_frame(lines: &[&str], mut frames: impl Iterator<Item = usize> + Clone) -> Option<usize> {
    let is_own = |at: &usize| !FOREIGN.iter().any(|part| lines[*at].contains(part));
    frames.clone().find(is_own).or_else(|| frames.next())
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// Whether the line is like `  at take (node.js:4:9)`, and not like `  at 12:30:05`.
fn is_at_frame(line: &str) -> bool {
    let Some(frame) = line.trim_start().strip_prefix("at ") else { return false };
    let has_line = |(file, line): (&str, &str)| {
        let ending = file.rsplit_once('.').map_or("", |(_, ending)| ending);
        let is_file = !ending.is_empty() && ending.chars().all(|c| c.is_ascii_lowercase());
        is_file && line.trim_start_matches("line ").starts_with(|c: char| c.is_ascii_digit())
    };
    let mut splits = frame.match_indices(':').map(|(at, _)| (&frame[..at], &frame[at + 1..]));
    let marks = ["node:internal", "(node:", "[eval]:", "(Native Method)", "(Unknown Source)"];
    let is_marked = marks.iter().any(|mark| frame.contains(mark));
    let has_column = frame.ends_with(')') && frame.contains(" (/");
    is_indented(line) && (is_marked || has_column || splits.any(has_line))
}

/// Whether the line has a part like `node.rb:4:in 'take'`.
fn is_ruby_frame(line: &str) -> bool {
    line.split_once(":in ").is_some_and(|(place, method)| {
        place.ends_with(|c: char| c.is_ascii_digit()) && method.starts_with(['`', '\''])
    })
}

/// A frame without the folders of its file, and without the words around it.
fn brief(frame: &str) -> String {
    let frame = frame.trim_start_matches([' ', '\t', '|']).trim_end_matches(':');
    let frame = frame.rsplit(" panicked at ").next().unwrap_or(frame);
    let frame = frame.split(" +0x").next().unwrap_or(frame);
    let frame = frame.split_inclusive("':").next().unwrap_or(frame).trim_end_matches(':');
    let lead = ["at ", "from ", "File "].iter().find_map(|lead| frame.strip_prefix(lead));
    let frame = lead.unwrap_or(frame);
    let Some((first, last)) = frame.find('/').zip(frame.rfind('/')) else {
        return frame.replace('"', "");
    };
    let path = frame[..first].rfind([' ', '(', '"']).map_or(0, |at| at + 1);
    [&frame[..path], &frame[last + 1..]].concat().replace('"', "")
}

/// The line without the sequences that set colours. Other control characters stay, and are escaped
/// later.
fn without_colours(line: &str) -> String {
    let mut pieces = line.split("\x1b[");
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match piece.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m') {
            Some(text) => plain.push_str(text),
            None => plain.extend(["\x1b[", piece]),
        }
    }
    plain
}

#[cfg(test)]
mod tests;
