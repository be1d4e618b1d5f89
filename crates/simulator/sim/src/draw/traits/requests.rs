//! The traits that change when the clients ask, and what.

use std::time::Duration;

use splitbrain_core::{Rng, SharedSort, Time};

use super::schedule::{any_node, between};
use super::{Asked, Need, TRAIT, Trait};
use crate::{Config, Planned, Recipe};

/// The maximum number of operations that clients send without waiting for answers.
const OPEN_MAX: u16 = 200;
/// The numbers of such operations come in groups, with a gap before each. Workloads take new keys
/// as the numbers grow. Without the gaps, a key would have so many operations at once that no judge
/// could order them.
const GROUP: u32 = 20;
const GAP: u32 = 100;
/// So many clients need no such gaps.
const MANY_CLIENTS: u16 = 30;

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "scattered values",
        percent: 30,
        recipe: |recipe, _, _| recipe.scattered_values = true,
        need: Need::Sign(|recipe, _| recipe.scattered_values),
        ..TRAIT
    },
    Trait {
        name: "one busy node",
        percent: 3,
        recipe: |recipe, _, rng| {
            let node = any_node(&recipe.config, rng);
            let (clients, nodes) = (recipe.config.clients, recipe.config.nodes);
            for planned in ordinary(recipe).filter(|_| rng.below(8) > 0) {
                // Each client keeps its node.
                let row = planned.client % (clients / nodes).max(1);
                (planned.node, planned.client) = (node, node.0 + row * nodes);
            }
        },
        ..TRAIT
    },
    Trait {
        name: "many clients",
        percent: 20,
        settings: |config, _, _| config.clients = config.clients.max(MANY_CLIENTS),
        ..TRAIT
    },
    Trait {
        name: "flood of requests",
        percent: 15,
        fits: |asked| asked.usual.operations <= OPEN_MAX.into() && asked.usual.clients <= OPEN_MAX,
        recipe: |recipe, _, rng| {
            ask_without_waiting(recipe);
            if rng.below(2) == 0 {
                ask_at_once(recipe, rng);
            }
        },
        need: Need::Sign(|recipe, usual| {
            recipe.operations.iter().filter(|it| !it.last).count() > usual.clients.into()
        }),
        ..TRAIT
    },
    // No request repairs the damage that the last faults have done.
    Trait {
        name: "early silence",
        percent: 20,
        recipe: |recipe, _, rng| {
            let duration = recipe.config.duration;
            spread_over(recipe, between(duration / 3, duration * 3 / 4, rng));
        },
        ..TRAIT
    },
    Trait {
        name: "requests after the faults",
        percent: 10,
        rivals: &["early silence"],
        // The time to settle begins with the last request: gossip needs it to spread a write.
        settings: |config, asked, _| config.settle += asks_for(asked),
        recipe: |recipe, asked, _| {
            recipe.keeps_asking = true;
            spread_over(recipe, recipe.config.duration + asks_for(asked));
        },
        need: Need::Sign(|recipe, _| recipe.keeps_asking),
        ..TRAIT
    },
    Trait {
        name: "one request at a time",
        percent: 5,
        recipe: |recipe, _, _| recipe.one_at_a_time = true,
        need: Need::Sign(|recipe, _| recipe.one_at_a_time),
        ..TRAIT
    },
];

/// How long clients go on after the last fault. With the standard settings, it is 5.3 s: enough to
/// see a standstill even on a lossy network, where one of 4 s is allowed.
fn asks_for(asked: &Asked<'_>) -> Duration {
    asked.usual.settle * 16 / 15
}

fn ordinary(recipe: &mut Recipe) -> impl Iterator<Item = &mut Planned> {
    recipe.operations.iter_mut().filter(|planned| !planned.last)
}

/// Spreads the operations over this time, in place of the duration of the run.
fn spread_over(recipe: &mut Recipe, time: Duration) {
    let duration = recipe.config.duration.as_nanos().max(1);
    for planned in ordinary(recipe) {
        let at = u128::from(planned.at.as_nanos()) * time.as_nanos() / duration;
        planned.at = Time::from_nanos(u64::try_from(at).unwrap_or(u64::MAX));
    }
}

/// Gives each operation a client of its own, so that it does not wait for earlier answers.
fn ask_without_waiting(recipe: &mut Recipe) {
    let Config { clients, nodes, operations, .. } = recipe.config;
    let own = (clients.max(nodes)..).take(OPEN_MAX.into());
    own.zip(ordinary(recipe)).for_each(|(client, planned)| planned.client = client);
    // The last phase has no gap before it, because its requests may refer to recent ones.
    let gaps = |index: u32| index.min(operations.saturating_sub(1)) / GROUP * GAP;
    recipe.operations.iter_mut().for_each(|planned| planned.index += gaps(planned.index));
    recipe.config.operations += gaps(operations);
}

/// Gathers all operations in one burst of some milliseconds.
fn ask_at_once(recipe: &mut Recipe, rng: &mut Rng) {
    let length = rng.between(1, 30) * 1_000_000;
    let count = ordinary(recipe).count().min(OPEN_MAX.into());
    let burst = &mut recipe.operations[..count];
    // The burst does not come at the beginning, because the cluster may still be electing a leader.
    let Some(begins) = burst.get(count / 2).map(|planned| planned.at) else { return };
    for planned in &mut *burst {
        planned.at = begins + Duration::from_nanos(rng.below(length));
    }
    burst.shared_sort_by_key(|planned| (planned.at, planned.index));
}
