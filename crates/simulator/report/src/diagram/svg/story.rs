//! The events that explain a finding, and their columns. The viewer's story.js has the same steps.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, EventId, EventKind, SharedSort, Time};

use super::Run;
use crate::evidence::{Evidence, Fate, Flight, Threads, in_brief};
use crate::story::{StoryLine, sentence};
use crate::trace_file::About;

/// The reasons for showing an item, the most important first.
const NAMED: u8 = 0;
const CAUSE: u8 = 1;
const CHANGE: u8 = 2;
const MISSED: u8 = 3;
pub(super) const BEFORE: u8 = 4;
/// The maximum numbers of causes of a named event, of earlier messages, of all items, and of the
/// messages to choose from.
const CAUSES: usize = 6;
const CONTEXT: usize = 8;
const ITEMS: usize = 48;
const MESSAGES: usize = 4_000;
/// The number of named events that get a number if the judge has written no story.
const LINES: usize = 9;
/// Without a finding, the items are chosen from this number of last events.
const LAST_EVENTS: usize = 400;
/// The distance of two events of one step, in columns.
const NEXT: f64 = 0.42;

/// A message to draw, or an event on one lane.
#[derive(Clone, Copy)]
pub(super) struct Item<'a> {
    pub(super) event: EventId,
    pub(super) flight: Option<&'a Flight>,
    pub(super) rank: u8,
    /// The number of equal messages that it stands for.
    pub(super) times: u32,
}

/// Where each event of a story stands. `events` and `places` belong together.
pub(super) struct Columns<'a> {
    pub(super) items: Vec<Item<'a>>,
    pub(super) size: f64,
    pub(super) events: Vec<EventId>,
    places: Vec<f64>,
    /// The beginning of each column, and its first and its last event.
    pub(super) stops: Vec<(f64, EventId, EventId)>,
    /// Whether they explain a finding. If not, they are the end of the run.
    pub(super) is_story: bool,
}

type Ranks = BTreeMap<EventId, u8>;

/// The content of one place of a step: at most one number, one loss in each direction, and one
/// message to each lane.
#[derive(Default)]
struct Post {
    is_numbered: bool,
    lost: [bool; 2],
    to: Vec<u16>,
}

impl<'a> Columns<'a> {
    /// The story of the first finding in at most `most` columns, or else the end of the run.
    pub(super) fn of(run: &'a Run<'a>, most: f64) -> Self {
        let Some(mut items) = told(run) else {
            return Self { is_story: false, ..Self::new(run, ending(run)) };
        };
        loop {
            let all = Self::new(run, items);
            let least = all.items.iter().map(|item| item.rank).max();
            match all.items.iter().position(|item| Some(item.rank) == least) {
                // A numbered call keeps its column anyway, and makes no sense without its arrow.
                _ if run.is_conversation && least == Some(NAMED) => return all,
                Some(lightest) if all.size > most && all.items.len() > 6 => {
                    items = all.items;
                    items.remove(lightest);
                }
                _ => return all,
            }
        }
    }

    /// Gives each step a column. Steps of different nodes share one if they are near in time and
    /// none led to the other.
    fn new(run: &Run<'_>, items: Vec<Item<'a>>) -> Self {
        let threads = &run.scene.threads;
        let events = shown(run, &items);
        let nanos = |id: Option<&EventId>| id.map_or(0.0, |id| threads.at(*id).as_nanos() as f64);
        let near = (nanos(events.last()) - nanos(events.first())) / 40.0;
        let (mut places, mut stops) = (Vec::new(), Vec::new());
        let mut steps: BTreeMap<u16, (EventId, Vec<Post>)> = BTreeMap::new();
        let (mut begin, mut width, mut first, mut is_alone) = (0.0, 0.0_f64, None, false);
        for &id in &events {
            let (here, is_fault) = (steps.get(&threads.lane(id)), is_of_network(threads.kind(id)));
            let step = step_of(threads, id);
            let is_same_step = !is_alone && !is_fault && here.is_some_and(|it| it.0 == step);
            let sent = arriving(threads, id).map(|flight| flight.send);
            let follows = sent >= first && sent.is_some_and(|it| events.binary_search(&it).is_ok());
            let is_far = first.is_none() || nanos(Some(&id)) - nanos(first.as_ref()) > near;
            if !is_same_step && (is_fault || is_alone || is_far || here.is_some() || follows) {
                begin += if first.is_none() { 0.0 } else { 1.0 + width };
                (steps, width, first, is_alone) = (BTreeMap::new(), 0.0, Some(id), is_fault);
                stops.push((begin, id, id));
            }
            if let Some(stop) = stops.last_mut() {
                stop.2 = id;
            }
            let (_, posts) = steps.entry(threads.lane(id)).or_insert((step, Vec::new()));
            let place = post(run, posts, id) as f64 * NEXT;
            width = width.max(place);
            places.push(begin + place);
        }
        Self { items, size: begin + width + 1.0, events, places, stops, is_story: true }
    }

    /// The place of an event. One that is not shown lies between its neighbours that are.
    pub(super) fn place(&self, event: EventId) -> f64 {
        self.events.binary_search(&event).map_or_else(
            |next| {
                let before = next.checked_sub(1).map_or(-1.0, |at| self.places[at]);
                (before + self.places.get(next).unwrap_or(&self.size)) / 2.0
            },
            |at| self.places[at],
        )
    }

    /// The first event at this place or after it, or else the last one.
    pub(super) fn event(&self, place: f64) -> EventId {
        // The places within a column are not sorted, so the viewer's way to halve them matters.
        let (mut low, mut high) = (0, self.places.len());
        while low < high {
            let middle = low.midpoint(high);
            (low, high) =
                if self.places[middle] < place { (middle + 1, high) } else { (low, middle) };
        }
        self.events.get(low).or(self.events.last()).copied().unwrap_or(EventId(0))
    }
}

/// The sentences of the judge. Without any, the first events that the finding names have one each.
pub(super) fn lines(
    about: &About,
    evidence: &Evidence<'_>,
    threads: &Threads<'_>,
) -> Vec<StoryLine> {
    let is_known = |line: &&StoryLine| line.event.index() < threads.trace.events.len();
    let told: Vec<StoryLine> = about.story.iter().filter(is_known).cloned().collect();
    let line = |event: EventId| {
        let name = threads.name_at(event);
        let sentence = match threads.kind(event) {
            EventKind::Invoke { operation } => evidence
                .operations
                .get(operation.index())
                .map(|it| format!("{name} asks {}: {}", threads.name(it.node.0), it.request)),
            EventKind::Complete { operation } => {
                evidence.operations.get(operation.index()).map(|it| {
                    let does = if it.end == End::Unknown { "gives up" } else { "is answered" };
                    format!("{name} {does}: {}", in_brief(it))
                })
            }
            _ => sentence(threads, event),
        };
        let sentence = sentence.unwrap_or(name);
        StoryLine { at: threads.at(event), sentence, source: None, event, says: String::new() }
    };
    if told.is_empty() {
        named(about, threads).into_iter().take(LINES).map(line).collect()
    } else {
        told
    }
}

/// The events that the first finding names. They must be shown.
fn named(about: &About, threads: &Threads<'_>) -> BTreeSet<EventId> {
    let Some(found) = about.findings.first() else { return BTreeSet::new() };
    let ends =
        found.operations.iter().flat_map(|id| [threads.invoked(*id), threads.completed(*id)]);
    let told = about.story.iter().map(|line| line.event);
    let all = ends.flatten().chain(told).chain(found.events.iter().copied());
    all.filter(|id| id.index() < threads.trace.events.len()).collect()
}

/// The items that explain the first finding, in order.
fn told<'a>(run: &'a Run<'a>) -> Option<Vec<Item<'a>>> {
    let threads = &run.scene.threads;
    let seeds = named(run.about, threads);
    let (mut ranks, mut end) = (Ranks::new(), *seeds.last()?);
    for &seed in &seeds {
        ranks.extend(threads.past(seed).take(CAUSES).map(|id| (id, CAUSE)));
        // The message with the request is an effect of the named event, not a cause.
        if is_invoke(threads, seed) && threads.cause(next(seed)) == Some(seed) {
            ranks.insert(next(seed), CAUSE);
        }
    }
    ranks.extend(seeds.iter().map(|seed| (*seed, NAMED)));
    // The other events of the last step belong to the story, too.
    while next(end).index() < threads.trace.events.len()
        && step_of(threads, next(end)) == step_of(threads, end)
    {
        end = next(end);
    }
    let mut items = candidates(run, &ranks, end);
    items.shared_sort_by_key(|item| (item.rank, Reverse(item.event)));
    let certain = items.iter().filter(|item| item.rank < BEFORE).count();
    items.truncate(ITEMS.min(certain + CONTEXT));
    items.shared_sort_by_key(|item| item.event);
    Some(items)
}

/// The last items of a run.
fn ending<'a>(run: &'a Run<'a>) -> Vec<Item<'a>> {
    let count = run.scene.threads.trace.events.len();
    let last = (0..).map(EventId).take(count).skip(count.saturating_sub(LAST_EVENTS));
    let ranks: Ranks = last.map(|id| (id, BEFORE)).collect();
    let Some((end, _)) = ranks.last_key_value() else { return Vec::new() };
    let mut items = candidates(run, &ranks, *end);
    items.retain(|item| ranks.contains_key(&item.event));
    items.split_off(items.len().saturating_sub(ITEMS))
}

/// All items up to an event, in order. Equal messages are one item, unless something else happened
/// to their sender or receiver in between.
fn candidates<'a>(run: &'a Run<'a>, ranks: &Ranks, end: EventId) -> Vec<Item<'a>> {
    let threads = &run.scene.threads;
    let lanes = ranks.keys().map(|id| threads.lane(*id)).collect();
    let mut items = marks(run, ranks, &lanes, end);
    items.extend(messages(threads, ranks, &lanes, end));
    items.shared_sort_by_key(|item| item.event);
    // The latest message of each type between two lanes, as its position in `kept`.
    let (mut open, mut kept) = (BTreeMap::new(), Vec::<Item<'a>>::new());
    for item in items {
        let key = item.flight.map(|it| (it.from, it.to, threads.trace.message(it.message).0));
        let plain = item.flight.filter(|_| item.rank >= MISSED);
        if let Some(first) = key.and_then(|key| open.get(&key)).map(|at: &usize| &mut kept[*at])
            && first.flight.zip(plain).is_some_and(|(one, other)| run.scene.are_equal(one, other))
        {
            (first.times, first.rank) = (first.times + 1, first.rank.min(item.rank));
            continue;
        }
        if plain.is_none() {
            let from = threads.lane(item.event);
            let ends = [from, item.flight.map_or(from, |flight| flight.to)];
            let is_fault = is_of_network(threads.kind(item.event));
            open.retain(|(from, to, _), _| !is_fault && !ends.contains(from) && !ends.contains(to));
        }
        open.extend(key.map(|key| (key, kept.len())));
        kept.push(item);
    }
    kept
}

/// The important events other than messages.
fn marks<'a>(run: &Run<'_>, ranks: &Ranks, lanes: &BTreeSet<u16>, end: EventId) -> Vec<Item<'a>> {
    use EventKind as Is;
    let faults: BTreeSet<EventId> = run.troubles.iter().flat_map(|it| [it.begin, it.end]).collect();
    let mut items = Vec::new();
    for (event, it) in (0..=end.0).map(EventId).zip(&run.scene.threads.trace.events) {
        let own = ranks.get(&event).copied();
        let is_fault = matches!(it.kind, Is::FaultBegin { .. } | Is::FaultEnd { .. });
        let change = match it.kind {
            Is::Send { .. } | Is::Deliver { .. } | Is::Drop { .. } => continue,
            // The lanes themselves show the first role of each node, and some faults.
            Is::Role { .. } | Is::Start if it.at == Time::ZERO && own != Some(NAMED) => continue,
            _ if is_fault && !faults.contains(&event) => continue,
            Is::Violated { .. } => NAMED,
            Is::Crash { .. } | Is::Start | Is::Pause | Is::Resume | Is::Role { .. } => CHANGE,
            _ if is_fault => CHANGE,
            Is::Note { .. } => MISSED,
            Is::Invoke { .. } | Is::Complete { .. } if own.is_some() => BEFORE,
            _ if own == Some(NAMED) => NAMED,
            _ => continue,
        };
        let away = if is_fault || lanes.contains(&it.lane) { 0 } else { 2 };
        items.push(Item {
            event,
            flight: None,
            rank: own.unwrap_or(BEFORE).min(change + away),
            times: 1,
        });
    }
    items
}

/// The messages that led to a named event, and those that the nodes missed.
fn messages<'a>(
    threads: &'a Threads<'a>,
    ranks: &Ranks,
    lanes: &BTreeSet<u16>,
    end: EventId,
) -> Vec<Item<'a>> {
    let seeds = ranks.iter().filter(|(_, rank)| **rank == NAMED).map(|(id, _)| *id);
    let before = past(threads, seeds.chain([end]));
    let item = |flight: &'a Flight| {
        let is_near = lanes.contains(&flight.from) || lanes.contains(&flight.to);
        let (last, other) = match flight.fate {
            Fate::Lost(id, _) => (Some(id), is_near.then_some(MISSED)),
            Fate::Arrived(id) => {
                (Some(id), (Some(&id) <= before.get(&flight.to)).then_some(BEFORE))
            }
            Fate::Flying => (None, None),
        };
        let own = last.iter().chain([&flight.send]).filter_map(|id| ranks.get(id).copied());
        let rank = own.chain(other).min().filter(|_| flight.send <= end)?;
        Some(Item { event: flight.send, flight: Some(flight), rank, times: 1 })
    };
    // The messages of the finding come first: there may be many later ones.
    let named: BTreeSet<EventId> =
        ranks.keys().filter_map(|id| Some(threads.flight(*id)?.send)).collect();
    let mut items: Vec<_> = named.iter().filter_map(|id| item(threads.flight(*id)?)).collect();
    let others = threads.flights.iter().rev().filter(|flight| !named.contains(&flight.send));
    items.extend(others.filter_map(item).take(MESSAGES.saturating_sub(items.len())));
    items
}

/// For each lane, the last event that happened before one of these [lamport1978 §1].
fn past(threads: &Threads<'_>, events: impl Iterator<Item = EventId>) -> BTreeMap<u16, EventId> {
    let mut last = BTreeMap::new();
    let add = |last: &mut BTreeMap<u16, EventId>, id: EventId| {
        let known = last.entry(threads.lane(id)).or_insert(id);
        *known = id.max(*known);
    };
    for id in events {
        let sent = || threads.flight(id).map(|flight| flight.send);
        if let Some(id) = if is_of_network(threads.kind(id)) { sent() } else { Some(id) } {
            add(&mut last, id);
        }
    }
    for id in (0..last.values().max().map_or(0, |id| id.0 + 1)).rev().map(EventId) {
        if let Some(flight) = arriving(threads, id)
            && Some(&id) <= last.get(&threads.lane(id))
        {
            add(&mut last, flight.send);
        }
    }
    last
}

/// The events that need a place, in order.
fn shown(run: &Run<'_>, items: &[Item<'_>]) -> Vec<EventId> {
    let threads = &run.scene.threads;
    let mut shown: BTreeSet<EventId> = run.numbered.iter().copied().collect();
    for Item { event, flight, .. } in items {
        let end = flight.and_then(Flight::arrival).unwrap_or(*event);
        shown.extend([*event, end]);
        // The bar of an operation begins with its request and ends with its answer.
        shown.extend(threads.cause(*event).filter(|cause| is_invoke(threads, *cause)));
        if threads.cause(next(end)) == Some(end)
            && matches!(threads.kind(next(end)), EventKind::Complete { .. })
        {
            shown.insert(next(end));
        }
    }
    shown.into_iter().collect()
}

/// Finds a place for an event in its step. Returns the number of this place.
fn post(run: &Run<'_>, posts: &mut Vec<Post>, id: EventId) -> usize {
    let sent = run.scene.threads.flight(id).filter(|flight| flight.send == id);
    let lost = sent.filter(|it| it.loss().is_some()).map(|it| usize::from(it.to > it.from));
    let is_numbered = run.numbered.contains(&id);
    let is_taken = |last: &Post| {
        is_numbered && last.is_numbered
            || lost.is_some_and(|way| last.lost[way])
            || sent.is_some_and(|flight| last.to.contains(&flight.to))
    };
    if posts.last().is_none_or(is_taken) {
        posts.push(Post::default());
    }
    let at = posts.len() - 1;
    posts[at].is_numbered |= is_numbered;
    posts[at].to.extend(sent.map(|flight| flight.to));
    if let Some(way) = lost {
        posts[at].lost[way] = true;
    }
    at
}

/// The first event of the handler that an event belongs to.
fn step_of(threads: &Threads<'_>, mut id: EventId) -> EventId {
    while let Some(cause) = threads.cause(id)
        && !matches!(threads.kind(id), EventKind::Deliver { .. })
        && (threads.lane(cause), threads.at(cause)) == (threads.lane(id), threads.at(id))
    {
        id = cause;
    }
    id
}

/// The message that arrives with this event.
fn arriving<'a>(threads: &'a Threads<'_>, id: EventId) -> Option<&'a Flight> {
    threads.flight(id).filter(|_| matches!(threads.kind(id), EventKind::Deliver { .. }))
}

/// Whether no node knows of an event.
pub(super) const fn is_of_network(kind: EventKind) -> bool {
    use EventKind::{Drop, Duplicate, FaultBegin, FaultEnd};
    matches!(kind, Drop { .. } | Duplicate { .. } | FaultBegin { .. } | FaultEnd { .. })
}

fn is_invoke(threads: &Threads<'_>, id: EventId) -> bool {
    matches!(threads.kind(id), EventKind::Invoke { .. })
}

const fn next(id: EventId) -> EventId {
    EventId(id.0.saturating_add(1))
}
