//! Histories of Maelstrom's workloads from any source: sets, counters, ids and echoes.
//!
//! PROBLEM     In splitbrain's own runs, values have types: an element of a set is a number. In
//!             other histories, an element may be a text, a number of thirty digits, or a whole
//!             map.
//! IDEA        The judge sees a number for each value. Sentences show the value itself.
//! RULES       If a response must be a list, nil counts as an empty list, because Go writes an
//!             empty slice as nil. Sentences omit the node or the time if the file does not have
//!             it.
//! CAVEATS     If a history has independent keys, each key is judged separately.

use std::collections::BTreeMap;

use splitbrain_core::{End, ProcessId, Stamp, Time, Verdict};

use super::Question;
use super::names::Call;
use crate::details::Details;
use crate::record::{Moment, Record, independent};
use crate::set_full::Access;
use crate::table::Numbers;
use crate::{FileError, Value, counter, echo, set_full, unique_ids};

type Judged = Result<Verdict, FileError>;

/// Judges a set that only grows.
pub(super) fn g_set(question: &Question<'_>) -> Judged {
    each_key(question, |part| set(part, "add"))
}

/// Judges messages that must reach all nodes.
pub(super) fn broadcast(question: &Question<'_>) -> Judged {
    each_key(question, |part| set(part, "broadcast"))
}

/// Judges a counter that must be correct at the end.
pub(super) fn count(question: &Question<'_>) -> Judged {
    each_key(question, |part| {
        let mut steps = Vec::new();
        for (operation, record, call) in part.operations() {
            let access = match (call.function, call.end) {
                ("add", _) => counter::Access::Add(whole(call.asked).map_err(refused(record))?),
                ("read", End::Ok) => {
                    counter::Access::Read(whole(call.answered).map_err(refused(record))?)
                }
                ("read", _) => counter::Access::Other,
                _ => return call.unknown("add and read").map_err(refused(record)),
            };
            steps.push(counter::Step {
                operation,
                access,
                invoked: record.invoked.order,
                completed: record.completed.map(|moment| moment.order),
                end: record.end,
                last: part.is_last(operation),
            });
        }
        Ok(counter::judge(steps.into_iter(), &part.details(&[])))
    })
}

/// Judges ids that must be unique.
pub(super) fn unique_ids(question: &Question<'_>) -> Judged {
    each_key(question, |part| {
        let mut given = Vec::new();
        for (operation, record, call) in part.operations() {
            match (call.function, call.end) {
                ("generate", End::Ok) if call.answered.is_nil() => {
                    return Err(refused(record)("an id must not be nil".into()));
                }
                ("generate", End::Ok) => given.push((call.answered.clone().canonical(), operation)),
                ("generate", _) => (),
                _ => return call.unknown("generate").map_err(refused(record)),
            }
        }
        Ok(unique_ids::judge(given, &part.details(&[])))
    })
}

/// Judges responses that must repeat the request. Maelstrom records the whole body of a response.
pub(super) fn echoes(question: &Question<'_>) -> Judged {
    let text = |value: &Value| match value {
        Value::Text(text) => echo::quoted(text),
        other => other.to_string(),
    };
    each_key(question, |part| {
        let mut answers = Vec::new();
        for (operation, record, call) in part.operations() {
            if call.function != "echo" {
                return call.unknown("echo").map_err(refused(record));
            }
            if call.end != End::Ok {
                continue;
            }
            let is_body = call.answered.field("type").and_then(Value::name) == Some("echo_ok");
            let said = call.answered.field("echo").filter(|_| is_body).unwrap_or(call.answered);
            let same = said == call.asked
                || said.clone().canonical() == call.asked.clone().canonical()
                || call.answered == call.asked;
            answers.push((operation, (!same).then(|| [text(call.asked), text(said)])));
        }
        Ok(echo::judge(answers.into_iter(), &part.details(&[])))
    })
}

/// Numbers below this limit have a table of their own.
const SMALL: usize = 1 << 22;

fn set(part: &Part<'_>, add: &str) -> Judged {
    let mut names = Numbers::default();
    // Most elements are small numbers, and reads show each of them many times.
    let mut small: Vec<Option<u32>> = Vec::new();
    let mut number = |value: &Value| {
        let place = value.int().and_then(|int| usize::try_from(int).ok());
        let Some(place) = place.filter(|place| *place < SMALL) else {
            return u64::from(names.number(&value.clone().canonical()));
        };
        if small.len() <= place {
            small.resize(place + 1, None);
        }
        u64::from(*small[place].get_or_insert_with(|| names.number(value)))
    };
    let (mut added, mut shown) = (Vec::new(), Vec::new());
    for (_, record, call) in part.operations() {
        let is_add = call.function == add;
        added.push(is_add.then(|| number(call.asked)));
        shown.push(match (call.function, call.end, call.answered) {
            ("read", End::Ok, Value::Nil) => Some(Vec::new()),
            ("read", End::Ok, answered) => {
                let items = answered.items().ok_or_else(|| {
                    refused(record)(format!(
                        "expected the set's elements as a list or set, found {answered}"
                    ))
                })?;
                Some(items.iter().map(&mut number).collect())
            }
            ("read" | "topology", ..) => None,
            _ if is_add => None,
            _ => return call.unknown(&format!("{add} and read")).map_err(refused(record)),
        });
    }
    let meant = added.iter().zip(&shown);
    let steps = part.operations().zip(meant).map(|((operation, record, _), (added, shown))| {
        let access = match (added, shown) {
            (Some(element), _) => Access::Add(*element),
            (None, Some(shown)) => Access::Read(shown),
            (None, None) => Access::Other,
        };
        set_full::Step {
            operation,
            access,
            invoked: stamp(record.invoked),
            completed: record.completed.map(stamp),
            end: record.end,
            last: part.is_last(operation),
        }
    });
    Ok(set_full::judge(steps, &part.details(names.values())))
}

/// Returns an integer of any size, if it is small enough that a few billion of them can be added.
fn whole(value: &Value) -> Result<i128, String> {
    const MOST: i128 = 1 << 90;
    let number = match value {
        Value::Int(number) => Some(i128::from(*number)),
        Value::Number(text) => text.parse().ok(),
        _ => None,
    };
    number
        .filter(|number| (-MOST..=MOST).contains(number))
        .ok_or_else(|| format!("a counter value must be an integer, not {value}"))
}

/// The operations on one key, or all operations.
pub(super) struct Part<'a> {
    records: &'a [Record],
    places: Vec<usize>,
    keyed: bool,
    /// The read that counts as the last one, if no read of the history is marked.
    last: Option<usize>,
}

impl<'a> Part<'a> {
    fn new(records: &'a [Record], places: Vec<usize>, keyed: bool) -> Self {
        let is_read = |at: &&usize| {
            let record = &records[**at];
            &*record.function == "read" && record.end == End::Ok
        };
        // This is the rule of Jepsen's `checker/set`.
        let marked = places.iter().any(|at| records[*at].last);
        let last = places.iter().rfind(is_read).filter(|_| !marked).copied();
        Self { records, places, keyed, last }
    }

    pub(super) fn operations(&self) -> impl Iterator<Item = (usize, &'a Record, Call<'a>)> {
        self.places.iter().map(|at| {
            let record = &self.records[*at];
            (*at, record, Call::new(record, self.keyed).1)
        })
    }

    /// Whether any operation returned data.
    fn is_read(&self) -> bool {
        let is_write = |function| matches!(function, "add" | "broadcast" | "write" | "enqueue");
        self.operations().any(|(_, _, call)| call.end == End::Ok && !is_write(call.function))
    }

    fn is_last(&self, operation: usize) -> bool {
        self.records[operation].last || self.last == Some(operation)
    }

    const fn details<'b>(&self, values: &'b [Value]) -> OfRecords<'b>
    where
        'a: 'b,
    {
        OfRecords { records: self.records, values }
    }
}

/// The details of operations, taken from their records.
struct OfRecords<'a> {
    records: &'a [Record],
    /// The values, by their numbers.
    values: &'a [Value],
}

impl Details for OfRecords<'_> {
    fn process(&self, operation: usize) -> ProcessId {
        self.records[operation].process
    }

    fn node(&self, operation: usize) -> Option<String> {
        self.records[operation].node.as_ref().map(ToString::to_string)
    }

    fn invoked(&self, operation: usize) -> Option<Time> {
        self.records[operation].invoked.at_ns.map(Time::from_nanos)
    }

    fn completed(&self, operation: usize) -> Option<Time> {
        let record = &self.records[operation];
        record.completed.unwrap_or(record.invoked).at_ns.map(Time::from_nanos)
    }

    fn value(&self, number: u64) -> String {
        let place = usize::try_from(number).ok();
        let value = place.and_then(|place| self.values.get(place));
        value.map_or_else(|| number.to_string(), Value::to_string)
    }
}

/// Converts a moment. A missing time becomes 0; no verdict depends on it.
fn stamp(moment: Moment) -> Stamp {
    Stamp { order: moment.order, at: Time::from_nanos(moment.at_ns.unwrap_or_default()) }
}

/// Judges the history. If it has independent keys, each key is judged separately.
pub(super) fn each_key(question: &Question<'_>, judge: impl Fn(&Part<'_>) -> Judged) -> Judged {
    let records = question.records;
    if !independent(records) {
        return judge(&Part::new(records, (0..records.len()).collect(), false));
    }
    let mut keys: BTreeMap<Value, Vec<usize>> = BTreeMap::new();
    for (at, record) in records.iter().enumerate() {
        let key = Call::new(record, true).0.cloned().unwrap_or_default();
        keys.entry(key.canonical()).or_default().push(at);
    }
    let parts = keys.into_iter().map(|(key, places)| (key, Part::new(records, places, true)));
    let parts: Vec<_> = parts.collect();
    let any_read = parts.iter().any(|(_, part)| part.is_read());
    let mut verdict = Verdict::default();
    for (key, part) in parts {
        let mut of_key = judge(&part)?;
        if any_read && !part.is_read() {
            of_key.undecided.clear(); // The test ended before any client read this key.
        }
        for finding in &mut of_key.findings {
            finding.sentence = format!("key {key}: {}", finding.sentence);
        }
        for text in &mut of_key.undecided {
            *text = format!("key {key}: {text}");
        }
        of_key.remarks.clear();
        verdict.merge(of_key);
    }
    Ok(verdict)
}

fn refused(record: &Record) -> impl FnOnce(String) -> FileError {
    let line = record.invoked.line;
    move |why| FileError { line, column: None, why }
}
