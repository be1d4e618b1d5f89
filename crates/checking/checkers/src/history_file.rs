//! Histories as files: JSON Lines, a header and then one operation per line.
//!
//! ```text
//! {"format":"splitbrain-history","version":1,"workload":"g-set"}
//! {"process":0,"node":"n1","request":{"type":"add","element":7},"invoked":{"order":0,"at_ns":0},
//!  "completed":{"order":1,"at_ns":5000000},"outcome":{"ok":{"type":"add_ok"}},"last":false}
//! ```
//!
//! (In the file, the operation is a single line.) `outcome` is `{"ok": RESPONSE}`, `{"failed":
//! {"code": 22, "text": ""}}` or `"unknown"`. The operations are in the order of their requests,
//! and no two events have the same `order`.
//!
//! A file may come from any source. No line is read beyond [`Limits`], and each error names its
//! line.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, BufRead, Read as _, Write};

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::Workload;
use splitbrain_core::{History, Operation, Outcome, ProcessId};

/// The name of the format, in a file's header.
pub const FORMAT: &str = "splitbrain-history";
/// The version of the format.
pub const VERSION: u32 = 1;

/// The first line of a file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Header {
    /// `splitbrain-history`.
    pub format: String,
    /// 1.
    pub version: u32,
    /// The name of the workload. It selects the judge.
    pub workload: String,
}

/// The limits for reading a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum length of a line, in bytes.
    pub line_bytes: u64,
    /// The maximum length of the file, in bytes.
    pub file_bytes: u64,
}

impl Default for Limits {
    /// Lines of 16 MiB, files of 1 GiB.
    fn default() -> Self {
        Self { line_bytes: 16 << 20, file_bytes: 1 << 30 }
    }
}

/// Writes a history.
///
/// # Errors
/// When `out` cannot be written.
pub fn write<W: Workload>(history: &History<W>, mut out: impl Write) -> io::Result<()> {
    let (format, workload) = (FORMAT.into(), W::NAME.into());
    serde_json::to_writer(&mut out, &Header { format, version: VERSION, workload })?;
    out.write_all(b"\n")?;
    for operation in &history.operations {
        serde_json::to_writer(&mut out, operation)?;
        out.write_all(b"\n")?;
    }
    out.flush()
}

/// Reads only the header, to find out the workload of the history.
///
/// # Errors
/// When this is no history file, or one of another version.
pub fn read_header(from: impl BufRead) -> Result<Header, FileError> {
    Ok(Reader::open(from, Limits::default())?.header)
}

/// Reads a history of the workload `W`.
///
/// # Errors
/// If a line is not understood. The error names the line and the reason.
pub fn read<W: Workload>(from: impl BufRead) -> Result<History<W>, FileError> {
    let mut history = History::default();
    Reader::open(from, Limits::default())?.read_into(&mut history)?;
    Ok(history)
}

/// A file whose header has been read, but not its operations.
///
/// ```
/// use splitbrain_checkers::{Limits, Reader, write};
/// use splitbrain_core::History;
/// use splitbrain_core::workload::echo::Echo;
///
/// let mut file = Vec::new();
/// write(&History::<Echo>::default(), &mut file).expect("memory can be written");
/// let reader = Reader::open(&file[..], Limits::default()).expect("a history file");
/// assert_eq!(reader.header().workload, "echo");
/// let mut history = History::<Echo>::default();
/// reader.read_into(&mut history).expect("all is well");
/// ```
#[derive(Debug)]
pub struct Reader<R> {
    from: R,
    header: Header,
    limits: Limits,
    /// The number of lines and bytes read so far.
    line: u64,
    bytes: u64,
}

impl<R: BufRead> Reader<R> {
    /// Reads the header.
    ///
    /// # Errors
    /// When this is no history file, or one of another version.
    pub fn open(from: R, limits: Limits) -> Result<Self, FileError> {
        let header = Header { format: String::new(), version: 0, workload: String::new() };
        let mut reader = Self { from, header, limits, line: 0, bytes: 0 };
        let Some(line) = reader.next_line()? else {
            return Err(reader.error("the file is empty"));
        };
        reader.header = serde_json::from_slice(&line).map_err(|why| {
            let what = format!("expected the header of a {FORMAT} file: {}", message(&why));
            reader.error(what)
        })?;
        let Header { format, version, .. } = &reader.header;
        if format != FORMAT || *version != VERSION {
            let format = format.escape_debug();
            return Err(reader.error(format!(
                "this is {format:.40} version {version}, but only {FORMAT} version {VERSION} is \
                 supported"
            )));
        }
        Ok(reader)
    }

    /// The contents of the first line.
    pub const fn header(&self) -> &Header {
        &self.header
    }

    /// Reads the operations, and adds them to `history`.
    ///
    /// # Errors
    /// If a line is not understood. The error names the line and the reason. The operations before
    /// this line have been added.
    pub fn read_into<W: Workload>(mut self, history: &mut History<W>) -> Result<(), FileError> {
        if self.header.workload != W::NAME {
            let workload = self.header.workload.escape_debug();
            let what = format!("this history is for the workload {workload:.40}, not {}", W::NAME);
            return Err(self.error(what));
        }
        let mut order = Order::default();
        while let Some(line) = self.next_line()? {
            if line.trim_ascii().is_empty() {
                continue;
            }
            let operation: Operation<W> =
                serde_json::from_slice(&line).map_err(|why| self.error(message(&why)))?;
            let known = operation.outcome != Outcome::Unknown;
            let (begin, end) = (operation.invoked.order, operation.completed.map(|end| end.order));
            order
                .check(operation.process, begin, end, known, self.line)
                .map_err(|why| self.error(why))?;
            history.operations.push(operation);
        }
        order.check_all().map_err(|(line, why)| FileError { line, column: None, why })
    }

    /// The next line, without its end; `None` at the end of the file.
    fn next_line(&mut self) -> Result<Option<Vec<u8>>, FileError> {
        self.line += 1;
        let mut line = Vec::new();
        let allowed = self.limits.line_bytes.min(self.limits.file_bytes - self.bytes);
        let mut limited = self.from.by_ref().take(allowed + 1);
        let read = limited.read_until(b'\n', &mut line);
        let count =
            read.map_err(|why| self.error(format!("failed to read the file: {why}")))? as u64;
        if count > allowed {
            let what = if allowed < self.limits.line_bytes {
                format!("the file is longer than {} bytes", self.limits.file_bytes)
            } else {
                format!("the line is longer than {} bytes", self.limits.line_bytes)
            };
            return Err(self.error(what));
        }
        self.bytes += count;
        if line.last() == Some(&b'\n') {
            line.pop();
        }
        Ok((count > 0).then_some(line))
    }

    fn error(&self, why: impl Into<String>) -> FileError {
        FileError { line: self.line, column: None, why: why.into() }
    }
}

/// Serde's error message with the column, but without the line, because each line is parsed
/// separately.
fn message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let what = text.split(" at line ").next().unwrap_or(&text).escape_debug();
    match error.classify() {
        serde_json::error::Category::Eof => {
            format!("the line is truncated at column {}", error.column())
        }
        _ if error.column() > 0 => format!("{what:.200}, at column {}", error.column()),
        _ => format!("{what:.200}"),
    }
}

/// Checks whether the operations can have been recorded like this.
#[derive(Default, Debug)]
pub struct Order {
    invoked: Option<u32>,
    /// The line of each process's last operation, and the position of its end.
    last: BTreeMap<ProcessId, (u64, Option<u32>)>,
    /// The position of every event, with its line.
    places: Vec<(u32, u64)>,
}

impl Order {
    /// Adds an operation. `known` is false if its outcome is unknown.
    pub fn check(
        &mut self,
        process: ProcessId,
        begin: u32,
        end: Option<u32>,
        known: bool,
        line: u64,
    ) -> Result<(), String> {
        if end.is_none() && known {
            return Err("the operation has an outcome but no completion time".into());
        }
        if end.is_some_and(|end| end <= begin) {
            return Err("the operation ends before it begins".into());
        }
        if self.invoked.is_some_and(|before| begin <= before) {
            return Err(
                "operations are out of order: this one starts before the previous one".into()
            );
        }
        self.invoked = Some(begin);
        if let Some((other, ended)) = self.last.insert(process, (line, end))
            && ended.is_none_or(|ended| begin < ended)
        {
            return Err(format!(
                "{process} starts an operation before its operation on line {other} has completed"
            ));
        }
        self.places.extend([Some(begin), end].into_iter().flatten().map(|place| (place, line)));
        Ok(())
    }

    /// Checks that all positions differ. If two events have the same one, the error names both
    /// lines.
    pub fn check_all(mut self) -> Result<(), (u64, String)> {
        self.places.sort_unstable();
        match self.places.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            None => Ok(()),
            Some(pair) => {
                let ((place, line), (_, other)) = (pair[0], pair[1]);
                Err((other, format!("the \"order\" value {place} is already used on line {line}")))
            }
        }
    }
}

/// An error in a history file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileError {
    /// The line, from 1.
    pub line: u64,
    /// The column in bytes, from 1, if it is known.
    pub column: Option<u64>,
    /// The reason.
    pub why: String,
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.column {
            Some(column) => write!(f, "line {}, column {column}: {}", self.line, self.why),
            None => write!(f, "line {}: {}", self.line, self.why),
        }
    }
}

impl std::error::Error for FileError {}
