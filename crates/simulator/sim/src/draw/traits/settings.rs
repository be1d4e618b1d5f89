//! The traits that change the size of a cluster, its length, and its random faults.

use std::time::Duration;

use splitbrain_core::{DiskFault, Fault, FaultKind, Ratio, Rng, Time, ms};

use super::schedule::{any_node, has_fault};
use super::{Asked, Faults, Need, TRAIT, Trait};
use crate::{Config, Latency, Recipe};

/// No trait makes a run longer than this, or gives it more operations.
const DURATION_MAX: Duration = ms(60_000);
const OPERATIONS_MAX: u32 = 2_000;
const HEAVY_LOSS: Ratio = Ratio(1, 5);

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "few nodes",
        percent: 55,
        fits: |asked| *asked.sizes.start() < asked.usual.nodes,
        settings: |config, asked, rng| {
            // Mostly the middle: among three nodes, a single vote completes a majority.
            let (least, most) = (*asked.sizes.start(), config.nodes - 1);
            let any = drawn_size(least, most, rng);
            resize(config, *rng.pick(&[any, least.midpoint(most)]));
        },
        ..TRAIT
    },
    Trait {
        name: "many nodes",
        percent: 2,
        rivals: &["few nodes"],
        fits: |asked| *asked.sizes.end() > asked.usual.nodes,
        settings: |config, asked, rng| {
            resize(config, drawn_size(config.nodes + 1, *asked.sizes.end(), rng));
        },
        need: Need::Sign(|recipe, usual| recipe.config.nodes > usual.nodes),
        ..TRAIT
    },
    Trait {
        name: "long run",
        percent: 20,
        settings: |config, asked, _| lengthen(config, asked, 4),
        need: Need::Sign(|recipe, usual| recipe.config.duration > usual.duration),
        ..TRAIT
    },
    Trait {
        name: "short run",
        percent: 20,
        settings: |config, _, rng| config.duration /= *rng.pick(&[2, 4]),
        ..TRAIT
    },
    Trait {
        name: "many operations",
        percent: 2,
        fits: |asked| asked.usual.operations <= OPERATIONS_MAX / 4,
        settings: many_operations,
        need: Need::Sign(|recipe, usual| recipe.operations.len() > usual.operations as usize / 2),
        ..TRAIT
    },
    // Logs are never shortened, and hardly any request repairs the damage of an earlier one.
    Trait {
        name: "few operations",
        percent: 30,
        settings: |config, _, rng| {
            config.operations = config.operations.div_ceil(*rng.pick(&[3, 4, 10]));
        },
        ..TRAIT
    },
    // Such clients also receive late answers, such as the error after a node's own timeout.
    Trait {
        name: "long timeouts",
        percent: 20,
        rivals: &["short timeouts"],
        settings: |config, _, _| config.timeout *= 5,
        need: Need::Undo(|config, usual| config.timeout = usual.timeout),
        ..TRAIT
    },
    Trait {
        name: "heavy losses",
        percent: 3,
        fits: |asked| !asked.usual.links.loss.is_never(),
        settings: |config, _, _| config.links.loss = HEAVY_LOSS,
        need: Need::Sign(|recipe, _| {
            recipe.config.links.lost.len() > 2 || !recipe.config.links.loss.is_never()
        }),
        ..TRAIT
    },
    Trait {
        name: "equal times",
        percent: 3,
        settings: |config, _, _| {
            (config.clock_offset, config.clock_drift) = (Duration::ZERO, 0);
            config.links.latency = Latency::Constant(config.links.latency.usual());
        },
        recipe: |recipe, _, _| {
            // Clients ask at the same moments, too, as scheduled jobs do.
            const TICK_NS: u64 = 50_000_000;
            for planned in recipe.operations.iter_mut().filter(|planned| !planned.last) {
                let nanos = planned.at.as_nanos() / TICK_NS * TICK_NS;
                planned.at = Time::from_nanos(nanos);
            }
        },
        need: Need::Undo(|config, usual| {
            (config.clock_offset, config.links.latency) = (usual.clock_offset, usual.links.latency);
        }),
        ..TRAIT
    },
    Trait {
        name: "one victim",
        percent: 25,
        settings: |config, _, rng| config.aim = Some(any_node(config, rng)),
        ..TRAIT
    },
    Trait {
        name: "disk errors",
        percent: 5,
        fits: |asked| Config::standard().faults.is_subset(&asked.usual.faults),
        faults: Faults::Random,
        settings: |config, _, _| _ = config.faults.insert(FaultKind::Disk),
        recipe: |recipe, _, _| without_damage(recipe),
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| it.kind() == FaultKind::Disk && !is_damage(it))
        }),
        ..TRAIT
    },
];

/// Makes the run this many times as long as the usual one, unless it already is.
pub(super) fn lengthen(config: &mut Config, asked: &Asked<'_>, factor: u32) {
    config.duration = config.duration.max((asked.usual.duration * factor).min(DURATION_MAX));
}

/// The settings with as much more time and events as their traits can cost a correct program.
pub(super) fn with_time_to_recover(mut config: Config, usual: &Config) -> Config {
    let ratio = |is: u128, was: u128| u32::try_from(is.div_ceil(was.max(1))).unwrap_or(1).max(1);
    let operations = ratio(config.operations.into(), usual.operations.into());
    let longer = ratio(config.duration.as_nanos(), usual.duration.as_nanos());
    let larger = ratio(config.nodes.into(), usual.nodes.into());
    // Work piles up at a node with a slow disk. It gets the time for one sync per request, or for
    // ten per second that it may have missed.
    let writes = u64::from(config.operations).max(config.duration.as_secs() * 10);
    let syncs = config.sync.bound().saturating_mul(writes);
    config.settle = config.settle.max(Duration::from_nanos(syncs).min(DURATION_MAX));
    // In the last phase, the losses go on, a client that waits longer has fewer tries, and many
    // clients queue at a slow disk.
    let is_hard = config.links.loss == HEAVY_LOSS
        || config.timeout > usual.timeout
        || (config.clients > usual.clients && config.sync != usual.sync);
    config.grace = config.grace.saturating_mul(operations.max(if is_hard { 5 } else { 1 }));
    config.events_max = config.events_max.saturating_mul((operations.max(longer) * larger).into());
    config
}

pub(super) const fn is_damage(fault: &Fault) -> bool {
    matches!(fault, Fault::Disk { fault: DiskFault::Rot(_), .. })
}

/// Only a program that promises it must keep up with a higher rate. The others get more time.
fn many_operations(config: &mut Config, asked: &Asked<'_>, _: &mut Rng) {
    if asked.subject.tolerance().long_history {
        config.operations *= 4;
        (config.clients, config.burst) = (config.clients.saturating_mul(4).min(10_000), 100);
    } else {
        config.operations *= 2;
        lengthen(config, asked, 2);
    }
}

/// A damaged disk is a trait of its own, for programs that promise to repair it.
fn without_damage(recipe: &mut Recipe) {
    for injection in &mut recipe.faults {
        if let Fault::Disk { fault: fault @ DiskFault::Rot(_), .. } = &mut injection.fault {
            *fault = DiskFault::SyncError;
        }
    }
}

fn drawn_size(least: u16, most: u16, rng: &mut Rng) -> u16 {
    u16::try_from(rng.between(least.into(), most.into())).unwrap_or(least)
}

/// Keeps the number of clients per node.
pub(super) fn resize(config: &mut Config, nodes: u16) {
    let each = (config.clients / config.nodes).max(1);
    (config.nodes, config.clients) = (nodes, each.saturating_mul(nodes).min(10_000));
}
