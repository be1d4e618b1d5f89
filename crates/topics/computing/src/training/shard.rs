//! A parameter server's state: its shard of the sparse layer.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Context, Node, NodeId, Time, story};

use super::model::{Sparse, WIDTH};
use super::numbers::Numbers;
use super::plan::Plan;
use super::values::{Checksum, Gradient, Inputs, Origin, Product};

/// One server's rows of the sparse layer.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Shard {
    plan: Plan,
    origin: Origin,
    applied_at: Time,
    rows: Sparse,
}

/// A copy of the rows that some [`Inputs`] touch.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rows {
    server: Origin,
    features: Numbers,
    weights: Numbers,
}

impl Shard {
    /// Creates this server's shard at step 0.
    ///
    /// # Panics
    /// If the node is not a server.
    pub fn new<N: Node>(cx: &Context<N>) -> Self {
        Self::of(Plan::of(cx), cx.id())
    }

    /// Returns the current step, which is the number of steps applied so far.
    pub const fn step(&self) -> u32 {
        self.origin.1
    }

    /// Returns whether the final step has been applied.
    pub const fn is_finished(&self) -> bool {
        self.step() >= self.plan.steps
    }

    /// Sums the rows for each example, using the current weights.
    pub fn multiply(&self, inputs: &Inputs) -> Product {
        inputs.times(self.origin, &|feature| self.rows.row(feature))
    }

    /// Copies the rows that `inputs` needs, so that a worker can do the multiplication itself.
    pub fn rows(&self, inputs: &Inputs) -> Rows {
        let touched: BTreeSet<u16> = inputs.words().map(|(_, feature)| feature).collect();
        let weights = Numbers(touched.iter().flat_map(|it| self.rows.row(*it)).collect());
        let features = Numbers(touched.into_iter().map(i32::from).collect());
        Rows { server: self.origin, features, weights }
    }

    /// Updates the rows and advances to the next step.
    ///
    /// The run fails unless `updates` has exactly one pair from each worker for this step, in any
    /// order.
    #[track_caller]
    pub fn apply<N: Node>(&mut self, cx: &mut Context<N>, updates: &[(Inputs, Gradient)]) {
        let fits = self.fits(updates);
        if !fits {
            story::decided(|| format!("applies {updates:?} at step {}", self.step()));
        }
        cx.always(fits, "a shard applies exactly one gradient per worker, from the current step");
        self.descend(updates, cx.now());
    }

    /// Returns a checksum of the weights, for responding to a client.
    pub fn checksum(&self) -> Checksum {
        let hash = self.rows.hash_of(|_| true);
        Checksum { plan: self.plan, origin: self.origin, hash, at: self.applied_at }
    }

    pub(super) fn of(plan: Plan, node: NodeId) -> Self {
        assert!(plan.servers().any(|it| it == node), "only a server has a shard");
        Self { plan, origin: Origin(node, 0), applied_at: Time::ZERO, rows: Sparse::default() }
    }

    pub(super) fn fits(&self, updates: &[(Inputs, Gradient)]) -> bool {
        let has = |worker: Origin| {
            let wanted = (worker, worker, self.origin.0);
            updates.iter().any(|(inputs, it)| (it.worker, inputs.worker, inputs.server) == wanted)
        };
        updates.len() == usize::from(self.plan.workers)
            && self.plan.workers().all(|worker| has(Origin(worker, self.step())))
    }

    pub(super) fn descend(&mut self, updates: &[(Inputs, Gradient)], now: Time) {
        for (inputs, gradient) in updates {
            for (example, feature) in inputs.words() {
                let slopes = &gradient.slopes.0[example * WIDTH..][..WIDTH];
                self.rows.descend(feature, slopes, self.plan.examples());
            }
        }
        (self.origin.1, self.applied_at) = (self.step() + 1, now);
    }
}

impl Rows {
    /// The same as [`Shard::multiply`]. A row that was not copied counts as zero.
    pub fn multiply(&self, inputs: &Inputs) -> Product {
        inputs.times(self.server, &|feature| {
            let at = self.features.0.binary_search(&feature.into());
            at.map_or([0; WIDTH], |at| self.weights.0.as_chunks().0[at])
        })
    }
}

impl fmt::Debug for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shard").field("step", &self.step()).finish()
    }
}

impl fmt::Debug for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rows of {:?}", self.features.0.len(), self.server)
    }
}
