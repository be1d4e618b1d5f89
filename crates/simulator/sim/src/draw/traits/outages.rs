//! The traits with faults of single nodes.
//!
//! RULES       Several nodes may be down at once, as in a power failure. All of them restart, and
//!             keep what they have synced.

use std::time::Duration;

use splitbrain_core::{
    ClockFault, Cut, CutMode, Fault, FaultKind, Injection, Moment, NodeId, Rng, Target, Time, ms,
};

use super::schedule::{
    add, add_plan, any_node, between, brief, has_fault, outages, repeat, some_nodes,
};
use super::settings::lengthen;
use super::{Asked, Faults, Need, TRAIT, Trait};
use crate::draw::nemesis;
use crate::run::world::random_crash;
use crate::{Config, FaultPlan, Recipe};

/// The kinds of faults that take a node away, the most useful ones twice.
pub(super) const KINDS: [FaultKind; 6] = [
    FaultKind::Crash,
    FaultKind::Crash,
    FaultKind::Partition,
    FaultKind::Partition,
    FaultKind::Link,
    FaultKind::Pause,
];
/// A restart is quick if it takes at most a few round trips.
const QUICK: Duration = ms(60);

const ANY_KIND: Trait =
    Trait { fits: |asked| KINDS.iter().any(|it| asked.allows(*it)), faults: Faults::Own, ..TRAIT };
const CRASHES: Trait = Trait { fits: |asked| asked.allows(FaultKind::Crash), ..ANY_KIND };

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "flurries",
        percent: 6,
        recipe: flurries,
        need: Need::Sign(|recipe, _| {
            let is_brief = |it: &&Injection| it.lasts <= ms(500);
            let brief: Vec<_> = recipe.faults.iter().filter(is_brief).collect();
            brief.windows(2).any(|pair| pair[1].at <= pair[0].at + ms(500))
        }),
        ..ANY_KIND
    },
    // Whatever the others keep only for a while is gone when the node returns.
    Trait {
        name: "long outage",
        percent: 2,
        settings: |config, asked, rng| lengthen(config, asked, *rng.pick(&[2, 2, 3, 6])),
        recipe: |recipe, _, rng| {
            let duration = recipe.config.duration;
            let early = requested(recipe, duration / 3, rng);
            let fault = fault_of(any_node(&recipe.config, rng), &recipe.config, rng);
            add(recipe, early, between(duration / 2, duration * 3 / 4, rng), fault);
        },
        need: Need::Sign(|recipe, _| recipe.faults.iter().any(|it| it.lasts >= ms(4_000))),
        ..ANY_KIND
    },
    Trait {
        name: "rolling restarts",
        percent: 5,
        recipe: rolling_restarts,
        need: Need::Sign(|recipe, _| {
            let follows = |(node, it): (NodeId, &Injection)| {
                outages(recipe).any(|(other, before)| other != node && before.ends() <= it.at)
            };
            outages(recipe).any(follows)
        }),
        ..CRASHES
    },
    Trait {
        name: "crash loop",
        percent: 2,
        recipe: |recipe, _, rng| {
            let target = Target::Node(any_node(&recipe.config, rng));
            let pace = [*rng.pick(&[ms(50), ms(200), ms(600)]), *rng.pick(&[ms(5), QUICK])];
            repeat(recipe, pace, rng, &mut |_, rng| random_crash(target.clone(), rng));
        },
        need: Need::Sign(|recipe, _| {
            let crashes = |node| outages(recipe).filter(|(other, _)| *other == node).count();
            outages(recipe).any(|(node, _)| crashes(node) > 1)
        }),
        ..CRASHES
    },
    // A node that syncs before it sends never crashes here, so the other faults stay.
    Trait {
        name: "crashes before a sync",
        percent: 5,
        faults: Faults::Unrelated,
        recipe: |recipe, _, rng| add_plan(recipe, FaultPlan::BeforeSync, rng),
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| matches!(it, Fault::Crash { moment: Moment::BeforeSync, .. }))
        }),
        ..CRASHES
    },
    Trait {
        name: "pauses",
        percent: 2,
        fits: |asked| asked.allows(FaultKind::Pause),
        recipe: |recipe, _, rng| {
            repeat(recipe, [ms(200), *rng.pick(&[ms(300), ms(1_000)])], rng, &mut |config, rng| {
                Fault::Pause { target: Target::Node(any_node(config, rng)) }
            });
        },
        need: Need::Sign(|recipe, _| has_fault(recipe, |it| it.kind() == FaultKind::Pause)),
        ..ANY_KIND
    },
    Trait {
        name: "wrong clocks",
        percent: 10,
        fits: |asked| asked.allows(FaultKind::Clock),
        recipe: |recipe, _, rng| {
            repeat(recipe, [ms(200), ms(1_000)], rng, &mut |config, rng| Fault::Clock {
                target: Target::Node(any_node(config, rng)),
                fault: match nemesis::clock(rng) {
                    // Jumps would add up, beyond the error that the random faults allow.
                    ClockFault::Jump(nanos) => ClockFault::Offset(nanos / 20),
                    other => other,
                },
            });
        },
        need: Need::Sign(|recipe, _| has_fault(recipe, |it| it.kind() == FaultKind::Clock)),
        ..TRAIT
    },
];

/// Adds groups of short faults that affect the same two nodes, shortly after a request. The times
/// between them range from less than the latency of a message to more than an election.
fn flurries(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    for _ in 0..rng.between(1, recipe.config.duration.as_secs().max(4)) {
        let affected = some_nodes(&recipe.config, 2, rng);
        let mut at = requested(recipe, recipe.config.duration, rng);
        for _ in 0..rng.between(2, 5) {
            let fault = fault_of(*rng.pick(&affected), &recipe.config, rng);
            // A node that restarts at once receives messages that were already on their way to it.
            let is_at_once = fault.kind() == FaultKind::Crash && rng.below(2) == 0;
            add(recipe, at, brief(rng) / if is_at_once { 8 } else { 1 }, fault);
            at += brief(rng);
        }
    }
}

/// Restarts the nodes in turn, as an operator does for an upgrade.
fn rolling_restarts(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    let pause = recipe.config.duration / *rng.pick(&[15, 40]);
    let mut node = any_node(&recipe.config, rng);
    repeat(recipe, [pause, QUICK / 5], rng, &mut |config, rng| {
        node = NodeId((node.0 + 1) % config.nodes);
        random_crash(Target::Node(node), rng)
    });
}

/// Draws a moment shortly after one of the requests in the first part of the run.
pub(super) fn requested(recipe: &Recipe, within: Duration, rng: &mut Rng) -> Time {
    if recipe.is_under_load() {
        return Time::ZERO + between(Duration::ZERO, within, rng);
    }
    let times = recipe.operations.iter().map(|planned| planned.at);
    let times: Vec<Time> = times.filter(|at| *at < Time::ZERO + within).collect();
    (if times.is_empty() { Time::ZERO } else { *rng.pick(&times) }) + brief(rng) / 4
}

/// Draws a fault of this node, of a kind that the settings allow.
pub(super) fn fault_of(node: NodeId, config: &Config, rng: &mut Rng) -> Fault {
    let kinds: Vec<FaultKind> = KINDS.into_iter().filter(|it| config.faults.contains(it)).collect();
    let (target, mode) = (Target::Node(node), CutMode::Drop);
    match rng.pick(&kinds) {
        FaultKind::Crash => random_crash(target, rng),
        FaultKind::Pause => Fault::Pause { target },
        FaultKind::Link => nemesis::link(node, rng),
        _ if rng.below(2) == 0 => Fault::Partition { cut: Cut::Isolate(target), mode },
        _ => Fault::Partition { cut: nemesis::cut(config.nodes, node, rng), mode },
    }
}
