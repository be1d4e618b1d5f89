//! Recipes in which a node misses messages without a crash or a pause.
//!
//! PROBLEM     A failure may need only that a node has not heard of something yet. A crash does
//!             that, so it cannot be removed, and the reader looks for a mistake in the restart.
//! IDEA        Try the same operations without the fault, so close together that the messages of
//!             the first ones are still on their way.
//! RULES       Messages take no longer than in a calm network: a node may rely on that.

use std::time::Duration;

use splitbrain_core::{Fault, Time, ms, us};

use super::set_duration;
use crate::{Latency, Planned, Recipe};

/// The time between two concurrent operations.
const CLOSE: Duration = us(100);
/// The time before each other operation, in which the nodes can exchange their news.
const APART: Duration = ms(100);

/// Recipes without faults in which the first two, three, ... operations are concurrent. There are
/// none unless `recipe` has a crash or a pause.
pub(super) fn races(recipe: &Recipe) -> Vec<Recipe> {
    let is_outage = |fault: &Fault| matches!(fault, Fault::Crash { .. } | Fault::Pause { .. });
    if !recipe.faults.iter().any(|it| is_outage(&it.fault)) {
        return Vec::new();
    }
    let planned = recipe.operations.iter().filter(|plan| !plan.last).count();
    let mut races = Vec::new();
    for concurrent in 2..=planned {
        let race = race(recipe, concurrent);
        races.push(race.clone());
        // The parts of a deployment take different requests.
        let movable = if recipe.deployment.is_none() { concurrent - 1 } else { 0 };
        races.extend((0..movable).map(|at| joined(race.clone(), at)));
    }
    races
}

/// Lets the client of the next operation send this one, too. Its node then knows of it without a
/// message.
fn joined(mut race: Recipe, at: usize) -> Recipe {
    let Planned { client, node, .. } = race.operations[at + 1];
    (race.operations[at].client, race.operations[at].node) = (client, node);
    race
}

fn race(recipe: &Recipe, concurrent: usize) -> Recipe {
    let mut race = recipe.clone();
    race.faults.clear();
    race.config.sync = Latency::Constant(0);
    race.config.links.latency = Latency::Constant(race.config.links.latency.floor().max(1_000_000));
    let mut at = Time::ZERO;
    for (earlier, plan) in race.operations.iter_mut().filter(|plan| !plan.last).enumerate() {
        at += if (1..concurrent).contains(&earlier) { CLOSE } else { APART };
        plan.at = at;
    }
    set_duration(&mut race, at.since(Time::ZERO));
    race
}
