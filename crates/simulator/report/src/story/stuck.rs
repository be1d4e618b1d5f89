//! A cluster that does not answer, or never stops sending: what its nodes repeat, and the states in
//! which they stay.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{EventId, EventKind, SharedSort, Time};
use splitbrain_term::text::{listed, plural, shown};

use super::words::is_signal;
use super::{Bearing, StoryBuilder, joined};
use crate::evidence::Flight;

/// The story shows what the nodes do in the last second.
const LAST_MOMENTS: u64 = 1_000_000_000;
/// The number of kinds of repeated messages that are shown.
const FLOODS_MAX: usize = 2;

impl StoryBuilder<'_> {
    /// Adds the reasons why requests stay without an answer.
    pub(super) fn add_standstill(&mut self) {
        let threads = self.threads;
        let since = Time::from_nanos(self.ended.as_nanos().saturating_sub(LAST_MOMENTS));
        self.add_floods(since, FLOODS_MAX, Bearing::Obstacle);
        self.add_futile_messages(since);
        self.add_last_changes("");
        self.add_last_roles();
        let request = self.operations.last().and_then(|id| self.arrival(*id));
        if let Some(request) = request.filter(|it| self.are_ignored(&BTreeSet::from([*it]))) {
            self.add_handler(Bearing::Obstacle, request);
            self.detail([format!("{} does nothing", threads.name_at(request))]);
        }
    }

    /// Adds what became of a single request that has no answer.
    pub(super) fn add_forgotten_request(&mut self) {
        let threads = self.threads;
        let request = self.operations.first().copied();
        let is_its =
            |flight: &&Flight| threads.root(flight.send) == request && !threads.has_client(flight);
        let first = threads.flights.iter().find(is_its).map(|flight| threads.text(flight));
        let last = threads.flights.iter().filter(is_its).filter_map(Flight::arrival).max();
        let is_same = |flight: &&Flight| first == Some(threads.text(flight));
        let arrivals = threads.flights.iter().filter(is_same).filter_map(Flight::arrival);
        let again: BTreeSet<EventId> = arrivals.skip(1).collect();
        if let Some(event) = again.first().filter(|_| self.are_ignored(&again)) {
            self.add_handler(Bearing::Obstacle, *event);
            self.detail(["this retry has no effect and gets no response".into()]);
            return;
        }
        // Otherwise: how the node has stored the request, and where its messages end.
        let Some(arrival) = request.and_then(|request| self.arrival(request)) else { return };
        self.add_handler(Bearing::Context, arrival);
        if let Some(last) = last {
            self.add_handler(Bearing::Context, last);
            self.detail(["this is the last message caused by the request".into()]);
        }
    }

    /// Adds the events that keep the nodes busy after `since`: the messages and the timers that
    /// each account for at least a tenth of all sends and timer expiries. Adds at most `most` of
    /// them, those with the most events.
    pub(super) fn add_floods(&mut self, since: Time, most: usize, bearing: Bearing) {
        let threads = self.threads;
        let mut groups: BTreeMap<(bool, Option<&str>, &str), Vec<EventId>> = BTreeMap::new();
        for (id, event) in (0..=self.end.0).map(EventId).zip(&threads.trace.events) {
            let kind = match event.kind {
                EventKind::TimerFire { timer } if is_signal(threads, timer) => continue,
                _ if event.at < since || threads.is_client(event.lane) => continue,
                EventKind::Send { to, .. } if threads.is_client(to) && since > Time::ZERO => {
                    continue;
                }
                EventKind::Send { source, message, .. } => (
                    true,
                    source.map(|it| threads.trace.text(it)),
                    threads.trace.message(message).0,
                ),
                EventKind::TimerFire { timer } => (false, None, threads.trace.text(timer)),
                _ => continue,
            };
            groups.entry(kind).or_default().push(id);
        }
        let all: usize = groups.values().map(Vec::len).sum();
        let is_many = |(_, group): &(_, Vec<EventId>)| group.len() > 1 && group.len() * 10 >= all;
        let mut groups: Vec<_> = groups.into_iter().filter(is_many).collect();
        groups.shared_sort_by_key(|((is_sent, ..), group)| Reverse((*is_sent, group.len())));
        for ((is_sent, _, name), group) in groups.into_iter().take(most) {
            let lanes: BTreeSet<u16> = group.iter().map(|id| threads.lane(*id)).collect();
            let names: Vec<String> = lanes.into_iter().map(|lane| threads.name(lane)).collect();
            let who = match names.len() {
                ..=3 => listed(&names),
                many => plural(many as u64, "node"),
            };
            let (name, times) = (shown(name, 24), plural(group.len() as u64, "time"));
            let sentence = match (is_sent, names.len()) {
                (true, 1) => format!("{who} sends {name} {times}"),
                (true, _) => format!("{who} send {name} {times}"),
                (false, _) => format!("timer {name} of {who} expires {times}"),
            };
            let flights: Vec<&Flight> = group.iter().filter_map(|id| threads.flight(*id)).collect();
            let remark = self.futility(&flights).filter(|_| is_sent);
            let source = flights.first().and_then(|flight| flight.source);
            // Messages that have an effect may be ordinary heartbeats.
            let is_futile = remark.is_some() || bearing == Bearing::Error;
            // An answer that is given again and again may be the refusal that stops all work.
            let is_answer = flights.first().is_some_and(|flight| threads.is_response(flight));
            let ordinary = if is_answer { Bearing::Obstacle } else { Bearing::Context };
            self.add(if is_futile { bearing } else { ordinary }, group[0], &sentence, source);
            self.detail(joined([self.changes.body(group[0], ""), remark], "; "));
        }
    }

    /// A remark if none of these messages arrives, or none has an effect.
    fn futility(&self, flights: &[&Flight]) -> Option<String> {
        let arrivals: BTreeSet<EventId> = flights.iter().filter_map(|it| it.arrival()).collect();
        let receivers: BTreeSet<String> =
            flights.iter().map(|it| self.threads.name(it.to)).collect();
        let receivers = listed(&Vec::from_iter(receivers));
        match arrivals.is_empty() {
            true => Some(format!("all were sent to {receivers}, but none arrived")),
            false => self.are_ignored(&arrivals).then(|| format!("no effect on {receivers}")),
        }
    }

    /// Adds the repeated messages after `since` that some receivers ignore or never get, however
    /// few they are among the heartbeats. A response often has no effect, and does not count.
    fn add_futile_messages(&mut self, since: Time) {
        let threads = self.threads;
        let mut groups: BTreeMap<_, BTreeMap<u16, Vec<&Flight>>> = BTreeMap::new();
        for flight in threads.flights.iter().filter(|it| it.sent >= since && it.send <= self.end) {
            if !threads.has_client(flight) && !threads.is_response(flight) {
                let kind = (flight.from, threads.label(flight), flight.source);
                groups.entry(kind).or_default().entry(flight.to).or_default().push(flight);
            }
        }
        let mut futile = Vec::new();
        for ((from, label, source), receivers) in groups {
            let (mut deaf, mut unreached, mut first) = (Vec::new(), Vec::new(), None);
            for (to, flights) in receivers.iter().filter(|(_, flights)| flights.len() > 1) {
                let arrivals: BTreeSet<_> = flights.iter().filter_map(|it| it.arrival()).collect();
                if arrivals.is_empty() {
                    unreached.push(threads.name(*to));
                } else if self.are_ignored(&arrivals) {
                    deaf.push(threads.name(*to));
                } else {
                    continue;
                }
                first = first.or(Some(flights[0].send));
            }
            // Messages to a crashed node are normal, unless they go nowhere else.
            let Some(first) =
                first.filter(|_| !deaf.is_empty() || unreached.len() == receivers.len())
            else {
                continue;
            };
            let sentence = format!("{} keeps sending {label}", threads.name(from));
            let remark = match deaf.is_empty() {
                true => format!("all were sent to {}, but none arrived", listed(&unreached)),
                false => format!("no effect on {}", listed(&deaf)),
            };
            futile.push((!self.erring.contains(&from), first, sentence, source, remark));
        }
        futile.shared_sort();
        let mut told = BTreeSet::new();
        futile.retain(|(.., source, _)| told.insert(*source));
        for (_, first, sentence, source, remark) in futile.into_iter().take(FLOODS_MAX) {
            self.lines.retain(|(_, line)| {
                let is_flood = line.at >= since && threads.flight(line.event).is_some();
                !is_flood || threads.flight(line.event).map(|it| it.source) != Some(source)
            });
            self.add(Bearing::Obstacle, first, &sentence, source);
            self.detail(joined([Some(remark), self.changes.body(first, "")], "; "));
        }
    }

    /// Adds the roles in which the nodes stay, in place of the single changes of their roles.
    fn add_last_roles(&mut self) {
        let threads = self.threads;
        let mut roles = BTreeMap::new();
        for (id, event) in (0..self.end.0).map(EventId).zip(&threads.trace.events) {
            match event.kind {
                EventKind::Role { text } => {
                    roles.insert(event.lane, (id, threads.trace.text(text)));
                }
                EventKind::Crash { .. } => _ = roles.remove(&event.lane),
                _ => (),
            }
        }
        let Some(last) = roles.values().map(|(id, _)| *id).max().filter(|it| self.is_long_ago(*it))
        else {
            return;
        };
        let mut nodes: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (lane, (_, role)) in &roles {
            nodes.entry(role).or_default().push(threads.name(*lane));
        }
        let part = |(role, names): (&&str, &Vec<String>)| {
            format!("{} {}", names.join(" "), shown(role, 24))
        };
        let parts = Vec::from_iter(nodes.iter().map(part)).join(", ");
        for (bearing, line) in &mut self.lines {
            if matches!(threads.kind(line.event), EventKind::Role { .. }) {
                *bearing = (*bearing).min(Bearing::Remote);
            }
        }
        self.add(Bearing::Obstacle, last, &format!("roles from now on: {parts}"), None);
    }

    /// Whether the handlers of these events have neither changed nor sent anything.
    pub(super) fn are_ignored(&self, events: &BTreeSet<EventId>) -> bool {
        let is_timer = |id| matches!(self.threads.kind(id), EventKind::TimerSet { .. });
        // The changes of a long run may end early.
        let is_known = self.changes.all.last().is_some() && !events.is_empty();
        is_known
            && events.iter().all(|event| self.changes.of(*event).is_empty())
            && events.iter().all(|event| self.threads.effects(*event).all(is_timer))
    }
}
