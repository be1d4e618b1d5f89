//! The run for ShiViz: two lines for each event, with its vector clock and its text.
//!
//! A clock has an entry for every host in its past, and a client gets a new lane after each
//! timeout. With one host per lane, the log of a long run would grow quadratically. Later clients
//! therefore continue on the hosts of clients that have finished.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};
use std::rc::Rc;

use splitbrain_core::{Event, EventId, EventKind, LaneKind, Trace};
use splitbrain_term::text::shown;

use super::words;
use crate::shiviz_log::PARSER;

/// This many clients get a host of their own.
const CLIENT_HOSTS: usize = 50;

/// The clock of a host: how many events of each host it knows of.
type Clock = BTreeMap<usize, u32>;

pub(crate) fn write(trace: &Trace, out: &mut Vec<u8>) -> io::Result<()> {
    write!(out, "{PARSER}\n\n")?;
    let (names, hosts) = (names(trace), hosts(trace));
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
        let Some(&host) = hosts.get(lane) else { continue };
        let clock = &mut clocks[host];
        let now = Rc::make_mut(clock);
        let cause = cause_elsewhere(trace, event).filter(|cause| *cause < id);
        if let Some(before) = cause.and_then(|cause| carried[cause.index()].as_ref()) {
            for (other, known) in &**before {
                let count = now.entry(*other).or_default();
                *count = (*count).max(*known);
            }
        }
        *now.entry(host).or_default() += 1;
        write!(out, "{} {{", names[host])?;
        for (at, (other, count)) in now.iter().enumerate() {
            let gap = if at == 0 { "" } else { ", " };
            write!(out, "{gap}\"{}\":{count}", names[*other])?;
        }
        writeln!(out, "}}")?;
        if host != lane {
            write!(out, "{}: ", names[lane])?;
        }
        writeln!(out, "{}", shown(&words(trace, id), 400))?;
        if let Some(slot) = &mut carried[id.index()] {
            *slot = Rc::clone(clock);
        }
    }
    Ok(())
}

/// For each lane, the lane whose name its host has.
fn hosts(trace: &Trace) -> Vec<usize> {
    let mut spans: Vec<Option<(usize, usize)>> = vec![None; trace.lanes.len()];
    for (at, event) in trace.events.iter().enumerate() {
        if let Some(span) = spans.get_mut(usize::from(event.lane)) {
            *span = Some((span.map_or(at, |(first, _)| first), at));
        }
    }

    let mut hosts = Vec::from_iter(0..trace.lanes.len());
    let (mut clients, mut finished) = (0, VecDeque::new());
    for (at, event) in trace.events.iter().enumerate() {
        let lane = usize::from(event.lane);
        let is_client = trace.lanes.get(lane).is_some_and(|lane| lane.kind == LaneKind::Client);
        if !is_client {
            continue;
        }

        let (first, last) = spans[lane].expect("the lane has this event");
        if at == first {
            clients += 1;
            if clients > CLIENT_HOSTS {
                hosts[lane] = finished.pop_front().unwrap_or(lane);
            }
        }
        if at == last {
            finished.push_back(hosts[lane]);
        }
    }
    hosts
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

#[cfg(test)]
mod tests {
    use splitbrain_core::{Lane, Time};

    use super::*;

    /// A trace of clients, with one event for each of these lanes.
    fn clients(lanes: impl IntoIterator<Item = u16>) -> Trace {
        let event = |lane| Event { at: Time::ZERO, lane, cause: None, kind: EventKind::Start };
        let events = Vec::from_iter(lanes.into_iter().map(event));
        let last = events.iter().map(|event| event.lane).max().unwrap();
        let lane = |number| Lane { name: format!("c{number}"), kind: LaneKind::Client };
        Trace { lanes: (0..=last).map(lane).collect(), events, ..Trace::default() }
    }

    #[test]
    fn later_clients_continue_on_the_hosts_of_finished_ones() {
        let trace = clients(0..1_000);
        let mut log = Vec::new();
        write(&trace, &mut log).unwrap();
        let log = String::from_utf8(log).unwrap();

        assert!(log.contains("c49 {\"c49\":1}\nstart\nc0 {\"c0\":2}\nc50: start\n"), "{log}");
        assert_eq!(crate::shiviz_log::read(&log).unwrap().trace.lanes.len(), CLIENT_HOSTS);
    }

    #[test]
    fn concurrent_clients_never_share_a_host() {
        let trace = clients((0..100).chain(0..100));

        assert_eq!(hosts(&trace), Vec::from_iter(0..100));
    }
}
