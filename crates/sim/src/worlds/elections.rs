//! Worlds with many elections: each new majority shares only a few nodes with the one before it.
//!
//! PROBLEM     A replicated store is correct because any two majorities share a node, and this node
//!             remembers its votes. Faults at random times hardly ever make everything depend on a
//!             single node's memory, or let a former leader compete with an outdated log.
//! IDEA        In two thirds of these worlds, an adversary cuts off each new leader, lets the
//!             previous leader return, and restarts the voters: see world/adversary/elections.rs.
//!             In the others, two halves of the cluster are connected only through one node, which
//!             restarts often: [`FaultPlan::Bridge`]. This also works for nodes that report no
//!             roles.
//! RULES       1. Only stores of registers get these worlds.
//!             2. The adversary's worlds have a good network, so that elections follow one another
//!                quickly.
//!             3. If no node reports that it leads, the adversary's world is a usual one.
//!             4. A fault that the settings exclude stays excluded.

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{FaultKind, Key};

use crate::recipe::stream;
use crate::world::{Attention, provoked_by};
use crate::{Config, FaultPlan, Recipe, RecipeError, Subject, Variety};

/// Draws the world `seed`; `None` if it should be a usual one. `settings` are the usual settings of
/// this world, and `asked` are the settings of the campaign.
///
/// # Errors
/// When the program cannot run the recipe.
pub(super) fn draw(
    subject: &dyn Subject,
    settings: &Config,
    asked: &Config,
    seed: u64,
) -> Result<Option<Recipe>, RecipeError> {
    let allows = |kind| asked.faults.contains(&kind);
    let has_minority = asked.nodes == Config::ANY_SIZE || asked.nodes >= 3;
    let is_fit = subject.workload() == LinKv::NAME && asked.fault_plan.is_none() && has_minority;
    if !is_fit || !allows(FaultKind::Partition) {
        return Ok(None);
    }
    let mut rng = Key::new(seed).derive(stream::ELECTIONS).rng();
    let nodes = if asked.nodes == Config::ANY_SIZE { *rng.pick(&[3, 3, 5]) } else { asked.nodes };
    let draw = |config| {
        let config = Config { nodes, clients: asked.clients, ..config };
        Recipe::draw(subject.name(), subject.workload(), config, seed)
    };
    if seed % 3 == 1 && allows(FaultKind::Crash) {
        let fault_plan = Some(FaultPlan::Bridge);
        return Ok(Some(draw(Config { fault_plan, power_failures: false, ..settings.clone() })));
    }
    let good = draw(Variety::None.settings(asked.clone(), seed));
    let recipe = provoked_by(subject, &good, Attention::Elections)?;
    Ok((!recipe.faults.is_empty()).then_some(recipe))
}
