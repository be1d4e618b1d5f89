//! The self-test kit: compares every algorithm with its definition, on random histories.
//!
//! PROBLEM     A judge with a bug accepts wrong systems, and nobody notices.
//! IDEA        Generate small histories. Some are correct, and some have a wrong answer. Their
//!             operations overlap, fail, or never end. Judge each history with every available
//!             algorithm, and with one that tries every order. All must agree.
//! RULES       A model is deterministic: the same seed generates the same histories.
//!             If two algorithms disagree, the history is printed in full, so that it can become a
//!             test.
//! READ NEXT   fuzz/by_force.rs → fuzz/objects.rs → fuzz/lin.rs → fuzz/txn.rs → fuzz/weak.rs →
//!             fuzz/lattice.rs → fuzz/memory.rs → fuzz/kafka.rs → fuzz/growing.rs →
//!             fuzz/invariants.rs

mod by_force;
mod growing;
mod invariants;
mod kafka;
mod lattice;
mod lin;
pub(crate) mod memory;
mod objects;
mod txn;
pub(crate) mod weak;

use splitbrain_core::{OperationId, Rng};

use crate::linearizability::{OperationText, Words};

/// Names operations only by their numbers, for generated histories.
#[derive(Clone, Copy, Debug)]
pub struct Numbered;

impl Words for Numbered {
    fn id(&self, entry: usize) -> OperationId {
        crate::cases::operation_id(entry)
    }

    fn operation(&self, entry: usize) -> OperationText {
        let what = format!("operation {entry}");
        OperationText { what, answer: String::new(), invoked: None, completed: None }
    }
}

/// One kind of history, with the algorithms that are compared on it.
#[derive(Clone, Copy, Debug)]
pub struct Model {
    /// The name: the topic and the object, such as `lin-queue`.
    pub name: &'static str,
    /// Generates histories and compares the results of the algorithms. The second argument is the
    /// number of histories.
    pub run: fn(&mut Rng, u64) -> Outcome,
}

/// The result of a comparison: counts of histories, or a description of the first history on which
/// two algorithms disagree.
pub type Outcome = Result<Tally, String>;

/// Counts of generated histories.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Tally {
    /// All histories.
    pub histories: u64,
    /// The histories that violate the model.
    pub invalid: u64,
    /// The histories that were also decided without a search, or by a second algorithm that does
    /// not apply to all histories.
    pub fast: u64,
}

/// All models.
pub const MODELS: &[&[Model]] = &[
    lin::MODELS,
    txn::MODELS,
    weak::MODELS,
    lattice::MODELS,
    memory::MODELS,
    kafka::MODELS,
    growing::MODELS,
    invariants::MODELS,
];

/// Returns all models whose name starts with `begin`.
pub fn models(begin: &str) -> impl Iterator<Item = &'static Model> {
    MODELS.iter().copied().flatten().filter(move |model| model.name.starts_with(begin))
}

/// Runs `body` without planted bugs. The unit tests plant bugs in the judges. The result that a
/// judge should give must be computed without these bugs: see units/without-bugs.patch.
fn without_bugs<T>(body: impl FnOnce() -> T) -> T {
    body()
}

fn below(rng: &mut Rng, bound: usize) -> usize {
    usize::try_from(rng.below(bound as u64)).unwrap_or(0)
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
