//! The way of a value through the states of the nodes.
//!
//! PROBLEM     A value is missing in an answer, or a wrong one is there. The messages do not show
//!             which node had it, and which handler removed or replaced it.
//! IDEA        Look for the value in the changes of the nodes' states.
//! READ NEXT   places.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{EventId, OperationId, SharedSort, StateChange};
use splitbrain_judges::show::visible::listed;

use super::excerpt::{contains, field_name};
use super::messages::loss;
use super::places::Element;
use super::{StoryBuilder, StoryLine, weight};
use crate::report::evidence::{Fate, Flight};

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
        let element = Element::new(element, self.threads.trace, &self.facts);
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
            let Some(sentence) = self.sentence(event) else { continue };
            let source = self.threads.flight(event).and_then(|flight| flight.source);
            self.add(weight::VALUE - later * 10, event, &sentence, source);
            self.detail(self.changes.about(event, value).into_iter().rev());
        }
        self.add_last_chance(&element, lane, &holders);
        // The node has heard of the value, and has not put it where its answers come from.
        let heard = holders.get(&lane).and_then(|fields| fields.values().min());
        if let Some(heard) = heard.filter(|heard| **heard != asked) {
            self.add_handler(weight::SILENCE, *heard);
        }
        // The lines above say why the node cannot know the value.
        let is_vague = |(weight, line): &(u32, StoryLine)| {
            *weight == weight::UNINFORMED && line.says.is_empty() && !holders.is_empty()
        };
        self.lines.retain(|line| !is_vague(line));
        let parts = [self.whereabouts(value, lane, &holders), self.asked_for(answer)];
        let says = parts.into_iter().flatten().collect::<Vec<_>>().join("\n");
        for (weight, line) in self.lines.iter_mut().filter(|(_, line)| line.event == answer) {
            (*weight, line.says) = (weight::EVIDENCE, says.clone());
        }
    }

    /// Adds the handlers that wrote a value to a log, if an answer shows this value twice.
    pub(super) fn add_doubled_value(&mut self, element: u64) {
        let Some(&(answer, lane)) = self.answers.iter().max() else { return };
        let element = Element::new(element, self.threads.trace, &self.facts);
        let value = &*element.text;
        let gains = self
            .changes
            .all
            .iter()
            .filter(|change| change.event < answer && element.around(change) == [false, true]);
        let gains: Vec<_> =
            gains.filter(|change| !is_number(change.after) || change.before.is_empty()).collect();
        let is_first = |change: &&&StateChange<'_>| {
            // A node that repeats the work of another one changes the same field in the same way.
            let is_same = |other: &&StateChange<'_>| {
                (other.field, other.after) == (change.field, change.after)
            };
            let first =
                gains.iter().copied().find(is_same).map_or(lane, |it| self.threads.lane(it.event));
            change.field.starts_with("disk.log") && first == self.threads.lane(change.event)
        };
        let mut events: Vec<EventId> = gains.iter().filter(is_first).map(|it| it.event).collect();
        events.dedup();
        // The moment at which a read shows it for the second time explains less than these.
        for (weight, _) in self.lines.iter_mut().filter(|_| events.len() > 1) {
            *weight = (*weight).min(weight::CRASH_WITH_LOSS);
        }
        if let [first, second, ..] = *events {
            self.add_forgetting(first, second);
        }
        for event in events.into_iter().take(HANDLERS_MAX) {
            let Some(sentence) = self.sentence(event) else { continue };
            let source = self.threads.flight(event).and_then(|flight| flight.source);
            self.add(weight::VALUE, event, &sentence, source);
            self.detail(self.changes.in_words(event, value));
        }
    }

    /// Adds the last handlers that stored the large numbers in the message of a panic, such as an
    /// index beyond the end of a list.
    pub(super) fn add_sources_of_numbers(&mut self, panic: EventId, sentence: &str) {
        let lane = self.threads.lane(panic);
        let message = sentence.split_once(": ").map_or("", |(_, message)| message);
        let numbers = message.split(' ').filter(|word| word.len() > 1 && is_number(word));
        for number in numbers.take(HANDLERS_MAX) {
            let last = self.changes.all.iter().rfind(|change| {
                change.event < panic
                    && self.threads.lane(change.event) == lane
                    && contains(change.after, number)
                    && !contains(change.before, number)
            });
            let Some(event) = last.map(|change| change.event) else { continue };
            let Some(sentence) = self.sentence(event) else { continue };
            let source = self.threads.flight(event).and_then(|flight| flight.source);
            self.add(weight::VALUE, event, &sentence, source);
            self.detail(self.changes.about(event, number).into_iter().rev());
        }
    }

    /// Adds the last handlers that changed the field from which the wrong answer comes.
    pub(super) fn add_source_of_answer(&mut self, turning_point: Option<EventId>) {
        let threads = self.threads;
        let last = self.operations.last().map(|id| &*self.evidence.operations[id.index()].answer);
        let (Some(value), Some(&(answer, lane))) = (last, self.answers.iter().max()) else {
            return;
        };
        let mut asked: BTreeSet<u16> = threads.past(answer).map(|id| threads.lane(id)).collect();
        asked.insert(lane);
        let mut fields: BTreeMap<(u16, &str), Vec<&StateChange<'_>>> = BTreeMap::new();
        for change in self.changes.all.iter().take_while(|change| change.event < answer) {
            fields.entry((threads.lane(change.event), change.field)).or_default().push(change);
        }
        fields.retain(|(lane, field), changes| {
            let is_value = |last: &&StateChange<'_>| last.after == value && !last.before.is_empty();
            // Many counters have the value of a single digit by chance.
            let named = format!("{}: {value}", field.rsplit('.').next().unwrap_or(field));
            let is_sent = |id: EventId| {
                threads
                    .flight(id)
                    .is_some_and(|it| contains(threads.trace.message(it.message).1, &named))
            };
            let is_meant = match turning_point {
                Some(event) => changes.iter().any(|change| change.event == event),
                None => value.len() > 1 || threads.past(answer).any(is_sent),
            };
            asked.contains(lane) && changes.last().is_some_and(is_value) && is_meant
        });
        let source = fields.into_values().max_by_key(Vec::len).unwrap_or_default();
        let events = source.iter().rev().map(|change| change.event);
        // Later changes only pass on a value that is already wrong.
        let events: Vec<EventId> =
            events.filter(|it| turning_point.is_none_or(|last| *it <= last)).collect();
        if let Some(event) = turning_point {
            self.add_earlier_removal(event);
        }
        if events.is_empty()
            && let Some(request) = self.operations.first().and_then(|id| self.arrival(*id))
        {
            self.add_undone(weight::RARE, request, self.end);
        }
        let weights = [weight::VALUE, weight::RARE, weight::RARE - 1];
        for (weight, event) in weights.into_iter().zip(events) {
            self.add_handler(weight, event);
        }
    }

    /// Adds the handler that removed what this event adds again: the node has forgotten it.
    fn add_earlier_removal(&mut self, event: EventId) {
        let mut added =
            self.changes.of(event).iter().filter(|it| it.before.is_empty() && !is_task(it.after));
        let removal = added.find_map(|added| {
            let mut earlier = self.changes.all.iter().rev().filter(|it| it.event < event);
            earlier.find(|change| self.removes(change, added))
        });
        if let Some(removal) = removal.map(|change| change.event) {
            self.add_handler(weight::VALUE + 1, removal);
        }
    }

    /// Whether a change removes what another change of the same node adds.
    fn removes(&self, change: &StateChange<'_>, added: &StateChange<'_>) -> bool {
        self.threads.lane(change.event) == self.threads.lane(added.event)
            && (change.field, change.after) == (added.field, "")
            && contains(change.before, added.after)
    }

    /// Adds the first handler before `end` that removed something which this handler had added.
    pub(super) fn add_undone(&mut self, weight: u32, handler: EventId, end: EventId) {
        let added = self.changes.of(handler).iter().filter(|it| {
            it.before.is_empty() && !is_task(it.after) && !self.changes.is_buffer(it.field)
        });
        let undone = added.filter_map(|added| {
            let mut later = self.changes.all.iter().filter(|it| (handler..end).contains(&it.event));
            later.find(|change| self.removes(change, added))
        });
        if let Some(first) = undone.min_by_key(|change| change.event).copied() {
            // A message takes the room of the changes, so the one that matters comes before it.
            let remark = self.changes.body(first.event, "").map(|_| self.changes.one(&first));
            self.add_remarked(weight, first.event, remark);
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
        (!names.is_empty()).then(|| format!("{} has asked {}", threads.name(lane), listed(&names)))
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
        let has_it = |flight: &&&Flight| element.is_in(threads.trace.message(flight.message));
        // A node that asks others for its answer need not have the value itself.
        let asks = self.answers.iter().max().is_some_and(|(it, _)| self.asked_for(*it).is_some());
        let brings = |flight: &&Flight| match (flight.fate, holders.get(&flight.to)) {
            (Fate::Arrived(arrival), Some(fields)) => {
                !self.between_clients(flight) && fields.values().any(|since| *since == arrival)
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
        let sentence = format!("{} of {from} {fate}", threads.label(last));
        self.add(weight::VALUE - 2, last.send, &sentence, last.source);
        let remark = match with_value {
            Some(_) if asks => format!("no later message brings {value} to another node"),
            Some(_) if self.are_ignored(&last.arrival().into_iter().collect()) => {
                format!("no effect on {to}, which does not answer")
            }
            Some(_) if last.arrival().is_some() => {
                format!("this is the last message that brings {value} to {to}")
            }
            Some(_) => format!("no later message to {to} contains {value}"),
            None => format!("{from} has {value}, but no message to {to} contains it"),
        };
        let parts = [Some(remark), self.changes.body(last.send, value)];
        self.detail([parts.into_iter().flatten().collect::<Vec<_>>().join("; ")]);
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
