//! Draws the settings of one cluster: its size, and in a swarm all the others.

use splitbrain_core::{Key, Ratio, ms};

use crate::recipe::stream;
use crate::{Config, Latency, Links, Variety};

impl Config {
    /// Draws the size of the cluster `seed`, if it may have [any
    /// size](Self::ANY_SIZE). Most clusters have five nodes, the others one to seven. The number of
    /// clients per node stays the same. Other sizes matter: half of an even number is no majority,
    /// and a single node is a majority.
    #[must_use]
    pub(crate) fn sized(self, seed: u64) -> Self {
        const USUAL: u16 = 5;
        if self.nodes != Self::ANY_SIZE {
            return self;
        }
        let mut rng = Key::new(seed).derive(stream::SIZE).rng();
        let nodes = if rng.below(6) == 0 { *rng.pick(&[1, 2, 3, 4, 6, 7]) } else { USUAL };
        Self { nodes, clients: (self.clients / USUAL).max(1).saturating_mul(nodes), ..self }
    }

    /// Returns random settings for this seed: swarm testing (Groce et al. 2012). Every parameter is
    /// drawn, and a random part of the fault kinds is left out, so that one kind cannot always mask
    /// another.
    #[must_use]
    pub fn swarm(self, seed: u64) -> Self {
        let mut rng = Key::new(seed).derive(stream::SWARM).rng();
        let mean = rng.between(1, 40) * 1_000_000;
        let latency = match rng.below(4) {
            0 => Latency::Constant(mean),
            1 => Latency::Uniform { low: mean / 10, high: mean * 2 },
            2 => Latency::Exponential { mean },
            _ => Latency::LogNormal { median: mean, sigma: Ratio(3, 4) },
        };
        let one_of = |rng: &mut splitbrain_core::Rng, ratios: &[Ratio]| *rng.pick(ratios);
        let (none, some) = (Ratio::NEVER, Ratio(1, 20));
        let loss = one_of(&mut rng, &[none, Ratio(1, 100), some, Ratio(1, 5)]);
        let duplicate = one_of(&mut rng, &[none, Ratio(1, 100), some, Ratio(1, 5)]);
        let burst = (rng.below(4) == 0).then(|| crate::Burst {
            begins: Ratio(1, 200),
            length: Latency::Exponential { mean: mean * 10 },
        });
        let nodes = if self.nodes > 2 {
            let drawn = rng.between(2, u64::from(self.nodes));
            u16::try_from(drawn).unwrap_or(self.nodes).max(self.least_nodes())
        } else {
            self.nodes
        };
        let sync = rng.between(1, 10) * 500_000;
        Self {
            nodes,
            clients: u16::try_from(rng.between(1, u64::from(self.clients).max(1) * 2))
                .unwrap_or(self.clients),
            operations: u32::try_from(rng.between(20, u64::from(self.operations).max(20) * 2))
                .unwrap_or(self.operations),
            links: Links { latency, loss, duplicate, burst, fifo: rng.below(3) == 0, ..self.links },
            sync: Latency::Uniform { low: 0, high: sync },
            clock_drift: u32::try_from(rng.below(u64::from(self.clock_drift) * 5 + 1)).unwrap_or(0),
            faults: {
                let calm = rng.below(10) == 0;
                self.faults.into_iter().filter(|_| !calm && rng.below(3) > 0).collect()
            },
            fault_interval: ms(rng.between(300, 4_000)),
            ..self
        }
    }
}

impl Variety {
    /// The settings of the cluster `seed`.
    pub fn settings(self, config: Config, seed: u64) -> Config {
        let config = config.sized(seed);
        match self {
            Self::None => config,
            Self::Temper | Self::Adversary | Self::Mixed => config.tempered(seed),
            Self::Swarm => config.tempered(seed).swarm(seed),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::FaultPlan;

    #[test]
    fn a_cluster_may_have_any_size() {
        let any = Config { nodes: Config::ANY_SIZE, ..Config::standard() };
        let drawn = |seed| Variety::Temper.settings(any.clone(), seed);
        let sizes: BTreeSet<u16> = (0..500).map(|seed| drawn(seed).nodes).collect();
        assert_eq!(sizes, (1..=7).collect());
        assert!((0..500).all(|seed| drawn(seed).clients == 3 * drawn(seed).nodes));
        let asked = Variety::Temper.settings(Config { nodes: 4, ..Config::standard() }, 7);
        assert_eq!(asked.nodes, 4);
    }

    #[test]
    fn swarm_configs_are_sound_and_differ() {
        let drawn: Vec<_> = (0..500).map(|seed| Config::standard().swarm(seed)).collect();
        for config in &drawn {
            config.check().unwrap();
        }
        assert!(drawn.iter().any(|config| config.nodes == 2));
        assert!(drawn.iter().any(|config| config.faults.is_empty()));
        assert!(drawn.windows(2).all(|pair| pair[0] != pair[1]));
    }

    #[test]
    fn swarm_clusters_have_every_size_from_the_smallest_one() {
        for (fault_plan, least) in [
            (None, 2),
            (Some(FaultPlan::SameLiars), 4),
            (Some(FaultPlan::LongLies), 4),
            (Some(FaultPlan::HiddenDecision), 4),
            (Some(FaultPlan::TwoValues), 4),
        ] {
            let config = Config { nodes: 7, fault_plan, ..Config::standard() };
            let drawn = (0..500).map(|seed| config.clone().swarm(seed).nodes);
            assert_eq!(drawn.collect::<BTreeSet<u16>>(), (least..=7).collect());
            assert_eq!(config.least_nodes(), least);
        }
    }

    #[test]
    fn every_trait_is_in_about_half_of_the_worlds_and_excluded_faults_stay_excluded() {
        let calm = Config::standard().calm();
        let traits = |config: &Config| {
            let standard = Config::standard();
            [
                config.burst > 1,
                config.links.latency != standard.links.latency,
                config.links.duplicate != standard.links.duplicate,
                config.sync != standard.sync,
                config.timeout < standard.timeout,
                config.fault_interval < standard.fault_interval,
                config.power_failures,
            ]
        };
        let mut seen = [0; 7];
        for seed in 0..400 {
            let drawn = Config::standard().tempered(seed);
            drawn.check().unwrap();
            traits(&drawn).iter().zip(&mut seen).for_each(|(has, seen)| *seen += i32::from(*has));
            let calm = calm.clone().tempered(seed);
            assert!(!calm.power_failures && calm.links.loss.0 == 0 && calm.links.duplicate.0 == 0);
        }
        assert!(seen.iter().all(|seen| (160..240).contains(seen)), "{seen:?} of 400");
    }
}
