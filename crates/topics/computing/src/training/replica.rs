//! A worker's state: its training examples and a replica of the dense layers.

use std::fmt;

use splitbrain_core::{Context, Fingerprint, Node, NodeId, Time, story};

use super::model::{self, DENSE, Dense, Example, ONE, WIDTH};
use super::numbers::Numbers;
use super::plan::Plan;
use super::values::{Checksum, Chunk, Gradient, Inputs, Origin, Product};

/// One worker's examples, and its copy of the dense layers.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Replica {
    plan: Plan,
    origin: Origin,
    applied_at: Time,
    dense: Dense,
    loss: Option<i64>,
}

impl Replica {
    /// Creates this worker's replica at step 0.
    ///
    /// # Panics
    /// If the node is not a worker.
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

    /// Returns the mean loss across all workers in the last applied step, in thousandths.
    pub const fn loss(&self) -> Option<i64> {
        self.loss
    }

    /// Returns the words in this step's examples whose rows are stored on `server`.
    pub fn inputs(&self, server: NodeId) -> Inputs {
        let mut words = Vec::new();
        for (number, example) in (0..).zip(self.examples()) {
            let owned = example.features.into_iter().filter(|it| self.plan.owner(*it) == server);
            words.extend(owned.map(|feature| number << 16 | i32::from(feature)));
        }
        Inputs { worker: self.origin, server, batch: self.plan.batch, words: Numbers(words) }
    }

    /// Runs backpropagation. Returns the gradient to send to every server, and the dense layers'
    /// gradient split into one chunk per worker.
    ///
    /// The run fails unless `products` has exactly one product from each server, in any order,
    /// computed from this step's inputs and rows.
    #[track_caller]
    pub fn backward<N: Node>(
        &self,
        cx: &mut Context<N>,
        products: &[Product],
    ) -> (Gradient, Vec<Chunk>) {
        let fits = self.fits(products);
        if !fits {
            story::decided(|| format!("uses {products:?} at step {}", self.step()));
        }
        cx.always(fits, "a replica uses exactly one product per server, from the current step");
        self.gradients(products)
    }

    /// Updates the dense layers and advances to the next step.
    ///
    /// The run fails unless the chunks are in order, and each is summed over all workers for this
    /// step.
    #[track_caller]
    pub fn apply<N: Node>(&mut self, cx: &mut Context<N>, chunks: &[Chunk]) {
        let misfit = self.misfit(chunks);
        if let Some(what) = &misfit {
            story::decided(|| format!("applies {what} at step {}", self.step()));
        }
        cx.always(misfit.is_none(), "each applied chunk is the sum over all workers in this step");
        self.descend(chunks, cx.now());
    }

    /// Returns a checksum of the weights, for responding to a client.
    pub fn checksum(&self) -> Checksum {
        let hash = Fingerprint::of(&self.dense).0;
        Checksum { plan: self.plan, origin: self.origin, hash, at: self.applied_at }
    }

    pub(super) fn of(plan: Plan, node: NodeId) -> Self {
        assert!(node.0 < plan.workers, "only a worker has a replica");
        let origin = Origin(node, 0);
        Self { plan, origin, applied_at: Time::ZERO, dense: Dense::new(), loss: None }
    }

    pub(super) fn fits(&self, products: &[Product]) -> bool {
        let has = |server| {
            let wanted = (self.origin, Origin(server, self.step()), server);
            products.iter().any(|it| (it.worker, it.server, it.meant_for) == wanted)
        };
        products.len() == usize::from(self.plan.servers) && self.plan.servers().all(has)
    }

    pub(super) fn gradients(&self, products: &[Product]) -> (Gradient, Vec<Chunk>) {
        let mut sums = vec![0; usize::from(self.plan.batch) * WIDTH];
        for product in products {
            model::add(&mut sums, &product.sums.0);
        }
        let (mut sparse, mut dense) = (Vec::new(), vec![0; DENSE + 1]);
        for (sum, example) in sums.chunks(WIDTH).zip(self.examples()) {
            sparse.extend(self.dense.backward(sum, example.target, &mut dense));
        }
        let border =
            |number: u16| dense.len() * usize::from(number) / usize::from(self.plan.workers);
        let chunks = (0..self.plan.workers).map(|number| Chunk {
            terms: vec![(number, self.origin)],
            slopes: Numbers(dense[border(number)..border(number + 1)].into()),
        });
        (Gradient { worker: self.origin, slopes: Numbers(sparse) }, chunks.collect())
    }

    /// What is wrong with these chunks, if anything.
    pub(super) fn misfit(&self, chunks: &[Chunk]) -> Option<String> {
        if chunks.len() != usize::from(self.plan.workers) {
            return Some(format!("{} of {} chunks", chunks.len(), self.plan.workers));
        }
        let terms = |number| self.plan.workers().map(move |it| (number, Origin(it, self.step())));
        let is_wrong = |(number, chunk): &(u16, &Chunk)| terms(*number).ne(chunk.terms.clone());
        (0..).zip(chunks).find(is_wrong).map(|(number, chunk)| format!("{chunk:?} as #{number}"))
    }

    pub(super) fn descend(&mut self, chunks: &[Chunk], now: Time) {
        let gradient = chunks.iter().map(|chunk| &chunk.slopes.0[..]).collect::<Vec<_>>().concat();
        self.dense.descend(&gradient, self.plan.examples());
        let whole = i64::from(ONE) * i64::from(self.plan.examples());
        self.loss = gradient.get(DENSE).map(|sum| i64::from(*sum) * 1_000 / whole);
        (self.origin.1, self.applied_at) = (self.step() + 1, now);
    }

    fn examples(&self) -> impl Iterator<Item = Example> {
        self.plan.examples_of(self.origin.0).map(|number| Example::new(self.step(), number))
    }
}

impl fmt::Debug for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replica").field("step", &self.step()).finish()
    }
}
