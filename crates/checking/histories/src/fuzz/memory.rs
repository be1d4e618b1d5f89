//! Models of single reads and writes: compares each judge with its definition, and the verdicts
//! about different models with each other.

mod by_definition;
mod random;

use splitbrain_core::{End, Rng, Validity};

use super::{Model, Outcome, Tally, below, without_bugs};
use crate::Budget;
use crate::memory::{self, Access, judge, ladder};

use by_definition::{repeats, validity};
pub(crate) use random::{Shape, history};

macro_rules! models {
    ($($name:literal: $model:ident,)*) => {
        &[
            $(Model {
                name: concat!("memory-", $name),
                run: |rng, count| run(rng, count, |rng| judged(rng, memory::Model::$model)),
            },)*
            Model { name: "memory-ladder", run: |rng, count| run(rng, count, implied) },
        ]
    };
}

/// The models of memory, and the ladder.
pub(super) const MODELS: &[Model] = models! {
    "linearizable": Linearizable,
    "sequential": Sequential,
    "causal-memory": CausalMemory,
    "causal-convergence": CausalConvergence,
    "causal": Causal,
    "pram": Pram,
    "writes-follow-reads": WritesFollowReads,
    "monotonic-writes": MonotonicWrites,
    "monotonic-reads": MonotonicReads,
    "read-your-writes": ReadYourWrites,
    "eventual": Eventual,
};

fn run(
    rng: &mut Rng,
    count: u64,
    mut look: impl FnMut(&mut Rng) -> Result<Validity, String>,
) -> Outcome {
    let mut tally = Tally::default();
    for number in 0..count {
        let validity = look(rng).map_err(|wrong| format!("history {number}: {wrong}"))?;
        tally.histories += 1;
        tally.invalid += u64::from(validity == Validity::Invalid);
    }
    Ok(tally)
}

/// A history in which at least one operation was answered. Others are not judged.
fn answered(rng: &mut Rng, shape: impl Fn(&mut Rng) -> Shape) -> Vec<Access> {
    loop {
        let shape = shape(rng);
        let history = history(rng, shape);
        if history.iter().any(|access| access.end == End::Ok) {
            return history;
        }
    }
}

/// Judges a small history, and compares the verdict with the definition.
fn judged(rng: &mut Rng, model: memory::Model) -> Result<Validity, String> {
    let history = answered(rng, |rng| Shape {
        sessions: 2 + below(rng, 2),
        operations: 3 + below(rng, 5),
        keys: 1 + below(rng, 2),
    });
    let expected = without_bugs(|| validity(&history, model));
    let said = judge(&history, &crate::memory::Plain, model, Budget::default()).validity();
    // Only these models can be decided if several operations wrote the same value.
    let always_decided = matches!(model, memory::Model::Linearizable | memory::Model::Sequential);
    let given_up = said == Validity::Unknown && !always_decided && repeats(&history);
    if said == expected || given_up {
        Ok(expected)
    } else {
        Err(format!("{model:?}: the checker returned {said}, expected {expected}: {history:?}"))
    }
}

/// Judges a larger history by every model. If one model holds, all models that it implies must
/// hold, and the ladder must give the same verdicts.
fn implied(rng: &mut Rng) -> Result<Validity, String> {
    let shape = |rng: &mut Rng| Shape { sessions: 2 + below(rng, 4), operations: 30, keys: 3 };
    let history = answered(rng, shape);
    let all = memory::Model::ALL.map(|model| {
        (model, judge(&history, &crate::memory::Plain, model, Budget::default()).validity())
    });
    for (model, of) in &all {
        for (weaker, of_weaker) in &all {
            let valid = *of == Validity::Valid && *of_weaker == Validity::Invalid;
            if model.implies(*weaker) && valid {
                return Err(format!(
                    "{model:?} holds, but the weaker model {weaker:?} does not: {history:?}"
                ));
            }
        }
    }
    for (rung, (model, of)) in
        ladder(&history, &crate::memory::Plain, Budget::default()).rungs.iter().zip(&all)
    {
        // On the ladder, a verdict may follow from another model although the model by itself is
        // undecided.
        let said = rung.verdict.validity();
        if rung.model != *model || (said != *of && *of != Validity::Unknown) {
            return Err(format!(
                "the verdict for {model:?} is {of} when checked alone, but {said} when checked \
                 with other models: {history:?}"
            ));
        }
    }
    Ok(all[1].1)
}
