//! The story of something that should have happened in the end: where each node has got stuck, and
//! what it has ignored since.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::{End, EventId, EventKind, SharedSort, StateChange};
use splitbrain_term::text::plural;

use super::excerpt::contains;
use super::flow::overlap;
use super::{Bearing, StoryBuilder};

/// The number of nodes whose last changes get a line, and of kinds of inputs that each ignores.
const NODES_MAX: usize = 2;
const IGNORED_MAX: usize = 2;
/// The time in which the first request without an answer may still change the nodes.
const ATTEMPT: Duration = Duration::from_millis(500);

impl StoryBuilder<'_> {
    /// Adds the last two handlers that have changed each stuck node. The sentence of the finding
    /// may name these nodes.
    pub(super) fn add_last_changes(&mut self, sentence: &str) {
        let threads = self.threads;
        let names = threads.trace.lanes.iter().map(|lane| &*lane.name);
        let (named, others): (Vec<_>, Vec<_>) = names.partition(|name| contains(sentence, name));
        let mut steps = self.lasting_steps(if named.len() > 1 { &others } else { &[] });
        let is_named =
            |lane: &u16| named.contains(&threads.trace.lane(*lane)) || self.erring.contains(lane);
        let mut lanes: Vec<u16> = steps.keys().copied().collect();
        lanes.shared_sort_by_key(|lane| {
            (!is_named(lane), std::cmp::Reverse(steps[lane].last().copied()))
        });
        for lane in lanes.into_iter().take(NODES_MAX) {
            let own = steps.remove(&lane).unwrap_or_default();
            for (bearing, step) in
                [Bearing::Flow, Bearing::Context].into_iter().zip(own.iter().rev())
            {
                match self.lateness(*step) {
                    Some(_) => self.add_remarked(bearing, *step, None),
                    None => self.add_handler(bearing, *step),
                }
            }
            own.last().into_iter().for_each(|last| self.add_ignored_inputs(*last));
        }
    }

    /// For each node, the handlers that have changed a field which then comes to rest. Those whose
    /// change is about one of these `others` come first.
    fn lasting_steps(&self, others: &[&str]) -> BTreeMap<u16, Vec<EventId>> {
        let threads = self.threads;
        let is_fault = |id: &EventId| matches!(threads.kind(*id), EventKind::FaultEnd { .. });
        let healed = (0..self.end.0).map(EventId).rfind(is_fault).unwrap_or(EventId(0));
        // Each attempt of a client that gets no answer changes some fields.
        let calm = threads.trace.events.get(healed.index()).map(|it| it.at);
        let mut later = self.evidence.operations.iter().filter(|it| Some(it.invoked) >= calm);
        let since = later.find(|it| it.end != End::Ok).filter(|_| !self.operations.is_empty());
        let since = since.map(|first| first.invoked + ATTEMPT);
        let is_early = |id: EventId| id < self.end && since.is_none_or(|it| threads.at(id) <= it);
        let all = || self.changes.all.iter().filter(|it| it.event < self.end);
        let last: BTreeMap<(u16, &str), EventId> =
            all().map(|it| ((threads.lane(it.event), it.field), it.event)).collect();
        // A trace ends with its last event, however long the nodes wait afterwards.
        let is_short = !all().any(|it| self.is_long_ago(it.event));
        let is_lasting = |it: &&StateChange<'_>| {
            let last = last[&(threads.lane(it.event), it.field)];
            let is_work = self.changes.is_buffer(it.field) || it.after.contains("RequestId");
            is_early(it.event) && (is_short || self.is_long_ago(last)) && !is_work
        };
        let mut steps: BTreeMap<u16, Vec<(bool, EventId)>> = BTreeMap::new();
        for change in all().filter(is_lasting) {
            let is_about = |name: &&str| {
                [change.field, change.before, change.after].iter().any(|it| contains(it, name))
            };
            let is_near = !others.iter().any(is_about);
            steps.entry(threads.lane(change.event)).or_default().push((is_near, change.event));
        }
        let ordered = |(lane, mut own): (u16, Vec<(bool, EventId)>)| {
            own.shared_sort();
            own.dedup();
            (lane, own.into_iter().map(|(_, step)| step).collect())
        };
        steps.into_iter().map(ordered).collect()
    }

    /// Adds the kinds of messages that have had no effect on a node since this handler. The line of
    /// code is known if the node says why it drops one.
    fn add_ignored_inputs(&mut self, since: EventId) {
        let (threads, lane) = (self.threads, self.threads.lane(since));
        let mut kinds: BTreeMap<&str, BTreeSet<EventId>> = BTreeMap::new();
        for id in (since.0 + 1..self.end.0).map(EventId).filter(|id| threads.lane(*id) == lane) {
            if let (EventKind::Deliver { message, .. }, Some(flight)) =
                (threads.kind(id), threads.flight(id))
                && !threads.is_response(flight)
            {
                kinds.entry(threads.trace.message(message).0).or_default().insert(id);
            }
        }
        kinds.retain(|_, arrivals| arrivals.len() > 1 && self.are_ignored(arrivals));
        for arrivals in kinds.into_values().take(IGNORED_MAX) {
            let Some(&first) = arrivals.first() else { continue };
            let (name, times) = (threads.name(lane), plural(arrivals.len() as u64, "time"));
            let remark = format!("from now on, {name} ignores such messages: {times}");
            self.add_remarked(Bearing::Obstacle, first, Some(remark));
        }
    }

    /// Adds the first and the last handler whose element of the growing field stays for ever, and
    /// one that shows how others leave it.
    pub(super) fn add_leftovers(&mut self, sentence: &str) {
        let mut words = sentence.split(' ').skip(2);
        let (Some(field), Some(node)) = (words.next(), words.nth(1)) else { return };
        let is_its = |it: &&StateChange<'_>| {
            self.threads.name_at(it.event) == node && overlap(it.field, field)
        };
        let changes: Vec<_> = self.changes.all.iter().filter(is_its).copied().collect();
        let removals = || changes.iter().filter(|it| it.after.is_empty());
        let stays = |it: &&StateChange<'_>| {
            let key = it.after.split_inclusive([')', '}', ':']).next().unwrap_or_default();
            let key = if key.contains('{') {
                it.after.split_inclusive('}').next().unwrap_or(key)
            } else {
                key
            };
            it.before.is_empty()
                && !removals().any(|gone| gone.event > it.event && gone.before.contains(key))
        };
        for added in [changes.iter().find(stays), changes.iter().rfind(stays)].into_iter().flatten()
        {
            let remark = format!("{}, and nothing removes it", self.changes.one(added));
            self.add_remarked(Bearing::Suspect, added.event, Some(remark));
        }
        if let Some(gone) = removals().next_back() {
            self.add_remarked(Bearing::Flow, gone.event, Some(self.changes.one(gone)));
        }
    }
}
