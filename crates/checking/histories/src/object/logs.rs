//! Histories of logs, in the form of Maelstrom's clients or of Jepsen's kafka tests.
//!
//! The operations of Jepsen are lists of acts: `[:send k [offset message]]` and `[:poll {k [[offset
//! message] ...]}]`. A poll continues at the last position of its process. `:assign` and
//! `:subscribe` select the logs that a process reads. The other operations of these tests
//! (`:crash`, `:debug-topic-partitions`) are ignored.
//!
//! An offset of -1 means that there is no offset: some clients report it if nothing was committed,
//! or use it to start at the beginning. For a log without messages, nil is the same as an empty
//! list.

use std::collections::BTreeMap;

use splitbrain_core::{End, Stamp, Time, Verdict};

use super::Question;
use crate::kafka::{Act, Recording, Start, Step, judge};
use crate::record::{Moment, Record};
use crate::table::Numbers;
use crate::{FileError, Value};

/// Judges the history, in either form.
pub(super) fn kafka(question: &Question<'_>) -> Result<Verdict, FileError> {
    let acts = |record: &Record| {
        matches!(&*record.function, "assign" | "subscribe" | "txn" | "crash")
            || matches!(&*record.function, "send" | "poll") && record.asked.list().is_some()
    };
    let in_acts = question.records.iter().any(acts);
    let mut names = Names::default();
    let mut steps = Vec::new();
    for record in question.records {
        let refuse = |why| FileError { line: record.invoked.line, column: None, why };
        steps.push(Step {
            process: record.process,
            node: record.node.as_ref().and_then(|node| node.parse().ok()),
            invoked: stamp(record.invoked),
            completed: record.completed.map(stamp),
            end: record.end,
            last: record.last,
            acts: if in_acts { names.acts(record) } else { names.requests(record) }
                .map_err(refuse)?,
        });
    }
    let name = |value: &Value| value.name().map_or_else(|| value.to_string(), String::from);
    let all = |names: &Numbers<Value>| names.values().iter().map(name).collect();
    let (logs, messages) = (all(&names.logs), all(&names.messages));
    Ok(judge(&Recording { steps, logs, messages }))
}

fn stamp(moment: Moment) -> Stamp {
    let at = moment.at_ns.map_or(Time::MAX, Time::from_nanos);
    Stamp { order: moment.order, at }
}

#[derive(Default)]
struct Names {
    logs: Numbers<Value>,
    messages: Numbers<Value>,
}

impl Names {
    /// Returns the acts of a request in Maelstrom's protocol, as far as its response shows them.
    fn requests(&mut self, record: &Record) -> Result<Vec<Act>, String> {
        let Record { function, asked, answered, end, .. } = record;
        let ok = *end == End::Ok;
        Ok(match &**function {
            "send" => {
                let log = record
                    .key
                    .as_ref()
                    .ok_or("a send operation needs a key to identify its log")?;
                let offset = offset(answered).filter(|_| ok);
                let (log, message) = (self.logs.number(log), self.messages.number(asked));
                vec![Act::Send { log, message, offset }]
            }
            "poll" if ok => self.polled(asked, answered)?,
            "commit_offsets" => {
                let of = |(log, offset)| Act::Commit { log, offset };
                self.offsets(asked)?.into_iter().map(of).collect()
            }
            "list_committed_offsets" if ok => {
                let of = |(log, offset)| Act::Committed { log, offset };
                self.offsets(answered)?.into_iter().map(of).collect()
            }
            "poll" | "list_committed_offsets" => Vec::new(),
            other => {
                return Err(format!(
                    "unknown function {other:?}; the functions are send, poll, commit_offsets \
                     and list_committed_offsets"
                ));
            }
        })
    }

    /// Returns a poll of each requested log, and of each log that is only in the response.
    fn polled(&mut self, asked: &Value, answered: &Value) -> Result<Vec<Act>, String> {
        let mut starts = BTreeMap::new();
        for (log, from) in entries(asked)? {
            starts.insert(self.logs.number(log), Start::At(offset(from).unwrap_or(0)));
        }
        let mut shown = BTreeMap::new();
        for (log, records) in entries(answered)? {
            let wrong = || format!("a poll must return lists of [offset message], not {records}");
            let log = self.logs.number(log);
            starts.entry(log).or_insert(Start::Anywhere);
            shown.insert(log, self.records(records).ok_or_else(wrong)?);
        }
        let poll = |(log, start)| {
            let shown = shown.remove(&log).unwrap_or_default();
            Act::Poll { log, start, shown }
        };
        Ok(starts.into_iter().map(poll).collect())
    }

    /// Returns the logs of a map, each with its offset.
    fn offsets(&mut self, of: &Value) -> Result<Vec<(u32, u64)>, String> {
        let all = entries(of)?.iter();
        Ok(all.filter_map(|(log, at)| Some((self.logs.number(log), offset(at)?))).collect())
    }

    /// Returns messages with their offsets.
    fn records(&mut self, records: &Value) -> Option<Vec<(u64, u32)>> {
        match records {
            Value::Nil => Some(Vec::new()),
            records => records.list()?.iter().map(|pair| self.shown(pair)).collect(),
        }
    }

    fn acts(&mut self, record: &Record) -> Result<Vec<Act>, String> {
        let answered = record.end == End::Ok || !record.answered.is_nil();
        let value = if answered { &record.answered } else { &record.asked };
        match &*record.function {
            "assign" | "subscribe" if record.end == End::Ok => {
                let logs = value.items().ok_or_else(|| {
                    format!("{} takes a list of logs, not {value}", record.function)
                })?;
                let logs = logs.iter().map(|log| self.logs.number(log)).collect();
                Ok(vec![Act::Assign { logs }])
            }
            "send" | "poll" | "txn" => {
                let wrong = || {
                    let function = &record.function;
                    format!(
                        "{function} takes a list of [:send log message] and [:poll], not {value}"
                    )
                };
                let mut acts = Vec::new();
                for act in value.list().ok_or_else(wrong)? {
                    self.act(act, &mut acts).ok_or_else(wrong)?;
                }
                Ok(acts)
            }
            "assign" | "subscribe" | "crash" | "debug-topic-partitions" => Ok(Vec::new()),
            other => Err(format!(
                "unknown function {other:?}; the functions are send, poll, txn and assign"
            )),
        }
    }

    /// Adds the effects of an act. Returns `None` if it is not an act. The results of a poll count
    /// even if its transaction was given up later.
    fn act(&mut self, act: &Value, acts: &mut Vec<Act>) -> Option<()> {
        let words = act.list()?;
        match (words.first()?.name()?, &words[1..]) {
            ("send", [log, sent]) => {
                let (offset, message) = match sent.list() {
                    Some([at, message]) => (offset(at), message),
                    _ => (None, sent),
                };
                let (log, message) = (self.logs.number(log), self.messages.number(message));
                acts.push(Act::Send { log, message, offset });
            }
            ("poll", [Value::Map(logs)]) => {
                for (log, records) in logs {
                    let log = self.logs.number(log);
                    let shown = self.records(records)?;
                    acts.push(Act::Poll { log, start: Start::Position, shown });
                }
            }
            ("poll", [] | [Value::Nil]) => (),
            _ => return None,
        }
        Some(())
    }

    fn shown(&mut self, pair: &Value) -> Option<(u64, u32)> {
        let [at, message] = pair.list()? else { return None };
        Some((offset(at)?, self.messages.number(message)))
    }
}

/// Returns an offset, or `None` for a negative number and for other values.
fn offset(value: &Value) -> Option<u64> {
    value.int().and_then(|offset| u64::try_from(offset).ok())
}

/// Returns the entries of a map. Nil counts as an empty map.
fn entries(value: &Value) -> Result<&[(Value, Value)], String> {
    match value {
        Value::Nil => Ok(&[]),
        Value::Map(entries) => Ok(entries),
        other => Err(format!("expected a map of logs, not {other}")),
    }
}
