//! What is kept of each run that passes, and the fault-free runs to compare it with.

use std::collections::BTreeSet;

use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::side_effect::SideEffect;
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::series::requests;
use splitbrain_stack_run::check::side_effects;
use splitbrain_stack_run::record::Call;
use splitbrain_stack_run::record::snapshot::Snapshot;
use splitbrain_stack_run::run::RunResult;

use super::link::{Category, category};
use super::source::is_state;

/// Roughly the memory that one value in a snapshot takes.
const VALUE_BYTES: usize = 64;

/// Runs a recipe. The flag says whether to wait only briefly for late work.
pub(super) type Execute<'a> = dyn Fn(&Recipe, bool) -> Option<RunResult> + 'a;

pub(super) struct Sample {
    pub(super) recipe: Recipe,
    pub(super) snapshot: Snapshot,
    pub(super) effects: Vec<SideEffect>,
    /// The string literals in its writes that could be a row's status.
    pub(super) states: BTreeSet<String>,
    /// The number of values that it holds. A long text counts as several.
    pub(super) size: usize,
    requests: u64,
}

impl Sample {
    pub(super) fn new(system: &System, result: &RunResult) -> Option<Self> {
        let (snapshot, record) = (result.snapshots.last()?.clone(), &result.record);
        let is_wanted = |call: &Call| category(system, call).is_some_and(|it| it != Category::Row);
        let effects = side_effects(system, record, &is_wanted);
        let sizes = effects.iter().flat_map(|it| &it.fields).map(|it| 2 + it.1.len() / VALUE_BYTES);
        let writes = record.calls.iter().filter(|it| it.may_write());
        let literals = writes.flat_map(|it| it.text.split('\'').skip(1).step_by(2));
        Some(Self {
            recipe: result.recipe.clone(),
            size: snapshot.size() + sizes.sum::<usize>(),
            snapshot,
            effects,
            states: literals.filter(|it| is_state(it)).map(String::from).collect(),
            requests: requests(system, record).count() as u64,
        })
    }

    /// Extends this fault-free run to about twice as many requests as another run has.
    pub(super) fn control(&self, system: &System, other: &Self) -> Recipe {
        let factor = (2 * other.requests).div_ceil(self.requests.max(1)).clamp(2, 30);
        let time = system.time.max(other.recipe.list_time());
        let control_ms = Some(time / MS * factor);
        Recipe { seed: other.recipe.seed, control_ms, ..self.recipe.clone() }
    }
}

/// Leaves one instance of each client, so that races do not break the invariants to be learned.
pub(super) fn with_one_client(system: &System, mut recipe: Recipe) -> Recipe {
    let others = system.hosts_in(Role::Client).filter(|it| system.program(*it).hosts[0] != *it);
    recipe.request_limits = others.map(|it| (system.name(it).into(), 0)).collect();
    recipe
}
