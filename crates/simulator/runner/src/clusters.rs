//! The options for simulated clusters, which `sim` and `campaign` have in common.

use std::ops::Range;
use std::time::Duration;

use splitbrain_checkers::consistency::Model;
use splitbrain_core::fault_names::selected;
use splitbrain_core::quantity::{self, Span};
use splitbrain_core::{FaultKind, SharedSort, ms, us};
use splitbrain_search::{Budget, Plan};
use splitbrain_sim::{Config, Latency, Variety};
use splitbrain_term::nearest;

use crate::error::Result;
use crate::options::{Given, Opt, RUNS, THREADS};

/// Which clusters run, and how they differ from the usual ones of the node.
#[derive(Clone, Default, Debug)]
pub struct Clusters {
    /// One cluster runs for each seed.
    pub seeds: Option<Range<u64>>,
    /// How the clusters differ from one another, if they are not mixed.
    pub variety: Option<Variety>,
    /// The number of nodes in all clusters.
    pub nodes: Option<u16>,
    /// The work of a test without given seeds, if it is not the standard one.
    pub budget: Option<Budget>,
    /// Whether the node supports other sizes than its usual one.
    pub(crate) has_sizes: bool,
    /// For deployments that also get clusters with traits: the seeds and the variety that they
    /// have without these.
    measured: Option<(Option<Range<u64>>, Option<Variety>)>,
    clients: Option<u16>,
    operations: Option<u32>,
    time_limit: Option<Duration>,
    latency: Option<Duration>,
    faults: Option<Vec<FaultKind>>,
    consistency_models: Vec<String>,
    threads: Option<usize>,
}

pub(crate) const TIME_LIMIT: Span = Span::seconds(ms(1), 3_600);
const LATENCY: Span = Span { step: us(1), ..Span::millis(0, 10_000) };

pub(crate) const OPTIONS: &[Opt] = &[
    RUNS,
    Opt::value(
        "seeds",
        "FIRST..END",
        "The range of seeds, with one run per seed [default: 0..200, after which sim tries more \
         seeds for about five seconds]",
    ),
    Opt::value("seed", "SEED", "Run this seed only"),
    Opt::flag(
        "swarm",
        "Also vary the network, the kinds of faults, and the numbers of nodes, clients and operations",
    ),
    Opt::flag(
        "adversary",
        "Isolate, crash or pause each new leader, instead of injecting faults at random times",
    )
    .excluding(&["swarm"]),
    Opt::value("nodes", "N", "Number of nodes [default: random for each run, usually 1 to 7]"),
    Opt::value(
        "clients",
        "N",
        "Number of clients [default: set by the node, usually three per node]",
    ),
    Opt::value("operations", "N", "Number of operations [default: set by the node, usually 150]"),
    Opt::value(
        "time-limit",
        "SECONDS",
        "How long each run sends requests and injects faults, in simulated seconds [default: set \
         by the node, usually 5]",
    ),
    Opt::value(
        "latency",
        "MILLIS",
        "Mean network latency in milliseconds; latencies are uniformly distributed, and client timeouts grow with them",
    ),
    Opt::value(
        "faults",
        "KINDS",
        "The faults to inject: partition, link (lost or delayed messages), crash, pause, slow (slow nodes), disk, clock, churn (nodes are replaced), lie; or none",
    ),
    Opt::flag("calm", "Same as --faults none: a perfect network and no faults")
        .excluding(&["faults"]),
    Opt::value(
        "consistency-models",
        "MODELS",
        "The consistency models that transactions must satisfy, such as read-committed; overrides the node's setting",
    ),
    THREADS,
];

impl Clusters {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        let seed = given.number("seed", 0..=u64::MAX)?;
        let faults = given.list("faults", |name| FaultKind::SIMULATOR.parse_or_none(name))?;
        let faults = faults.as_deref().map(selected).transpose()?;
        let models = given.list("consistency-models", consistency_model)?.unwrap_or_default();
        Ok(Self {
            seeds: seed.map(|seed| seed..seed.saturating_add(1)).or(given.value("seeds", seeds)?),
            variety: match (given.has("swarm"), given.has("adversary")) {
                (true, _) => Some(Variety::Swarm),
                (_, true) => Some(Variety::Adversary),
                (false, false) => None,
            },
            nodes: given.number("nodes", 1..=1_000)?,
            budget: None,
            has_sizes: false,
            measured: None,
            clients: given.number("clients", 1..=10_000)?,
            operations: given.number("operations", 0..=1_000_000)?,
            time_limit: given.time("time-limit", &TIME_LIMIT)?,
            latency: given.time("latency", &LATENCY)?,
            faults: faults.or(given.has("calm").then(Vec::new)),
            consistency_models: models.iter().map(|model| model.name().into()).collect(),
            threads: given.number("threads", 0..=usize::MAX)?,
        })
    }

    /// These clusters, with the choices of the program where the user has made none.
    #[must_use]
    pub fn or(&self, program: &Self) -> Self {
        Self {
            seeds: self.seeds.clone().or(program.seeds.clone()),
            variety: self.variety.or(program.variety),
            nodes: self.nodes.or(program.nodes),
            budget: self.budget.or(program.budget),
            has_sizes: program.has_sizes,
            measured: program.measured.clone(),
            ..self.clone()
        }
    }

    /// For a node with deployments: these clusters, and then further ones with traits. Also returns
    /// the number and the variety of the first ones.
    pub fn with_traits(mut self) -> (Self, (u64, Variety)) {
        /// As many as have only a temper in any test.
        const MEASURED: u64 = 50;
        let count = self.seeds.as_ref().map_or(MEASURED, |seeds| seeds.end);
        let first = (count, self.variety.unwrap_or(Variety::Temper));
        self.measured = Some((self.seeds.take(), self.variety.replace(Variety::Mixed)));
        (self, first)
    }

    /// The same without the further clusters.
    pub(crate) fn without_traits(mut self) -> Self {
        if let Some((seeds, variety)) = self.measured.take() {
            (self.seeds, self.variety) = (self.seeds.or(seeds), variety);
        }
        self
    }

    pub(crate) const fn has_traits(&self) -> bool {
        self.measured.is_some()
    }

    /// Whether the user wants no faults, or settings of their own.
    pub(crate) fn is_special(&self) -> bool {
        self.asks_for_settings() || self.faults.as_ref().is_some_and(Vec::is_empty)
    }

    /// The seeds that run in any case.
    fn planned(&self) -> Range<u64> {
        let measured = self.measured.as_ref().and_then(|(seeds, _)| seeds.clone());
        self.seeds.clone().or(measured).unwrap_or(Plan::standard(1).seeds)
    }

    /// How long a test goes on after the seeds of its plan.
    pub fn budget(&self) -> Budget {
        if self.seeds.is_some() { Budget::Seeds } else { self.budget.unwrap_or(Budget::STANDARD) }
    }

    /// The number of clusters, without those that a budget adds.
    pub fn count(&self) -> u64 {
        let Range { start, end } = self.planned();
        end.saturating_sub(start)
    }

    /// The options that change the clusters, always in the same order.
    pub(crate) fn words(&self) -> String {
        let mut words = Vec::new();
        let mut add = |name: &str, value: Option<String>| {
            words.extend(value.map(|value| format!("--{name} {value}").trim_end().to_owned()));
        };
        let flag = |variety| (self.variety == Some(variety)).then(String::new);
        add("swarm", flag(Variety::Swarm));
        add("adversary", flag(Variety::Adversary));
        add("nodes", self.nodes.map(|count| count.to_string()));
        add("clients", self.clients.map(|count| count.to_string()));
        add("operations", self.operations.map(|count| count.to_string()));
        add("time-limit", self.time_limit.map(|span| plain(span, TIME_LIMIT.unit)));
        add("latency", self.latency.map(|span| plain(span, LATENCY.unit)));
        let faults = self.faults.as_ref().map(|kinds| {
            let mut names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
            names.shared_sort();
            names.dedup();
            if names.is_empty() { "none".into() } else { names.join(",") }
        });
        add("faults", faults);
        let models = self.consistency_models.join(",");
        add("consistency-models", Some(models).filter(|models| !models.is_empty()));
        words.join(" ")
    }

    /// Whether the user chooses settings that would otherwise differ from cluster to cluster.
    const fn asks_for_settings(&self) -> bool {
        self.clients.is_some()
            || self.operations.is_some()
            || self.time_limit.is_some()
            || self.latency.is_some()
    }

    /// The campaign for these options. `usual` contains the settings that apply
    /// where the user has chosen nothing.
    pub fn plan(&self, usual: &Config) -> Plan {
        let mut config = usual.clone();
        let is_any_size = config.nodes == Config::ANY_SIZE;
        if is_any_size && (self.nodes.is_some() || self.clients.is_some()) {
            config.nodes = Config::standard().nodes;
        }
        if let Some(nodes) = self.nodes {
            config.clients = nodes.saturating_mul(config.clients / config.nodes);
            config.nodes = nodes;
        }
        config.clients = self.clients.unwrap_or(config.clients);
        config.operations = self.operations.unwrap_or(config.operations);
        config.duration = self.time_limit.unwrap_or(config.duration);
        config.consistency_models.clone_from(&self.consistency_models);
        if let Some(latency) = self.latency {
            let mean = u64::try_from(latency.as_nanos()).unwrap_or(0);
            config.links.latency = Latency::Uniform { low: mean / 10, high: mean * 2 - mean / 10 };
            // In the worst temper, a message takes four times as long, and clients wait only a
            // third of the time.
            let patience = latency * 100;
            config.grace = config.grace.max(patience * 15);
            config.timeout = config.timeout.max(patience);
        }
        if let Some(kinds) = &self.faults {
            config.faults = kinds.iter().copied().collect();
            if config.faults.is_empty() {
                config = config.calm();
            }
        }
        let standard = Plan::standard(self.threads.unwrap_or_else(cores));
        let mixed = if self.asks_for_settings() { Variety::Temper } else { Variety::Mixed };
        let mut config = config.with_events_scaled_from(usual);
        if self.has_sizes && self.nodes.is_none() {
            config.nodes = Config::ANY_SIZE;
        }
        Plan { seeds: self.planned(), config, variety: self.variety.unwrap_or(mixed), ..standard }
    }
}

/// A time as a plain number of this unit, if it is one: the results of campaigns store it so.
fn plain(span: Duration, unit: Duration) -> String {
    match span.as_nanos() % unit.as_nanos() {
        0 => (span.as_nanos() / unit.as_nanos()).to_string(),
        _ => quantity::shown(span),
    }
}

/// The number of threads that can run at once.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let bad = || "expected FIRST..END, such as 0..10000".to_string();
    let (first, end) = text.split_once("..").ok_or_else(bad)?;
    let (first, end) = quantity::count(first).zip(quantity::count(end)).ok_or_else(bad)?;
    if first < end { Ok(first..end) } else { Err(bad()) }
}

/// The consistency model of this name.
///
/// # Errors
/// When there is none. The text suggests a name, or lists all.
pub fn consistency_model(name: &str) -> Result<Model, String> {
    let names = Model::ALL.iter().map(|model| model.name());
    name.parse().map_err(|all| match nearest(name, names) {
        Some(near) => format!("did you mean {near:?}?"),
        None => all,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::Usage;

    #[test]
    fn longer_and_larger_clusters_may_have_more_events() {
        let events = |asked: Clusters| asked.plan(&Config::standard()).config.events_max;
        let usual = Clusters::default;
        assert_eq!(events(usual()), Config::standard().events_max);
        assert!(events(Clusters { operations: Some(360_000), ..usual() }) > 1_000_000_000);
        assert!(events(Clusters { time_limit: Some(ms(3_600_000)), ..usual() }) > 100_000_000);
        assert!(events(Clusters { nodes: Some(100), ..usual() }) > 10_000_000);
    }

    #[test]
    fn the_same_options_have_the_same_words() {
        const USAGE: Usage = Usage { name: "", about: "", operand: None, groups: &[OPTIONS] };
        let check = |typed: &str, expected: &str| {
            let typed: Vec<String> = typed.split_whitespace().map(String::from).collect();
            assert_eq!(Clusters::read(&USAGE.read(&typed).unwrap()).unwrap().words(), expected);
        };
        check("", "");
        check("--seeds 5..9 --threads 3", "");
        check("--faults partition,crash,crash --swarm", "--swarm --faults crash,partition");
        check("--faults none --nodes 3", "--nodes 3 --faults none");
        check(
            "--time-limit 2m --latency 0.5 --nodes 1k",
            "--nodes 1000 --time-limit 120 --latency 500us",
        );
        check("--faults kill,cut", "--faults crash,partition");
        check("--calm", "--faults none");
        check("--latency 5 --clients 2 --adversary", "--adversary --clients 2 --latency 5");
    }
}
