//! The temper: the seven traits that the clusters of exercises and the first clusters of a test
//! have.

use splitbrain_core::{FaultKind, Key};

use super::schedule::outages;
use super::{Faults, Need, TRAIT, Trait};
use crate::recipe::stream;
use crate::{Config, Latency};

pub(super) static TRAITS: [Trait; 7] = [
    Trait { name: "bursts", percent: 30, settings: |config, _, _| bursts(config), ..TRAIT },
    Trait {
        name: "slow network",
        percent: 25,
        settings: |config, _, _| slow_network(config),
        need: Need::Undo(|config, usual| at_most(&mut config.links.latency, usual.links.latency)),
        ..TRAIT
    },
    Trait {
        name: "lossy network",
        percent: 25,
        settings: |config, _, _| lossy_network(config),
        need: Need::Sign(|recipe, _| {
            let links = &recipe.config.links;
            let is_by_chance = !(links.loss.is_never() && links.duplicate.is_never());
            is_by_chance || links.lost.len() + links.doubled.len() > 0
        }),
        ..TRAIT
    },
    Trait {
        name: "slow disks",
        percent: 20,
        settings: |config, _, _| slow_disks(config),
        need: Need::Undo(|config, usual| at_most(&mut config.sync, usual.sync)),
        ..TRAIT
    },
    Trait {
        name: "short timeouts",
        percent: 30,
        settings: |config, _, _| short_timeouts(config),
        need: Need::Undo(|config, usual| config.timeout = usual.timeout),
        ..TRAIT
    },
    Trait {
        name: "frequent faults",
        percent: 8,
        faults: Faults::Random,
        settings: |config, _, _| frequent_faults(config),
        ..TRAIT
    },
    Trait {
        name: "power failures",
        percent: 15,
        settings: |config, _, _| power_failures(config),
        need: Need::Sign(|recipe, _| {
            let at_once = |at| outages(recipe).filter(|(_, it)| it.at == at).count();
            outages(recipe).any(|(_, it)| at_once(it.at) > 1)
        }),
        ..TRAIT
    },
];

/// The changes of these traits, in the same order.
const CHANGES: [fn(&mut Config); 7] = [
    bursts,
    slow_network,
    lossy_network,
    slow_disks,
    short_timeouts,
    frequent_faults,
    power_failures,
];

impl Config {
    /// Returns the settings with the *temper* of the cluster `seed`: traits that make the cluster
    /// harder. Many bugs appear only if several things go wrong within moments, and each bug needs
    /// a different combination. So each cluster has about half of these traits: operations come in
    /// bursts; the network is slow; it loses and duplicates many messages; the disks are slow;
    /// clients have short timeouts; faults overlap; the power fails.
    ///
    /// A fault that the settings exclude stays excluded: a network without losses still loses
    /// nothing.
    #[must_use]
    pub fn tempered(mut self, seed: u64) -> Self {
        self.power_failures = false;
        of(seed).for_each(|at| CHANGES[at](&mut self));
        self
    }
}

/// The positions of the traits in the temper of the cluster `seed`.
pub(super) fn of(seed: u64) -> impl Iterator<Item = usize> {
    let mut rng = Key::new(seed).derive(stream::TEMPER).rng();
    (0..CHANGES.len()).filter(move |_| rng.below(2) == 0)
}

const fn bursts(config: &mut Config) {
    config.burst = 20;
}

fn slow_network(config: &mut Config) {
    let mean = config.links.latency.floor().midpoint(config.links.latency.bound());
    config.links.latency = Latency::Exponential { mean: mean * 4 };
}

/// Losses never end, and with half of all messages lost, no deadline is fair.
fn lossy_network(config: &mut Config) {
    let (lost, all) = (config.links.loss.0, config.links.loss.1);
    config.links.loss.0 = (lost * 5).min(all * 3 / 10).max(lost);
    config.links.duplicate.0 *= 10;
}

fn slow_disks(config: &mut Config) {
    config.sync = Latency::Uniform { low: 0, high: config.sync.bound() * 40 };
}

fn short_timeouts(config: &mut Config) {
    config.timeout = config.timeout * 3 / 10;
}

fn frequent_faults(config: &mut Config) {
    config.fault_interval /= 3;
}

fn power_failures(config: &mut Config) {
    config.power_failures = config.faults.contains(&FaultKind::Crash);
}

fn at_most(latency: &mut Latency, usual: Latency) {
    if latency.bound() > usual.bound() {
        *latency = usual;
    }
}
