//! Steps that are mistakes in most protocols.
//!
//! PROBLEM     No correct node is at hand to tell which step of a run is wrong.
//! IDEA        The run shows the habits of its nodes, such as a number that only grows. Suspect the
//!             steps that take something back: a number falls, a message of an earlier term has an
//!             effect, a crash undoes a write that was confirmed, a node forgets what it has done.
//! CAVEATS     Correct nodes take such steps, too. So a line states what has happened, and calls
//!             nothing wrong.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::Fact;
use splitbrain_core::{End, EventId, EventKind, StateChange};

use super::details::is_increment;
use super::excerpt::{contains, field_name};
use super::places::{last_name, numbers};
use super::{Bearing, StoryBuilder, answered};
use crate::evidence::Flight;

/// A number usually grows if it does so this many times as often as it falls.
const USUALLY: usize = 3;
/// A step that happens more often than this is a habit.
const EXCEPTIONS_MAX: usize = 3;

impl StoryBuilder<'_> {
    /// Adds the last suspect step of each kind.
    pub(super) fn add_suspects(&mut self) {
        let growing = self.growing_fields();
        self.add_fall(&growing);
        self.add_message_of_earlier_term(&growing);
        self.add_early_confirmation();
        self.add_forgotten_number(&growing);
    }

    /// Adds the handler after `since` that has emptied a field which the handler `again` fills.
    pub(super) fn add_forgetting(&mut self, since: EventId, again: EventId) {
        let lane = self.threads.lane(again);
        let is_own = |it: &&StateChange<'_>| {
            since < it.event && it.event < again && self.threads.lane(it.event) == lane
        };
        let filled = self.changes.kept(again).filter(|it| matches!(it.before, "" | "None"));
        let emptied = filled.filter_map(|filled| {
            // The entry of a map may come back with another value.
            let key = filled.after.split_inclusive([')', '}']).next().unwrap_or_default();
            self.changes.all.iter().filter(is_own).rfind(|it| {
                (it.field, it.after) == (filled.field, filled.before)
                    && (!it.after.is_empty() || contains(it.before, key))
            })
        });
        if let Some(change) = emptied.min_by_key(|it| it.event).copied() {
            self.add_remarked(Bearing::Suspect, change.event, Some(self.changes.one(&change)));
        }
    }

    /// The fields with a number that handlers seldom lower.
    fn growing_fields(&self) -> BTreeSet<String> {
        let mut counts: BTreeMap<String, [usize; 2]> = BTreeMap::new();
        for change in self.changes.all.iter().filter(|it| !self.is_restart(it)) {
            if let Some([old, new]) = as_numbers(change) {
                counts.entry(without_keys(change.field)).or_default()[usize::from(new < old)] += 1;
            }
        }
        counts.retain(|_, [rises, falls]| *falls <= EXCEPTIONS_MAX && *rises >= *falls * USUALLY);
        counts.into_keys().collect()
    }

    /// Adds the handler that lowers a number which usually grows. A new count from 0 is no fall.
    fn add_fall(&mut self, growing: &BTreeSet<String>) {
        let fall = self.changes.all.iter().rfind(|it| {
            it.event < self.end
                && !self.is_restart(it)
                && !self.is_written(it)
                && !self.changes.is_buffer(it.field)
                && as_numbers(it).is_some_and(|[old, new]| (1..old).contains(&new))
                && growing.contains(&without_keys(it.field))
        });
        if let Some(fall) = fall.copied() {
            let is_telling =
                self.lateness(fall.event).is_some() && !self.citations.has_decided(fall.event);
            let remark = format!("{}, although it usually grows", self.changes.one(&fall));
            let bearing = if is_telling { Bearing::Suspect } else { Bearing::Context };
            self.add_remarked(bearing, fall.event, Some(remark));
        }
    }

    /// Adds the restart that lowers most growing numbers of which messages tell: other nodes may
    /// rely on them.
    fn add_forgotten_number(&mut self, growing: &BTreeSet<String>) {
        let threads = self.threads;
        let told = self.told_numbers();
        let falls = self.changes.all.iter().filter(|it| {
            it.event < self.end
                && self.is_restart(it)
                && growing.contains(it.field)
                && told.contains(last_name(it.field))
        });
        let falls: Vec<_> = falls
            .filter_map(|it| Some((it, as_numbers(it).filter(|[old, new]| new < old)?)))
            .collect();
        let Some(last) =
            falls.chunk_by(|one, other| one.0.event == other.0.event).max_by_key(|all| all.len())
        else {
            return;
        };
        let words: BTreeSet<String> = last
            .iter()
            .map(|(it, [old, new])| format!("{} {old} → {new}", last_name(it.field)))
            .collect();
        let restart = last[0].0.event;
        let sentence =
            format!("{} restarts: {}", threads.name_at(restart), Vec::from_iter(words).join(", "));
        self.add(Bearing::Obstacle, restart, &sentence, None);
    }

    /// The names of the numbers in messages. A number after a count of restarts is left out: it may
    /// begin anew.
    fn told_numbers(&self) -> BTreeSet<String> {
        let threads = self.threads;
        let counts = self.changes.all.iter().filter(|it| self.is_restart(it) && is_increment(it));
        let counts: BTreeSet<&str> = counts.map(|it| last_name(it.field)).collect();
        let between_nodes = threads.flights.iter().filter(|it| !threads.has_client(it));
        let kinds: BTreeMap<&str, &str> = between_nodes.map(|it| threads.text(it)).collect();
        let names = |body| {
            numbers("", body)
                .into_iter()
                .map(|(name, _)| name)
                .take_while(|name| !counts.contains(&**name))
        };
        kinds.into_values().flat_map(names).collect()
    }

    /// Adds the message that changes its receiver although its first number, such as a term or a
    /// view, is below the receiver's growing field of that name.
    fn add_message_of_earlier_term(&mut self, growing: &BTreeSet<String>) {
        let threads = self.threads;
        let mut current: BTreeMap<u16, BTreeMap<&str, u64>> = BTreeMap::new();
        // Only a number that nodes take from messages is a common one.
        let (mut adopted, mut earlier) = (BTreeSet::new(), Vec::new());
        for changes in self.changes.all.chunk_by(|one, other| one.event == other.event) {
            let event = changes[0].event;
            let fields = current.entry(threads.lane(event)).or_default();
            let flight =
                threads.flight(event).filter(|it| event < self.end && !threads.has_client(it));
            let first = flight.and_then(|it| numbers("", threads.text(it).1).into_iter().next());
            if let Some((name, number)) = first.as_ref().filter(|_| self.has_effect(event)) {
                let above =
                    fields.iter().filter(|(field, own)| number < own && is_named(field, name));
                earlier.extend(
                    above.map(|(field, own)| (event, *field, format!("{name} {number}"), *own)),
                );
            }
            for change in changes {
                fields.retain(|field, _| !field.starts_with(change.field));
                let Some([_, new]) = as_numbers(change).filter(|_| growing.contains(change.field))
                else {
                    continue;
                };
                fields.insert(change.field, new);
                adopted.extend(first.as_ref().filter(|it| it.1 == new).map(|_| change.field));
            }
        }
        earlier.retain(|(_, field, ..)| adopted.contains(field));
        earlier.dedup_by_key(|(event, ..)| *event);
        let is_rare = earlier.len() <= EXCEPTIONS_MAX;
        if let Some((event, field, said, own)) = earlier.pop() {
            let (name, field) = (threads.name_at(event), field_name(field));
            let remark =
                format!("{name} acts on a message with {said}, although its own {field} is {own}");
            let bearing = if is_rare { Bearing::Suspect } else { Bearing::Context };
            self.add_remarked(bearing, event, Some(remark));
        }
    }

    /// Adds the answer that has left a node while a write waited for a sync that never came.
    fn add_early_confirmation(&mut self) {
        let threads = self.threads;
        let found = (0..self.end.0).rev().map(EventId).find_map(|crash| {
            let EventKind::Crash { lost: lost @ 1.., .. } = threads.kind(crash) else {
                return None;
            };
            let mut writes = self.changes.unsynced(crash, lost);
            writes.retain(|write| !write.after.is_empty()); // nobody relies on a removal
            let sent = writes
                .iter()
                .rev()
                .flat_map(|it| threads.effects(it.event))
                .filter_map(|id| threads.flight(id));
            let is_answer = |it: &&Flight| {
                threads.is_response(it) && it.from != it.to && it.arrival().is_some()
            };
            Some((crash, lost, sent.filter(is_answer).max_by_key(|it| it.send)?))
        });
        let Some((crash, lost, answer)) = found else { return };
        let sentence =
            format!("{} sends {} before a sync", threads.name(answer.from), threads.label(answer));
        let operation = threads.root(answer.send).filter(|_| threads.is_client(answer.to));
        let operation = operation.and_then(|id| self.evidence.operations.get(id.index()));
        let sentence = operation.filter(|it| it.end == End::Ok).map_or(sentence, answered);
        self.add(Bearing::Suspect, answer.send, &sentence, answer.source);
        self.detail(self.changes.lost_writes(crash, lost));
        self.tell(Bearing::Error, crash, None);
    }

    /// Whether a handler changes its node. A refusal that waits in an outbox does not count.
    pub(super) fn has_effect(&self, handler: EventId) -> bool {
        self.changes.kept(handler).next().is_some()
            && self.changes.of(handler).len() > usize::from(self.citations.has_queued(handler))
    }

    /// Whether the new value is one that a client has written: these have no order.
    fn is_written(&self, change: &StateChange<'_>) -> bool {
        let is_it = |(_, fact): &(_, Fact)| match fact {
            Fact::Writes { value, .. } => change.after.parse() == Ok(*value),
            _ => false,
        };
        change.field.contains('[') && self.facts.iter().any(is_it)
    }

    fn is_restart(&self, change: &StateChange<'_>) -> bool {
        self.threads.kind(change.event) == EventKind::Start
    }
}

/// The old and the new value of a field with one number, such as `2` or `Term(2)`.
fn as_numbers(change: &StateChange<'_>) -> Option<[u64; 2]> {
    let number = |text: &str| text.rsplit('(').next()?.trim_end_matches(')').parse().ok();
    Some([number(change.before)?, number(change.after)?])
}

/// Whether a field has a name from a message: `current_term` for `term`, `view.number` for `view`.
fn is_named(field: &str, name: &str) -> bool {
    let mut befores = field.split('.').filter_map(|part| part.strip_suffix(name));
    !name.is_empty() && befores.any(|before| before.is_empty() || before.ends_with('_'))
}

/// The path of a field without the keys of maps: `peers[].next`.
fn without_keys(field: &str) -> String {
    field.split(['[', ']']).step_by(2).collect::<Vec<_>>().join("[]")
}
