//! The run for ShiViz: two lines for each event, with its vector clock and its text.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::rc::Rc;

use splitbrain_core::{Event, EventId, EventKind, Trace};
use splitbrain_term::text::shown;

use super::words;
use crate::shiviz_log::PARSER;

/// The clock of a lane: how many events of each lane it knows of.
type Clock = BTreeMap<u16, u32>;

pub(crate) fn write(trace: &Trace, out: &mut Vec<u8>) -> io::Result<()> {
    write!(out, "{PARSER}\n\n")?;
    let names = names(trace);
    let mut clocks: Vec<Rc<Clock>> = names.iter().map(|_| Rc::default()).collect();
    // The clocks of events that have caused an event on another lane.
    let mut carried: Vec<Option<Rc<Clock>>> = vec![None; trace.events.len()];
    for event in &trace.events {
        if let Some(cause) = cause_elsewhere(trace, event) {
            carried[cause.index()] = Some(Rc::default());
        }
    }
    for (id, event) in (0..).map(EventId).zip(&trace.events) {
        let lane = usize::from(event.lane);
        let Some(clock) = clocks.get_mut(lane) else { continue };
        let now = Rc::make_mut(clock);
        let cause = cause_elsewhere(trace, event).filter(|cause| *cause < id);
        if let Some(before) = cause.and_then(|cause| carried[cause.index()].as_ref()) {
            for (lane, known) in &**before {
                let count = now.entry(*lane).or_default();
                *count = (*count).max(*known);
            }
        }
        *now.entry(event.lane).or_default() += 1;
        write!(out, "{} {{", names[lane])?;
        for (at, (lane, count)) in now.iter().enumerate() {
            let gap = if at == 0 { "" } else { ", " };
            write!(out, "{gap}\"{}\":{count}", names[usize::from(*lane)])?;
        }
        writeln!(out, "}}\n{}", shown(&words(trace, id), 400))?;
        if let Some(slot) = &mut carried[id.index()] {
            *slot = Rc::clone(clock);
        }
    }
    Ok(())
}

/// The cause of an event, if it is on another lane: the sending of a message that arrives.
fn cause_elsewhere(trace: &Trace, event: &Event) -> Option<EventId> {
    let EventKind::Deliver { .. } = event.kind else { return None };
    let cause = event.cause?;
    trace.events.get(cause.index()).filter(|cause| cause.lane != event.lane).map(|_| cause)
}

/// The names of the lanes, without blanks and quotes, and each different from the others.
fn names(trace: &Trace) -> Vec<String> {
    let is_plain = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | ':');
    let mut known = BTreeMap::new();
    let name = |lane: &splitbrain_core::Lane| {
        let name: String = lane.name.chars().map(|c| if is_plain(c) { c } else { '_' }).collect();
        let times = known.entry(name.clone()).or_insert(0_u32);
        *times += 1;
        if *times > 1 || name.is_empty() { format!("{name}_{times}") } else { name }
    };
    trace.lanes.iter().map(name).collect()
}
