//! The traits whose faults follow what the nodes do. They come last, because they watch a run with
//! all other traits.
//!
//! READ NEXT   ../../run/world/adversary.rs → ../../run/world/adversary/elections.rs

use splitbrain_core::{FaultKind, Key, Rng};

use super::schedule::splits;
use super::{Asked, Faults, Need, TRAIT, Trait};
use crate::Recipe;
use crate::run::world::{Attention, provoked_by};

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "aimed faults",
        percent: 3,
        faults: Faults::Own,
        recipe: |recipe, asked, rng| provoke(recipe, asked, Attention::Reports, rng),
        ..TRAIT
    },
    Trait {
        name: "deposed leaders",
        percent: 6,
        fits: |asked| asked.allows(FaultKind::Partition),
        faults: Faults::Own,
        recipe: |recipe, asked, rng| {
            if recipe.config.nodes > 1 {
                provoke(recipe, asked, Attention::Elections, rng);
            }
        },
        need: Need::Sign(|recipe, _| splits(recipe) > 1),
        ..TRAIT
    },
];

/// If the program cannot run the recipe, the run itself reports that.
fn provoke(recipe: &mut Recipe, asked: &Asked<'_>, attention: Attention, rng: &mut Rng) {
    let faults = provoked_by(asked.subject, recipe, attention, Key::new(rng.next_u64()).rng());
    recipe.faults.extend(faults.unwrap_or_default());
}
