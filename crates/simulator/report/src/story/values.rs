//! The way of a value through the states of the nodes.
//!
//! PROBLEM     A value is missing in an answer, or a wrong one is there. The messages do not show
//!             which node had it, and which handler removed or replaced it.
//! IDEA        Look for the value in the changes of the nodes' states.
//! READ NEXT   places.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{EventId, OperationId, SharedSort, StateChange};
use splitbrain_term::text::listed;

use super::excerpt::{contains, field_name};
use super::messages::loss;
use super::places::Element;
use super::{Bearing, StoryBuilder, StoryLine, joined};
use crate::evidence::{Fate, Flight};

/// The number of nodes that a detail names, and of handlers that get a line of their own.
const NAMED_MAX: usize = 3;
const HANDLERS_MAX: usize = 3;

/// The fields that contain a value, by node, each with the event in which it got the value.
type Holders<'a> = BTreeMap<u16, BTreeMap<&'a str, EventId>>;

impl StoryBuilder<'_> {
    /// Adds the handlers that removed a missing value, the nodes that still have it, and the last
    /// message in which one of them could have passed it on.
    pub(super) fn add_lost_value(&mut self, operation: OperationId, element: u64) {
        let Some(asked) = self.arrival(operation) else { return };
        let element = self.element(element);
        let value = &*element.text;
        let Some(&(answer, lane)) = self.answers.iter().max() else { return };
        let (mut holders, mut removals) = (Holders::new(), Vec::new());
        let since = self.changes.all.iter().filter(|it| (asked..answer).contains(&it.event));
        for change in since.filter(|it| !is_number(it.before) || !is_number(it.after)) {
            let fields = holders.entry(self.threads.lane(change.event)).or_default();
            match element.around(change) {
                [false, true] => _ = fields.entry(change.field).or_insert(change.event),
                [true, false] => {
                    fields.retain(|field, _| !field.starts_with(change.field));
                    removals.extend((!is_task(change.before)).then_some(change.event));
                }
                _ => (),
            }
        }
        holders.retain(|_, fields| !fields.is_empty());
        removals.dedup();
        // A removal that concerns the node with the wrong answer explains most.
        let name = self.threads.name(lane);
        removals.shared_sort_by_key(|event| {
            let is_it =
                |it: &StateChange<'_>| contains(it.field, &name) || contains(it.before, &name);
            self.threads.lane(*event) == lane || self.changes.of(*event).iter().any(is_it)
        });
        for (later, event) in (0..).zip(removals.into_iter().rev().take(HANDLERS_MAX)) {
            let bearing = if later == 0 { Bearing::Flow } else { Bearing::Obstacle };
            self.add_with_value(bearing, event, value);
        }
        self.add_last_chance(&element, lane, &holders);
        // The node has heard of the value, and has not put it where its answers come from.
        let heard = holders.get(&lane).and_then(|fields| fields.values().min());
        if let Some(heard) = heard.filter(|heard| **heard != asked) {
            self.add_handler(Bearing::Obstacle, *heard);
        }
        // The lines above say why the node cannot know the value.
        let is_vague = |(_, line): &(_, StoryLine)| {
            self.uninformed.contains(&line.event) && line.says.is_empty() && !holders.is_empty()
        };
        self.lines.retain(|line| !is_vague(line));
        let parts = [self.whereabouts(value, lane, &holders), self.asked_for(answer)];
        let says = parts.into_iter().flatten().collect::<Vec<_>>().join("\n");
        for (bearing, line) in self.lines.iter_mut().filter(|(_, line)| line.event == answer) {
            (*bearing, line.says) = (Bearing::Flow, says.clone());
        }
    }

    /// Whether a change removes what another change of the same node adds.
    fn removes(&self, change: &StateChange<'_>, added: &StateChange<'_>) -> bool {
        self.threads.lane(change.event) == self.threads.lane(added.event)
            && (change.field, change.after) == (added.field, "")
            && contains(change.before, added.after)
    }

    /// Adds the first handler before `end` that removed something which this handler had added.
    pub(super) fn add_undone(&mut self, bearing: Bearing, handler: EventId, end: EventId) {
        let added =
            self.changes.kept(handler).filter(|it| it.before.is_empty() && !is_task(it.after));
        let undone = added.filter_map(|added| {
            let mut later = self.changes.all.iter().filter(|it| (handler..end).contains(&it.event));
            later.find(|change| self.removes(change, added))
        });
        if let Some(first) = undone.min_by_key(|change| change.event).copied() {
            // A message takes the room of the changes, so the one that matters comes before it.
            let remark = self.changes.body(first.event, "").map(|_| self.changes.one(&first));
            self.add_remarked(bearing, first.event, remark);
        }
    }

    /// The nodes that were asked for this answer, if there are any.
    fn asked_for(&self, answer: EventId) -> Option<String> {
        let threads = self.threads;
        let (lane, request) = (threads.lane(answer), threads.root(answer)?);
        let is_question = |flight: &&Flight| {
            flight.from == lane
                && flight.send < answer
                && threads.root(flight.send) == Some(request)
        };
        let asked: BTreeSet<u16> =
            threads.flights.iter().filter(is_question).map(|it| it.to).collect();
        let names: Vec<String> = asked.into_iter().map(|lane| threads.name(lane)).collect();
        (!names.is_empty()).then(|| format!("{} asked {}", threads.name(lane), listed(&names)))
    }

    /// Adds the last message that a node with the value has sent to the node that lacks it.
    fn add_last_chance(&mut self, element: &Element, lane: u16, holders: &Holders<'_>) {
        let (threads, value) = (self.threads, &*element.text);
        let is_chance = |flight: &&Flight| {
            let since = holders.get(&flight.from).and_then(|fields| fields.values().min());
            flight.to == lane
                && since.is_some_and(|since| (*since..self.end).contains(&flight.send))
        };
        let chances: Vec<&Flight> = threads.flights.iter().filter(is_chance).collect();
        let has_it = |flight: &&&Flight| element.is_in(threads.text(flight));
        // A node that asks others for its answer need not have the value itself.
        let asks = self.answers.iter().max().is_some_and(|(it, _)| self.asked_for(*it).is_some());
        let brings = |flight: &&Flight| match (flight.fate, holders.get(&flight.to)) {
            (Fate::Arrived(arrival), Some(fields)) => {
                !threads.has_client(flight) && fields.values().any(|since| *since == arrival)
            }
            _ => false,
        };
        let all: Vec<&Flight> = threads.flights.iter().filter(brings).collect();
        let is_lost = |it: &&Flight| it.send < self.end && it.loss().is_some() && has_it(&it);
        let lost = threads.flights.iter().rfind(is_lost).filter(|_| asks);
        let with_value = if asks {
            all.iter().rfind(has_it).into_iter().chain(&lost).max_by_key(|it| it.send)
        } else {
            chances.iter().rfind(has_it)
        };
        let Some(last) = with_value.or(chances.last()).filter(|_| !holders.contains_key(&lane))
        else {
            return;
        };
        let [from, to] = [last.from, last.to].map(|lane| threads.name(lane));
        let fate = match last.fate {
            Fate::Lost(_, reason) => loss(std::slice::from_ref(&to), "", reason),
            Fate::Arrived(_) | Fate::Flying => format!("reaches {to}"),
        };
        let sentence = format!("{} from {from} {fate}", threads.label(last));
        self.add(Bearing::Obstacle, last.send, &sentence, last.source);
        let remark = match with_value {
            Some(_) if asks => format!("no later message carries {value} to another node"),
            Some(_) if self.are_ignored(&last.arrival().into_iter().collect()) => {
                format!("{to} ignores this message and does not reply")
            }
            Some(_) if last.arrival().is_some() => {
                format!("this is the last message that carries {value} to {to}")
            }
            Some(_) => format!("no later message to {to} contains {value}"),
            None => format!("{from} has {value}, but never sends it to {to}"),
        };
        self.detail(joined([Some(remark), self.changes.body(last.send, value)], "; "));
        self.detail(last.loss().and_then(|_| self.changes_of_sender(last)).filter(|_| asks));
    }

    /// The nodes that have the value in the end, and the fields in which it is. The fields of the
    /// node that lacks it in its answer are named separately.
    fn whereabouts(&self, value: &str, lane: u16, holders: &Holders<'_>) -> Option<String> {
        let place = |is_own: bool| {
            let holders = holders.iter().filter(|(holder, _)| (**holder == lane) == is_own);
            let names: Vec<String> =
                holders.clone().map(|(it, _)| self.threads.name(*it)).collect();
            let fields: BTreeSet<String> =
                holders.flat_map(|(_, fields)| fields.keys()).map(|it| field_name(it)).collect();
            let fields = listed(&fields.into_iter().take(NAMED_MAX).collect::<Vec<_>>());
            match names.len() {
                0 => None,
                1..=NAMED_MAX => Some(format!("at {} in {fields}", listed(&names))),
                many => Some(format!("at {many} nodes in {fields}")),
            }
        };
        let places: Vec<String> = [true, false].into_iter().filter_map(place).collect();
        (!places.is_empty()).then(|| format!("{value} is still {}", places.join(", and ")))
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether the text is the record of a request, or of other work under way: it is removed when the
/// work is done.
fn is_task(text: &str) -> bool {
    text.contains("RequestId")
        || text.contains(": []") && text.contains(": {")
        || text.matches(": ").count() > 8 && text.contains(" { ")
}
