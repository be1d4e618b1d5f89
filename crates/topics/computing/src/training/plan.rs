//! The sizes of a training, as its deployment sets them.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Context, Node, NodeId};

/// The first nodes are the workers, and the servers follow.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub(super) workers: u16,
    pub(super) servers: u16,
    /// The examples of one worker in one step.
    pub(super) batch: u16,
    pub(super) steps: u32,
}

impl Plan {
    pub(super) fn of<N: Node>(cx: &Context<N>) -> Self {
        let (batch, steps) = (cx.parameter("batch", 32), cx.parameter("steps", 10));
        Self::new(&cx.part("worker"), &cx.part("server"), batch, steps).expect(
            "the first two parts must be `worker` and `server`, with 1 to 32 nodes each; `batch` \
             must be 1 to 64, and `steps` 1 to 200",
        )
    }

    fn new(workers: &[NodeId], servers: &[NodeId], batch: u64, steps: u64) -> Option<Self> {
        let plan = Self {
            workers: workers.len().try_into().ok()?,
            servers: servers.len().try_into().ok()?,
            batch: batch.try_into().ok()?,
            steps: steps.try_into().ok()?,
        };
        let is_in_order = workers.iter().chain(servers).zip(0..).all(|(node, at)| node.0 == at);
        (plan.is_possible() && is_in_order).then_some(plan)
    }

    pub(super) fn is_possible(self) -> bool {
        [self.workers, self.servers].iter().all(|nodes| (1..=32).contains(nodes))
            && (1..=64).contains(&self.batch)
            && (1..=200).contains(&self.steps)
    }

    pub(super) fn workers(self) -> impl Iterator<Item = NodeId> {
        NodeId::all(self.workers)
    }

    pub(super) fn servers(self) -> impl Iterator<Item = NodeId> {
        (self.workers..self.workers + self.servers).map(NodeId)
    }

    /// The server that has the row of a feature.
    pub(super) const fn owner(self, feature: u16) -> NodeId {
        NodeId(self.workers + feature % self.servers)
    }

    /// The number of examples in one step, of all workers together.
    pub(super) const fn examples(self) -> u16 {
        self.workers * self.batch
    }

    /// Those of one worker.
    pub(super) const fn examples_of(self, worker: NodeId) -> Range<u16> {
        worker.0 * self.batch..(worker.0 + 1) * self.batch
    }
}
