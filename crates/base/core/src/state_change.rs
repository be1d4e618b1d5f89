//! Records how each handler changes its node's state.
//!
//! Messages alone often fail to explain a bug, because the cause is a field that was overwritten or
//! reset by a restart. An engine therefore formats the node with `Debug` after each handler, and
//! compares the output with the previous one field by field (`state_change/difference.rs`).
//!
//! Each change is stored in the trace's string table as five tab-separated values: `state`, the
//! event, the field, the old value and the new value. No event refers to these strings, so trace
//! readers that do not understand them ignore them.

mod citation;
mod difference;
mod parts;

use std::collections::BTreeMap;
use std::fmt::Debug;

use crate::opaque::OpaqueNode;
use crate::shapes::one_line;
use crate::story::Heard;
use crate::{EventId, NodeId, Shapes, Trace, caught};
use citation::CitationLog;
pub use citation::{Citation, Cited};
use difference::Change;
pub use difference::difference;
use parts::PartLog;

/// The beginning of a text that describes a change.
const MARK: &str = "state\t";
/// The maximum number of changes of one handler, and of a whole run.
const CHANGES_OF_EVENT_MAX: usize = 16;
const CHANGES_MAX: usize = 30_000;
/// The maximum length of a value, in characters.
const VALUE_MAX: usize = 400;

/// A change to one field of a node's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StateChange<'a> {
    /// The event whose handler made the change. After a restart, changes are relative to the state
    /// before the crash.
    pub event: EventId,
    /// The field's path, such as `peers[n2].next`. The disk's register is `disk`, and its log is
    /// `disk.log`.
    pub field: &'a str,
    /// The old value, or the elements removed from a collection. Empty if elements were added.
    pub before: &'a str,
    /// The new value, or the elements added to a collection. Empty if elements were removed.
    pub after: &'a str,
}

impl Trace {
    /// Returns the recorded state changes, in order. Engines record them only for Rust nodes, in
    /// short runs that fail or are saved.
    pub fn state_changes(&self) -> impl Iterator<Item = StateChange<'_>> {
        self.texts.iter().filter_map(|text| {
            let mut parts = text.strip_prefix(MARK)?.split('\t');
            let event = EventId(parts.next()?.parse().ok()?);
            let (field, before, after) = (parts.next()?, parts.next()?, parts.next()?);
            let is_known = event.index() < self.events.len();
            is_known.then_some(StateChange { event, field, before, after })
        })
    }
}

/// A snapshot of a node for display: its state and disk as `Debug` output, its shapes and its
/// pending timers.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Printed {
    node: String,
    disk: String,
    shapes: Shapes,
    timers: Vec<String>,
}

impl Printed {
    /// Formats a node and its disk. Returns `None` if a `Debug` implementation panics.
    pub fn new(node: &dyn Debug, disk: &dyn Debug) -> Option<Self> {
        let mut printed = None;
        _ = caught(|| {
            let (node, disk) = (format!("{node:?}"), format!("{disk:?}"));
            printed = Some(Self { node, disk, ..Self::default() });
        });
        printed
    }

    /// Adds a node's shapes and timers. If `show_shapes` panics, this keeps the shapes collected so
    /// far and adds the panic message as a value.
    #[must_use]
    pub fn showing<'a, N: OpaqueNode>(
        mut self,
        node: &N,
        disk: &N::Disk,
        timers: impl IntoIterator<Item = &'a N::Timer>,
    ) -> Self {
        let shown = caught(|| {
            self.timers.extend(timers.into_iter().map(|timer| format!("{timer:?}")));
            node.show_shapes(disk, &mut self.shapes);
        });
        if let Err(why) = shown {
            self.shapes.value("show panics", why);
        }
        self
    }

    /// Uses the shapes as the node's fields, for nodes that do not implement `Debug`.
    #[must_use]
    pub fn with_shapes_as_fields(self) -> Self {
        Self { node: self.shapes.as_fields(), ..self }
    }

    /// Returns the length of the `Debug` output, in bytes.
    pub const fn bytes(&self) -> usize {
        self.node.len() + self.disk.len()
    }

    /// Adds the numbers of elements in the node's collections to the counts of their fields. The
    /// disk is left out.
    pub fn count_elements(&self, counts: &mut BTreeMap<String, u64>) {
        difference::count_elements(("", false), &self.node, 0, counts);
    }

    /// The changes since an earlier state: first those in memory, then those on the disk.
    fn since(&self, before: &Self) -> Vec<Change> {
        // An erased disk has no fields before its first write.
        let [old, new] = [&before.disk, &self.disk]
            .map(|disk| if disk == "empty" { "Wal { register: empty, log: [] }" } else { disk });
        let mut changes = difference(&before.node, &self.node, CHANGES_OF_EVENT_MAX);
        for (field, old, new) in difference(old, new, CHANGES_OF_EVENT_MAX) {
            let is_nothing = |text: &str| matches!(text, "empty" | "()" | "0" | "None" | "{}");
            let part = field.strip_prefix("register").map(String::from);
            let part = part.or_else(|| field.starts_with("log").then(|| format!(".{field}")));
            if let Some(part) = part.filter(|_| !(is_nothing(&old) && is_nothing(&new))) {
                changes.push((format!("disk{part}"), old, new));
            }
        }
        changes
    }
}

/// Collects the state changes in a run.
#[derive(Clone, Default, Debug)]
pub struct StateLog {
    /// The last state of each node.
    states: Vec<Option<Printed>>,
    texts: Vec<String>,
    parts: PartLog,
    citations: CitationLog,
}

impl StateLog {
    /// Records a node's state after it handled `event`. If `event` is `None`, this only updates the
    /// baseline for the next comparison.
    pub fn observe(&mut self, node: NodeId, event: Option<EventId>, state: Printed) {
        if self.states.len() <= node.index() {
            self.states.resize(node.index() + 1, None);
        }
        if let Some(event) = event {
            self.parts.observe(node, event, &state);
        }
        let last = &mut self.states[node.index()];
        let event = event.filter(|_| self.texts.len() < CHANGES_MAX);
        if let (Some(EventId(event)), Some(before)) = (event, &*last) {
            for (field, old, new) in state.since(before) {
                let [field, old, new] = [field, old, new].map(|text| one_line(&text, VALUE_MAX));
                self.texts.push(format!("{MARK}{event}\t{field}\t{old}\t{new}"));
            }
        }
        *last = Some(state);
    }

    /// Adds the lines of code that the handler of an event has executed.
    pub fn cite(&mut self, event: EventId, heard: Vec<Heard>) {
        self.citations.add(event, heard);
    }

    /// Marks node states as unknown from this event onward.
    pub fn end(&mut self, event: EventId) {
        self.parts.end(event);
    }

    /// Adds the recorded changes to the run's trace.
    pub fn write_to(self, trace: &mut Trace) {
        trace.texts.extend(self.texts);
        trace.texts.extend(self.parts.texts);
        self.citations.write_to(trace);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Disk as _, Event, EventKind, Time, Wal};

    #[test]
    fn elements_count_for_the_field_of_their_outermost_collection() {
        let text = "N { a: {n1: P { seen: [1, 2] }}, b: Some(B { list: [7], at: (1, 2) }), c: 3 }";
        let mut counts = BTreeMap::new();
        Printed::new(&format_args!("{text}"), &[1, 2]).unwrap().count_elements(&mut counts);
        assert_eq!(Vec::from_iter(counts), [("a".into(), 3), ("b.list".into(), 1)]);
    }

    #[test]
    fn changes_survive_in_a_trace_file() {
        let (mut log, mut disk) = (StateLog::default(), Wal::<u8, char>::default());
        let mut observe = |node, event, state: &str, disk: &Wal<u8, char>| {
            let state = Printed::new(&format_args!("Voter {{ {state} }}"), disk).unwrap();
            log.observe(NodeId(node), Some(EventId(event)), state);
        };
        observe(1, 0, "term: 1, note: a\tb", &disk);
        observe(0, 0, "term: 7, note: c", &disk);
        disk.set(2);
        disk.sync(1);
        disk.append('x');
        observe(1, 1, "term: 2, note: c", &disk);
        observe(1, 2, "term: 3, note: c", &disk);
        let event = Event { at: Time::ZERO, lane: 1, cause: None, kind: EventKind::Start };
        let mut trace = Trace { events: vec![event; 2], ..Trace::default() };
        log.write_to(&mut trace);
        let mut file = Vec::new();
        trace.write(serde_json::Value::Null, &mut file).unwrap();
        let (trace, _) = Trace::read(&file[..]).unwrap();
        let change = |field, before, after| StateChange { event: EventId(1), field, before, after };
        let changes: Vec<_> = trace.state_changes().collect();
        assert_eq!(changes[..2], [change("term", "1", "2"), change("note", "a b", "c")]);
        assert_eq!(changes[2..], [change("disk", "0", "2"), change("disk.log", "", "'x'")]);
    }
}
