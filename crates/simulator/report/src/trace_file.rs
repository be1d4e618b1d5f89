//! Trace files: a run in few bytes, for programs that show it.
//!
//! PROBLEM     As text, a run of a million events takes hundreds of megabytes, and a browser needs
//!             ten seconds to read it.
//! IDEA        Each event is a few small numbers, such as the time since the event before it and
//!             the distance to its cause. Values that follow from the cause are left out. Chunks
//!             with checksums keep the beginning of a file useful without its end.
//! RULES       docs/internals/formats/traces.md describes every byte. A reader trusts nothing: the
//!             memory that it takes is in proportion to the file, and it never panics.
//! READ NEXT   about.rs → chunks.rs → events.rs

mod about;
mod bytes;
mod chunks;
mod events;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::time::Duration;

use splitbrain_core::{
    Described, End, Lane, LaneKind, MessageText, NodeId, ProcessId, Time, Trace,
};

pub use about::{About, FaultSpan, Sizes, Timing};
use bytes::{Input, put, put_text};
use chunks::{Chunk, Chunks, Writer, rows};

/// A trace file that was read.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct TraceFile {
    /// The known facts about the run, other than its events.
    pub about: About,
    /// The run, as far as the file has it.
    pub trace: Trace,
    /// The reason why the end of the run is missing; `None` if the file is complete.
    pub missing: Option<String>,
}

/// The first bytes of every trace file.
pub const MAGIC: &[u8] = b"SBT1";

const LANE_KINDS: [LaneKind; 3] = [LaneKind::Node, LaneKind::Client, LaneKind::Service];
const ENDS: [End; 3] = [End::Ok, End::Failed, End::Unknown];

/// The number that stands for a value in a file: its position in `all`, the list of possible
/// values.
fn number_of<T: PartialEq>(all: &[T], value: &T) -> u64 {
    all.iter().position(|known| known == value).unwrap_or(0) as u64
}

/// Writes a run as a trace file. The digest and the sizes in the file are taken from `trace`, not
/// from `about`.
///
/// # Errors
/// When `out` cannot be written.
pub fn write(about: &About, trace: &Trace, out: impl Write) -> io::Result<()> {
    let mut writer = Writer::new(out)?;
    writer.chunk(b"INFO", &serde_json::to_vec(&about.clone().of(trace))?)?;
    writer.rows(b"LANE", &trace.lanes, |out, lane| {
        put(out, number_of(&LANE_KINDS, &lane.kind));
        put_text(out, &lane.name);
    })?;
    writer.rows(b"TEXT", &trace.texts, |out, text| put_text(out, text))?;
    let (mut known, mut labels) = (BTreeMap::new(), Vec::new());
    let number = |message| {
        let MessageText { label, .. }: &MessageText = message;
        *known.entry(label.as_str()).or_insert_with(|| {
            labels.push(label.as_str());
            labels.len() as u64 - 1
        })
    };
    let numbers: Vec<u64> = trace.messages.iter().map(number).collect();
    writer.rows(b"LABL", &labels, |out, label| put_text(out, label))?;
    writer.rows(b"MESG", &numbers, |out, label| put(out, *label))?;
    writer.rows(b"OPER", &trace.operations, put_operation)?;
    events::write(&mut writer, &trace.events)?;
    writer.rows(b"BODY", &trace.messages, |out, message| put_text(out, &message.body))?;
    writer.chunk(b"DONE", &[])?;
    writer.finish()
}

fn put_operation(out: &mut Vec<u8>, operation: &Described) {
    let Described { process, node, request, answer, invoked, completed, end } = operation;
    let lasted = |at: &Time| u64::try_from(at.since(*invoked).as_nanos()).unwrap_or(u64::MAX);
    put(out, number_of(&ENDS, end));
    put(out, process.0.into());
    put(out, node.0.into());
    put(out, invoked.as_nanos());
    put(out, completed.as_ref().map_or(0, |at| lasted(at).saturating_add(1)));
    put_text(out, request);
    put_text(out, answer);
}

fn operation(input: &mut Input<'_>) -> Option<Described> {
    let end = *ENDS.get(usize::from(input.small()?))?;
    let (process, node) = (ProcessId(input.number()?), NodeId(input.small()?));
    let invoked = Time::from_nanos(input.value()?);
    let completed =
        input.value()?.checked_sub(1).map(|lasted| invoked + Duration::from_nanos(lasted));
    let (request, answer) = (input.text()?.into(), input.text()?.into());
    Some(Described { process, node, request, answer, invoked, completed, end })
}

/// The same trace file without the bodies of its messages.
pub fn without_bodies(file: &[u8]) -> Vec<u8> {
    let mut out = MAGIC.to_vec();
    for chunk in Chunks::new(file).into_iter().flatten().map_while(Result::ok) {
        if chunk.tag != b"BODY" {
            out.extend_from_slice(chunk.whole);
        }
    }
    out
}

/// Reads only the chunk about the run. `None` if this is no trace file, or if it does not begin
/// with this chunk.
pub fn about(file: impl Read) -> Option<About> {
    let first = chunks::first_of(file)?;
    let first = Chunks::new(&first)?.next()?.ok()?;
    (first.tag == b"INFO").then(|| serde_json::from_slice(first.payload).ok())?
}

impl TraceFile {
    /// Reads a trace file, as far as it is valid. `None` if this is no trace file.
    pub fn read(file: &[u8]) -> Option<Self> {
        let mut reader = Reader {
            file: Self::default(),
            labels: Vec::new(),
            labels_left: file.len().saturating_mul(LABELS_PER_BYTE),
            bodies: 0,
        };
        for chunk in Chunks::new(file)? {
            if let Err(why) = chunk.map_err(String::from).and_then(|chunk| reader.take(&chunk)) {
                reader.file.missing = Some(why);
                break;
            }
        }
        let mut file = reader.file;
        file.trace.digest = u64::from_str_radix(&file.about.digest, 16).unwrap_or(0);
        Some(file)
    }
}

/// Each message has a copy of its label in memory, but a file has each label once. All copies
/// together may take this many times the size of the file.
const LABELS_PER_BYTE: usize = 64;

struct Reader {
    file: TraceFile,
    labels: Vec<String>,
    /// The number of bytes that copies of labels may still take.
    labels_left: usize,
    /// The number of messages with a body.
    bodies: usize,
}

impl Reader {
    fn take(&mut self, chunk: &Chunk<'_>) -> Result<(), String> {
        let Trace { lanes, messages, operations, texts, events, .. } = &mut self.file.trace;
        let payload = chunk.payload;
        match chunk.tag {
            b"INFO" => {
                self.file.about = serde_json::from_slice(payload)
                    .map_err(|why| format!("the INFO chunk is malformed: {why}"))?;
                Ok(())
            }
            b"LANE" => rows(chunk, lanes.len(), |input| {
                let kind = *LANE_KINDS.get(usize::from(input.small()?))?;
                lanes.push(Lane { name: input.text()?.into(), kind });
                Some(())
            }),
            b"TEXT" => rows(chunk, texts.len(), |input| {
                texts.push(input.text()?.into());
                Some(())
            }),
            b"LABL" => rows(chunk, self.labels.len(), |input| {
                self.labels.push(input.text()?.into());
                Some(())
            }),
            b"MESG" => rows(chunk, messages.len(), |input| {
                let label = self.labels.get(input.number()? as usize)?.clone();
                self.labels_left = self.labels_left.checked_sub(label.len())?;
                messages.push(MessageText { label, body: String::new() });
                Some(())
            }),
            b"OPER" => rows(chunk, operations.len(), |input| {
                operations.push(operation(input)?);
                Some(())
            }),
            b"EVNT" => events::read(chunk, events),
            b"BODY" => rows(chunk, self.bodies, |input| {
                messages.get_mut(self.bodies)?.body = input.text()?.into();
                self.bodies += 1;
                Some(())
            }),
            _ => Ok(()),
        }
    }
}
