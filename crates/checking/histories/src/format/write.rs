//! Writes histories in every format that can be read.
//!
//! PROBLEM     A history is in the format of one tool, and another tool needs it.
//! IDEA        All formats describe the same operations. In most of them, each operation has two
//!             events, and the events are in the order of time. In splitbrain's own format, each
//!             operation has one line, with the positions of its two events.
//! RULES       In splitbrain's own format, nothing is lost: see `escaped` in plain.rs. JSON for
//!             other tools has no keywords, symbols, sets or tags: they become texts and lists.
//! CAVEATS     A log has no times, nodes or marks of final operations: see object/losses.rs.

use std::io::{self, Write};

use splitbrain_core::End;

use super::forms::{Form, forms, split};
use super::plain::{escaped, plain};
use super::{FileError, Format};
use crate::Value;
use crate::history_file::{FORMAT, VERSION};
use crate::record::{Moment, Record, independent};

/// Writes operations in a format. Only splitbrain's own format uses the workload.
///
/// The operations must be in the order in which they began.
///
/// # Errors
/// If an operation does not belong to the workload, or if `out` cannot be written.
///
/// ```
/// use splitbrain_histories::format::write;
/// use splitbrain_histories::{Format, Limits, Records};
///
/// let edn = "{:process 0, :type :invoke, :f :cas, :value [1 2]}
///            {:process 0, :type :fail, :f :cas, :value [1 2]}";
/// let records = Records::open(edn.as_bytes(), Limits::default()).expect("a history");
/// let records: Vec<_> = records.map(|record| record.expect("no error")).collect();
/// let mut log = Vec::new();
/// write(&records, Format::Log, "cas-register", &mut log).expect("memory can be written");
/// assert_eq!(log, b"0\t:invoke\t:cas\t[1 2]\n0\t:fail\t:cas\t[1 2]\n");
/// ```
pub fn write(
    records: &[Record],
    format: Format,
    workload: &str,
    out: &mut impl Write,
) -> Result<(), WriteError> {
    let forms = forms(workload).unwrap_or_default();
    if format == Format::Jsonl {
        return write_ours(records, workload, forms, out);
    }
    let keys = if format != Format::Log && records.iter().any(|record| is_map(&record.function)) {
        Keys::Alone
    } else {
        Keys::InValues
    };
    let mut events = Vec::new();
    for (at, record) in records.iter().enumerate() {
        events.push((record.invoked.order, at, false));
        events.extend(record.completed.map(|end| (end.order, at, true)));
    }
    events.sort_unstable();
    if format == Format::Json {
        out.write_all(b"[")?;
    }
    for (index, (_, at, is_end)) in events.iter().enumerate() {
        let event = Event::new(&records[*at], *is_end, index, forms, keys);
        match format {
            Format::Edn => writeln!(out, "{}", event.fields())?,
            Format::Json => {
                let between = if index > 0 { ",\n" } else { "" };
                write!(out, "{between}{}", plain(&event.fields()))?;
            }
            Format::Jsonl | Format::Log => event.write_log(out)?,
        }
    }
    if format == Format::Json {
        out.write_all(b"]\n")?;
    }
    out.flush()?;
    Ok(())
}

/// The reason why operations could not be written.
#[derive(Debug)]
pub enum WriteError {
    /// An operation does not belong to the workload. The error has the line that it was read from.
    Form(FileError),
    /// Writing failed.
    Io(io::Error),
}

impl From<io::Error> for WriteError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl std::fmt::Display for WriteError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Form(error) => write!(f, "{error}"),
            Self::Io(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for WriteError {}

/// The location of the keys of independent objects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    /// In their own field, as in Porcupine's histories of key-value stores.
    Alone,
    /// In the values, which are pairs, as in Jepsen's histories.
    InValues,
}

/// One of the two events of an operation.
struct Event<'a> {
    record: &'a Record,
    kind: &'static str,
    index: usize,
    moment: Option<Moment>,
    value: Value,
    error: Option<&'a Value>,
    key: Option<&'a Value>,
}

impl<'a> Event<'a> {
    fn new(record: &'a Record, is_end: bool, index: usize, forms: &[Form], keys: Keys) -> Self {
        let kind = match record.end {
            _ if !is_end => "invoke",
            End::Ok => "ok",
            End::Failed => "fail",
            End::Unknown => "info",
        };
        let says_nothing =
            forms.iter().any(|form| form.function == &*record.function && form.response.is_empty());
        // Like Jepsen's clients, repeat the value of the request if the response has no value of
        // its own.
        let repeats = record.answered.is_nil() && (says_nothing || record.end != End::Ok);
        let value = if is_end && !repeats { &record.answered } else { &record.asked };
        let value = match &record.key {
            Some(key) if keys == Keys::InValues => Value::from([key.clone(), value.clone()]),
            _ => value.clone(),
        };
        let moment = if is_end { record.completed } else { Some(record.invoked) };
        let error = Some(&record.error).filter(|error| is_end && !error.is_nil());
        let key = record.key.as_ref().filter(|_| keys == Keys::Alone);
        Self { record, kind, index, moment, value, error, key }
    }

    /// The event as a map in Jepsen's format.
    fn fields(&self) -> Value {
        let record = self.record;
        let number = |number: u64| i64::try_from(number).map_or(Value::Nil, Value::Int);
        let mut fields = vec![
            (Value::keyword("process"), Value::Int(record.process.0.into())),
            (Value::keyword("type"), Value::keyword(self.kind)),
            (Value::keyword("f"), Value::Keyword(record.function.clone())),
            (Value::keyword("value"), self.value.clone()),
        ];
        if let Some(key) = self.key {
            fields.push((Value::keyword("key"), key.clone()));
        }
        if let Some(time) = self.moment.and_then(|moment| moment.at_ns) {
            fields.push((Value::keyword("time"), number(time)));
        }
        fields.push((Value::keyword("index"), number(self.index as u64)));
        if let Some(node) = &record.node {
            fields.push((Value::keyword("node"), Value::Text(node.clone())));
        }
        if record.last {
            fields.push((Value::keyword("final?"), Value::Bool(true)));
        }
        if let Some(error) = self.error {
            fields.push((Value::keyword("error"), error.clone()));
        }
        Value::Map(fields)
    }

    fn write_log(&self, out: &mut impl Write) -> io::Result<()> {
        let Record { process, function, .. } = self.record;
        write!(out, "{}\t:{}\t:{function}\t{}", process.0, self.kind, self.value)?;
        match self.error {
            Some(error) => writeln!(out, "\t{error}"),
            None => writeln!(out),
        }
    }
}

/// Whether the function belongs to a key-value store or a distributed hash table.
fn is_map(function: &str) -> bool {
    matches!(
        function,
        "get" | "put" | "append" | "delete" | "find" | "incr" | "decr" | "get-and-add"
    ) || function.starts_with("versioned-")
}

fn write_ours(
    records: &[Record],
    workload: &str,
    forms: &[Form],
    out: &mut impl Write,
) -> Result<(), WriteError> {
    let header = Value::Map(vec![
        (Value::text("format"), Value::text(FORMAT)),
        (Value::text("version"), Value::Int(VERSION.into())),
        (Value::text("workload"), Value::text(workload)),
    ]);
    writeln!(out, "{}", plain(&header))?;
    let keyed = independent(records);
    for record in records {
        let line = our_line(record, forms, keyed).map_err(|why| {
            WriteError::Form(FileError { line: record.invoked.line, column: None, why })
        })?;
        writeln!(out, "{line}")?;
    }
    out.flush()?;
    Ok(())
}

/// Returns the operation as a line in splitbrain's own format.
pub(crate) fn our_line(record: &Record, forms: &[Form], keyed: bool) -> Result<String, String> {
    let function = &*record.function;
    let (key, asked, answered) = record.key_and_values(keyed);
    let form = forms
        .iter()
        .find(|form| form.function == function)
        .ok_or_else(|| format!("the workload has no function {function:?}"))?;
    let body = |kind: String, fields: Vec<(Value, Value)>, key: Option<&Value>| {
        let mut body = vec![(Value::text("type"), Value::Text(kind.into()))];
        body.extend(key.map(|key| (Value::text("key"), escaped(key))));
        body.extend(fields.into_iter().map(|(name, value)| (name, field_of(form, &value))));
        Value::Map(body)
    };
    let request = body(function.into(), split(form.request, asked)?, key);
    let moment = |moment: Moment| {
        let mut fields = vec![(Value::text("order"), Value::Int(moment.order.into()))];
        let time = moment.at_ns.and_then(|time| i64::try_from(time).ok());
        fields.extend(time.map(|time| (Value::text("at_ns"), Value::Int(time))));
        Value::Map(fields)
    };
    let outcome = match record.end {
        End::Ok => {
            let fields = split(form.response, answered)?;
            let response = body(format!("{function}_ok"), fields, None);
            Value::Map(vec![(Value::text("ok"), response)])
        }
        End::Failed => Value::Map(vec![(Value::text("failed"), failure(&record.error))]),
        End::Unknown => Value::text("unknown"),
    };
    let mut line = vec![(Value::text("process"), Value::Int(record.process.0.into()))];
    line.extend(record.node.as_ref().map(|node| (Value::text("node"), Value::Text(node.clone()))));
    line.extend([
        (Value::text("request"), request),
        (Value::text("invoked"), moment(record.invoked)),
        (Value::text("completed"), record.completed.map_or(Value::Nil, moment)),
        (Value::text("outcome"), outcome),
        (Value::text("last"), Value::Bool(record.last)),
    ]);
    Ok(plain(&Value::Map(line)))
}

/// Converts the value of a field. The functions of micro-ops become texts, and a set becomes a
/// sorted list.
fn field_of(form: &Form, value: &Value) -> Value {
    match value {
        Value::List(items) if form.function == "txn" => {
            Value::List(items.iter().map(micro_op).collect())
        }
        Value::Set(_) => {
            let sorted = value.clone().canonical();
            Value::List(sorted.items().unwrap_or_default().iter().map(escaped).collect())
        }
        other => escaped(other),
    }
}

fn micro_op(op: &Value) -> Value {
    match op {
        Value::List(words) => match words.split_first() {
            Some((Value::Keyword(function), rest)) => {
                let rest = rest.iter().map(escaped);
                Value::List(std::iter::once(Value::Text(function.clone())).chain(rest).collect())
            }
            _ => escaped(op),
        },
        other => escaped(other),
    }
}

/// Returns the reason of a failure as an error code of Maelstrom and a text.
fn failure(error: &Value) -> Value {
    let (code, text) = super::failure_of(error);
    Value::Map(vec![
        (Value::text("code"), Value::Int(code.0.into())),
        (Value::text("text"), Value::Text(text.into())),
    ])
}
