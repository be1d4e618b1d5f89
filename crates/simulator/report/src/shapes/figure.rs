//! A figure: the shapes that the nodes have under one name.

use splitbrain_core::{NodeId, Shape};
use splitbrain_term::text::{plural, shown};

use crate::style::{Ink, Line};

/// The maximum number of items in a shape. A shape with so many may have been cut.
pub(super) const ITEMS_MAX: usize = 64;
/// The first column of a figure.
pub(super) const INDENT: usize = 4;
/// The maximum number of nodes that get a row each although they are equal.
const SINGLE_MAX: usize = 7;
/// The maximum number of nodes that a label names.
const NAMED_MAX: usize = 4;

/// The shapes of one name. They are of one kind, and there is at least one.
pub(super) struct Figure {
    pub(super) name: String,
    pub(super) held: Vec<Held>,
    /// The number of nodes in the cluster.
    pub(super) nodes: usize,
    /// Whether something committed or final is about to be lost, and its index in a log.
    pub(super) has_loss: bool,
    pub(super) focus: Option<u64>,
    /// The keys and the elements of the operations that the finding names.
    pub(super) keys: Vec<String>,
}

/// A shape, and the nodes that have it.
#[derive(Clone)]
pub(super) struct Held {
    pub(super) nodes: Vec<NodeId>,
    /// The role of the nodes, or `down`. May be empty. Safe to print.
    pub(super) state: String,
    pub(super) shape: Shape,
    /// Whether the last step has changed the shape, and what it was then, if there was one.
    pub(super) is_changed: bool,
    pub(super) before: Option<Shape>,
}

impl Figure {
    /// The shape of the first node.
    pub(super) fn shape(&self) -> &Shape {
        &self.held[0].shape
    }

    pub(super) fn differs(&self) -> bool {
        self.held.len() < self.nodes || self.held.iter().any(|held| held.shape != *self.shape())
    }

    pub(super) fn is_changed(&self) -> bool {
        self.held.iter().any(|held| held.is_changed)
    }

    /// Marks the shapes that were different in these earlier figures.
    pub(super) fn compare_with(&mut self, earlier: &[Self]) {
        let earlier = earlier.iter().find(|figure| figure.name == self.name);
        for held in &mut self.held {
            let before = earlier.and_then(|it| it.held.iter().find(|it| it.nodes == held.nodes));
            held.before = before.map(|before| before.shape.clone());
            held.is_changed = held.before.as_ref() != Some(&held.shape);
        }
    }

    /// The beginning of the first row.
    pub(super) fn head(&self) -> Line {
        Line::indented(INDENT).then(Ink::Strong, shown(&self.name, 16))
    }

    /// The nodes in groups with equal shapes. A node with a change stays alone.
    pub(super) fn groups(&self) -> Vec<Held> {
        self.merged(|_, _| true)
    }

    /// The nodes for this number of rows: alone, or in groups of the same role, or in groups.
    pub(super) fn rows(&self, rows: usize) -> Vec<Held> {
        if self.held.len() <= rows.min(SINGLE_MAX) {
            return self.held.clone();
        }
        let by_role = self.merged(|one, other| one.state == other.state);
        if by_role.len() <= rows { by_role } else { self.groups() }
    }

    fn merged(&self, may_merge: impl Fn(&Held, &Held) -> bool) -> Vec<Held> {
        let mut groups: Vec<Held> = Vec::new();
        for held in &self.held {
            let fits = |group: &&mut Held| {
                !(group.is_changed || held.is_changed)
                    && group.shape == held.shape
                    && may_merge(group, held)
            };
            match groups.iter_mut().find(fits) {
                Some(group) => {
                    group.nodes.extend(&held.nodes);
                    if group.state != held.state {
                        group.state.clear();
                    }
                }
                None => groups.push(held.clone()),
            }
        }
        groups
    }
}

impl Held {
    /// `n1 leader`
    pub(super) fn label(&self) -> String {
        format!("{} {}", names(&self.nodes), self.state).trim_end().into()
    }

    /// A part of the shape in words, with a star if the last step has changed these words.
    pub(super) fn cell(&self, words: impl Fn(&Shape) -> String) -> (Ink, String) {
        let now = words(&self.shape);
        if !self.is_changed || self.before.as_ref().map(words).unwrap_or_default() == now {
            return (Ink::Plain, now);
        }
        (Ink::Strong, format!("{}*", if now.is_empty() { "–" } else { &now }))
    }
}

/// `n1 n2`, or `n1 n2 n3 +9`
pub(super) fn names(nodes: &[NodeId]) -> String {
    let named = if nodes.len() > NAMED_MAX { NAMED_MAX - 1 } else { nodes.len() };
    let mut names: Vec<String> = nodes[..named].iter().map(NodeId::to_string).collect();
    names.extend((named < nodes.len()).then(|| format!("+{}", nodes.len() - named)));
    names.join(" ")
}

/// Keeps the `count` items with the smallest ranks, in their order. Returns the others.
pub(super) fn keep_best<T, R: Ord>(
    items: &mut Vec<T>,
    count: usize,
    rank: impl Fn(usize, &T) -> R,
) -> Vec<T> {
    let ranks: Vec<(R, usize)> = items.iter().zip(0..).map(|(it, at)| (rank(at, it), at)).collect();
    let is_kept = |at: usize| ranks.iter().filter(|other| **other < ranks[at]).count() < count;
    let all = std::mem::take(items).into_iter().enumerate();
    let (kept, others): (Vec<_>, Vec<_>) = all.partition(|(at, _)| is_kept(*at));
    items.extend(kept.into_iter().map(|(_, item)| item));
    others.into_iter().map(|(_, item)| item).collect()
}

/// `2 more nodes`; empty if no node is left out.
pub(super) fn more_nodes(left_out: &[Held]) -> String {
    match left_out.iter().map(|held| held.nodes.len() as u64).sum() {
        0 => String::new(),
        nodes => plural(nodes, "more node"),
    }
}
