//! The values that nodes exchange. Each records the node and step that produced it.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::{NodeId, Time};

use super::model::{self, Row, WIDTH};
use super::numbers::Numbers;
use super::plan::Plan;

/// The words in a worker's batch whose rows are stored on one particular server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Inputs {
    pub(super) worker: Origin,
    pub(super) server: NodeId,
    pub(super) batch: u16,
    /// Each element packs an example's index into its high 16 bits and a feature into its low 16
    /// bits.
    pub(super) words: Numbers,
}

/// The sum of one server's rows for each example in an [`Inputs`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Product {
    pub(super) worker: Origin,
    pub(super) server: Origin,
    /// The server for which the inputs were made.
    pub(super) meant_for: NodeId,
    pub(super) sums: Numbers,
}

/// The gradient of the loss with respect to each example's row sum, for one worker's batch.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Gradient {
    pub(super) worker: Origin,
    pub(super) slopes: Numbers,
}

/// A slice of the dense layers' gradient, either from one worker or summed over several.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Chunk {
    /// The chunk index and worker for each term in the sum, sorted.
    pub(super) terms: Vec<(u16, Origin)>,
    pub(super) slopes: Numbers,
}

/// A hash of one node's weights, for the checker.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Checksum {
    pub(super) plan: Plan,
    pub(super) origin: Origin,
    pub(super) hash: u64,
    /// When the node applied its latest step.
    #[serde(rename = "at_ns")]
    pub(super) at: Time,
}

/// A node, at one step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Origin(pub(super) NodeId, pub(super) u32);

/// A sum with this many terms is wrong in any cluster, so further terms are not recorded.
const TERMS_MAX: usize = 64;

impl Inputs {
    /// Returns the example index and feature for each word.
    pub(super) fn words(&self) -> impl Iterator<Item = (usize, u16)> {
        let halves = self.words.0.iter().map(|word| word.to_le_bytes());
        halves.map(|[low, high, example, _]| (example.into(), u16::from_le_bytes([low, high])))
    }

    pub(super) fn times(&self, server: Origin, row: &dyn Fn(u16) -> Row) -> Product {
        let mut sums = vec![[0; WIDTH]; self.batch.into()];
        for (example, feature) in self.words() {
            model::add(&mut sums[example], &row(feature));
        }
        let sums = Numbers(sums.into_flattened());
        Product { worker: self.worker, server, meant_for: self.server, sums }
    }
}

impl Chunk {
    /// Adds `other` to this chunk, element by element.
    pub fn add(&mut self, other: &Self) {
        model::add(&mut self.slopes.0, &other.slopes.0);
        self.terms.extend(&other.terms);
        self.terms.sort_unstable();
        self.terms.truncate(TERMS_MAX);
    }
}

impl fmt::Debug for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.0, self.1)
    }
}

impl fmt::Debug for Inputs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} for {}", self.worker, self.server)
    }
}

impl fmt::Debug for Product {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}×{:?}", self.worker, self.server)
    }
}

impl fmt::Debug for Gradient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.worker.fmt(f)
    }
}

impl fmt::Display for Chunk {
    /// The workers in the sum: `n1+n2`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let workers: Vec<String> = self.terms.iter().map(|(_, it)| it.0.to_string()).collect();
        f.write_str(&workers.join("+"))
    }
}

impl fmt::Debug for Chunk {
    /// `#2 n1@0+n2@0`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut previous = None;
        for (number, origin) in &self.terms {
            f.write_str(if previous.is_some() { "+" } else { "" })?;
            if previous.replace(number) != Some(number) {
                write!(f, "#{number} ")?;
            }
            origin.fmt(f)?;
        }
        Ok(())
    }
}

impl fmt::Debug for Checksum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04x} at step {}", self.hash >> 48, self.origin.1)
    }
}
