//! The traits with faults of the network.

use std::time::Duration;

use splitbrain_core::{Cut, CutMode, Fault, FaultKind, LinkFault, NodeId, Rng, Time, ms};

use super::schedule::{
    add, add_plan, all_but, any_node, between, cut_off, has_fault, minority, repeat, some_nodes,
    splits,
};
use super::{Asked, Faults, Need, TRAIT, Trait};
use crate::draw::nemesis;
use crate::run::world::changing_partition;
use crate::{FaultPlan, Recipe};

/// The average duration of a partition: a few of the usual timeouts.
const LASTS: Duration = ms(800);
/// The maximum number of nodes whose messages are held by partitions of their own.
const HELD_MAX: u16 = 5;
/// The factor by which messages are slow in a spike. The usual latencies become 0.15 to 1.5 s.
const SLOWER: u32 = 150;

const PARTITION: Trait =
    Trait { fits: |asked| asked.allows(FaultKind::Partition), faults: Faults::Own, ..TRAIT };

pub(super) const TRAITS: &[Trait] = &[
    Trait {
        name: "late messages",
        percent: 5,
        recipe: hold_messages,
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| matches!(it, Fault::Partition { mode: CutMode::Hold, .. }))
        }),
        ..PARTITION
    },
    // Later messages overtake those of a spike.
    Trait {
        name: "latency spikes",
        percent: 3,
        fits: |asked| asked.allows(FaultKind::Link),
        recipe: |recipe, asked, rng| {
            // A network that is slow anyway must not keep its messages beyond the time to settle.
            let [usual, slow] = [&asked.usual, &recipe.config].map(|it| it.links.latency.usual());
            let fault = LinkFault::Delay(if slow > usual { SLOWER / 8 } else { SLOWER });
            let spike = Fault::Link { from: vec![], to: vec![], fault };
            repeat(recipe, [ms(900), ms(300)], rng, &mut |_, _| spike.clone());
        },
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| matches!(it, Fault::Link { fault: LinkFault::Delay(_), .. }))
        }),
        ..PARTITION
    },
    Trait {
        name: "bridges",
        percent: 3,
        recipe: |recipe, _, rng| add_plan(recipe, FaultPlan::Bridge, rng),
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| matches!(it, Fault::Partition { cut: Cut::Bridge { .. }, .. }))
        }),
        ..PARTITION
    },
    Trait {
        name: "changing partitions",
        percent: 3,
        recipe: |recipe, _, rng| match rng.below(2) {
            0 => recipe.faults.extend(changing_partition(&recipe.config, rng)),
            _ => repeat(recipe, [Duration::ZERO, LASTS / 2], rng, &mut |config, rng| {
                let cut = nemesis::cut(config.nodes, any_node(config, rng), rng);
                Fault::Partition { cut, mode: CutMode::Drop }
            }),
        },
        need: Need::Sign(|recipe, _| {
            let faults = recipe.faults.iter().map(|it| &it.fault);
            faults.filter(|it| matches!(it, Fault::Partition { mode: CutMode::Drop, .. })).count()
                > 1
        }),
        ..PARTITION
    },
    Trait {
        name: "one-way link",
        percent: 1,
        recipe: one_way_link,
        need: Need::Sign(|recipe, _| {
            has_fault(recipe, |it| {
                matches!(it, Fault::Partition { cut: Cut::OneWay { .. }, mode: CutMode::Drop })
            })
        }),
        ..PARTITION
    },
    Trait {
        name: "split in halves",
        percent: 2,
        recipe: split_in_halves,
        need: Need::Sign(|recipe, _| splits(recipe) > 0),
        ..PARTITION
    },
];

/// Adds partitions that hold messages back, and open only now and then. Nodes time out and ask
/// again in the meantime, and then get old and new answers together.
fn hold_messages(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    let shape = rng.below(5);
    if shape == 0 {
        // Two partitions overlap, so one node may return while another one is still cut off.
        for _ in 0..2 {
            repeat(recipe, [Duration::ZERO, LASTS], rng, &mut |config, rng| {
                cut_off(config, some_nodes(config, minority(config).max(1), rng), CutMode::Hold)
            });
        }
        return;
    }
    for node in some_nodes(&recipe.config, HELD_MAX, rng) {
        let (one, others) = (vec![node], all_but(&recipe.config, &[node]));
        let (from, to, pause) =
            if shape < 3 { (one, others, LASTS / 7) } else { (others, one, LASTS / 3) };
        let fault = Fault::Partition { cut: Cut::OneWay { from, to }, mode: CutMode::Hold };
        repeat(recipe, [pause, LASTS], rng, &mut |_, _| fault.clone());
    }
}

/// For much of the run, a node cannot send to some others, or cannot hear them.
fn one_way_link(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    let (one, duration) = (vec![any_node(&recipe.config, rng)], recipe.config.duration);
    let mut others = all_but(&recipe.config, &one);
    if rng.below(2) == 0 && !others.is_empty() {
        others = vec![*rng.pick(&others)];
    }
    let (from, to) = if rng.below(2) == 0 { (one, others) } else { (others, one) };
    let fault = Fault::Partition { cut: Cut::OneWay { from, to }, mode: CutMode::Drop };
    let at = Time::ZERO + between(Duration::ZERO, duration / 2, rng);
    add(recipe, at, between(duration / 3, duration, rng), fault);
}

/// The cluster is split until the end. In half of the cases, nodes with neighbouring numbers stay
/// together, like those in one rack.
fn split_in_halves(recipe: &mut Recipe, _: &Asked<'_>, rng: &mut Rng) {
    let (config, duration) = (&recipe.config, recipe.config.duration);
    let count = *rng.pick(&[config.nodes / 2, config.nodes.div_ceil(2)]);
    let half = match rng.below(2) {
        0 => NodeId::all(count).collect(),
        _ => some_nodes(config, count, rng),
    };
    let at = Time::ZERO + between(duration / 4, duration * 2 / 3, rng);
    add(recipe, at, duration, cut_off(config, half, CutMode::Drop));
}
