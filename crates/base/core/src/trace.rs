//! Traces, which record every event in a run and its cause, for use in space-time diagrams.

use std::fmt;
use std::io::{BufRead, Write};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Described, OperationId, Time};

/// The position of an event in its trace.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EventId(pub u32);

impl EventId {
    /// Returns the ID as a `usize` index.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The position of a message in its trace. A duplicate has the same ID as the original.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MessageId(pub u32);

impl MessageId {
    /// Returns the ID as a `usize` index.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// A participant in a run, drawn as one horizontal line in the diagram.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Lane {
    /// The name, such as `n1`, `c4` or `lin-kv`.
    pub name: String,
    /// The kind of participant.
    pub kind: LaneKind,
}

/// The kind of participant that a lane represents.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LaneKind {
    /// A server. Node lanes come first, ordered by ID.
    Node,
    /// A client.
    Client,
    /// A service that the engine provides.
    Service,
}

/// An event on one lane.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Event {
    /// The true time of the event.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// The index of the lane on which the event occurred.
    pub lane: u16,
    /// The event that led to this event. A send is caused by the input whose handler sent the
    /// message, a delivery by the send, and the consequences of a fault by the fault.
    pub cause: Option<EventId>,
    /// What happened.
    #[serde(flatten)]
    pub kind: EventKind,
}

/// What happened in an event. Lanes, messages, strings and operations are stored as indexes into
/// the tables in [`Trace`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "event")]
pub enum EventKind {
    /// A message was sent.
    Send {
        /// The receiver's lane.
        to: u16,
        /// The message.
        message: MessageId,
        /// The `file:line` that sent the message, as an index into [`Trace::texts`].
        source: Option<u32>,
    },
    /// A message arrived.
    Deliver {
        /// The sender's lane.
        from: u16,
        /// The message.
        message: MessageId,
    },
    /// A message was lost. This event appears on the sender's lane.
    Drop {
        /// The receiver's lane.
        to: u16,
        /// The message.
        message: MessageId,
        /// The reason.
        reason: DropReason,
    },
    /// The network duplicated a message. This event appears on the sender's lane.
    Duplicate {
        /// The receiver's lane.
        to: u16,
        /// The message.
        message: MessageId,
    },
    /// A timer was set.
    TimerSet {
        /// The timer's name, as an index into [`Trace::texts`].
        timer: u32,
        /// The true time at which it expires.
        expires_ns: Time,
    },
    /// A timer expired.
    TimerFire {
        /// The timer's name, as an index into [`Trace::texts`].
        timer: u32,
    },
    /// A client invoked an operation.
    Invoke {
        /// The operation.
        operation: OperationId,
    },
    /// A client operation completed. Its outcome is recorded in the history.
    Complete {
        /// The operation.
        operation: OperationId,
    },
    /// A disk sync started.
    Sync {
        /// The number of writes.
        writes: u32,
    },
    /// A disk sync completed.
    Synced {
        /// The number of writes.
        writes: u32,
    },
    /// The node started, for the first time or after a crash.
    Start,
    /// The node crashed.
    Crash {
        /// The reason, as an index into [`Trace::texts`].
        why: u32,
        /// The number of unsynced writes that were lost.
        lost: u32,
    },
    /// The node paused.
    Pause,
    /// The node resumed.
    Resume,
    /// A fault began. This event appears on the affected node's lane, or on the first lane for a
    /// network fault.
    FaultBegin {
        /// The fault's position in the recipe's list.
        injection: u32,
        /// The fault's description, as an index into [`Trace::texts`].
        text: u32,
    },
    /// A fault ended.
    FaultEnd {
        /// The fault's position in the recipe's list.
        injection: u32,
    },
    /// The node added a note to the trace.
    Note {
        /// The note, as an index into [`Trace::texts`].
        text: u32,
    },
    /// The node changed its role.
    Role {
        /// The new role, as an index into [`Trace::texts`].
        text: u32,
    },
    /// One of the node's assertions failed.
    Violated {
        /// The assertion's name, as an index into [`Trace::texts`].
        text: u32,
    },
    /// The node reached a coverage point.
    Reached {
        /// The point's name, as an index into [`Trace::texts`].
        text: u32,
    },
    /// The node reported a value for a cluster-wide assertion. See
    /// [`Context::agree`](crate::Context::agree).
    Agree {
        /// The assertion's name, as an index into [`Trace::texts`].
        rule: u32,
        /// A string containing the subject and the value, as an index into [`Trace::texts`].
        fact: u32,
    },
}

/// Why a message was lost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DropReason {
    /// The network dropped the message.
    Loss,
    /// A partition blocked the message.
    Partition,
    /// The receiver was down.
    Down,
    /// The receiver does not exist.
    NoSuchNode,
}

/// A message in human-readable form.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct MessageText {
    /// The type of the message, such as `Append` or `read_ok`.
    pub label: String,
    /// The complete message.
    pub body: String,
}

/// Every event in a run, in order.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Trace {
    /// The participants, starting with the nodes.
    pub lanes: Vec<Lane>,
    /// The messages, indexed by [`MessageId`].
    pub messages: Vec<MessageText>,
    /// The operations, in the same order as in the history.
    pub operations: Vec<Described>,
    /// The string table that events refer to.
    pub texts: Vec<String>,
    /// The events, in order.
    pub events: Vec<Event>,
    /// A hash of the whole run. Identical runs have the same digest.
    pub digest: u64,
}

const FORMAT: &str = "splitbrain-trace";
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Header {
    format: String,
    version: u32,
    digest: String,
    lanes: Vec<Lane>,
    messages: Vec<MessageText>,
    operations: Vec<Described>,
    texts: Vec<String>,
    /// Further data about the run, for programs that show the trace.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    about: Value,
}

impl Trace {
    /// Returns the string at `index`, or `?` if there is none.
    pub fn text(&self, index: u32) -> &str {
        self.texts.get(index as usize).map_or("?", String::as_str)
    }

    /// Returns a lane's name, or `?` if there is no such lane.
    pub fn lane(&self, index: u16) -> &str {
        self.lanes.get(usize::from(index)).map_or("?", |lane| &lane.name)
    }

    /// Returns a message's label and body, or `("?", "")` if there is no such message.
    pub fn message(&self, id: MessageId) -> (&str, &str) {
        self.messages.get(id.index()).map_or(("?", ""), |text| (&text.label, &text.body))
    }

    /// Writes the trace as JSON Lines: a header with `about` and the tables, then each event.
    ///
    /// # Errors
    /// Returns an error if writing to `out` fails.
    pub fn write(&self, about: Value, mut out: impl Write) -> std::io::Result<()> {
        let header = Header {
            format: FORMAT.into(),
            version: VERSION,
            digest: format!("{:016x}", self.digest),
            lanes: self.lanes.clone(),
            messages: self.messages.clone(),
            operations: self.operations.clone(),
            texts: self.texts.clone(),
            about,
        };
        serde_json::to_writer(&mut out, &header)?;
        out.write_all(b"\n")?;
        for event in &self.events {
            serde_json::to_writer(&mut out, event)?;
            out.write_all(b"\n")?;
        }
        out.flush()
    }

    /// Reads what [`write`](Self::write) has written: the trace, and the header's `about` field,
    /// which is null if it is missing.
    ///
    /// # Errors
    /// Returns an error with the line number and reason if the trace is unreadable or malformed.
    pub fn read(from: impl BufRead) -> Result<(Self, Value), TraceError> {
        let mut lines = from.lines().enumerate();
        let bad = |line: usize, why: String| TraceError { line: line + 1, why };
        let Some((_, first)) = lines.next() else {
            return Err(bad(0, "the file is empty".into()));
        };
        let first = first.map_err(|error| bad(0, error.to_string()))?;
        let header: Header =
            serde_json::from_str(&first).map_err(|error| bad(0, error.to_string()))?;
        if header.format != FORMAT || header.version != VERSION {
            return Err(bad(
                0,
                format!(
                    "unsupported format {} version {}: expected {FORMAT} version {VERSION}",
                    header.format, header.version
                ),
            ));
        }
        let digest = u64::from_str_radix(&header.digest, 16)
            .map_err(|error| bad(0, format!("the digest is not a hexadecimal number: {error}")))?;
        let mut events = Vec::new();
        for (at, line) in lines {
            let line = line.map_err(|error| bad(at, error.to_string()))?;
            events.push(serde_json::from_str(&line).map_err(|error| bad(at, error.to_string()))?);
        }
        let trace = Self {
            lanes: header.lanes,
            messages: header.messages,
            operations: header.operations,
            texts: header.texts,
            events,
            digest,
        };
        Ok((trace, header.about))
    }
}

/// An error in a trace file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The reason why the line cannot be read.
    pub why: String,
}

impl fmt::Display for TraceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl std::error::Error for TraceError {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{End, NodeId, ProcessId};

    #[test]
    fn round_trips_through_json_lines() {
        let trace = Trace {
            lanes: vec![Lane { name: "n1".into(), kind: LaneKind::Node }],
            messages: vec![MessageText { label: "Ping".into(), body: "Ping { \"x\" }\n".into() }],
            operations: vec![Described {
                process: ProcessId(0),
                node: NodeId(0),
                request: "read".into(),
                answer: "7".into(),
                invoked: Time::ZERO,
                completed: None,
                end: End::Unknown,
            }],
            texts: vec!["why".into()],
            events: vec![
                Event { at: Time::ZERO, lane: 0, cause: None, kind: EventKind::Start },
                Event {
                    at: Time::from_nanos(5),
                    lane: 0,
                    cause: Some(EventId(0)),
                    kind: EventKind::Send { to: 0, message: MessageId(0), source: Some(0) },
                },
            ],
            digest: u64::MAX,
        };
        let mut file = Vec::new();
        trace.write(Value::Null, &mut file).unwrap();
        assert_eq!(Trace::read(&file[..]), Ok((trace, Value::Null)));
    }

    #[test]
    fn says_which_line_is_wrong() {
        let error = |text: &str| Trace::read(text.as_bytes()).unwrap_err().to_string();
        assert_eq!(error(""), "line 1: the file is empty");
        assert!(error("{}").starts_with("line 1: missing field `format`"), "{}", error("{}"));
        let header = r#"{"format":"splitbrain-trace","version":1,"digest":"0","lanes":[],"messages":[],"operations":[],"texts":[]}"#;
        assert!(error(&format!("{header}\nrubbish")).starts_with("line 2: "));
        let newer = header.replace(":1,", ":9,");
        assert!(error(&newer).contains("version 9"), "{}", error(&newer));
    }

    #[test]
    fn an_event_takes_32_bytes() {
        assert!(size_of::<Event>() <= 40, "{} bytes", size_of::<Event>());
    }
}
