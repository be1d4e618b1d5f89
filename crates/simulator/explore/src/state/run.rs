//! A run in numbers: a search finds it, and a description turns it into events and words.

use super::step::Step;

/// A run that ends in an error.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    /// The first state. It is empty if a node makes an error when it starts.
    pub(crate) first: Vec<u32>,
    /// The steps, each with the state before it.
    pub(crate) steps: Vec<(Vec<u32>, Step)>,
    pub(crate) violation: Violation,
}

/// An error, described by indices and numbers only.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Violation {
    /// A node breaks a property: the index of the property, then the node.
    Node(u16, u16),
    /// Two nodes break a property: the index of the property, then the nodes.
    Pair(u16, u16, u16),
    /// The judge rejects the operations of the clients, or values that nodes reported with `agree`
    /// contradict each other.
    Record,
    /// The whole state breaks the property with this index.
    World(u16),
    /// The last step is wrong: the number of the error.
    Step(u32),
    /// The steps end in a cycle on which a liveness property never holds: the index of the property
    /// among the liveness properties, then the number of steps of the cycle.
    Cycle(u16, u32),
}

impl Run {
    /// The number of steps before the cycle, if the run ends in one.
    pub(crate) fn cycle(&self) -> Option<usize> {
        match self.violation {
            Violation::Cycle(_, steps) => Some(self.steps.len().saturating_sub(steps as usize)),
            _ => None,
        }
    }
}

impl Violation {
    /// A liveness property, given by its index, that never holds on a cycle with this many steps.
    pub(crate) fn cycle(property: usize, steps: usize) -> Self {
        let property = u16::try_from(property).unwrap_or(u16::MAX);
        Self::Cycle(property, u32::try_from(steps).unwrap_or(u32::MAX))
    }
}
