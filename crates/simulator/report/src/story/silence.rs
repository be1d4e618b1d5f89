//! Messages that a node has never sent.
//!
//! PROBLEM     The cause of an error is often that a node stops repeating a message, or never sends
//!             it. A trace contains no event for this.
//! IDEA        Look at the nodes whose answer is wrong or missing. If such a node has neither sent
//!             nor received a message for a long time, its last message is the place where the
//!             protocol stopped. If it lacks some information, the nodes that have it may have sent
//!             it nothing.
//! CAVEATS     A protocol without periodic messages may be silent because all work is done. The
//!             lines are shown only with an error, and then this work was not done.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::{EventId, EventKind};
use splitbrain_term::text::{listed, plural, shown};

use super::words::is_signal;
use super::{Bearing, StoryBuilder};
use crate::evidence::{Fate, Flight};

/// Only a silence of at least this duration is worth a line. Most timers expire earlier.
const SILENCE: Duration = Duration::from_secs(2);
/// The maximum number of nodes that a sentence names.
const NAMED_MAX: usize = 2;

impl StoryBuilder<'_> {
    /// Whether the story goes on for a long time after this event.
    pub(super) fn is_long_ago(&self, event: EventId) -> bool {
        self.threads.at(event) + SILENCE <= self.ended
    }

    /// Adds the last message of each node whose answer is wrong or missing, if the node was silent
    /// from then on.
    pub(super) fn add_silences(&mut self) {
        let threads = self.threads;
        let wrong = self.answers.iter().max().map(|(_, lane)| *lane);
        for lane in self.erring.clone() {
            let is_its = |flight: &&Flight| {
                [flight.from, flight.to].contains(&lane)
                    && !threads.has_client(flight)
                    && flight.send <= self.end
            };
            let Some(last) = threads.flights.iter().filter(is_its).max_by_key(|it| it.send) else {
                continue;
            };
            if !self.is_long_ago(last.send) || last.from == last.to {
                continue;
            }
            let [name, from, to] = [lane, last.from, last.to].map(|lane| threads.name(lane));
            let label = threads.brief(last);
            let what = if last.from == lane {
                format!("{label} to {to}")
            } else {
                format!("{label} from {from}")
            };
            let lost = if matches!(last.fate, Fate::Lost(..)) { ", lost" } else { "" };
            let sentence = format!("last message to or from {name}: {what}{lost}");
            let is_wrong = wrong.is_none_or(|wrong| wrong == lane);
            let bearing = if is_wrong { Bearing::Obstacle } else { Bearing::Hint };
            self.add(bearing, last.send, &sentence, last.source);
            let parts = [self.changes.body(last.send, ""), self.changes_of_sender(last)];
            self.detail(parts.into_iter().flatten());
        }
    }

    /// What a node does after this event, if it sends nothing to the node that needs its message.
    pub(super) fn other_work(&self, since: EventId) -> Option<String> {
        let threads = self.threads;
        let lane = threads.lane(since);
        let is_its = |flight: &&Flight| {
            flight.from == lane
                && (since..self.end).contains(&flight.send)
                && !threads.has_client(flight)
        };
        let receivers: BTreeSet<u16> =
            threads.flights.iter().filter(is_its).map(|it| it.to).collect();
        let receivers: Vec<String> = receivers.into_iter().map(|to| threads.name(to)).collect();
        let mut timers: BTreeMap<&str, u64> = BTreeMap::new();
        for id in (since.0..self.end.0).map(EventId).filter(|id| threads.lane(*id) == lane) {
            if let EventKind::TimerFire { timer } = threads.kind(id)
                && !is_signal(threads, timer)
            {
                *timers.entry(threads.trace.text(timer)).or_default() += 1;
            }
        }
        let (timer, times) = timers.into_iter().max_by_key(|(_, times)| *times)?;
        let sends = match receivers.is_empty() {
            true => "sends no message".into(),
            false => format!("sends only to {}", listed(&receivers)),
        };
        let (timer, times) = (shown(timer, 24), plural(times, "time"));
        Some(format!("{} {sends}, and its timer {timer} expires {times}", threads.name(lane)))
    }

    /// A sentence if no node that knows something has sent anything to this node, which lacks it.
    /// `informed` has the nodes that know it, each with the event in which it learned it.
    pub(super) fn never_told(
        &self,
        lane: u16,
        informed: &BTreeMap<u16, EventId>,
    ) -> Option<String> {
        let threads = self.threads;
        let is_told = threads.flights.iter().any(|flight| {
            let learned = informed.get(&flight.from);
            flight.to == lane && learned.is_some_and(|at| (*at..self.end).contains(&flight.send))
        });
        let names: Vec<String> = informed.keys().map(|lane| threads.name(*lane)).collect();
        let s = if names.len() == 1 { "s" } else { "" };
        let can_be_said = !is_told && (1..=NAMED_MAX).contains(&names.len());
        can_be_said.then(|| format!("{} send{s} it nothing", listed(&names)))
    }
}
