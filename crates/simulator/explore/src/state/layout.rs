//! The layout of a state: the place of each number.
//!
//! A state has a seat for each node (its state, disk, timers and clock), the record of the clients'
//! operations, the remaining budgets with the current partition, and the messages under way.

use crate::bounds::{Bounds, Budget};

/// The layout of all states of a search, and other data that is the same for all of them.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) nodes: usize,
    pub(crate) clients: usize,
    pub(crate) bounds: Bounds,
    /// The partitions that may begin, each as the set of links that it cuts.
    pub(crate) partitions: Vec<u64>,
    /// Whether an input that changes nothing is a step, too. In a scenario it is a step, because
    /// readers want to see the message arrive.
    pub(crate) has_idle_steps: bool,
}

impl Layout {
    pub(crate) fn new(nodes: u16, clients: usize, bounds: Bounds) -> Self {
        let partitions = bounds.partitions_of(nodes);
        Self { nodes: usize::from(nodes), clients, bounds, partitions, has_idle_steps: false }
    }

    /// The number of nodes, in the type that links use.
    pub(crate) fn node_count(&self) -> u16 {
        u16::try_from(self.nodes).unwrap_or(u16::MAX)
    }

    /// The place of the record in a state.
    pub(crate) const fn record(&self) -> usize {
        self.nodes
    }

    /// The place of the budgets in a state.
    pub(crate) const fn budgets(&self) -> usize {
        self.nodes + 1
    }

    /// The place of the first message in a state.
    pub(crate) const fn messages(&self) -> usize {
        self.nodes + 2
    }

    /// Drops equal messages beyond the limit [`Bounds::alike`].
    pub(crate) fn drop_repeated_messages(&self, state: &mut Vec<u32>) {
        let Budget(most) = self.bounds.alike;
        if self.bounds.alike == Budget::UNLIMITED {
            return;
        }
        let (mut last, mut equal, mut at) = (None, 0, 0);
        state.retain(|word| {
            at += 1;
            if at <= self.messages() {
                return true;
            }
            equal = if last == Some(*word) { equal + 1 } else { 1 };
            last = Some(*word);
            equal <= most.max(1)
        });
    }
}
