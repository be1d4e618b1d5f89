//! Shapes, which describe how to visualize parts of a node's state, such as its log.
//!
//! `Debug` output includes everything, whereas a reader usually wants to compare a few logs side by
//! side. In [`Node::show_shapes`](crate::Node::show_shapes), a node identifies which fields are
//! logs, block trees, clocks and so on. Shapes with the same name are drawn together.
//!
//! Shapes have no effect on a run. Large ones are truncated, so that the trace grows only linearly
//! with the length of the run.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// The maximum number of entries, blocks, rows or places in one shape.
const ITEMS_MAX: usize = 64;
/// The maximum length of a text, in characters.
const TEXT_MAX: usize = 60;

/// Collects the parts of a node's state to visualize. See
/// [`Node::show_shapes`](crate::Node::show_shapes).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Shapes {
    pub(crate) all: Vec<(String, Shape)>,
}

/// A piece of visualized state, as stored in a trace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "kind")]
#[non_exhaustive]
#[expect(missing_docs, reason = "the methods of `Shapes` describe the fields")]
pub enum Shape {
    /// See [`Shapes::value`].
    #[non_exhaustive]
    Value { text: String },
    /// See [`Shapes::log`].
    #[non_exhaustive]
    Log { first: u64, entries: Vec<(u64, String)>, committed: u64 },
    /// See [`Shapes::tree`]. IDs are hexadecimal.
    #[non_exhaustive]
    Tree { blocks: Vec<(String, String, String)>, head: String, settled: Option<String> },
    /// See [`Shapes::ring`]. Positions are scaled to 16 bits.
    #[non_exhaustive]
    Ring { me: u16, known: Vec<u16>, target: Option<u16> },
    /// See [`Shapes::table`].
    #[non_exhaustive]
    Table { rows: Vec<(String, String)> },
    /// See [`Shapes::clock`].
    #[non_exhaustive]
    Clock { counters: Vec<u64> },
    /// See [`Shapes::votes`].
    #[non_exhaustive]
    Votes { voters: Vec<NodeId>, needed: usize },
}

impl Shapes {
    /// Shows a number or a short string. In the playground, a value named `term`, `view`, `epoch`,
    /// `ballot` or `round` also appears inside the node's circle.
    pub fn value(&mut self, name: &str, value: impl Display) {
        self.add(name, Shape::Value { text: short(&value) });
    }

    /// Shows a log of `(term, description)` entries that starts at index `first` and is committed
    /// up to index `committed`. If the log is long, only its tail is shown.
    pub fn log<T: Display>(
        &mut self,
        name: &str,
        first: u64,
        entries: impl IntoIterator<Item = (u64, T)>,
        committed: u64,
    ) {
        let (skipped, entries) = last(entries);
        let entries = entries.iter().map(|(term, what)| (*term, short(what))).collect();
        self.add(name, Shape::Log { first: first + skipped as u64, entries, committed });
    }

    /// Shows a tree of `(id, parent_id, description)` blocks.
    ///
    /// The node is building on `head`, and considers the chain final up to `settled`. If the tree
    /// is large, only the last blocks are shown, so list them in order of increasing height.
    pub fn tree<T: Display>(
        &mut self,
        name: &str,
        blocks: impl IntoIterator<Item = (u64, u64, T)>,
        head: u64,
        settled: Option<u64>,
    ) {
        let hex = |id: u64| format!("{id:x}");
        let block = |(id, parent, what): &(u64, u64, T)| (hex(*id), hex(*parent), short(what));
        let blocks = last(blocks).1.iter().map(block).collect();
        self.add(name, Shape::Tree { blocks, head: hex(head), settled: settled.map(hex) });
    }

    /// Shows a ring of `bits`-bit IDs, with this node at `me` and the peers it knows at `known`.
    ///
    /// During a lookup, pass the ID being looked up as `target`, and the IDs queried so far, in
    /// order, as `known`.
    pub fn ring(
        &mut self,
        name: &str,
        bits: u32,
        me: u64,
        known: impl IntoIterator<Item = u64>,
        target: Option<u64>,
    ) {
        let place = |id: u64| (id << (64 - bits.clamp(1, 64)) >> 48) as u16;
        let known = known.into_iter().take(ITEMS_MAX).map(place).collect();
        self.add(name, Shape::Ring { me: place(me), known, target: target.map(place) });
    }

    /// Shows a table of key-value pairs. If the table is long, only its last rows are shown.
    pub fn table<K: Display, V: Display>(
        &mut self,
        name: &str,
        rows: impl IntoIterator<Item = (K, V)>,
    ) {
        let rows = last(rows).1.iter().map(|(key, value)| (short(key), short(value))).collect();
        self.add(name, Shape::Table { rows });
    }

    /// Shows a logical clock: a single counter for a Lamport clock, or one per node for a vector
    /// clock.
    pub fn clock(&mut self, name: &str, counters: impl IntoIterator<Item = u64>) {
        self.add(name, Shape::Clock { counters: counters.into_iter().take(ITEMS_MAX).collect() });
    }

    /// Shows progress toward a quorum: the nodes that have voted, promised or acknowledged, and how
    /// many are needed.
    pub fn votes(&mut self, name: &str, voters: impl IntoIterator<Item = NodeId>, needed: usize) {
        let voters = voters.into_iter().take(ITEMS_MAX).collect();
        self.add(name, Shape::Votes { voters, needed });
    }

    /// The shapes as `Debug` would print a struct.
    pub(crate) fn as_fields(&self) -> String {
        let list = |items: Vec<String>| items.join(", ");
        let field = |(name, shape): &(String, Shape)| {
            let value = match shape {
                Shape::Value { text } => text.clone(),
                Shape::Log { first, entries, committed } => {
                    let entry = |(at, (term, what)): (u64, &(u64, String))| {
                        format!("{at}: {what} of term {term}")
                    };
                    let entries = list((*first..).zip(entries).map(entry).collect());
                    return format!("{name}: {{{entries}}}, committed: {committed}");
                }
                Shape::Table { rows } => {
                    let rows = rows.iter().map(|(key, value)| format!("{key}: {value}"));
                    format!("{{{}}}", list(rows.collect()))
                }
                Shape::Tree { head, .. } => head.clone(),
                Shape::Ring { known, .. } => format!("{known:?}"),
                Shape::Clock { counters } => format!("{counters:?}"),
                Shape::Votes { voters, .. } => format!("{voters:?}"),
            };
            format!("{}: {value}", name.replace(' ', "_"))
        };
        format!("Node {{ {} }}", list(self.all.iter().map(field).collect()))
    }

    /// Adds a shape, in place of an earlier one with this name.
    fn add(&mut self, name: &str, shape: Shape) {
        let name = short(&name);
        self.all.retain(|(known, _)| *known != name);
        if self.all.len() < ITEMS_MAX {
            self.all.push((name, shape));
        }
    }
}

/// The last items, and the number of those before them.
fn last<T>(items: impl IntoIterator<Item = T>) -> (usize, Vec<T>) {
    let mut all: Vec<T> = items.into_iter().collect();
    let skipped = all.len().saturating_sub(ITEMS_MAX);
    (skipped, all.split_off(skipped))
}

/// The beginning of a text, in one line.
fn short(text: &dyn Display) -> String {
    crate::shapes::one_line(&text.to_string(), TEXT_MAX)
}

/// The beginning of a text, without tabs and line breaks.
pub(crate) fn one_line(text: &str, most: usize) -> String {
    let mut chars = text.chars().map(|char| if char.is_control() { ' ' } else { char });
    let line: String = chars.by_ref().take(most).collect();
    if chars.next().is_some() { line + "…" } else { line }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_keeps_its_end_and_its_indexes() {
        let mut shapes = Shapes::default();
        shapes.log("log", 1, (1..=100).map(|index| (7, index)), 90);
        let Shape::Log { first, entries, committed } = &shapes.all[0].1 else { panic!() };
        assert_eq!((*first, entries.len(), *committed), (37, 64, 90));
        assert_eq!(entries[0], (7, "37".into()));
    }

    #[test]
    fn a_ring_has_the_same_size_for_any_number_of_bits() {
        for (bits, half) in [(1, 1), (8, 128), (64, 1 << 63)] {
            let mut shapes = Shapes::default();
            shapes.ring("ids", bits, half, [0], None);
            assert_eq!(shapes.all[0].1, Shape::Ring { me: 1 << 15, known: vec![0], target: None });
        }
    }
}
