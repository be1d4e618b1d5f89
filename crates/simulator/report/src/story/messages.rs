//! The messages that decide a run: those that led to an answer, and those that were late, lost or
//! repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::{DropReason, EventId, EventKind, OperationId, SharedSort, Time};
use splitbrain_term::text::{clock, listed};

use super::{Bearing, StoryBuilder, joined};
use crate::evidence::{Fate, Flight};

/// Messages that arrived again: the sender, the receiver, the text; and each further arrival.
type Repeats = BTreeMap<(u16, u16, String), Vec<EventId>>;

/// Up to this number, lost or duplicated messages are rare. Shrinking has then kept each of them
/// because the failure needs it.
const RARE_MAX: usize = 3;
/// A message is outdated if it has been on its way for this long: many timeouts are shorter.
const OUTDATED: Duration = Duration::from_millis(300);

impl StoryBuilder<'_> {
    /// Adds the messages between nodes that led to an answer, arrived too late for an answer, or
    /// arrived twice.
    pub(super) fn add_messages(&mut self) {
        let past = self.past_of_answers();
        let mut heard = BTreeSet::new();
        let mut again = Repeats::new();
        for flight in &self.threads.flights {
            let (from, to) = (self.threads.name(flight.from), self.threads.name(flight.to));
            let label = self.threads.brief(flight);
            if self.threads.has_client(flight) || flight.send > self.end {
                continue;
            }
            // What a node sends to itself explains little.
            if let Some(distance) = past.get(&flight.send).filter(|_| flight.from != flight.to) {
                let bearing = if *distance < 3 { Bearing::Background } else { Bearing::Remote };
                let sentence = format!("{from} sends {label} to {to}");
                self.add(bearing, flight.send, &sentence, flight.source);
                self.detail(self.changes.body(flight.send, "").filter(|_| self.changes.has_room()));
            }
            if !self.concerns(flight.send) && !self.is_surplus {
                continue;
            }
            let missed = |arrival: EventId| {
                let mut answers = self.answers.iter();
                answers.any(|(answer, lane)| {
                    *lane == flight.to
                        && (flight.send..arrival).contains(answer)
                        && self.threads.root(*answer) != self.threads.root(flight.send)
                })
            };
            // A sender that retries may deliver a message twice, as if the network had duplicated
            // it.
            let is_again = matches!(flight.fate, Fate::Arrived(_))
                && !heard.insert((flight.from, flight.to, self.threads.text(flight)));
            match (flight.fate, flight.copies.first()) {
                (Fate::Arrived(arrival), _) if missed(arrival) && !self.is_surplus => {
                    let when = clock(self.threads.at(arrival));
                    let sentence = format!("{label} from {from} reaches {to} too late, at {when}");
                    self.add(Bearing::Hint, flight.send, &sentence, flight.source);
                }
                (_, Some(copy)) if *copy < self.end => {
                    let sentence = format!("{label} from {from} reaches {to} a second time");
                    self.add(Bearing::Hint, *copy, &sentence, flight.source);
                    self.detail(self.changes.of_handler(*copy));
                }
                // A repeated response changes nothing.
                _ if self.is_surplus && self.threads.is_response(flight) => (),
                (Fate::Arrived(arrival), _) if is_again && arrival < self.end && from != to => {
                    again.entry((flight.from, flight.to, label)).or_default().push(arrival);
                }
                _ => (),
            }
        }
        self.add_repeats(again);
        self.add_rare_copies();
    }

    /// In which way the message of this arrival is late, if it is.
    pub(super) fn lateness(&self, arrival: EventId) -> Option<String> {
        let threads = self.threads;
        let flight = threads.flight(arrival)?;
        let overtakes = |other: &Flight| {
            (other.from, other.to) == (flight.from, flight.to)
                && flight.send < other.send
                && other.arrival().is_some_and(|it| it < arrival)
        };
        if flight.copies.contains(&arrival) {
            Some("a duplicate".into())
        } else if threads.flights.iter().any(overtakes) {
            Some(format!("sent at {}, and overtaken", clock(flight.sent)))
        } else {
            (flight.sent + OUTDATED <= threads.at(arrival))
                .then(|| format!("sent at {}", clock(flight.sent)))
        }
    }

    /// The events that led to an answer, each with its distance from the answer.
    fn past_of_answers(&self) -> BTreeMap<EventId, u32> {
        let answers = self.operations.iter().filter_map(|id| self.threads.completed(*id));
        answers.flat_map(|answer| self.threads.past(answer).zip(0..)).collect()
    }

    /// Adds the messages that the network has duplicated, if there are only a few.
    fn add_rare_copies(&mut self) {
        let threads = self.threads;
        let copies = threads.flights.iter().flat_map(|flight| &flight.copies);
        let copies: Vec<EventId> = copies.copied().filter(|copy| *copy < self.end).collect();
        for copy in copies.iter().filter(|_| copies.len() <= RARE_MAX) {
            let Some(sentence) = self.sentence(*copy) else { continue };
            let bearing =
                if self.changes.of(*copy).is_empty() { Bearing::Hint } else { Bearing::Obstacle };
            self.add(bearing, *copy, &format!("{sentence} a second time"), self.source(*copy));
            self.detail(self.changes.of_handler(*copy));
            let is_ignored = self.are_ignored(&BTreeSet::from([*copy]));
            self.detail(
                is_ignored.then(|| "the message has no effect and gets no response".into()),
            );
        }
    }

    /// Adds the messages that have changed a node although they were sent long ago, or before its
    /// restart.
    pub(super) fn add_outdated_messages(&mut self) {
        let threads = self.threads;
        let mut starts = BTreeMap::new();
        let mut outdated = Vec::new();
        for (id, event) in (0..self.end.0).map(EventId).zip(&threads.trace.events) {
            let flight = match (event.kind, threads.flight(id)) {
                (EventKind::Start, _) => {
                    starts.insert(event.lane, id);
                    continue;
                }
                (EventKind::Deliver { .. }, Some(flight)) if !threads.has_client(flight) => flight,
                _ => continue,
            };
            // A response belongs to the message that it answers.
            let asked = threads.cause(flight.send).and_then(|cause| threads.flight(cause));
            let asked = asked.filter(|_| threads.is_response(flight)).map(|asked| asked.send);
            let start = starts.get(&event.lane).filter(|start| threads.at(**start) > Time::ZERO);
            let when = match (asked, start) {
                (Some(asked), Some(start)) if asked < *start => {
                    format!(
                        "this is a reply to a message sent before {} restarted",
                        threads.name_at(id)
                    )
                }
                _ if flight.sent + OUTDATED <= event.at => {
                    format!("sent at {}", clock(flight.sent))
                }
                _ => continue,
            };
            if self.has_effect(id) {
                outdated.push((self.erring.contains(&event.lane), id, when));
            }
        }
        // Where many messages are late, none of them stands out.
        let bearing =
            if outdated.len() <= 2 * RARE_MAX { Bearing::Obstacle } else { Bearing::Hint };
        outdated.shared_sort();
        for (_, arrival, when) in outdated.into_iter().rev().take(RARE_MAX - 1) {
            let changes = self.changes.in_words(arrival, "");
            self.tell(bearing, arrival, joined([Some(when), changes], "; "));
            self.detail(self.changes.body(arrival, ""));
        }
    }

    /// Adds messages that arrived more than once. Each has one line, however often it arrived.
    fn add_repeats(&mut self, again: Repeats) {
        for ((from, to, label), arrivals) in again {
            let times = match arrivals.len() {
                1 => String::new(),
                many => format!(" ({many} times)"),
            };
            let [from, to] = [from, to].map(|lane| self.threads.name(lane));
            let sentence = format!("{label} from {from} reaches {to} again{times}");
            self.add(Bearing::Hint, arrivals[0], &sentence, self.source(arrivals[0]));
        }
    }

    /// Adds the lost messages: those that the operations caused, and those that the answering nodes
    /// missed. Equal messages to several receivers, and retries, share one line.
    pub(super) fn add_losses(&mut self) {
        type Alike = (u16, String, DropReason, Option<OperationId>);
        let mut groups: BTreeMap<Alike, Vec<&Flight>> = BTreeMap::new();
        for flight in &self.threads.flights {
            let Fate::Lost(event, reason) = flight.fate else { continue };
            if event > self.end {
                continue;
            }
            let operation = self.origin(flight.send);
            let label = self.threads.brief(flight);
            groups.entry((flight.from, label, reason, operation)).or_default().push(flight);
        }
        // If a lost message carried the missing value, lost messages without the value explain
        // nothing. Only the JSON messages of an external program can be searched for the value.
        let is_carried =
            !self.values.is_empty() && groups.keys().any(|(.., operation)| operation.is_some());
        let lost = |only: Option<DropReason>| -> usize {
            let groups =
                groups.iter().filter(|((_, _, reason, _), _)| only.is_none_or(|it| it == *reason));
            groups.map(|(_, flights)| flights.len()).sum()
        };
        let (all_are_rare, losses_are_rare) =
            (lost(None) <= RARE_MAX, lost(Some(DropReason::Loss)) <= RARE_MAX);
        for ((from, label, reason, operation), flights) in groups {
            let first = flights[0];
            let body = self.threads.text(first).1;
            if is_carried && operation.is_none() && body.starts_with('{') {
                continue;
            }
            let receivers: BTreeSet<u16> = flights.iter().map(|flight| flight.to).collect();
            let bearing = self.bearing_of_loss(first.send, &receivers);
            // The sender of a response has already processed the request, so its loss weighs less.
            let is_response = self.threads.is_response(first);
            let is_rare = match reason {
                DropReason::Loss => losses_are_rare,
                DropReason::Partition => all_are_rare,
                DropReason::Down | DropReason::NoSuchNode => false,
            };
            let bearing = match self.is_surplus {
                _ if is_rare && !self.threads.has_client(first) && !self.changes.all.is_empty() => {
                    Bearing::Obstacle
                }
                true if is_response => Bearing::Hint,
                true => continue,
                false if is_response => bearing.min(Bearing::Context),
                false => bearing,
            };
            let names: Vec<String> =
                receivers.iter().map(|lane| self.threads.name(*lane)).collect();
            let again = self.how_many(&flights, receivers.len());
            let from = self.threads.name(from);
            let sentence = format!("{label} from {from} {}", loss(&names, &again, reason));
            self.add(bearing, first.send, &sentence, first.source);
            let is_cut = label == self.threads.label(first);
            self.detail(self.changes.body(first.send, "").filter(|_| is_cut));
        }
    }

    /// The number of messages to each receiver, if there are several. Equal ones are `7 times`.
    fn how_many(&self, flights: &[&Flight], receivers: usize) -> String {
        let (times, first) = (flights.len() / receivers.max(1), flights[0]);
        let says = |flight| self.threads.text(flight);
        let is_repeat = flights.iter().all(|it| it.to != first.to || says(it) == says(first));
        let unit = if is_repeat { "times" } else { "messages" };
        if times > 1 { format!(" ({times} {unit})") } else { String::new() }
    }

    /// A loss bears more if the operations caused the message, and if a receiver answered later.
    fn bearing_of_loss(&self, send: EventId, receivers: &BTreeSet<u16>) -> Bearing {
        let mut answers = self.answers.iter();
        let is_missed = answers.any(|(answer, lane)| receivers.contains(lane) && send < *answer);
        match (self.concerns(send), is_missed) {
            (true, true) => Bearing::Obstacle,
            (true, false) => Bearing::Hint,
            (false, _) => Bearing::Remote,
        }
    }
}

/// How messages to these nodes were lost. `again` says how often, if more than once.
pub(super) fn loss(receivers: &[String], again: &str, reason: DropReason) -> String {
    let (to, is_one) = (listed(receivers), receivers.len() == 1);
    match reason {
        DropReason::Loss => format!("never reaches {to}{again}: lost"),
        DropReason::Partition => format!("never reaches {to}{again}: cut off"),
        DropReason::Down if is_one => format!("reaches {to}{again} while that node is down"),
        DropReason::Down => format!("reaches {to}{again} while those nodes are down"),
        DropReason::NoSuchNode => format!("never reaches {to}{again}: no such node"),
    }
}
