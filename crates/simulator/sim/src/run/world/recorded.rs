//! Facts about a run that its trace does not contain: the wall clocks of the nodes, and the number
//! of each message on its link.
//!
//! IDEA        Both follow from the recipe and the trace. So the clocks and links are simulated
//!             once more, without nodes. Faults begin and end at the times in the trace.
//! CAVEATS     A trace may come from a file, so nothing in it is trusted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Event, EventId, EventKind, Fault, Key, NodeId, Target, Time, Trace};

use super::clocks::Clock;
use crate::recipe::stream;
use crate::{Latency, Links, Network, Recipe, Sent, Transit};

/// Facts about a recorded run that its trace does not contain.
pub struct Recorded {
    /// For each node: its clocks after each change, with the time of the change.
    clocks: Vec<Vec<(Time, Clock)>>,
    /// The messages between nodes, by the event that sent them.
    sent: BTreeMap<EventId, Sent>,
}

/// The error of a node's wall clock from a moment on, until the next entry of the same node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClockError {
    /// The node, whose lane has the same number.
    pub lane: u16,
    /// The true time from which this error holds.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// How far the clock is ahead of the true time at that moment, in nanoseconds.
    pub ahead_ns: i64,
    /// How many nanoseconds the clock gains in each millisecond of true time.
    pub rate_ppm: i64,
}

impl Recorded {
    /// The facts about the run of `recipe` that `trace` has recorded.
    pub fn new(recipe: &Recipe, trace: &Trace) -> Self {
        Self::replay(recipe, trace, |_| true)
    }

    /// The errors of the wall clocks in the run of `recipe`, node by node and in order of time.
    /// Nodes whose clocks are always right are left out.
    pub fn clock_errors(recipe: &Recipe, trace: &Trace) -> Vec<ClockError> {
        // Messages do not change clocks, and there may be a million of them.
        let known =
            Self::replay(recipe, trace, |event| !matches!(event.kind, EventKind::Send { .. }));
        let mut errors = Vec::new();
        for (lane, clocks) in (0..).zip(&known.clocks) {
            let error = |(at, clock): &(Time, Clock)| ClockError {
                lane,
                at: *at,
                ahead_ns: clock.ahead(at.as_nanos()),
                rate_ppm: clock.rate_ppm(),
            };
            if clocks.iter().map(error).any(|it| (it.ahead_ns, it.rate_ppm) != (0, 0)) {
                errors.extend(clocks.iter().map(error));
            }
        }
        errors
    }

    /// Repeats the faults of a run, and those of its events that `counts` accepts.
    fn replay(recipe: &Recipe, trace: &Trace, counts: impl Fn(&Event) -> bool) -> Self {
        let config = &recipe.config;
        let key = recipe.key().derive(stream::CLOCKS);
        let clocks = NodeId::all(config.nodes)
            .map(|node| vec![(Time::ZERO, Clock::new(config, key.derive(u64::from(node.0))))])
            .collect();
        let links = Links::perfect(Latency::Constant(0));
        let mut replay = Replay {
            recipe,
            trace,
            network: Network::new(config.nodes, links, Key::new(0)),
            roles: vec![None; usize::from(config.nodes)],
            held: Vec::new(),
            wrong_clocks: BTreeMap::new(),
            recorded: Self { clocks, sent: BTreeMap::new() },
        };
        let events = (0..).map(EventId).zip(&trace.events);
        for (id, event) in events.filter(|(_, event)| counts(event)) {
            replay.step(id, event);
        }
        replay.recorded
    }

    /// The time that the wall clock of a node showed at the true time `at`; `None` if there is no
    /// such node.
    pub fn wall(&self, node: NodeId, at: Time) -> Option<Time> {
        let clocks = self.clocks.get(node.index())?;
        let (_, clock) = clocks.iter().rfind(|(since, _)| *since <= at)?;
        Some(clock.read(at.as_nanos()).wall)
    }

    /// The number of a message on its link, by the event that sent it. `None` if a partition
    /// stopped the message, if its sender or receiver is a client, or if a node sent it to itself.
    pub fn sent(&self, event: EventId) -> Option<Sent> {
        self.sent.get(&event).copied()
    }
}

/// The state of a run while its trace is followed.
struct Replay<'a> {
    recipe: &'a Recipe,
    trace: &'a Trace,
    network: Network,
    /// The role of each node. A fault can have a role as its target.
    roles: Vec<Option<&'a str>>,
    /// The messages that wait for the end of a partition.
    held: Vec<(EventId, NodeId, NodeId)>,
    /// The node whose clocks each fault has changed.
    wrong_clocks: BTreeMap<u32, NodeId>,
    recorded: Recorded,
}

impl Replay<'_> {
    fn step(&mut self, id: EventId, event: &Event) {
        let trace = self.trace;
        match event.kind {
            EventKind::Role { text } => self.play(event.lane, Some(trace.text(text))),
            EventKind::Crash { .. } => self.play(event.lane, None),
            EventKind::FaultBegin { injection, .. } => self.begin(event.at, injection),
            EventKind::FaultEnd { injection } => self.end(event.at, injection),
            EventKind::Send { to, .. } => self.send(id, NodeId(event.lane), NodeId(to)),
            _ => {}
        }
    }

    fn begin(&mut self, at: Time, injection: u32) {
        let Some(known) = self.recipe.faults.get(injection as usize) else { return };
        let roles = &self.roles;
        let resolve = |target: &Target| match target {
            Target::Node(node) => Some(*node),
            Target::Role(role) => {
                let node = roles.iter().position(|played| *played == Some(role))?;
                u16::try_from(node).ok().map(NodeId)
            }
        };
        self.network.begin(injection, &known.fault, resolve);
        if let Fault::Clock { target, fault } = &known.fault
            && let Some(node) = resolve(target)
        {
            self.wrong_clocks.insert(injection, node);
            self.change(node, at, |clock, now| clock.begin_fault(now, *fault));
        }
    }

    fn end(&mut self, at: Time, injection: u32) {
        self.network.end(injection);
        let node = self.wrong_clocks.remove(&injection);
        let known = self.recipe.faults.get(injection as usize).map(|known| &known.fault);
        if let (Some(node), Some(Fault::Clock { fault, .. })) = (node, known) {
            self.change(node, at, |clock, now| clock.end_fault(now, *fault));
        }
        for (id, from, to) in std::mem::take(&mut self.held) {
            self.send(id, from, to);
        }
    }

    /// Changes the clocks of a node at the true time `at`.
    fn change(&mut self, node: NodeId, at: Time, change: impl FnOnce(&mut Clock, u64)) {
        let Some(clocks) = self.recorded.clocks.get_mut(node.index()) else { return };
        let Some((since, mut clock)) = clocks.last().copied() else { return };
        let at = at.max(since);
        change(&mut clock, at.as_nanos());
        clocks.push((at, clock));
    }

    fn send(&mut self, id: EventId, from: NodeId, to: NodeId) {
        let nodes = self.recipe.config.nodes;
        if from == to || from.0 >= nodes || to.0 >= nodes {
            return;
        }
        let sent = self.network.next(from, to);
        match self.network.send(0, from, to, 0) {
            Transit::Arrives { .. } => _ = self.recorded.sent.insert(id, sent),
            Transit::Held => self.held.push((id, from, to)),
            Transit::Lost(_) => {}
        }
    }
}

impl<'a> Replay<'a> {
    fn play(&mut self, lane: u16, role: Option<&'a str>) {
        if let Some(played) = self.roles.get_mut(usize::from(lane)) {
            *played = role;
        }
    }
}
