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

pub(crate) mod assumptions;
pub(crate) mod config;
pub(crate) mod declared;
pub mod deployment;
pub(crate) mod faults;
pub(crate) mod latency;
pub(crate) mod links;
pub(crate) mod migration;
pub(crate) mod processes;
pub(crate) mod promises;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Fault, Injection, Key, NodeId, Target, Time};

use crate::recipe::deployment::Deployment;
use crate::{Config, Duty, Processes, Sent, Timed};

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
    pub(crate) const MILD: u64 = 26;
    pub(crate) const PARAMETERS: u64 = 27;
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
    pub(crate) format: String,
    pub(crate) version: u32,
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
    /// How programs in other languages are named and run. In files without this field, they support
    /// lockstep, and their nodes count from n1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processes: Option<Box<Processes>>,
    /// For [`Delivery::Connections`](crate::Delivery::Connections): whether a message of the first
    /// start arrives, and a node that restarts hears that its connections are broken. In files
    /// without this field, neither happens.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) connected_at_start: bool,
    /// The numbers that `cx.parameter` returns in this cluster. Files without this field have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, u64>,
    /// Whether it was drawn as a mild cluster, with few faults. This does not change the run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub mild: bool,
    /// The time after the last fault from which the service must be as good as without faults.
    /// Files without this field do not require it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) recovers_ms: Option<u64>,
    /// Whether the states must not have grown with the past requests in the end. Files without this
    /// field do not require it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) rests: bool,
}

/// After this number of operations, clients read less often, if [`Recipe::rare_reads`] is set.
pub(crate) const READ_OFTEN: u32 = 400;

pub(crate) const FORMAT: &str = "splitbrain-recipe";
pub(crate) const VERSION: u32 = 2;

impl Recipe {
    /// The maximum size of a recipe file. Recipes are small, so a larger file is something else.
    pub const BYTES_MAX: u64 = 64 << 20;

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
        let place = |error: &serde_json::Error| RecipeError::Syntax {
            line: error.line(),
            column: error.column(),
            why: error.to_string(),
        };
        let head: Head = serde_json::from_str(text).map_err(|error| place(&error))?;
        if head.format != FORMAT || head.version != VERSION {
            return Err(RecipeError::Version { format: head.format, version: head.version });
        }
        let mut recipe: Self = serde_json::from_str(text).map_err(|error| place(&error))?;
        let is_command = recipe.processes.is_some() || !recipe.arguments.is_empty();
        if !is_command {
            migration::migrate_node_name(&mut recipe.program, &recipe.workload);
        }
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
                "the recipe lists a message from {from} to {to}, but there are only {nodes} nodes"
            )));
        }
        for planned in self.operations.iter().chain(&self.health_check) {
            if planned.node.0 >= nodes {
                return Err(RecipeError::Config(format!(
                    "operation {} targets {}, but there are only {nodes} nodes",
                    planned.index, planned.node
                )));
            }
            if planned.client >= 10_000 {
                return Err(RecipeError::Config(format!(
                    "operation {} belongs to client {}, but the highest allowed client is 9999",
                    planned.index, planned.client
                )));
            }
        }
        let gone: BTreeSet<NodeId> = self.gone.iter().copied().collect();
        if let Some(node) = gone.iter().find(|node| node.0 >= nodes) {
            return Err(RecipeError::Config(format!(
                "{node} is set to never restart, but there are only {nodes} nodes"
            )));
        }
        if gone.len() * 2 >= usize::from(nodes) {
            return Err(RecipeError::Config(format!(
                "{} of {nodes} nodes are set to never restart, but only a minority may stay down",
                gone.len()
            )));
        }
        self.deployment.iter().try_for_each(|it| it.check(nodes)).map_err(RecipeError::Config)?;
        self.processes.iter().try_for_each(|it| it.check(nodes)).map_err(RecipeError::Config)?;
        faults::check(&self.faults, nodes).map_err(RecipeError::Config)
    }

    pub(crate) fn is_under_load(&self) -> bool {
        self.deployment.as_ref().is_some_and(|deployment| deployment.load.is_some())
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
                "unsupported format {format:?} version {version}: expected {FORMAT:?} version {VERSION}"
            ),
            Self::Huge => {
                write!(f, "the recipe exceeds the size limit of {} MiB", Recipe::BYTES_MAX >> 20)
            }
            Self::Config(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for RecipeError {}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
const fn is_zero(number: &u64) -> bool {
    *number == 0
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
}
