//! The recipe of a run: everything that determines the run. A recipe contains a seed, settings, the
//! operations of the clients, and the faults.
//!
//! PROBLEM     A failure that is found among ten thousand runs must be reproducible, today and on
//!             another machine. It must also be possible to make it smaller, piece by piece.
//! IDEA        The seed determines a [`Recipe`]: a plain list of operations and faults. The run is
//!             a function of the recipe, so removing parts of the recipe shrinks the run.
//! RULES       The random values of the run itself (latencies, losses, timers, choices) come from
//!             streams with a key for each link and node. So if one operation or fault is removed,
//!             the random values of the others stay the same.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::Topology;
use splitbrain_core::{
    Fault, FaultKind, Injection, Key, NodeId, ProcessId, Ratio, SharedSort, Stamp, Target, Time, ms,
};

use crate::deployment::Deployment;
use crate::{Ask, Duty, FaultPlan, Latency, Links, Sent, Timed, nemesis};

/// The streams of a run's random values.
pub(crate) mod stream {
    pub(crate) const OPERATIONS: u64 = 1;
    pub(crate) const SCHEDULE: u64 = 2;
    pub(crate) const NEMESIS: u64 = 3;
    pub(crate) const NETWORK: u64 = 4;
    pub(crate) const CHOICES: u64 = 5;
    pub(crate) const TIMERS: u64 = 6;
    pub(crate) const SYNCS: u64 = 7;
    pub(crate) const CLOCKS: u64 = 8;
    pub(crate) const SWARM: u64 = 9;
    pub(crate) const TEMPER: u64 = 10;
    pub(crate) const LUCK: u64 = 11;
    pub(crate) const SHRINKING: u64 = 12;
    pub(crate) const RARE_READS: u64 = 13;
    pub(crate) const SIZE: u64 = 14;
    pub(crate) const ADVERSARY: u64 = 15;
    pub(crate) const TRAITS: u64 = 16;
    pub(crate) const PAIRS: u64 = 17;
    pub(crate) const TWO_VALUES: u64 = 19;
    pub(crate) const USERS: u64 = 23;
    pub(crate) const INCIDENTS: u64 = 24;
    pub(crate) const SYSTEM: u64 = 25;
}

/// The settings of a world: its size, its duration, its network and its faults.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The number of servers. In the settings of a campaign, it may be [`Config::ANY_SIZE`].
    pub nodes: u16,
    /// The number of clients. Client `i` sends its requests to node `i mod nodes`.
    pub clients: u16,
    /// The number of planned operations, spread over `duration`.
    pub operations: u32,
    /// The number of operations in a burst. There is a pause after each burst. With 1, the
    /// operations are spread evenly.
    pub burst: u32,
    /// The time in which clients send operations and faults occur.
    #[serde(rename = "duration_ns", with = "nanos")]
    pub duration: Duration,
    /// How long the cluster may settle between the end of all faults and the last phase.
    #[serde(rename = "settle_ns", with = "nanos")]
    pub settle: Duration,
    /// How long the last phase may take, retries included.
    #[serde(rename = "grace_ns", with = "nanos")]
    pub grace: Duration,
    /// How long a client waits for an answer.
    #[serde(rename = "timeout_ns", with = "nanos")]
    pub timeout: Duration,
    /// The network.
    pub links: Links,
    /// How long a sync takes.
    pub sync: Latency,
    /// The maximum offset of a wall clock at the start, in either direction.
    #[serde(rename = "clock_offset_ns", with = "nanos")]
    pub clock_offset: Duration,
    /// The maximum error of a clock's rate, in parts per million.
    pub clock_drift: u32,
    /// The neighbours of each node, for workloads with a topology.
    pub topology: Topology,
    /// The kinds of faults that may occur.
    pub faults: BTreeSet<FaultKind>,
    /// The average time from one fault to the next.
    #[serde(rename = "fault_interval_ns", with = "nanos")]
    pub fault_interval: Duration,
    /// The node that about half of the faults affect, if there is one. Such faults show how the
    /// cluster works without a node that it depends on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aim: Option<NodeId>,
    /// Whether the power fails once or twice in the run: all nodes crash, and lose all writes that
    /// they have not synced. A node that syncs before it answers survives this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power_failures: bool,
    /// A plan for all faults, in place of faults that are drawn one by one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault_plan: Option<FaultPlan>,
    /// The maximum number of events. A run with more events counts as one that never ends.
    pub events_max: u64,
    /// The names of the consistency models that the judge checks. If the list is empty, the judge
    /// checks the models that the program promises, or else the guarantees of the workload.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub consistency_models: Vec<String>,
}

impl Config {
    /// Five nodes with three clients each, on a local network that loses and duplicates a few
    /// messages. There are 150 operations in five seconds, and all kinds of faults except disk
    /// faults.
    pub fn standard() -> Self {
        Self {
            nodes: 5,
            clients: 15,
            operations: 150,
            burst: 1,
            duration: ms(5_000),
            settle: ms(5_000),
            grace: ms(15_000),
            timeout: ms(1_000),
            links: Links {
                loss: Ratio(1, 50),
                duplicate: Ratio(1, 50),
                ..Links::perfect(Latency::Uniform { low: 1_000_000, high: 10_000_000 })
            },
            sync: Latency::Uniform { low: 100_000, high: 2_000_000 },
            clock_offset: ms(100),
            clock_drift: 100,
            topology: Topology::Grid,
            faults: [
                FaultKind::Partition,
                FaultKind::Link,
                FaultKind::Crash,
                FaultKind::Pause,
                FaultKind::Slow,
                FaultKind::Clock,
            ]
            .into(),
            fault_interval: ms(1_000),
            aim: None,
            power_failures: false,
            fault_plan: None,
            events_max: 1_000_000,
            consistency_models: Vec::new(),
        }
    }

    /// The same settings, but without faults, lost messages, duplicates and clock errors.
    #[must_use]
    pub fn calm(self) -> Self {
        Self {
            links: Links { loss: Ratio::NEVER, duplicate: Ratio::NEVER, burst: None, ..self.links },
            clock_offset: Duration::ZERO,
            clock_drift: 0,
            faults: BTreeSet::new(),
            power_failures: false,
            fault_plan: None,
            ..self
        }
    }

    /// A placeholder for the number of nodes: [`Variety::settings`] draws the number for each
    /// world.
    pub const ANY_SIZE: u16 = 0;

    /// Draws the size of the cluster in the world `seed`, if it may have [any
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

    /// The smallest number of nodes that [`Config::swarm`] draws.
    pub fn least_nodes(&self) -> u16 {
        // A cluster needs at least four nodes to survive one lying node.
        let least = if self.has_few_liars() { 4 } else { 2 };
        least.min(self.nodes)
    }

    /// Whether the plan of faults promises that fewer than a third of the nodes lie.
    pub(crate) const fn has_few_liars(&self) -> bool {
        matches!(
            self.fault_plan,
            Some(
                FaultPlan::SameLiars
                    | FaultPlan::LongLies
                    | FaultPlan::HiddenDecision
                    | FaultPlan::TwoValues
            )
        )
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

    /// Checks these settings.
    ///
    /// # Errors
    /// Names the setting that is wrong, and its allowed values.
    pub fn check(&self) -> Result<(), RecipeError> {
        let bad = |why: String| Err(RecipeError::Config(why));
        if !(1..=1_000).contains(&self.nodes) {
            return bad(format!("nodes is {}, and must be 1 to 1000", self.nodes));
        }
        if self.clients > 10_000 {
            return bad(format!("clients is {}, and must be at most 10000", self.clients));
        }
        if self.operations > 1_000_000 {
            return bad(format!("operations is {}, and must be at most 1000000", self.operations));
        }
        for (name, span) in [
            ("duration", self.duration),
            ("settle", self.settle),
            ("grace", self.grace),
            ("timeout", self.timeout),
            ("fault interval", self.fault_interval),
            ("clock offset", self.clock_offset),
        ] {
            if span > Duration::from_secs(30 * 24 * 3_600) {
                return bad(format!("{name} is {span:?}, and must be at most 30 days"));
            }
        }
        let zero = |ratio: Ratio| ratio.1 == 0;
        let burst = self.links.burst.map_or(Ratio::NEVER, |burst| burst.begins);
        if zero(self.links.loss) || zero(self.links.duplicate) || zero(burst) {
            return bad("a probability has a zero denominator".into());
        }
        if self.clock_drift > 500_000 {
            return bad(format!(
                "clock drift is {} ppm, and must be at most 500000",
                self.clock_drift
            ));
        }
        let named = self.links.lost.iter().chain(&self.links.doubled);
        if let Some(sent) = named.clone().find(|sent| sent.from.max(sent.to).0 >= self.nodes) {
            let (Sent { from, to, .. }, nodes) = (sent, self.nodes);
            return bad(format!(
                "a message from {from} to {to} is named, but there are only {nodes} nodes"
            ));
        }
        let wide = |row: &Vec<u64>| row.len() < usize::from(self.nodes);
        if let Some(base) = &self.links.base
            && (base.len() < usize::from(self.nodes) || base.iter().any(wide))
        {
            return bad(format!("the latency matrix has no {0} rows of {0} numbers", self.nodes));
        }
        let burst = self.links.burst.map(|burst| burst.length);
        for latency in [Some(self.links.latency), Some(self.sync), burst].into_iter().flatten() {
            latency.check().map_err(RecipeError::Config)?;
        }
        Ok(())
    }
}

/// How the worlds of a campaign differ from one another, apart from their operations and faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Variety {
    /// All worlds have the given settings.
    None,
    /// The worlds differ in temper: [`Config::tempered`].
    Temper,
    /// The worlds differ in temper, and every parameter is drawn: [`Config::swarm`].
    Swarm,
    /// The worlds differ in temper, and an adversary adds faults at the moments that matter:
    /// [`provoked`](crate::provoked).
    Adversary,
    /// Each world has its own combination of traits, such as late messages and a long outage:
    /// [`draw_world`](crate::draw_world).
    Mixed,
}

impl Variety {
    /// The settings of the world `seed`.
    pub fn settings(self, config: Config, seed: u64) -> Config {
        let config = config.sized(seed);
        match self {
            Self::None => config,
            Self::Temper | Self::Adversary | Self::Mixed => config.tempered(seed),
            Self::Swarm => config.tempered(seed).swarm(seed),
        }
    }
}

/// An operation that a client will send.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Planned {
    /// The earliest time of the operation. It also waits until the client's earlier operations have
    /// ended.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// The number of the client.
    pub client: u16,
    /// The node that gets the request.
    pub node: NodeId,
    /// The number of the operation. The workload generates the request from it and the seed.
    pub index: u32,
    /// Whether the operation belongs to the last phase. The client sends it after all faults have
    /// ended, and repeats it until it is answered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub last: bool,
    /// The request itself, if the recipe spells it out. Otherwise the workload generates it from
    /// the number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<serde_json::Value>,
}

impl Planned {
    /// The number of the operation that is the first order of an operator.
    pub(crate) const FIRST_ORDER: u32 = 4_000_000_000;
}

/// The complete description of a run.
///
/// ```
/// # use splitbrain_sim::{Config, Recipe};
/// let recipe = Recipe::draw("abd", "lin-kv", Config::standard(), 42);
/// let file = recipe.to_json();
/// assert_eq!(Recipe::from_json(&file), Ok(recipe));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recipe {
    format: String,
    version: u32,
    /// The tested program: the name of a built-in node, or an executable.
    pub program: String,
    /// The arguments of the executable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// The name of the workload.
    pub workload: String,
    /// Whether the clients use earlier answers in later requests: for example, the clients of
    /// `kafka` continue to read where they stopped. If a file of format version 2 lacks this field,
    /// its clients ignore earlier answers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub learning: bool,
    /// Whether clients read a set less often when it has grown large. If a file of format version 2
    /// lacks this field, its clients read large sets as often as small ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rare_reads: bool,
    /// The seed of all random values.
    pub seed: u64,
    /// A second seed for latencies, losses and choices, with the same operations and faults. It is
    /// 0 in every recipe that is drawn from a seed; shrinking tries other numbers.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub luck: u64,
    /// The settings.
    pub config: Config,
    /// The faults.
    pub faults: Vec<Injection>,
    /// The operations of the clients.
    pub operations: Vec<Planned>,
    /// The nodes that crash when all other faults end, and never restart: a minority. From then on,
    /// clients ask the other nodes. Files without this field have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gone: Vec<NodeId>,
    /// The operations of the health check, at the very end. By then all faults have ended, no
    /// client waits for an answer, and the network loses nothing. All of these operations must be
    /// answered, and so must all earlier requests to nodes that were up. The list is empty in
    /// exercises, and for files without this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub health_check: Vec<Planned>,
    /// Whether the leader must stay the same during the health check. Files without this field do
    /// not require it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub steady_leader: bool,
    /// Whether the requests of the health check follow one another with pauses, while the network
    /// duplicates messages. Then no two requests overlap, so none may be refused because of a
    /// conflict. In files without this field, the clients ask at the same time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub one_at_a_time: bool,
    /// Whether clients send ordinary operations after all faults have ended, too. The cluster must
    /// soon answer them. In files without this field, the clients wait for the last phase.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_asking: bool,
    /// Whether the clients write values in random order. In files without this field, the values
    /// grow from one operation to the next.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub scattered_values: bool,
    /// Whether a slow sync returns to its usual speed when the fault that slows it down ends. In
    /// files without this field, the whole sync is slow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub slow_syncs_recover: bool,
    /// Messages that arrive for certain, and before all messages that are on their way. The list is
    /// empty, unless somebody has changed a run: see [`Choice`](crate::Choice).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub at_once: Vec<Sent>,
    /// Messages that arrive for certain, and take a given time. The list is empty, unless somebody
    /// has changed a run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub timed: Vec<Timed>,
    /// What an exercise demands beyond the workload. Files without this field demand nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) duties: Vec<Duty>,
    /// The parts of the cluster, its machines, its load and its limits. Its incidents are among the
    /// faults, and its orders among the operations. Files without this field have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployment: Option<Box<Deployment>>,
}

/// After this number of operations, clients read less often, if [`Recipe::rare_reads`] is set.
pub(crate) const READ_OFTEN: u32 = 400;

const FORMAT: &str = "splitbrain-recipe";
const VERSION: u32 = 2;

impl Recipe {
    /// The maximum size of a recipe file. Recipes are small, so a larger file is something else.
    pub const BYTES_MAX: u64 = 64 << 20;

    /// Draws the operations and the faults of the world `seed`.
    pub fn draw(program: &str, workload: &str, config: Config, seed: u64) -> Self {
        let key = Key::new(seed);
        let operations = plan(&config, key);
        let faults = nemesis::schedule(&config, &operations, key.derive(stream::NEMESIS));
        Self {
            format: FORMAT.into(),
            version: VERSION,
            program: program.into(),
            arguments: Vec::new(),
            workload: workload.into(),
            learning: false,
            rare_reads: config.operations > READ_OFTEN,
            seed,
            luck: 0,
            gone: Vec::new(),
            health_check: Vec::new(),
            steady_leader: false,
            one_at_a_time: false,
            keeps_asking: false,
            scattered_values: false,
            slow_syncs_recover: true,
            at_once: Vec::new(),
            timed: Vec::new(),
            duties: Vec::new(),
            deployment: None,
            config,
            faults,
            operations,
        }
    }

    /// Returns the same recipe with a health check at its end, unless it already has one or
    /// has a deployment.
    #[must_use]
    pub fn with_health_check(self) -> Self {
        if !self.health_check.is_empty() || self.deployment.is_some() {
            return self;
        }
        Self { health_check: health_check(&self.config, 2, Duration::ZERO), ..self }
    }

    /// Returns the same recipe with a longer health check: each client sends one request after
    /// another, for about a second. So the cluster is always busy.
    #[must_use]
    pub(crate) fn with_busy_health_check(self) -> Self {
        /// The number of requests of each client, and the shortest time between two of them.
        const REQUESTS: u16 = 40;
        const INTERVAL: Duration = ms(10);
        let clients = self.config.clients.min(self.config.nodes);
        let config = Config { clients, ..self.config.clone() };
        let mut health_check = health_check(&config, REQUESTS, INTERVAL);
        // The numbers before `first` are taken, by the ordinary operations and the last phase. The
        // last phase has one operation for each client, or for each node if there are more nodes.
        let first = self.config.operations + u32::from(self.config.clients.max(self.config.nodes));
        (first..).zip(&mut health_check).for_each(|(index, planned)| planned.index = index);
        Self { health_check, ..self }
    }

    /// Whether a third of the nodes or more lie, although the plan of faults promises fewer. A
    /// correct program may fail in such a run.
    pub fn has_too_many_liars(&self) -> bool {
        let liars = self.faults.iter().filter_map(|injection| match injection.fault {
            Fault::Lie { target: Target::Node(node), .. } => Some(node),
            _ => None,
        });
        let liars: BTreeSet<NodeId> = liars.collect();
        self.config.has_few_liars() && liars.len() * 3 >= usize::from(self.config.nodes)
    }

    /// Returns the same recipe with every request spelled out, so that people can read and change
    /// it.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    pub fn spelled_out(&self, subject: &dyn crate::Subject) -> Result<Self, RecipeError> {
        let cluster = subject.cluster(self)?;
        let mut recipe = self.clone();
        for planned in &mut recipe.operations {
            planned.request = cluster.operations().spell_out(planned);
        }
        Ok(recipe)
    }

    /// The next requests that the workload would generate, each with its number and a description.
    /// [`Choice::Ask`](crate::Choice::Ask) adds one of them to a run.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    pub fn next_requests(
        &self,
        subject: &dyn crate::Subject,
        count: u32,
    ) -> Result<Vec<(u32, String)>, RecipeError> {
        let mut cluster = subject.cluster(self)?;
        let planned = self.operations.iter().chain(&self.health_check);
        let first = planned.map(|planned| planned.index.saturating_add(1)).max().unwrap_or(0);
        let mut requests = Vec::new();
        for index in first..first.saturating_add(count) {
            let node = NodeId(0);
            let planned =
                Planned { at: Time::ZERO, client: 0, node, index, last: false, request: None };
            let stamp = Stamp { order: index, at: Time::ZERO };
            let operations = cluster.operations_mut();
            let asked = operations.invoke(Ask::Planned(&planned), node, ProcessId(0), stamp);
            requests.extend(asked.map(|asked| (index, operations.describe(asked).request)));
        }
        Ok(requests)
    }

    // Code that reads and writes JSON takes long to compile, and this crate is optimised. `inline`
    // moves this code into the crates that call it.

    /// The recipe as a file.
    #[inline]
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).unwrap_or_default();
        text.push('\n');
        text
    }

    /// Reads a recipe file.
    ///
    /// # Errors
    /// Names the place of the error in the file, and the reason.
    #[inline]
    pub fn from_json(text: &str) -> Result<Self, RecipeError> {
        #[derive(Deserialize)]
        struct Head {
            format: String,
            version: u32,
        }
        if text.len() as u64 > Self::BYTES_MAX {
            return Err(RecipeError::Huge);
        }
        let text = text.trim_start_matches('\u{feff}');
        let place = |error: &serde_json::Error| RecipeError::Syntax {
            line: error.line(),
            column: error.column(),
            why: error.to_string(),
        };
        let head: Head = serde_json::from_str(text).map_err(|error| place(&error))?;
        if head.format != FORMAT || head.version != VERSION {
            return Err(RecipeError::Version { format: head.format, version: head.version });
        }
        let recipe: Self = serde_json::from_str(text).map_err(|error| place(&error))?;
        recipe.check()?;
        Ok(recipe)
    }

    /// Checks the numbers of the recipe, because a file can contain any.
    ///
    /// # Errors
    /// Names the wrong number.
    pub fn check(&self) -> Result<(), RecipeError> {
        self.config.check()?;
        let nodes = self.config.nodes;
        let named = self.at_once.iter().chain(self.timed.iter().map(|timed| &timed.message));
        if let Some(Sent { from, to, .. }) =
            named.into_iter().find(|sent| sent.from.max(sent.to).0 >= nodes)
        {
            return Err(RecipeError::Config(format!(
                "a message from {from} to {to} is named, but there are only {nodes} nodes"
            )));
        }
        for planned in self.operations.iter().chain(&self.health_check) {
            if planned.node.0 >= nodes {
                return Err(RecipeError::Config(format!(
                    "operation {} asks {}, but there are only {nodes} nodes",
                    planned.index, planned.node
                )));
            }
            if planned.client >= 10_000 {
                return Err(RecipeError::Config(format!(
                    "operation {} is client {}'s, and clients go up to 9999",
                    planned.index, planned.client
                )));
            }
        }
        let gone: BTreeSet<NodeId> = self.gone.iter().copied().collect();
        if let Some(node) = gone.iter().find(|node| node.0 >= nodes) {
            return Err(RecipeError::Config(format!(
                "{node} never restarts, but there are only {nodes} nodes"
            )));
        }
        if gone.len() * 2 >= usize::from(nodes) {
            return Err(RecipeError::Config(format!(
                "{} of {nodes} nodes never restart, and must be a minority",
                gone.len()
            )));
        }
        self.deployment.iter().try_for_each(|it| it.check(nodes)).map_err(RecipeError::Config)?;
        nemesis::check(&self.faults, nodes).map_err(RecipeError::Config)
    }

    /// The key of all random values except those of the operations.
    pub const fn key(&self) -> Key {
        let key = Key::new(self.seed);
        if self.luck == 0 { key } else { key.derive(stream::LUCK).derive(self.luck) }
    }

    /// The beginning of the last phase. All faults have ended and the cluster has had time to
    /// settle.
    pub fn last_at(&self) -> Time {
        Time::ZERO + self.config.duration + self.config.settle
    }
}

/// A recipe that cannot be run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecipeError {
    /// The file is not JSON, or is not a recipe.
    Syntax {
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// The error.
        why: String,
    },
    /// The file has another format or version.
    Version {
        /// The format that the file names.
        format: String,
        /// The version that the file names.
        version: u32,
    },
    /// The file is too large to be a recipe.
    Huge,
    /// A number is out of range, or refers to a node that does not exist.
    Config(String),
}

impl fmt::Display for RecipeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Syntax { why, .. } => write!(f, "not a recipe: {why}"),
            Self::Version { format, version } => write!(
                f,
                "this is {format:?} version {version}; only {FORMAT:?} version {VERSION} is understood"
            ),
            Self::Huge => {
                write!(
                    f,
                    "a recipe has at most {} MiB, and this is larger",
                    Recipe::BYTES_MAX >> 20
                )
            }
            Self::Config(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for RecipeError {}

/// Spreads the operations over the clients and the duration. Each client has its own random times.
fn plan(config: &Config, key: Key) -> Vec<Planned> {
    let clients = config.clients.max(1);
    let schedule = key.derive(stream::SCHEDULE);
    let duration = u64::try_from(config.duration.as_nanos()).unwrap_or(u64::MAX);
    let node = |client: u16| NodeId(client % config.nodes);
    let mut planned: Vec<Planned> = (0..config.operations)
        .map(|index| {
            let mut rng = schedule.derive(u64::from(index)).rng();
            let client = u16::try_from(rng.below(u64::from(clients))).unwrap_or(0);
            // The bursts are spread evenly. Within a burst, the times are random.
            let burst = config.burst.max(1);
            let step = duration / u64::from(config.operations);
            let length = step * u64::from(burst);
            let takes = if burst == 1 { length } else { length / 10 };
            let at = length * u64::from(index / burst) + rng.between(0, takes);
            Planned {
                at: Time::from_nanos(at),
                client,
                node: node(client),
                index,
                last: false,
                request: None,
            }
        })
        .collect();
    planned.shared_sort_by_key(|planned| (planned.at, planned.index));
    let last_at = Time::ZERO + config.duration + config.settle;
    // One request at each node in the last phase, even if there are fewer clients than nodes.
    planned.extend((0..clients.max(config.nodes)).map(|client| Planned {
        at: last_at,
        client,
        node: node(client),
        index: config.operations + u32::from(client),
        last: true,
        request: None,
    }));
    planned
}

/// Plans this number of ordinary operations for each client, with at least one client for each
/// node. `interval` is the shortest time between two operations of a client.
fn health_check(config: &Config, each: u16, interval: Duration) -> Vec<Planned> {
    /// More clients would find nothing more.
    const CLIENTS_MAX: u16 = 32;
    let clients = config.clients.max(config.nodes);
    let first = config.operations + u32::from(clients);
    let at = Time::ZERO + config.duration + config.settle;
    let asked = if config.operations == 0 { 0 } else { clients.min(CLIENTS_MAX) };
    let planned = |number: u16| {
        let (client, index) = (number % asked, first + u32::from(number));
        let node = NodeId(client % config.nodes);
        let at = at + interval * u32::from(number / asked);
        Planned { at, client, node, index, last: false, request: None }
    };
    (0..each * asked).map(planned).collect()
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
const fn is_zero(number: &u64) -> bool {
    *number == 0
}

mod nanos {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(span: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        u64::deserialize(from).map(Duration::from_nanos)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A recipe file without the field `learning` has clients that do not use earlier answers.
    #[test]
    fn clients_without_the_field_do_not_learn() {
        let old = Recipe::draw("./kafka.py", "kafka", Config::standard(), 7);
        assert!(!old.to_json().contains("learning"));
        assert!(!Recipe::from_json(&old.to_json()).unwrap().learning);
        let new = Recipe { learning: true, ..old };
        assert_eq!(Recipe::from_json(&new.to_json()), Ok(new));
    }

    #[test]
    fn only_long_runs_read_rarely() {
        let long = Config { operations: 10_000, ..Config::standard() };
        let long = Recipe::draw("g-set", "g-set", long, 7);
        assert!(long.rare_reads && Recipe::from_json(&long.to_json()).unwrap().rare_reads);
        let short = Recipe::draw("g-set", "g-set", Config::standard(), 7);
        assert!(!short.rare_reads && !short.to_json().contains("rare_reads"));
    }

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

    #[test]
    fn errors_in_a_file_are_reported() {
        let good = Recipe::draw("abd", "lin-kv", Config::standard(), 1).to_json();
        let error = |text: &str| Recipe::from_json(text).unwrap_err().to_string();
        assert!(error(&good[..good.len() / 2]).contains("at line"));
        assert!(error("\u{0}\u{1}").contains("line 1"));
        assert!(error(&good.replace("\"version\": 2", "\"version\": 3")).contains("version 3"));
        assert!(error(&good.replace("\"nodes\": 5", "\"nodes\": 2")).contains("only 2 nodes"));
        assert!(error(&good.replace("\"seed\"", "\"sead\"")).contains("sead"));
        assert!(error(&good.replace("\"nodes\": 5", "\"nodes\": 0")).contains("1 to 1000"));
        let deep = "[".repeat(100_000);
        assert!(Recipe::from_json(&deep).is_err());
    }

    #[test]
    fn every_node_is_asked_at_the_end() {
        let config = Config { clients: 2, nodes: 5, ..Config::standard() };
        let recipe = Recipe::draw("x", "echo", config, 3);
        let asked: BTreeSet<_> =
            recipe.operations.iter().filter(|op| op.last).map(|op| op.node).collect();
        assert_eq!(asked.len(), 5);
    }
}
