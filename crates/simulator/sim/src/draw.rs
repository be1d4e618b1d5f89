//! Draws the cluster of a seed, in one of the varieties.
//!
//! READ NEXT   draw/variety.rs → operations.rs → nemesis.rs → traits.rs → two_values.rs;
//!             deployed.rs for deployments; choice.rs for changes by hand

pub(crate) mod choice;
pub(crate) mod deployed;
pub mod nemesis;
mod operations;
pub(crate) mod traits;
mod two_values;
mod variety;

use traits::long_run::{self, LONG_RUN_SEED, has_long_run};

use crate::{Config, FaultPlan, Recipe, RecipeError, Subject, Variety, draw_deployed, provoked};

/// Draws the cluster `seed` for this program.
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
    draw_variety(subject, variety, config, seed).map(|recipe| subject.adapt(recipe))
}

fn draw_variety(
    subject: &dyn Subject,
    variety: Variety,
    config: &Config,
    seed: u64,
) -> Result<Recipe, RecipeError> {
    let deployments = subject.deployments();
    if let Some(turn) = seed.checked_rem(deployments.len() as u64) {
        let turn = usize::try_from(turn).unwrap_or(0);
        let deployment = &deployments[turn];
        let measured = subject.declared().and_then(|it| it.measured);
        return match measured.filter(|_| variety == Variety::Mixed) {
            Some((count, _)) if seed >= count => {
                let number = (seed - count) / deployments.len() as u64;
                // A calm deployment is a script, which further faults would spoil.
                let mut others = deployments.iter().cycle().skip(turn).take(deployments.len());
                let deployment = others.find(|it| !it.calm).unwrap_or(deployment);
                deployed::draw_with_traits(subject, deployment, config, (seed, number))
            }
            Some((_, own)) => draw_deployed(subject, deployment, own, config, seed),
            None => draw_deployed(subject, deployment, variety, config, seed),
        };
    }
    if variety == Variety::Mixed && seed == LONG_RUN_SEED && has_long_run(subject) {
        return Ok(long_run::draw(subject, config));
    }
    let plain = || {
        let settings = variety.settings(traits::with_own_size(subject, config), seed);
        subject.adapt(Recipe::draw(subject.name(), subject.workload(), settings, seed))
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
