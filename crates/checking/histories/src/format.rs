//! Reads histories from any tool: detects the format of a file, and returns its operations one by
//! one.
//!
//! PROBLEM     A history comes in the format of the tool that recorded it. The file may be
//!             gigabytes long, and may be cut off because the disk was full.
//! IDEA        Detect the format from the first bytes, and continue from there, one operation at a
//!             time. In every format, an operation becomes a [`Record`](crate::Record).
//! RULES       An error names its line and column. Operations that were read before the error
//!             remain valid.
//! CAVEATS     The format does not define the meaning of a function and its value. The object does,
//!             such as a register or a queue: see object.rs.
//! READ NEXT   source.rs → values.rs → events.rs → portions.rs → records.rs → record.rs →
//!             layout.rs → forms.rs; docs/reference/history-files.md

mod candidates;
mod caveats;
mod clocks;
mod edn;
mod etcd;
mod events;
mod extras;
mod fields;
mod forms;
mod functions;
mod json;
mod layout;
mod log;
mod mapping;
mod operations;
mod options;
mod ours;
mod outcomes;
mod pairs;
mod plain;
mod portions;
mod proposal;
mod records;
mod source;
mod times;
mod usage;
mod values;
mod write;

use std::fmt;
use std::io::Read;

use splitbrain_core::ErrorCode;

use crate::{FileError, Limits, Value};

pub use caveats::Caveats;
pub use clocks::Disorder;
pub use forms::{Form, forms, workloads};
pub use mapping::Mapped;
pub use options::{EventOrder, ReadOptions};
pub use portions::{Portion, Portions};
pub use proposal::Proposal;
pub use records::{Nemesis, Records, Step};
use source::Source;
pub use usage::Doubt;
use values::{Notation, Values};
pub(crate) use write::our_line;
pub use write::{WriteError, write};

/// A file format.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Format {
    /// JSON Lines, the format of splitbrain.
    Jsonl,
    /// The events of Jepsen and Knossos in EDN.
    Edn,
    /// The same events in JSON, as elle-cli reads them; or one record for each operation.
    Json,
    /// Lines of Jepsen's log, as in the test data of Porcupine.
    Log,
}

impl Format {
    /// All formats.
    pub const ALL: [Self; 4] = [Self::Jsonl, Self::Edn, Self::Json, Self::Log];

    /// The name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Jsonl => "jsonl",
            Self::Edn => "edn",
            Self::Json => "json",
            Self::Log => "log",
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Jsonl => "splitbrain's JSON Lines",
            Self::Edn => "events in EDN",
            Self::Json => "events in JSON",
            Self::Log => "Jepsen's log",
        })
    }
}

impl Value {
    /// Parses one value in EDN.
    ///
    /// # Errors
    /// If the text is not a value, or has more than one.
    ///
    /// ```
    /// use splitbrain_histories::Value;
    ///
    /// assert_eq!(Value::parse("[1 :x]").unwrap(), Value::from([1.into(), Value::keyword("x")]));
    /// assert!(Value::parse("[1 :x").is_err() && Value::parse("1 2").is_err());
    /// ```
    pub fn parse(text: &str) -> Result<Self, FileError> {
        let source = Source::new(text.as_bytes(), Limits::default());
        let mut values = Values::new(source, Notation::Edn);
        let value = values.value()?;
        values.space()?;
        match values.source.peek() {
            None => Ok(value),
            Some(_) => Err(values.source.error("unexpected text after the value")),
        }
    }
}

/// Returns the code and the text of an error. The error may be `[22 "text"]`, as in splitbrain's
/// own files. Or it is `:name`, `[:name "text"]` or a number, as in Jepsen and Maelstrom. An error
/// without a known code counts as an abort: a definite failure without further details.
pub(crate) fn failure_of(error: &Value) -> (ErrorCode, String) {
    let (head, rest) = match error.list() {
        Some([head, rest @ ..]) => (head, rest),
        _ => (error, &[][..]),
    };
    let code = match head {
        Value::Int(code) => u32::try_from(*code).ok().map(ErrorCode),
        head => head.name().and_then(|name| ErrorCode::named(name.trim_start_matches(':'))),
    };
    let text = match (code, rest) {
        _ if error.is_nil() => String::new(),
        (Some(_), []) => String::new(),
        (Some(_), [Value::Text(text)]) => text.to_string(),
        _ => error.to_string(),
    };
    (code.unwrap_or(ErrorCode::ABORT), text)
}

/// The number of bytes that are checked to detect the format.
const FRONT: usize = 4096;

/// Detects the format, and skips everything before the first operation.
fn detect<R: Read>(source: &mut Source<R>) -> Result<Format, FileError> {
    let refuse = |source: &Source<R>, why: &str| Err(source.error(why));
    match source.front(4) {
        [] => return refuse(source, "the file is empty"),
        [0x1F, 0x8B, ..] => {
            return refuse(source, "the file is compressed: unpack it with gunzip first");
        }
        [0x28, 0xB5, 0x2F, 0xFD] => {
            return refuse(source, "the file is compressed: unpack it with unzstd first");
        }
        [b'P', b'K', 3, 4] => return refuse(source, "this is a zip file: unpack it first"),
        [b'J', b'E', b'P', b'S'] => {
            let why = "test.jepsen is a binary file; use the history.edn in the same directory";
            return refuse(source, why);
        }
        _ => (),
    }
    let front = source.front(FRONT);
    if front.contains(&0) {
        return refuse(source, "expected a text history, but the file is binary");
    }
    let text = String::from_utf8_lossy(front);
    let content = text.trim_start();
    if content.is_empty() && front.len() < FRONT {
        return refuse(source, "the file is empty");
    }
    Ok(format_of(content))
}

/// The error message for a text without any operation.
const NO_HISTORY: &str = "unrecognized history format: expected splitbrain's JSON Lines, Jepsen's events in EDN or \
     JSON, Jepsen's log, or Porcupine's operations in JSON";

/// Returns the format of a text with this beginning. A log may begin with anything: Jepsen's log
/// has thousands of lines before the first operation.
fn format_of(content: &str) -> Format {
    let blank = |c: char| c.is_whitespace() || c == ',';
    let mut rest = content;
    // Skip comments of EDN. They don't show the format.
    while let Some(comment) = rest.strip_prefix(';') {
        let Some((_, after)) = comment.split_once('\n') else { return Format::Edn };
        rest = after.trim_start_matches(blank);
    }
    // Inside a text, the name would have a backslash before its quotation mark.
    let first_line: String = rest.lines().take(1).flat_map(str::split_whitespace).collect();
    let name = format!("\"format\":\"{}\"", crate::history_file::FORMAT);
    if rest.starts_with('{') && first_line.contains(&name) {
        return Format::Jsonl;
    }
    let inner = rest.trim_start_matches(['[', '(']).trim_start_matches(blank);
    match inner.strip_prefix('{').map(|event| event.trim_start_matches(blank)) {
        Some(event) if event.starts_with('"') => return Format::Json,
        Some(event) if !event.starts_with(char::is_alphanumeric) => return Format::Edn,
        _ => (),
    }
    // A line of a log may begin with anything, also with a bracket: `[main] INFO`, `#12 INFO`. In
    // EDN, a list of events goes on with a comment or a tag, or it ends.
    let is_tag = inner.strip_prefix('#').is_some_and(|tag| {
        let after = tag.trim_start_matches(|c: char| c.is_alphanumeric() || "./-".contains(c));
        tag.starts_with('_') || after.trim_start().starts_with('{')
    });
    let is_list =
        inner.len() < rest.len() && (inner.is_empty() || inner.starts_with([';', ']', ')']));
    if is_tag || is_list { Format::Edn } else { Format::Log }
}

#[cfg(test)]
mod tests;
