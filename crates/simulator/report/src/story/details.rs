//! The details below a line of a story: the content of a message, and the changes of a state.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::{EventId, EventKind, SharedSort, StateChange};
use splitbrain_term::text::shown;

use super::excerpt::{contains, excerpt, field_name};
use crate::evidence::Threads;

/// The maximum length of a detail, and of a message and a value in it.
const DETAIL: usize = 190;
pub(super) const TEXT: usize = 120;
const VALUE: usize = 60;
/// In the whole story, these lengths are multiplied by this number.
const WHOLE: usize = 2;
/// A timer of at most this duration only postpones work, so that a node can do it in one batch.
pub(super) const POSTPONED: Duration = Duration::from_millis(2);

/// The changes of the nodes' states in a run.
pub(crate) struct Changes<'a> {
    pub(super) threads: &'a Threads<'a>,
    /// In the order of their events.
    pub(crate) all: Vec<StateChange<'a>>,
    /// For each crash, the restart after it.
    pub(super) restarts: BTreeMap<EventId, EventId>,
    /// The fields that only collect the work of a batch: a timer soon takes their changes back.
    buffers: BTreeSet<&'a str>,
    /// The factor for the lengths of texts.
    scale: usize,
}

impl<'a> Changes<'a> {
    pub(crate) fn new(threads: &'a Threads<'a>) -> Self {
        let mut all: Vec<StateChange<'a>> = threads.trace.state_changes().collect();
        all.shared_sort_by_key(|change| change.event);
        let (mut restarts, mut crashes) = (BTreeMap::new(), BTreeMap::new());
        for (id, event) in (0..).map(EventId).zip(&threads.trace.events) {
            match event.kind {
                EventKind::Crash { .. } => _ = crashes.insert(event.lane, id),
                EventKind::Start => restarts.extend(crashes.remove(&event.lane).zip(Some(id))),
                _ => (),
            }
        }
        Self { threads, buffers: buffers(threads, &all), all, restarts, scale: 1 }
    }

    /// The same, with longer texts.
    pub(super) fn in_full(threads: &'a Threads<'a>) -> Self {
        Self { scale: WHOLE, ..Self::new(threads) }
    }

    /// Whether minor details are shown. On a screen, they would take the room of important ones.
    pub(super) const fn has_room(&self) -> bool {
        self.scale == WHOLE
    }

    /// The changes of a handler, as a minor detail.
    pub(super) fn if_there_is_room(&self, handler: EventId) -> Option<String> {
        self.in_words(handler, "").filter(|_| self.has_room())
    }

    /// The maximum length of a text that has this length on a screen.
    pub(super) const fn room(&self, on_a_screen: usize) -> usize {
        on_a_screen * self.scale
    }

    /// The changes that the handler of this event has made.
    pub(crate) fn of(&self, event: EventId) -> &[StateChange<'a>] {
        let begin = self.all.partition_point(|change| change.event < event);
        &self.all[begin..self.all.partition_point(|change| change.event <= event)]
    }

    /// The same, without the changes of buffers.
    pub(super) fn kept(&self, event: EventId) -> impl Iterator<Item = &StateChange<'a>> {
        self.of(event).iter().filter(|it| !self.is_buffer(it.field))
    }

    /// Whether the field only collects the work of a batch.
    pub(super) fn is_buffer(&self, field: &str) -> bool {
        self.buffers.contains(field)
    }

    /// The restart after this event, if the event is a crash.
    pub(super) fn restart_after(&self, crash: EventId) -> Option<EventId> {
        self.restarts.get(&crash).copied()
    }

    /// The message of an event, and the changes that its handler has made.
    pub(crate) fn of_handler(&self, event: EventId) -> Vec<String> {
        self.about(event, "")
    }

    /// The same, with the parts that contain this value first.
    pub(super) fn about(&self, event: EventId, value: &str) -> Vec<String> {
        [self.body(event, value), self.in_words(event, value)].into_iter().flatten().collect()
    }

    /// The content of the event's message, if it is one between nodes, and more than its name.
    pub(crate) fn body(&self, event: EventId, value: &str) -> Option<String> {
        let threads = self.threads;
        let flight = threads.flight(event).filter(|it| !threads.has_client(it))?;
        let (label, body) = threads.text(flight);
        // The line above the detail has the name of the message.
        let content = body.strip_prefix(label).unwrap_or(body);
        let content =
            content.strip_prefix('(').and_then(|it| it.strip_suffix(')')).unwrap_or(content);
        let content = content.strip_prefix(label).unwrap_or(content).trim_start();
        (!content.is_empty()).then(|| excerpt(content, value, self.room(TEXT)))
    }

    /// `n2: sum 4 → 0; seen gains 7`. The changes that contain this value come first, then the
    /// short ones. A change is left out if another field has changed in the same way.
    pub(crate) fn in_words(&self, event: EventId, value: &str) -> Option<String> {
        let mut changes: Vec<&StateChange<'_>> = Vec::new();
        let length = |change: &StateChange<'_>| change.before.len() + change.after.len();
        for change in self.of(event) {
            let is_same = |other: &&StateChange<'_>| {
                (other.before, other.after) == (change.before, change.after)
            };
            let is_minor = change.field.starts_with("disk") || length(change) > VALUE / 4;
            if !(is_minor && changes.iter().any(is_same)) {
                changes.push(change);
            }
        }
        if !changes.iter().all(|change| self.is_buffer(change.field)) {
            changes.retain(|change| !self.is_buffer(change.field));
        }
        let is_restart = self.threads.kind(changes.first()?.event) == EventKind::Start;
        changes.shared_sort_by_key(|change| {
            let is_other = !contains(change.before, value) && !contains(change.after, value);
            (is_other, is_restart && is_increment(change), length(change) / VALUE)
        });
        let name = self.threads.name_at(event);
        let after = if is_restart { " after the restart" } else { "" };
        Some(shown(&format!("{name}{after}: {}", self.listed(&changes, value)), self.room(DETAIL)))
    }

    /// The last handlers that wrote to the disk before this crash: `lost` of their writes are gone.
    pub(super) fn lost_writes(&self, crash: EventId, lost: u32) -> Option<String> {
        let writes = self.unsynced(crash, lost);
        let text = format!("not synced: {}", self.listed(&writes, ""));
        (!writes.is_empty()).then(|| shown(&text, self.room(DETAIL)))
    }

    /// The changes of these writes.
    pub(super) fn unsynced(&self, crash: EventId, lost: u32) -> Vec<&StateChange<'a>> {
        let lane = self.threads.lane(crash);
        let is_synced = |id: &EventId| {
            self.threads.lane(*id) == lane
                && matches!(self.threads.kind(*id), EventKind::Synced { .. } | EventKind::Start)
        };
        let since = (0..crash.0).map(EventId).rfind(is_synced).unwrap_or(crash);
        let is_write = |change: &&StateChange<'_>| {
            (since..crash).contains(&change.event)
                && self.threads.lane(change.event) == lane
                && change.field.starts_with("disk")
        };
        let mut writes: Vec<_> = self.all.iter().rev().filter(is_write).collect();
        writes.truncate(lost as usize);
        writes.reverse();
        writes
    }

    /// One change, after the name of its node.
    pub(super) fn one(&self, change: &StateChange<'_>) -> String {
        format!("{}: {}", self.threads.name_at(change.event), self.listed(&[change], ""))
    }

    pub(crate) fn listed(&self, changes: &[&StateChange<'_>], value: &str) -> String {
        let words = |change: &&StateChange<'_>| change_in_words(change, value, self.room(VALUE));
        changes.iter().map(words).collect::<Vec<_>>().join("; ")
    }
}

/// The fields in which at least a third of the changes come from a timer that takes back a change
/// from just before.
fn buffers<'a>(threads: &Threads<'_>, all: &[StateChange<'a>]) -> BTreeSet<&'a str> {
    /// A field with fewer changes is no buffer.
    const CHANGES_MIN: usize = 6;
    let mut last: BTreeMap<(u16, &str), &StateChange<'_>> = BTreeMap::new();
    let mut counts: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for change in all {
        let earlier = last.insert((threads.lane(change.event), change.field), change);
        let is_undone = earlier.is_some_and(|earlier| {
            earlier.before == change.after
                && threads.at(change.event) <= threads.at(earlier.event) + POSTPONED
                && matches!(threads.kind(change.event), EventKind::TimerFire { .. })
        });
        let (undone, changes) = counts.entry(change.field).or_default();
        (*undone, *changes) = (*undone + usize::from(is_undone), *changes + 1);
    }
    counts.retain(|_, (undone, changes)| *changes >= CHANGES_MIN && *undone * 3 >= *changes);
    counts.into_keys().collect()
}

/// Whether one number has grown by one, as a counter of restarts does.
pub(super) fn is_increment(change: &StateChange<'_>) -> bool {
    let [old, new] =
        [change.before, change.after].map(|text| text.split(|c: char| !c.is_alphanumeric()));
    let mut different = old.zip(new).filter(|(old, new)| old != new);
    let next = |old: &str| Some(old.parse::<u64>().ok()?.checked_add(1)?.to_string());
    different.next().is_some_and(|(old, new)| next(old).is_some_and(|next| next == new))
        && different.next().is_none()
}

fn change_in_words(change: &StateChange<'_>, value: &str, room: usize) -> String {
    let field = field_name(change.field);
    // With the name of the field before it, `Term(2)` becomes 2.
    let key = format!("{}: ", change.field.rsplit('.').next().unwrap_or_default());
    let [old, new] = [change.before, change.after].map(|part| {
        let short = excerpt(&format!("{key}{part}"), value, room + key.len());
        short.strip_prefix(&key).map_or_else(|| excerpt(part, value, room), String::from)
    });
    match (change.before, change.after) {
        ("", _) => format!("{field} gains {new}"),
        (_, "") => format!("{field} loses {old}"),
        _ => format!("{field} {old} → {new}"),
    }
}
