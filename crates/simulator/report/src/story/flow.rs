//! The way back from an error: from a value to its field, to the handler that last wrote it, to
//! that handler's message, and on to its sender.
//!
//! PROBLEM     The answer that shows an error is the last link of a chain, and often a correct one.
//! IDEA        A trace has the text of each message, and of each field before and after each
//!             handler. A handler has a value from its message, or else from the last handler of
//!             its node that stored it, or else it has made the value.
//! RULES       Handlers that only pass a value on get no line. A value that should have been in the
//!             answer is followed, too: to the last handler that got it and did not keep it.
//! CAVEATS     Values are found by their text. A sum or a hash has no way back.
//! READ NEXT   places.rs

use splitbrain_core::workload::Fact;
use splitbrain_core::{EventId, EventKind, NodeId, OperationId, StateChange, difference};
use splitbrain_term::text::shown;

use super::excerpt::{excerpt, field_name};
use super::places::{Element, numbers};
use super::{Bearing, StoryBuilder, input, joined};

/// A way has at most so many handlers. The two nearest ones that store the value get a line.
const STEPS_MAX: usize = 64;
/// The number of values that are followed from one text.
const VALUES_MAX: usize = 2;

impl StoryBuilder<'_> {
    /// Adds the ways of the values in the wrong answer, and of those that it should have had.
    pub(super) fn add_ways_to_answer(&mut self) {
        let Some(&(answer, lane)) = self.answers.iter().max() else { return };
        let (asking, Some(last)) = (self.threads.root(answer), self.author(answer)) else { return };
        let Some(described) = asking.and_then(|id| self.evidence.operations.get(id.index())) else {
            return;
        };
        let seen = self.values_of(|id| Some(id) == asking, true);
        let seen = if seen.is_empty() { last_numbers(&described.answer) } else { seen };
        let is_doubled =
            self.facts.iter().any(|it| Some(it.0) == asking && matches!(it.1, Fact::SeesTwice(_)));
        let mut lanes = vec![lane];
        for value in &seen {
            let value = self.element(*value);
            let mut way = self.way_back(last, &value);
            // What the asking operation stores only collects its answer.
            if way.iter().any(|it| self.threads.root(*it) != asking) {
                way.retain(|it| self.threads.root(*it) != asking);
            }
            lanes.extend(way.first().map(|it| self.threads.lane(*it)));
            self.add_way(&way, &value);
            // An element that is there twice has come on two ways.
            let again =
                way.first().and_then(|it| self.last_change(*it, |it| self.gains(it, &value)));
            if let Some((earlier, later)) = again.zip(way.first()).filter(|_| is_doubled) {
                self.add_with_value(Bearing::Flow, earlier, &value.text);
                self.add_forgetting(earlier, *later);
            }
        }
        let named = self.operations.clone();
        let expected = self.values_of(|id| Some(id) != asking && named.contains(&id), false);
        for value in expected.into_iter().filter(|it| !seen.contains(it)) {
            self.add_end_of_way(answer, &self.element(value), &lanes);
        }
    }

    /// Adds the handlers in which each added element first reached the nodes that added one. They
    /// show what a node knew when it chose the position of its own element.
    pub(super) fn add_receipts(&mut self) {
        let added = self.facts.iter().filter_map(|(id, fact)| match fact {
            Fact::Adds(element) if self.operations.contains(id) => {
                Some((*element, self.arrival(*id)?))
            }
            _ => None,
        });
        let added = Vec::from_iter(added);
        for (element, _) in &added {
            let element = self.element(*element);
            for (_, request) in &added {
                let lane = self.threads.lane(*request);
                let receipt = self.changes.all.iter().find(|change| {
                    self.threads.lane(change.event) == lane && self.gains(change, &element)
                });
                let receipt = receipt.map(|change| change.event).filter(|event| event <= request);
                if let Some(receipt) = receipt {
                    self.add_with_value(Bearing::Flow, receipt, &element.text);
                }
            }
        }
    }

    /// Adds the ways of the numbers in the sentence of a broken rule or a panic.
    pub(super) fn add_ways_to_step(&mut self, step: EventId, sentence: &str) {
        let words = sentence.split_once(": ").map_or("", |(_, words)| words);
        let words = words.rsplit_once(" at ").map_or(words, |(words, _)| words);
        for value in last_numbers(words).into_iter().filter(|it| *it > 9) {
            let value = self.element(value);
            let way = self.way_back(step, &value);
            self.add_way(&way, &value);
        }
    }

    /// Adds the handlers that have last changed the fields which this one changes: it builds on
    /// what they have left.
    pub(super) fn add_earlier_writers(&mut self, step: EventId) {
        let earlier =
            |change: &StateChange<'_>| self.last_change(step, |it| overlap(it.field, change.field));
        if let Some(writer) = self.changes.kept(step).filter_map(earlier).max() {
            self.add_handler(Bearing::Context, writer);
        }
    }

    /// The handlers that have stored or made a value which this one has, the nearest first.
    fn way_back(&self, mut step: EventId, value: &Element) -> Vec<EventId> {
        let (threads, mut way) = (self.threads, Vec::new());
        for _ in 0..STEPS_MAX {
            let stores = self.changes.of(step).iter().any(|it| self.gains(it, value));
            let message = threads.flight(step).filter(|it| value.is_in(threads.text(it)));
            let source = match message {
                Some(flight) if threads.is_client(flight.from) => None,
                Some(flight) => self.author(flight.send),
                None => self.last_change(step, |it| self.gains(it, value)),
            };
            if stores || (source.is_none() && message.is_none() && !way.is_empty()) {
                way.push(step);
            }
            let Some(source) = source.filter(|it| *it < step) else { break };
            step = source;
        }
        way
    }

    fn gains(&self, change: &StateChange<'_>, value: &Element) -> bool {
        value.around(change) == [false, true] && !self.changes.is_buffer(change.field)
    }

    /// The last handler of the same node before this one with such a change.
    fn last_change(
        &self,
        step: EventId,
        is_it: impl Fn(&StateChange<'_>) -> bool,
    ) -> Option<EventId> {
        let before = &self.changes.all[..self.changes.all.partition_point(|it| it.event < step)];
        let lane = self.threads.lane(step);
        before
            .iter()
            .rfind(|it| self.threads.lane(it.event) == lane && is_it(it))
            .map(|it| it.event)
    }

    fn add_way(&mut self, way: &[EventId], value: &Element) {
        for (bearing, step) in [Bearing::Flow, Bearing::Obstacle].into_iter().zip(way) {
            self.add_with_value(bearing, *step, &value.text);
        }
    }

    /// Adds the last handler of one of these nodes that has lost a value, or has got and not stored
    /// it.
    fn add_end_of_way(&mut self, end: EventId, value: &Element, lanes: &[u16]) {
        let threads = self.threads;
        let is_there = |id: &EventId| lanes.contains(&threads.lane(*id));
        let mut steps = (0..end.0).rev().map(EventId).filter(is_there);
        let last = steps.find_map(|step| {
            let around: Vec<_> = self.changes.kept(step).map(|it| value.around(it)).collect();
            let is_delivery = matches!(threads.kind(step), EventKind::Deliver { .. });
            let message = threads.flight(step).filter(|_| is_delivery);
            let has_got = message.is_some_and(|it| value.is_in(threads.text(it)));
            let (loses, keeps) = (around.contains(&[true, false]), around.iter().any(|it| it[1]));
            (loses || has_got || keeps).then_some((step, keeps))
        });
        if let Some((step, keeps)) = last.filter(|_| !self.changes.all.is_empty()) {
            let bearing = if keeps { Bearing::Context } else { Bearing::Flow };
            self.add_with_value(bearing, step, &value.text);
        }
    }

    /// Adds a handler with the parts of its message and of its changes that have the value.
    pub(super) fn add_with_value(&mut self, bearing: Bearing, step: EventId, value: &str) {
        self.tell(bearing, step, self.changes.about(step, value).into_iter().rev());
    }

    /// Adds the messages on which the first and the last answer were given: a node that passes an
    /// answer on has not decided it.
    pub(super) fn add_sources_of_answers(&mut self) {
        let threads = self.threads;
        let ends = [self.answers.iter().max().copied(), self.answers.iter().min().copied()];
        for (earlier, (answer, _)) in (0..).zip(ends.into_iter().flatten()) {
            let flight = threads.cause(answer).and_then(|it| threads.flight(it));
            let Some(flight) = flight.filter(|it| !threads.has_client(it)) else { continue };
            let Some(author) = self.author(flight.send) else { continue };
            let [from, to] = [flight.from, flight.to].map(|lane| threads.name(lane));
            let to = if flight.to == flight.from { "itself" } else { &to };
            let sentence = format!("{from} sends {} to {to}", threads.label(flight));
            let mut bearing = if earlier == 0 { Bearing::Context } else { Bearing::Hint };
            // The history already shows the wrong answer, so its only source takes its rank.
            let is_only = flight.arrival().is_some_and(|it| self.quorum(it, "it").is_none());
            if let Some((other, _)) = self
                .lines
                .iter_mut()
                .find(|(_, line)| earlier == 0 && is_only && line.event == answer)
            {
                std::mem::swap(other, &mut bearing);
            }
            self.add(bearing, flight.send, &sentence, flight.source);
            let why = input(threads, self.decider(author)).map(|why| format!("after {why}"));
            self.detail(joined([why, self.changes.body(flight.send, "")], ": "));
        }
    }

    /// What two nodes have in place of each other, after the handlers in which they disagree:
    /// `log: n1 has x=7, n2 has x=9`.
    pub(super) fn disagreement(&self, steps: [EventId; 2]) -> Option<String> {
        let threads = self.threads;
        let [one, other] =
            steps.map(|step| threads.trace.fields_at(step, NodeId(threads.lane(step))));
        let is_changed = |field: &str| {
            steps.iter().flat_map(|it| self.changes.of(*it)).any(|it| overlap(it.field, field))
        };
        let [first, second] = steps.map(|step| threads.name_at(step));
        let fields =
            one.iter().filter(|(field, _)| is_changed(field) && !self.changes.is_buffer(field));
        let parts = fields.filter_map(|(field, its)| {
            let found = difference(its, other.get(field)?, VALUES_MAX);
            let side = |text: fn(&(String, String, String)) -> &str| {
                let text = found.iter().map(text).find(|it| !it.is_empty());
                text.map_or("nothing".into(), |it| excerpt(it, "", self.changes.room(40)))
            };
            let inner = &found.first()?.0;
            let dot = if inner.starts_with(char::is_alphabetic) { "." } else { "" };
            let (name, its, theirs) =
                (field_name(&format!("{field}{dot}{inner}")), side(|it| &it.1), side(|it| &it.2));
            Some(format!("{name}: {first} has {its}, {second} has {theirs}"))
        });
        let parts: Vec<String> = parts.take(self.changes.room(VALUES_MAX)).collect();
        (!parts.is_empty() && first != second).then(|| shown(&parts.join("; "), 400))
    }

    /// The values that these operations have seen, or else those that they store.
    fn values_of(&self, is_it: impl Fn(OperationId) -> bool, are_seen: bool) -> Vec<u64> {
        let facts = self.facts.iter().rev().filter(|(id, _)| is_it(*id));
        let values = facts.filter_map(|(_, fact)| match (*fact, are_seen) {
            (Fact::Reads { value, .. } | Fact::SeesTwice(value), true)
            | (Fact::Writes { value, .. } | Fact::Adds(value), false) => Some(value),
            (Fact::SeesCount(count), true) => count.try_into().ok(),
            _ => None,
        });
        values.take(VALUES_MAX).collect()
    }

    pub(super) fn element(&self, value: u64) -> Element {
        Element::new(value, self.threads.trace, &self.facts)
    }
}

/// The last numbers of a text, without 0: any field may begin with it.
fn last_numbers(text: &str) -> Vec<u64> {
    let all = numbers("", text).into_iter().rev().map(|(_, number)| number);
    all.filter(|it| *it > 0).take(VALUES_MAX).collect()
}

/// Whether one field is the other, or a part of it.
pub(super) fn overlap(one: &str, other: &str) -> bool {
    let rest = one.strip_prefix(other).or_else(|| other.strip_prefix(one));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}
