//! The options of a test, as in Maelstrom.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use splitbrain_checkers::consistency::Model;
use splitbrain_core::workload::{Sizes, Topology, Workload};
use splitbrain_core::{FaultKind, Ratio};
use splitbrain_sim::Latency;

use super::victims::Victims;

/// A test of a program. [`TestOptions::maelstrom`] has Maelstrom's defaults.
#[derive(Clone, Debug)]
pub struct TestOptions {
    /// The program that runs a node.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<OsString>,
    /// The number of nodes.
    pub node_count: u16,
    /// The name of each node; if there are none, the nodes are called n1, n2, ...
    pub node_names: Vec<String>,
    /// The number of clients, which send requests at the same time.
    pub concurrency: Concurrency,
    /// The mean time between two requests of all clients together; `None` for no requests.
    pub request_interval: Option<Duration>,
    /// How long requests are sent.
    pub time_limit: Duration,
    /// How long a client waits for an answer; `None` for Maelstrom's timeout
    /// ([`TestOptions::timeout`]).
    pub request_timeout: Option<Duration>,
    /// How long a program may take to answer `init`, and the workload's first message.
    pub init_limit: Duration,
    /// The maximum time for the cluster to settle, after all faults are healed.
    pub settle_limit: Duration,
    /// The mean latency of a message between nodes, or between a node and a service. Messages of
    /// clients have no latency, because it would only hide errors.
    pub latency_mean: Duration,
    /// The distribution of the latencies.
    pub latency_distribution: Distribution,
    /// The number of keys, the length of transactions, and the number of writes per key.
    pub sizes: Sizes,
    /// The topology that the broadcast workload suggests to the nodes.
    pub topology: Topology,
    /// The kinds of faults to inject: partition, crash and pause are possible.
    pub nemesis: Vec<FaultKind>,
    /// The mean time from one change of the nemesis to the next, per kind of fault.
    pub nemesis_interval: Duration,
    /// The nodes that kills and pauses hit. The targets take turns, and the largest begins, so that
    /// even a short test has it. If there are none, each hits one node or a minority, at random.
    pub fault_targets: Vec<Victims>,
    /// Whether the verdict may be valid although a kind of fault never took effect.
    pub faults_may_miss: bool,
    /// The share of requests that must succeed, if any.
    pub availability: Option<Ratio>,
    /// The consistency models that the history must satisfy, all of them; if there are none, the
    /// workload's own.
    pub consistency_models: Vec<Model>,
    /// The seed of all random choices of the host. With the same seed, requests and faults are the
    /// same. Real processes with a real clock may still behave differently.
    pub seed: u64,
    /// The folder for the stderr of each node, as `n1.log`. It is created if it does not exist.
    pub log_dir: Option<PathBuf>,
    /// The folder where a node may keep data that must survive a kill. Programs find its path in
    /// the environment variable `SPLITBRAIN_DISK`.
    pub disk_dir: Option<PathBuf>,
    /// The lines that are reported while the test runs.
    pub log: Log,
}

/// The kinds of lines that are reported while the test runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Log {
    /// The nodes' output on stderr.
    pub stderr: bool,
    /// Messages, when they are sent.
    pub net_send: bool,
    /// Messages, when they arrive.
    pub net_recv: bool,
}

impl TestOptions {
    /// The number of requests that the rate and the time limit ask for.
    pub fn planned_requests(&self) -> u64 {
        let interval = self.request_interval.unwrap_or_default();
        let requests = self.time_limit.as_nanos().checked_div(interval.as_nanos()).unwrap_or(0);
        requests.try_into().unwrap_or(u64::MAX)
    }

    /// A test of `program` with Maelstrom's defaults.
    pub fn maelstrom(program: impl Into<PathBuf>) -> Self {
        Self {
            program: program.into(),
            args: Vec::new(),
            node_count: 5,
            node_names: Vec::new(),
            concurrency: Concurrency::PerNode(1),
            request_interval: Some(Duration::from_millis(200)),
            time_limit: Duration::from_secs(60),
            request_timeout: None,
            init_limit: Duration::from_secs(10),
            settle_limit: Duration::from_secs(10),
            latency_mean: Duration::ZERO,
            latency_distribution: Distribution::Constant,
            sizes: Sizes::default(),
            topology: Topology::Grid,
            nemesis: Vec::new(),
            nemesis_interval: Duration::from_secs(10),
            fault_targets: Vec::new(),
            faults_may_miss: false,
            availability: None,
            consistency_models: Vec::new(),
            seed: 0,
            log_dir: None,
            disk_dir: None,
            log: Log::default(),
        }
    }

    /// How long a client waits for an answer in workload `W`. Maelstrom's clients wait 5 s. Those
    /// of lin-kv wait ten times the latency, and at least 1 s, so that a partition does not block
    /// them all.
    pub fn timeout<W: Workload>(&self) -> Duration {
        self.request_timeout.unwrap_or_else(|| match W::HAS_REGISTERS {
            true => (self.latency_mean * 10).max(Duration::from_secs(1)),
            false => Duration::from_secs(5),
        })
    }

    /// The latency of messages, as the simulator describes it.
    pub fn latency(&self) -> Latency {
        let mean = u64::try_from(self.latency_mean.as_nanos()).unwrap_or(u64::MAX / 2);
        match self.latency_distribution {
            Distribution::Constant => Latency::Constant(mean),
            Distribution::Uniform => Latency::Uniform { low: 0, high: mean.saturating_mul(2) },
            Distribution::Exponential => Latency::Exponential { mean },
        }
    }
}

/// The number of clients: in total, or for each node (`4n`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Concurrency {
    /// The number in total.
    Total(u32),
    /// The number for each node.
    PerNode(u32),
}

impl Concurrency {
    /// The number of clients for a cluster of `node_count` nodes: at least one.
    pub fn clients(self, node_count: u16) -> u32 {
        match self {
            Self::Total(count) => count.max(1),
            Self::PerNode(count) => count.saturating_mul(u32::from(node_count)).max(1),
        }
    }
}

impl FromStr for Concurrency {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |digits: &str| {
            splitbrain_core::quantity::count_within(digits, &(1..=10_000)).map_err(|_| {
                format!(
                    "invalid concurrency {text:?}: expected 1 to 10000, or a per-node count like 4n"
                )
            })
        };
        match text.strip_suffix('n') {
            Some(per_node) => number(per_node).map(Self::PerNode),
            None => number(text).map(Self::Total),
        }
    }
}

/// The distribution of latencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Distribution {
    /// Always the mean.
    Constant,
    /// From zero to twice the mean.
    Uniform,
    /// Mostly short, sometimes very long.
    Exponential,
}

impl Distribution {
    const NAMES: [(&'static str, Self); 3] = [
        ("constant", Self::Constant),
        ("uniform", Self::Uniform),
        ("exponential", Self::Exponential),
    ];
}

impl FromStr for Distribution {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::NAMES.into_iter().find(|(name, _)| *name == text).map(|(_, shape)| shape).ok_or_else(
            || format!("unknown latency distribution {text:?}: expected constant, uniform or exponential"),
        )
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Self::NAMES.into_iter().find(|(_, shape)| shape == self);
        f.write_str(name.map_or("?", |(name, _)| name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use splitbrain_core::Rng;

    #[test]
    fn concurrency_as_maelstrom_writes_it() {
        assert_eq!("10".parse(), Ok(Concurrency::Total(10)));
        assert_eq!("4n".parse(), Ok(Concurrency::PerNode(4)));
        assert_eq!(Concurrency::PerNode(4).clients(5), 20);
        for bad in ["", "n", "0", "0n", "-1", "4m", "1000000"] {
            assert!(bad.parse::<Concurrency>().is_err(), "{bad}");
        }
    }

    #[test]
    fn latency_has_its_mean() {
        for (name, latency_distribution) in Distribution::NAMES {
            let latency_mean = Duration::from_millis(100);
            let options =
                TestOptions { latency_mean, latency_distribution, ..TestOptions::maelstrom("x") };
            let mut rng = Rng::new(1);
            let sum: u64 = (0..20_000).map(|_| options.latency().sample(rng.next_u64())).sum();
            assert!((97..=103).contains(&(sum / 20_000_000_000)), "{name}: {sum}");
            assert_eq!(name.parse(), Ok(latency_distribution));
        }
    }
}
