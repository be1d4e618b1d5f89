//! The shapes, roles and crashes of a run in the order of time.
//!
//! RULES       A trace may come from a file, so the numbers of nodes, shapes and items are limited.

use std::collections::BTreeMap;
use std::mem::discriminant;

use splitbrain_core::{EventId, EventKind, LaneKind, NodeId, Shape, Trace};
use splitbrain_term::text::shown;

use super::figure::{Figure, Held, ITEMS_MAX};

/// The maximum number of nodes, and of figures.
const NODES_MAX: u16 = 256;
const FIGURES_MAX: usize = 64;

/// All changes of shapes in a run.
#[derive(Clone, Default, Debug)]
pub(super) struct Timeline {
    pub(super) changes: Vec<Change>,
    /// The event from which on the shapes are not known.
    end: Option<EventId>,
    /// The new roles, crashes and starts of the nodes, in a word each.
    states: Vec<(EventId, NodeId, String)>,
    nodes: u16,
}

/// The new shape of a node after a handler; `None` if the node no longer has it.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) event: EventId,
    pub(super) node: NodeId,
    pub(super) name: String,
    pub(super) shape: Option<Shape>,
}

impl Timeline {
    pub(super) fn of(trace: &Trace) -> Self {
        let nodes = trace.lanes.iter().take_while(|lane| lane.kind == LaneKind::Node).count();
        let nodes = u16::try_from(nodes).unwrap_or(NODES_MAX).min(NODES_MAX);
        let changes = trace.shape_changes().map(|(event, node, name, shape)| {
            let shape = shape.filter(|shape| items(shape) <= ITEMS_MAX);
            Change { event, node, name: name.into(), shape }
        });
        let is_known = |it: &Change| it.node.0 < nodes && it.event.index() < trace.events.len();
        let changes: Vec<Change> = changes.filter(is_known).collect();
        if changes.is_empty() {
            return Self::default();
        }
        let states = (0..).map(EventId).zip(&trace.events).filter_map(|(id, event)| {
            let word = match event.kind {
                EventKind::Role { text } => shown(trace.text(text), 10),
                EventKind::Crash { .. } => "down".into(),
                EventKind::Start => String::new(),
                _ => return None,
            };
            Some((id, NodeId(event.lane), word))
        });
        // A role belongs to the handler that has taken it, like the shapes.
        let of_handler = |(id, node, word): (EventId, NodeId, String)| {
            let event = &trace.events[id.index()];
            let handler = event.cause.filter(|_| matches!(event.kind, EventKind::Role { .. }));
            (handler.unwrap_or(id), node, word)
        };
        Self { changes, end: trace.states_end(), states: states.map(of_handler).collect(), nodes }
    }

    /// The figures, with each node as it is after the event that `now` returns for it.
    pub(super) fn figures(&self, now: impl Fn(NodeId) -> EventId) -> Vec<Figure> {
        let now: Vec<EventId> = NodeId::all(self.nodes).map(now).collect();
        if self.end.is_some_and(|end| now.iter().any(|now| end <= *now)) {
            return Vec::new();
        }
        let is_past = |event, node: NodeId| now.get(node.index()).is_some_and(|now| event <= *now);
        let states = self.states.iter().filter(|(event, node, _)| is_past(*event, *node));
        let states: BTreeMap<NodeId, &String> = states.map(|(_, node, it)| (*node, it)).collect();
        let mut named: Vec<(&str, BTreeMap<NodeId, &Option<Shape>>)> = Vec::new();
        for change in self.changes.iter().filter(|change| is_past(change.event, change.node)) {
            let known = named.iter().position(|(name, _)| *name == change.name);
            if known.is_none() && named.len() < FIGURES_MAX {
                named.push((&change.name, BTreeMap::from([(change.node, &change.shape)])));
            } else if let Some(at) = known {
                named[at].1.insert(change.node, &change.shape);
            }
        }
        let figure = |(name, shapes): (&str, BTreeMap<NodeId, &Option<Shape>>)| {
            let kind = discriminant(shapes.values().find_map(|shape| shape.as_ref())?);
            let held = shapes.into_iter().filter_map(|(node, shape)| {
                let shape = shape.clone().filter(|shape| discriminant(shape) == kind)?;
                let state = states.get(&node).map_or_else(String::new, |state| (*state).clone());
                Some(Held { nodes: vec![node], state, shape, before: None, is_changed: false })
            });
            let (name, nodes) = (name.into(), self.nodes.into());
            let (held, keys) = (held.collect(), Vec::new());
            Some(Figure { name, held, nodes, has_loss: false, focus: None, keys })
        };
        named.into_iter().filter_map(figure).collect()
    }
}

const fn items(shape: &Shape) -> usize {
    match shape {
        Shape::Log { entries, .. } => entries.len(),
        Shape::Tree { blocks, .. } => blocks.len(),
        Shape::Ring { known, .. } => known.len(),
        Shape::Table { rows, .. } => rows.len(),
        Shape::Clock { counters, .. } => counters.len(),
        Shape::Votes { voters, .. } => voters.len(),
        _ => 1,
    }
}
