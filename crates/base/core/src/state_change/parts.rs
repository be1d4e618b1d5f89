//! The state of each node at any event of a trace: its shapes, its fields and its timers.
//!
//! RULES       A part of a state is a text of the trace to which no event refers: the kind of the
//!             part, the event, the node, the name and the content, separated by tabs. A part is
//!             written when it changes; without content, it is gone. After the text `states end`
//!             with an event, nothing is known.

use std::collections::BTreeMap;

use super::difference::fields;
use super::{Printed, VALUE_MAX};
use crate::shapes::one_line;
use crate::{EventId, NodeId, Shape, Trace};

const SHAPE: &str = "shape";
const FIELD: &str = "field";
const TIMER: &str = "timer";
/// The beginning of the text that ends the parts.
const END: &str = "states end\t";
/// The maximum size of all parts of a run.
const BYTES_MAX: usize = 8 << 20;

/// The kind of a part, its name, and its content.
type Part = (&'static str, String, String);

/// Collects the parts of a run.
#[derive(Clone, Default, Debug)]
pub(super) struct PartLog {
    /// The last parts of each node.
    nodes: Vec<Vec<Part>>,
    pub(super) texts: Vec<String>,
    bytes: usize,
    has_ended: bool,
}

impl PartLog {
    pub(super) fn observe(&mut self, node: NodeId, event: EventId, state: &Printed) {
        if self.bytes > BYTES_MAX {
            self.end(event);
        }
        if self.has_ended {
            return;
        }
        if self.nodes.len() <= node.index() {
            self.nodes.resize(node.index() + 1, Vec::new());
        }
        let (old, new) = (&self.nodes[node.index()], parts(state));
        let is_gone = |it: &&Part| !new.iter().any(|new| (new.0, &new.1) == (it.0, &it.1));
        let gone = old.iter().filter(is_gone).map(|(kind, name, _)| (*kind, name, ""));
        let changed = new.iter().filter(|it| !old.contains(it));
        for (kind, name, content) in gone.chain(changed.map(|it| (it.0, &it.1, &*it.2))) {
            let text = format!("{kind}\t{}\t{}\t{name}\t{content}", event.0, node.0);
            self.bytes += text.len();
            self.texts.push(text);
        }
        self.nodes[node.index()] = new;
    }

    pub(super) fn end(&mut self, event: EventId) {
        if !std::mem::replace(&mut self.has_ended, true) {
            self.texts.push(format!("{END}{}", event.0));
        }
    }
}

fn parts(state: &Printed) -> Vec<Part> {
    let shapes = state.shapes.all.iter().map(|(name, shape)| {
        (SHAPE, name.clone(), serde_json::to_string(shape).expect("a shape is JSON"))
    });
    let timers = state.timers.iter().map(|name| (TIMER, one_line(name, VALUE_MAX), "set".into()));
    let mut all: Vec<Part> = shapes.chain(timers).collect();
    let is_nothing = |text: &str| matches!(text, "" | "empty" | "()");
    for (name, text) in [("", &state.node), ("disk", &state.disk)] {
        for (name, value) in fields(name, text).into_iter().filter(|_| !is_nothing(text)) {
            all.push((FIELD, one_line(&name, VALUE_MAX), both_ends(value)));
        }
    }
    all
}

/// The beginning and the end of a long value: lists grow at their end.
fn both_ends(value: &str) -> String {
    if value.len() <= VALUE_MAX {
        return one_line(value, VALUE_MAX);
    }
    let head = &value[..value.floor_char_boundary(VALUE_MAX / 4)];
    let tail = &value[value.ceil_char_boundary(value.len() - VALUE_MAX * 3 / 4)..];
    format!("{} … {}", one_line(head, VALUE_MAX), one_line(tail, VALUE_MAX))
}

impl Trace {
    /// The shapes that each node has after the handler of this event, in the order of their first
    /// appearance. A node that is down has the shapes that it had last. The list is empty if the
    /// trace does not tell.
    pub fn shapes_at(&self, event: EventId) -> Vec<(NodeId, String, Shape)> {
        let mut last: Vec<(NodeId, &str, &str)> = Vec::new();
        let is_later = |at: &str| !at.parse().is_ok_and(|at: u32| at <= event.0);
        for text in &self.texts {
            if text.strip_prefix(END).is_some_and(|end| !is_later(end)) {
                return Vec::new();
            }
            let Some(rest) = text.strip_prefix(SHAPE) else { continue };
            let ["", at, node, name, json] = rest.split('\t').collect::<Vec<_>>()[..] else {
                continue;
            };
            let Some(node) = node.parse().ok().filter(|_| !is_later(at)).map(NodeId) else {
                continue;
            };
            match last.iter_mut().find(|known| (known.0, known.1) == (node, name)) {
                Some(known) => known.2 = json,
                None => last.push((node, name, json)),
            }
        }
        let read = |(node, name, json): (NodeId, &str, &str)| {
            Some((node, name.to_owned(), serde_json::from_str(json).ok()?))
        };
        last.into_iter().filter_map(read).collect()
    }

    /// All changes of shapes, in order: the event of the handler, the node, the name of the shape,
    /// and the new shape. `None` if the node no longer has it.
    pub fn shape_changes(&self) -> impl Iterator<Item = (EventId, NodeId, &str, Option<Shape>)> {
        self.texts.iter().filter_map(|text| {
            let mut parts = text.strip_prefix(SHAPE)?.strip_prefix('\t')?.split('\t');
            let (event, node) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
            let (name, json) = (parts.next()?, parts.next()?);
            Some((EventId(event), NodeId(node), name, serde_json::from_str(json).ok()))
        })
    }

    /// The fields of a node after the handler of this event, each with its content.
    pub fn fields_at(&self, event: EventId, node: NodeId) -> BTreeMap<&str, &str> {
        let mut fields = BTreeMap::new();
        for rest in self.texts.iter().filter_map(|text| text.strip_prefix(FIELD)) {
            if let ["", at, of, name, content] = rest.split('\t').collect::<Vec<_>>()[..]
                && of.parse() == Ok(node.0)
                && at.parse().is_ok_and(|at: u32| at <= event.0)
            {
                fields.insert(name, content);
            }
        }
        fields.retain(|_, content| !content.is_empty());
        fields
    }

    /// The event from which on the trace does not tell the states of the nodes, if there is one.
    pub fn states_end(&self) -> Option<EventId> {
        self.texts.iter().find_map(|text| text.strip_prefix(END)?.parse().ok()).map(EventId)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(term: u64, has_votes: bool) -> Printed {
        let mut state = Printed::new(&format_args!("Voter {{ term: {term} }}"), &()).unwrap();
        state.shapes.value("term", term);
        if has_votes {
            state.shapes.votes("votes", [NodeId(0)], 2);
        }
        state
    }

    #[test]
    fn only_changes_are_written_and_any_moment_can_be_read() {
        let mut log = PartLog::default();
        for (event, term, has_votes) in [(0, 1, false), (3, 2, true), (5, 2, true), (7, 2, false)] {
            log.observe(NodeId(1), EventId(event), &state(term, has_votes));
        }
        log.end(EventId(9));
        assert_eq!(log.texts[1], "field\t0\t1\tterm\t1");
        assert!(!log.texts.iter().any(|text| text.contains("\t5\t")), "{:?}", log.texts);
        let trace = Trace { texts: log.texts, ..Trace::default() };
        let at = |event| trace.shapes_at(EventId(event));
        assert_eq!(at(2), [(NodeId(1), "term".into(), Shape::Value { text: "1".into() })]);
        assert_eq!([3, 6, 7, 9].map(|event| at(event).len()), [2, 2, 1, 0]);
    }
}
