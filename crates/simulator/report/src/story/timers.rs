//! Timers that explain an error: one that is never set again, and one that expires without need.
//!
//! PROBLEM     A node that waits forever leaves no event in the trace.
//! IDEA        Nodes repeat their work with timers. So look for a timer that was running, and that
//!             its node never sets again after an expiry or after a restart.
//! CAVEATS     A timer also stops when its work is done. So only timers count whose last expiry has
//!             sent a message that was lost or whose answer was lost, or that a crash has ended.

use std::collections::BTreeMap;

use splitbrain_core::{EventId, EventKind, Time};
use splitbrain_term::text::{clock, listed, plural, shown};

use super::details::POSTPONED;
use super::words::{before_syncs, is_signal};
use super::{Bearing, StoryBuilder, joined};
use crate::evidence::{Fate, Flight};

/// The maximum number of stopped timers that get a line.
const STOPPED_MAX: usize = 2;
/// The number of the last messages from an old leader among which one is shown.
const HEARD_MAX: usize = 20;

/// The last event of a timer.
#[derive(Clone, Copy)]
enum Last {
    /// It was set, to expire at this time. It may have been cancelled since.
    Set(Time),
    Expired(EventId),
    /// It was running when its node crashed, and this is the restart.
    Restart(EventId),
}

impl<'a> StoryBuilder<'a> {
    /// Adds the timers that their nodes never set again.
    pub(super) fn add_stopped_timers(&mut self) {
        let mut stopped: BTreeMap<EventId, Vec<String>> = BTreeMap::new();
        for ((_, name), last) in self.last_events_of_timers() {
            let event = match last {
                Last::Expired(event) if self.is_timeout(event) && self.is_in_vain(event) => event,
                Last::Restart(restart) => restart,
                Last::Set(_) | Last::Expired(_) => continue,
            };
            if self.is_long_ago(event) || self.answers.is_empty() && self.concerns(event) {
                stopped.entry(event).or_default().push(shown(kind(name), 24));
            }
        }
        for (event, names) in stopped.into_iter().rev().take(STOPPED_MAX) {
            let node = self.threads.name_at(event);
            let names = listed(&names);
            if self.threads.kind(event) == EventKind::Start {
                let sentence = format!("{node} restarts, and never sets timer {names} again");
                self.add(Bearing::Obstacle, event, &sentence, None);
                continue;
            }
            let sentence = format!("timer {names} on {node} expires and is never set again");
            self.add(Bearing::Obstacle, event, &sentence, None);
            let sent = self.sent_by(event).next().and_then(|flight| self.sentence(flight.send));
            self.detail(joined([sent, self.changes.in_words(event, "")], "; "));
        }
    }

    /// Adds the timer that has begun the last election, and the messages from the old leader that
    /// have not prevented it.
    pub(super) fn add_impatient_timer(&mut self) {
        let threads = self.threads;
        let mut leaders = (0..self.end.0).rev().map(EventId).filter(|id| self.begins_to_lead(*id));
        let Some(new) = leaders.next() else { return };
        let Some(old) = leaders.map(|id| threads.lane(id)).find(|it| *it != threads.lane(new))
        else {
            return;
        };
        let Some(expiry) = threads.past(new).find(|id| self.is_timeout(*id)) else { return };
        let Some(set) = threads.cause(expiry) else { return };
        self.tell(Bearing::Flow, expiry, None);
        let lane = threads.lane(expiry);
        let is_heard = |flight: &&Flight| {
            (flight.from, flight.to) == (old, lane)
                && flight.arrival().is_some_and(|arrival| (set..expiry).contains(&arrival))
        };
        let heard: Vec<&Flight> = threads.flights.iter().filter(is_heard).collect();
        let (at, old) = (clock(threads.at(set)), threads.name(old));
        let messages = plural(heard.len() as u64, "message");
        self.detail([format!("last set at {at}; since then, {messages} from {old} arrived")]);
        let setter = threads.cause(set).filter(|_| !heard.is_empty());
        // The most frequent kind of message stands for the others.
        let times =
            |flight: &&&Flight| heard.iter().filter(|it| it.source == flight.source).count();
        let last = heard.iter().rev().take(HEARD_MAX).max_by_key(times).and_then(|it| it.arrival());
        for (event, what) in [(setter, "sets"), (last, "does not set")] {
            let Some((event, sentence)) = event.and_then(|it| Some((it, self.sentence(it)?)))
            else {
                continue;
            };
            self.add(Bearing::Flow, event, &format!("{sentence}, and {what} the timer"), None);
            self.detail(self.changes.body(event, ""));
        }
    }

    /// The handler that has changed a role. A node that works in batches announces the change
    /// later, when the timer of the batch expires.
    pub(super) fn handler_of_role(&self, role: EventId) -> Option<EventId> {
        let threads = self.threads;
        let cause = before_syncs(threads, threads.cause(role)?);
        let (Some(first), EventKind::Role { text }) =
            (self.postponed_by(cause), threads.kind(role))
        else {
            return Some(cause);
        };
        let letters = |text: &str| text.replace('-', "").to_lowercase();
        let name = letters(threads.trace.text(text));
        let is_it = |id: &EventId| {
            let mut changes = self.changes.of(*id).iter();
            threads.lane(*id) == threads.lane(role)
                && changes.any(|change| letters(change.after).starts_with(&name))
        };
        (first.0..cause.0).map(EventId).rfind(is_it).or(Some(cause))
    }

    fn is_timeout(&self, event: EventId) -> bool {
        matches!(self.threads.kind(event), EventKind::TimerFire { .. })
            && self.postponed_by(event).is_none()
    }

    /// The handler that has set the timer of this event, if it only postpones work.
    pub(super) fn postponed_by(&self, expiry: EventId) -> Option<EventId> {
        let set = self.threads.cause(expiry)?;
        let EventKind::TimerSet { expires_ns, .. } = self.threads.kind(set) else { return None };
        self.threads.cause(set).filter(|_| expires_ns <= self.threads.at(set) + POSTPONED)
    }

    /// For each node and timer, the last event.
    fn last_events_of_timers(&self) -> BTreeMap<(u16, &'a str), Last> {
        let trace = self.threads.trace;
        let mut timers = BTreeMap::new();
        for (id, event) in (0..self.end.0).map(EventId).zip(&trace.events) {
            match event.kind {
                EventKind::TimerSet { timer, expires_ns } => {
                    let name = trace.text(timer);
                    timers.remove(&(event.lane, kind(name)));
                    // Where nobody waits for an answer, any timer of the same kind goes on.
                    if self.operations.is_empty() {
                        timers
                            .retain(|(lane, it), _| *lane != event.lane || kind(it) != kind(name));
                    }
                    timers.insert((event.lane, name), Last::Set(expires_ns));
                }
                EventKind::TimerFire { timer } if !is_signal(self.threads, timer) => {
                    timers.insert((event.lane, trace.text(timer)), Last::Expired(id));
                }
                EventKind::Crash { .. } => {
                    let own = timers.extract_if((event.lane, "").., |key, _| key.0 == event.lane);
                    let is_running = |(_, last): &(_, Last)| match last {
                        Last::Set(expires) => *expires > event.at,
                        Last::Restart(_) => true,
                        Last::Expired(_) => false,
                    };
                    let running: Vec<_> = own.filter(is_running).collect();
                    let Some(restart) = self.changes.restart_after(id) else { continue };
                    // After a restart, any timer of the same kind continues the work.
                    for ((lane, name), _) in running {
                        timers.insert((lane, kind(name)), Last::Restart(restart));
                    }
                }
                _ => (),
            }
        }
        timers
    }

    /// Whether a message from the handler of this event was lost, or an answer to it.
    fn is_in_vain(&self, event: EventId) -> bool {
        let is_lost = |flight: &Flight| matches!(flight.fate, Fate::Lost(..));
        self.sent_by(event).any(|flight| {
            let mut answers = flight.arrival().into_iter().flat_map(|it| self.sent_by(it));
            is_lost(flight) || answers.any(is_lost)
        })
    }

    /// The messages that the handler of this event has sent to nodes.
    fn sent_by(&self, event: EventId) -> impl Iterator<Item = &'a Flight> {
        let threads = self.threads;
        let is_sent = |id: &EventId| matches!(threads.kind(*id), EventKind::Send { .. });
        let flights = threads.effects(event).filter(is_sent).filter_map(|id| threads.flight(id));
        flights.filter(|flight| !threads.is_client(flight.to))
    }
}

/// The kind of a timer: `Retry` for `Retry(7)`.
fn kind(timer: &str) -> &str {
    timer.trim_start_matches("Some(").split(['(', ')', ' ']).next().unwrap_or(timer)
}
