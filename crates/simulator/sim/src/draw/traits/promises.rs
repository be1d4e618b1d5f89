//! The traits that only a program with a promise has to survive.

use std::time::Duration;

use splitbrain_core::{
    CutMode, DiskFault, DiskLoss, Fault, FaultKind, Lie, Moment, Rng, Target, Time, ms,
};

use super::schedule::{add, all_but, between, cut_off, has_fault, minority, some_nodes};
use super::settings::is_damage;
use super::{Asked, Faults, Need, TRAIT, Trait};
use crate::{Config, Recipe};

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "minority gone",
        percent: 20,
        // Those clients do not know which nodes are gone.
        rivals: &["requests after the faults"],
        fits: |asked| asked.subject.tolerance().minority_gone && asked.allows(FaultKind::Crash),
        recipe: |recipe, _, rng| {
            recipe.gone = some_nodes(&recipe.config, minority(&recipe.config), rng);
        },
        need: Need::Sign(|recipe, _| !recipe.gone.is_empty()),
        ..TRAIT
    },
    Trait {
        name: "damaged disk",
        percent: 20,
        // A disk is repaired by a majority of healthy nodes.
        rivals: &["minority gone"],
        fits: |asked| {
            let is_allowed = Config::standard().faults.is_subset(&asked.usual.faults)
                || (asked.allows(FaultKind::Disk) && asked.allows(FaultKind::Crash));
            asked.subject.tolerance().damaged_disk && is_allowed
        },
        recipe: damage_disks,
        need: Need::Sign(|recipe, _| has_fault(recipe, is_damage)),
        ..TRAIT
    },
    Trait {
        name: "steady leader",
        percent: 3,
        fits: |asked| asked.subject.tolerance().steady_leader,
        recipe: |recipe, _, _| {
            *recipe = recipe.clone().with_busy_health_check();
            recipe.steady_leader = true;
        },
        need: Need::Sign(|recipe, _| recipe.steady_leader && !recipe.health_check.is_empty()),
        ..TRAIT
    },
    Trait {
        name: "forgeries",
        percent: 10,
        fits: |asked| asked.usual.has_few_liars() && asked.allows(FaultKind::Lie),
        faults: Faults::Own,
        recipe: forgeries,
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| matches!(it, Fault::Lie { lie: Lie::EveryForgery, .. }))
        }),
        ..TRAIT
    },
];

/// Damages the disks of a minority. Soon afterwards, each of these nodes crashes, because a node
/// notices damage only when it starts.
fn damage_disks(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    recipe.faults.retain(|it| !is_damage(&it.fault));
    let duration = recipe.config.duration;
    for node in some_nodes(&recipe.config, minority(&recipe.config), rng) {
        let (target, fault) = (Target::Node(node), DiskFault::Rot(rng.next_u64()));
        let at = Time::ZERO + between(duration / 8, duration * 3 / 4, rng);
        add(recipe, at, Duration::ZERO, Fault::Disk { target: target.clone(), fault });
        let crash = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::KeepAll };
        add(recipe, at + ms(1), ms(rng.between(1, 300)), crash);
    }
}

/// The liars send every false message that they can make up, for seconds. In between, they are
/// honest and the cluster goes on without another node, which then must ask for what it has missed.
fn forgeries(recipe: &mut Recipe, asked: &Asked<'_>, rng: &mut Rng) {
    recipe.faults.retain(|it| it.fault.kind() != FaultKind::Lie);
    let liars = some_nodes(&recipe.config, (recipe.config.nodes - 1) / 3, rng);
    let (honest, mut at) = (all_but(&recipe.config, &liars), Time::ZERO);
    while at < Time::ZERO + recipe.config.duration {
        let (away, lies) = (ms(rng.between(500, 1_500)), ms(rng.between(1_200, 2_000)));
        if asked.allows(FaultKind::Partition) {
            add(recipe, at, away, cut_off(&recipe.config, vec![*rng.pick(&honest)], CutMode::Drop));
        }
        for liar in &liars {
            let fault = Fault::Lie { target: Target::Node(*liar), lie: Lie::EveryForgery };
            add(recipe, at + away, lies, fault);
        }
        at += away + lies;
    }
}
