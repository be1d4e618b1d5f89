//! The content of a diagram, without positions: operations, gaps, roles, faults, and the lanes to
//! draw.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{
    Cut, Described, EventId, EventKind, Fault, LaneKind, NodeId, OperationId, SharedSort, Target,
    Time,
};

use crate::evidence::{Evidence, Fate, Threads};

/// The maximum number of clients, services and nodes. Lanes on which nothing happens are left out
/// first.
pub(crate) const LANES_MAX: usize = 12;

/// The maximum number of messages. Of a longer run, only the last messages are drawn, and those of
/// the operations that the worst finding names.
pub(crate) const FLIGHTS_MAX: usize = 100;

/// An operation's bar on its client's lane.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bar<'a> {
    pub(crate) lane: u16,
    pub(crate) from: Time,
    pub(crate) to: Option<Time>,
    pub(crate) operation: &'a Described,
    /// Whether the worst finding names the operation.
    pub(crate) is_wrong: bool,
}

/// A period in which a node does nothing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Gap {
    pub(crate) lane: u16,
    pub(crate) from: Time,
    pub(crate) to: Option<Time>,
    /// The number of writes that a crash lost; `None` for a pause.
    pub(crate) lost: Option<u32>,
}

/// A period in which a node has a role.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part<'a> {
    pub(crate) lane: u16,
    pub(crate) from: Time,
    pub(crate) to: Option<Time>,
    pub(crate) role: &'a str,
}

/// A fault that is drawn as a bar of its own, with the links that it cuts.
#[derive(Clone, Debug)]
pub(crate) struct Trouble<'a> {
    pub(crate) from: Time,
    pub(crate) to: Time,
    pub(crate) fault: &'a Fault,
    /// The lane that the fault struck; a fault aimed at a role does not name the lane itself.
    pub(crate) lane: Option<u16>,
}

impl Trouble<'_> {
    /// Whether the fault cuts the link between two nodes, in one direction or in both.
    pub(crate) fn parts(&self, one: u16, other: u16) -> bool {
        let Fault::Partition { cut, .. } = self.fault else { return false };
        let (a, b) = (NodeId(one), NodeId(other));
        match cut {
            Cut::Isolate(Target::Node(alone)) => (a == *alone) != (b == *alone),
            Cut::Isolate(Target::Role(_)) => self.lane.is_some_and(|l| (one == l) != (other == l)),
            Cut::Groups(groups) => {
                let group = |node| groups.iter().position(|group| group.contains(&node));
                match (group(a), group(b)) {
                    (None, None) => a != b,
                    (one, other) => one != other,
                }
            }
            Cut::OneWay { from, to } => {
                (from.contains(&a) && to.contains(&b)) || (from.contains(&b) && to.contains(&a))
            }
            Cut::Bridge { left, right, .. } => {
                (left.contains(&a) && right.contains(&b))
                    || (left.contains(&b) && right.contains(&a))
            }
            Cut::MajoritiesRing { order } => {
                let at = |node| order.iter().position(|other| *other == node);
                let (Some(one), Some(other)) = (at(a), at(b)) else { return false };
                let steps = one.abs_diff(other);
                steps.min(order.len() - steps) > order.len().div_ceil(2).div_ceil(2).max(1)
            }
        }
    }

    fn is_on(&self, at: Time) -> bool {
        self.from <= at && at <= self.to
    }
}

/// Everything that a diagram shows.
pub(crate) struct Scene<'a> {
    pub(crate) threads: Threads<'a>,
    /// The lanes from top to bottom: clients, services, nodes.
    pub(crate) lanes: Vec<u16>,
    pub(crate) bars: Vec<Bar<'a>>,
    pub(crate) gaps: Vec<Gap>,
    pub(crate) parts: Vec<Part<'a>>,
    pub(crate) troubles: Vec<Trouble<'a>>,
    /// The messages to draw, in order, as indices into the list of flights.
    pub(crate) drawn: Vec<usize>,
    /// The start of the drawn part. Of the events before it, only those that concern the operations
    /// of the worst finding are drawn.
    pub(crate) begin: Time,
    /// The number of lanes that had no room.
    pub(crate) lanes_left_out: usize,
}

impl<'a> Scene<'a> {
    /// The scene of the last `FLIGHTS_MAX` messages.
    pub(crate) fn new(evidence: &Evidence<'a>) -> Self {
        let threads = Threads::new(evidence);
        let (drawn, first) = drawn(evidence, &threads);
        let begin = if first == 0 { Time::ZERO } else { threads.flights[first].sent };
        let until = threads.trace.events.last().map_or(Time::ZERO, |event| event.at);
        let mut bars = bars(evidence, &threads);
        let (mut gaps, mut parts) = spans(&threads);
        let mut troubles = troubles(evidence, &threads, until);
        let is_over = |to: Option<Time>| to.is_some_and(|to| to < begin);
        bars.retain(|bar| bar.is_wrong || !is_over(bar.to));
        let wrong: Vec<_> =
            bars.iter().filter(|it| it.is_wrong).map(|it| (it.from, it.to)).collect();
        let matters = |from: Time, to: Option<Time>| {
            let meets = |(asked, answered): &(Time, Option<Time>)| {
                to.is_none_or(|to| *asked <= to) && answered.is_none_or(|end| from <= end)
            };
            !is_over(to) || wrong.iter().any(meets)
        };
        gaps.retain(|gap| matters(gap.from, gap.to));
        parts.retain(|part| matters(part.from, part.to));
        troubles.retain(|trouble| matters(trouble.from, Some(trouble.to)));
        let (lanes, lanes_left_out) = lanes(&threads, &bars, &drawn);
        Self { threads, lanes, bars, gaps, parts, troubles, drawn, begin, lanes_left_out }
    }

    /// The row of a lane, if it is drawn.
    pub(crate) fn row(&self, lane: u16) -> Option<usize> {
        self.lanes.iter().position(|other| *other == lane)
    }

    pub(crate) fn is_node(&self, lane: u16) -> bool {
        let lane = self.threads.trace.lanes.get(usize::from(lane));
        lane.is_some_and(|lane| lane.kind == LaneKind::Node)
    }

    /// Whether a partition separates two lanes at this time.
    pub(crate) fn is_parted(&self, one: u16, other: u16, at: Time) -> bool {
        self.is_node(one)
            && self.is_node(other)
            && self.troubles.iter().any(|trouble| trouble.is_on(at) && trouble.parts(one, other))
    }

    /// Whether the message follows from no operation, such as a heartbeat.
    pub(crate) fn is_chatter(&self, send: EventId) -> bool {
        self.threads.root(send).is_none()
    }
}

/// The operations that the worst finding names.
fn wrong(evidence: &Evidence<'_>) -> BTreeSet<OperationId> {
    evidence.findings.iter().take(1).flat_map(|finding| &finding.operations).copied().collect()
}

/// The indices of the messages to draw, and the index from which on every message is drawn.
fn drawn(evidence: &Evidence<'_>, threads: &Threads<'_>) -> (Vec<usize>, usize) {
    let all = threads.flights.len();
    let wrong = wrong(evidence);
    let asks_or_answers = |at: &usize| {
        let flight = &threads.flights[*at];
        (threads.is_client(flight.from) || threads.is_client(flight.to))
            && threads.root(flight.send).is_some_and(|id| wrong.contains(&id))
    };
    let earlier = 0..all.saturating_sub(FLIGHTS_MAX);
    let mut drawn: Vec<usize> =
        earlier.rev().filter(asks_or_answers).take(FLIGHTS_MAX / 2).collect();
    drawn.reverse();
    let first = all.saturating_sub(FLIGHTS_MAX - drawn.len());
    drawn.extend(first..all);
    (drawn, first)
}

fn bars<'a>(evidence: &Evidence<'a>, threads: &Threads<'a>) -> Vec<Bar<'a>> {
    let wrong = wrong(evidence);
    let operations = (0..).map(OperationId).zip(evidence.operations);
    operations
        .filter_map(|(id, operation)| {
            let invoked = threads.invoked(id)?;
            Some(Bar {
                lane: threads.lane(invoked),
                from: threads.at(invoked),
                to: threads.completed(id).map(|event| threads.at(event)),
                operation,
                is_wrong: wrong.contains(&id),
            })
        })
        .collect()
}

/// The lanes to draw, and the number of lanes left out. Lanes on which nothing happens are left out
/// first.
fn lanes(threads: &Threads<'_>, bars: &[Bar<'_>], drawn: &[usize]) -> (Vec<u16>, usize) {
    let mut busy: BTreeSet<u16> = bars.iter().map(|bar| bar.lane).collect();
    for flight in drawn.iter().map(|at| &threads.flights[*at]) {
        busy.insert(flight.from);
        if matches!(flight.fate, Fate::Arrived(_)) || !threads.is_client(flight.to) {
            busy.insert(flight.to);
        }
    }
    let kinds = [LaneKind::Client, LaneKind::Service, LaneKind::Node];
    let mut lanes: Vec<(usize, u16)> = (0_u16..)
        .zip(&threads.trace.lanes)
        .filter(|(at, lane)| lane.kind == LaneKind::Node || busy.contains(at))
        .filter_map(|(at, lane)| Some((kinds.iter().position(|kind| *kind == lane.kind)?, at)))
        .collect();
    lanes.shared_sort();
    let all = lanes.len();
    let wrong: BTreeSet<u16> = bars.iter().filter(|bar| bar.is_wrong).map(|bar| bar.lane).collect();
    // The last idle lanes go first, then the first clients without an error, then the last lanes.
    let mut surplus = all.saturating_sub(LANES_MAX);
    let mut keeps = |may_go: bool| {
        let goes = may_go && surplus > 0;
        surplus -= usize::from(goes);
        !goes
    };
    lanes.reverse();
    lanes.retain(|(_, lane)| keeps(!busy.contains(lane)));
    lanes.reverse();
    lanes.retain(|(_, lane)| keeps(threads.is_client(*lane) && !wrong.contains(lane)));
    lanes.truncate(LANES_MAX);
    let left_out = all - lanes.len();
    (lanes.into_iter().map(|(_, lane)| lane).collect(), left_out)
}

/// The periods in which nodes were down or paused, and the periods of their roles.
fn spans<'a>(threads: &Threads<'a>) -> (Vec<Gap>, Vec<Part<'a>>) {
    let (mut gaps, mut parts): (Vec<Gap>, Vec<Part<'a>>) = (Vec::new(), Vec::new());
    // The latest gap and the latest role of each lane: all earlier ones have ended.
    let (mut last_gap, mut last_part) = (BTreeMap::new(), BTreeMap::new());
    for event in &threads.trace.events {
        let lane = event.lane;
        let (starts, stops) = match event.kind {
            EventKind::Start | EventKind::Resume => (false, true),
            EventKind::Crash { .. } | EventKind::Pause => (true, true),
            EventKind::Role { .. } => (false, false),
            _ => continue,
        };
        if let Some(gap) = last_gap.get(&lane).filter(|_| stops) {
            let gap: &mut Gap = &mut gaps[*gap];
            gap.to = gap.to.or(Some(event.at));
        }
        if starts {
            let lost = match event.kind {
                EventKind::Crash { lost, .. } => Some(lost),
                _ => None,
            };
            last_gap.insert(lane, gaps.len());
            gaps.push(Gap { lane, from: event.at, to: None, lost });
        }
        let is_change = matches!(event.kind, EventKind::Role { .. } | EventKind::Crash { .. });
        if let Some(part) = last_part.get(&lane).filter(|_| is_change) {
            let part: &mut Part<'_> = &mut parts[*part];
            part.to = part.to.or(Some(event.at));
        }
        if let EventKind::Role { text } = event.kind {
            let role = threads.trace.text(text);
            last_part.insert(lane, parts.len());
            parts.push(Part { lane, from: event.at, to: None, role });
        }
    }
    (gaps, parts)
}

/// The faults that need a bar. A crash or a pause needs none, because it shows on its lane.
fn troubles<'a>(evidence: &Evidence<'a>, threads: &Threads<'a>, until: Time) -> Vec<Trouble<'a>> {
    let mut struck = BTreeMap::new();
    for event in &threads.trace.events {
        if let EventKind::FaultBegin { injection, .. } = event.kind {
            struck.entry(injection as usize).or_insert(event.lane);
        }
    }
    let faults = evidence.faults.iter().enumerate();
    faults
        .filter(|(_, injection)| {
            !matches!(injection.fault, Fault::Crash { .. } | Fault::Pause { .. })
                && injection.at <= until
        })
        .map(|(at, injection)| Trouble {
            from: injection.at,
            to: injection.ends().min(until),
            fault: &injection.fault,
            lane: struck.get(&at).copied(),
        })
        .collect()
}
