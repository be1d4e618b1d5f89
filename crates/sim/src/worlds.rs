//! Draws the world of a seed, in one of the varieties.
//!
//! READ NEXT   traits.rs → nemesis.rs → world/adversary.rs → worlds/two_values.rs

mod two_values;

use crate::{
    Config, FaultPlan, Recipe, RecipeError, Subject, Variety, draw_deployed, provoked, traits,
};

/// What a program promises beyond correctness. A correct program need not keep these promises, so
/// they are checked only for programs that make them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Tolerance {
    /// The program answers every request while a minority of the nodes is down forever.
    pub minority_gone: bool,
    /// The program repairs a damaged disk with the help of the other nodes.
    pub damaged_disk: bool,
    /// A node that leads, and can reach the others, stays the leader. Its role is `leader` or
    /// `primary`.
    pub steady_leader: bool,
    /// The program replaces old requests by snapshots, so that a long history slows nothing down.
    pub long_history: bool,
}

/// Draws the world `seed` for this program.
///
/// # Errors
/// When an adversary is wanted and the program cannot run the recipe, or when its deployment
/// is wrong.
pub fn draw_world(
    subject: &dyn Subject,
    variety: Variety,
    config: &Config,
    seed: u64,
) -> Result<Recipe, RecipeError> {
    let deployments = subject.deployments();
    if let Some(turn) = seed.checked_rem(deployments.len() as u64) {
        let deployment = &deployments[usize::try_from(turn).unwrap_or(0)];
        return draw_deployed(subject, deployment, variety, config, seed);
    }
    let plain = || {
        let settings = variety.settings(traits::with_own_size(subject, config), seed);
        Recipe::draw(subject.name(), subject.workload(), settings, seed)
    };
    if config.fault_plan == Some(FaultPlan::TwoValues) {
        return two_values::draw(subject, plain());
    }
    match variety {
        Variety::Adversary => provoked(subject, &plain()),
        Variety::Mixed => Ok(traits::draw(subject, config, seed)),
        Variety::None | Variety::Temper | Variety::Swarm => Ok(plain()),
    }
}
