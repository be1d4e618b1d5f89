//! The run for Perfetto and chrome://tracing: Chrome's trace events as JSON.
//!
//! IDEA        Each node is a thread, and each event a short slice on it. Arrows bind to slices, so
//!             slices must not overlap: events at the same time follow one another by a nanosecond.
//!             A client's slice is an operation, from the request to the answer.

use std::collections::BTreeMap;
use std::io::{self, Write};

use serde_json::{Value, json};
use splitbrain_core::{Event, EventId, EventKind, LaneKind, Time, Trace};

use super::words;

/// The longest slice of an ordinary event, in nanoseconds.
const SLICE_MAX: u64 = 100_000;

/// The processes to which the lanes belong, and that of the faults.
const PROCESSES: [&str; 4] = ["nodes", "clients", "services", "faults"];
const FAULTS: usize = 4;

pub(super) fn write(trace: &Trace, out: &mut Vec<u8>) -> io::Result<()> {
    let mut writer = Writer { trace, out, is_first: true };
    writer.out.write_all(b"{\"displayTimeUnit\":\"ns\",\"traceEvents\":[\n")?;
    for (number, name) in (1..).zip(PROCESSES) {
        writer.name("process", number, 0, name)?;
    }
    for (number, lane) in trace.lanes.iter().enumerate() {
        writer.name("thread", writer.process(number), number, &lane.name)?;
    }
    writer.faults()?;
    writer.events()?;
    writer.out.write_all(b"\n]}\n")
}

struct Writer<'a> {
    trace: &'a Trace,
    out: &'a mut Vec<u8>,
    is_first: bool,
}

impl Writer<'_> {
    fn put(&mut self, event: &Value) -> io::Result<()> {
        if !std::mem::take(&mut self.is_first) {
            self.out.write_all(b",\n")?;
        }
        Ok(serde_json::to_writer(&mut *self.out, event)?)
    }

    /// The number of the process to which a lane belongs.
    fn process(&self, lane: usize) -> usize {
        match self.trace.lanes.get(lane).map(|lane| lane.kind) {
            Some(LaneKind::Client) => 2,
            Some(LaneKind::Service) => 3,
            Some(LaneKind::Node) | None => 1,
        }
    }

    fn name(&mut self, what: &str, process: usize, thread: usize, name: &str) -> io::Result<()> {
        let (kind, args) = (format!("{what}_name"), json!({ "name": name }));
        self.put(&json!({ "ph": "M", "pid": process, "tid": thread, "name": kind, "args": args }))
    }

    fn slice(
        &mut self,
        (process, thread): (usize, usize),
        (from, until): (u64, u64),
        name: &str,
        args: &Value,
    ) -> io::Result<()> {
        let lasts = micros(until.saturating_sub(from).max(1));
        self.put(&json!({
            "ph": "X", "pid": process, "tid": thread, "ts": micros(from), "dur": lasts,
            "name": name, "args": args,
        }))
    }

    /// Writes the faults, each on a line of its own, because they overlap.
    fn faults(&mut self) -> io::Result<()> {
        let trace = self.trace;
        let last = trace.events.last().map_or(0, |event| event.at.as_nanos());
        let end = |event: &Event| match event.kind {
            EventKind::FaultEnd { injection } => Some((injection, event.at.as_nanos())),
            _ => None,
        };
        let ends: BTreeMap<u32, u64> = trace.events.iter().filter_map(end).collect();
        for event in &trace.events {
            let EventKind::FaultBegin { injection, text } = event.kind else { continue };
            let span = (event.at.as_nanos(), ends.get(&injection).copied().unwrap_or(last));
            let thread = injection as usize + 1;
            self.name("thread", FAULTS, thread, "fault")?;
            self.slice((FAULTS, thread), span, trace.text(text), &json!({}))?;
        }
        Ok(())
    }

    fn events(&mut self) -> io::Result<()> {
        let trace = self.trace;
        let next = next_on_lane(trace);
        // For each lane, the end of its last slice; for each message, the event that sent it last.
        let mut busy = vec![0; trace.lanes.len()];
        let mut sent = vec![None; trace.messages.len()];
        for (id, event) in (0..).map(EventId).zip(&trace.events) {
            let lane = usize::from(event.lane);
            let Some(free) = busy.get_mut(lane) else { continue };
            let from = event.at.as_nanos().max(*free);
            let place = (self.process(lane), lane);
            let is_client = place.0 == 2;
            let until = match event.kind {
                EventKind::Invoke { operation } => {
                    let operation = trace.operations.get(operation.index());
                    let end = operation.and_then(|it| it.completed).map(Time::as_nanos);
                    end.unwrap_or(next[id.index()])
                }
                EventKind::Crash { .. } | EventKind::Pause => next[id.index()],
                _ => next[id.index()].min(from + SLICE_MAX),
            };
            let is_slice = !is_client || matches!(event.kind, EventKind::Invoke { .. });
            if is_slice {
                *free = until.max(from + 1);
                self.slice(place, (from, *free), &words(trace, id), &self.details(id))?;
            }
            let arrow = match event.kind {
                EventKind::Send { message, .. } => {
                    sent.get_mut(message.index()).map(|slot| ("s", *slot.insert(id)))
                }
                EventKind::Deliver { message, .. } => {
                    sent.get(message.index()).copied().flatten().map(|send| ("f", send))
                }
                _ => None,
            };
            if let Some((phase, send)) = arrow {
                self.put(&json!({
                    "ph": phase, "bp": "e", "id": send, "pid": place.0, "tid": place.1,
                    "ts": micros(from), "cat": "message", "name": "message",
                }))?;
            }
        }
        Ok(())
    }

    fn details(&self, id: EventId) -> Value {
        let trace = self.trace;
        match trace.events[id.index()].kind {
            EventKind::Send { message, .. } | EventKind::Deliver { message, .. } => {
                json!({ "event": id, "message": trace.message(message).1 })
            }
            EventKind::Invoke { operation } => {
                let answer = trace.operations.get(operation.index()).map(|it| &it.answer);
                json!({ "event": id, "answer": answer })
            }
            _ => json!({ "event": id }),
        }
    }
}

/// For each event, the time of the next event on its lane, or of the last event of the run.
fn next_on_lane(trace: &Trace) -> Vec<u64> {
    let last = trace.events.last().map_or(0, |event| event.at.as_nanos());
    let mut next = vec![last; trace.lanes.len()];
    let mut times = vec![last; trace.events.len()];
    for (event, time) in trace.events.iter().zip(&mut times).rev() {
        if let Some(next) = next.get_mut(usize::from(event.lane)) {
            *time = std::mem::replace(next, event.at.as_nanos());
        }
    }
    times
}

/// The unit of the format. Its numbers may have decimals.
#[expect(clippy::float_arithmetic, reason = "the format has no other way to write nanoseconds")]
fn micros(nanos: u64) -> f64 {
    nanos as f64 / 1_000.0
}
