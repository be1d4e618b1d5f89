//! An exercise as data: the clusters that a node must survive, the limits there, and the proofs.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;
use splitbrain_core::workload::{Workload, read_request};
use splitbrain_explore::Bounds;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::Limit;
use splitbrain_sim::{Config, Duty, Variety};
use splitbrain_term::text::plural;

use super::Medal;

/// The workload of an exercise that is a function.
pub const FUNCTION: &str = "function";
/// The path of `Both`, as the compiler names it.
const BOTH: &str = "splitbrain_core::both::Both<";

/// The requirements of an exercise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exercise {
    /// Its name: `broadcast`.
    pub name: String,
    /// The workload that the node must serve.
    pub workload: String,
    /// The library's nodes that run beside the learner's, by the ends of their paths:
    /// `service::backend::Backend`. The first one is that of the outermost `Both`.
    pub given: Vec<String>,
    /// What the simulator tests beyond the workload.
    pub duties: Vec<Duty>,
    /// The clusters for the first two medals. A required limit decides the medal *correct*, and any
    /// other one *efficient*.
    pub clusters: Clusters,
    /// The proofs for the last medal; the node must pass all of them.
    pub proofs: Vec<Proof>,
}

/// Clusters that a node must survive, and the limits there.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clusters {
    /// The seeds: one for each cluster.
    pub seeds: Range<u64>,
    /// Their settings.
    pub config: Config,
    /// How they differ from one another.
    pub variety: Variety,
    /// The seeds take turns among them. Each has its own limits.
    pub deployments: Vec<Deployment>,
    /// The limits that belong to no deployment: on costs, on a function, and on ratios.
    pub limits: Vec<Limit>,
    /// For a limit on a ratio, by its name: the two limits of deployments whose values are divided.
    pub ratios: BTreeMap<String, [String; 2]>,
}

/// A proof that a node must pass.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    /// The node survives these clusters.
    Clusters(Box<Clusters>),
    /// The node survives every run of a small cluster.
    Runs(Runs),
}

/// Every run of a small cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Runs {
    /// The number of nodes.
    pub nodes: u16,
    /// The requests of each client, in order.
    pub clients: Vec<Vec<Ask>>,
    /// Whether each read is judged as if it belonged to the last phase: it must then contain
    /// everything that was acknowledged before it. This suits exercises in which one node has the
    /// data. It would be too strict where all nodes have copies that converge.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub last: bool,
    /// The events that may happen, and how often.
    pub bounds: Bounds,
    /// The number of states after which the node has passed, if no error was found until then.
    pub states: u64,
}

/// One request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ask {
    /// The node that gets the request.
    pub node: NodeId,
    /// The request in JSON, or as a text in the words of scenarios.
    pub request: serde_json::Value,
}

impl Exercise {
    /// The name of a medal in this exercise. The last medal is *proven* only if a proof goes
    /// through every run of a small cluster. Otherwise it is *tested*.
    pub fn name_of(&self, medal: Medal) -> &'static str {
        let is_explored = self.proofs.iter().any(|proof| matches!(proof, Proof::Runs(_)));
        match medal {
            Medal::Correct => "correct",
            Medal::Efficient => "efficient",
            Medal::Proven if is_explored => "proven",
            Medal::Proven => "tested",
        }
    }

    /// Whether the learner writes a function, and not a node.
    pub fn is_function(&self) -> bool {
        self.workload == FUNCTION
    }

    /// The clusters of the first medals, and then those of each proof that has some.
    pub fn all_clusters(&self) -> impl Iterator<Item = &Clusters> {
        let of_proofs = self.proofs.iter().filter_map(|proof| match proof {
            Proof::Clusters(clusters) => Some(&**clusters),
            Proof::Runs(_) => None,
        });
        [&self.clusters].into_iter().chain(of_proofs)
    }

    /// The same exercise with the seeds of all its clusters from `first` on.
    #[must_use]
    pub fn with_seeds_from(mut self, first: u64) -> Self {
        let shift = |clusters: &mut Clusters| clusters.seeds = first..first + clusters.count();
        shift(&mut self.clusters);
        for proof in &mut self.proofs {
            if let Proof::Clusters(clusters) = proof {
                shift(clusters);
            }
        }
        self
    }

    /// The type that `main` must name, if this is the learner's node: `Both<Backend, Gateway>`.
    pub fn cluster_of(&self, node: &str) -> String {
        let names = self.given.iter().filter_map(|path| path.rsplit("::").next());
        names.rfold(node.into(), |inner, given| format!("Both<{given}, {inner}>"))
    }

    /// Checks that the node with this [type name](std::any::type_name) has the given nodes.
    ///
    /// # Errors
    /// Says which type `main` must name.
    pub fn check_given(&self, type_name: &str) -> Result<(), String> {
        let mut rest = type_name;
        for given in &self.given {
            let is_it = |(first, _): &(&str, &str)| {
                let path = first.split('<').next().unwrap_or_default();
                // The folders above its module may change.
                let mut names = given.rsplit("::").take(2).zip(path.rsplit("::"));
                path.starts_with("splitbrain") && names.all(|(given, found)| given == found)
            };
            let Some((_, other)) = rest.strip_prefix(BOTH).and_then(split).filter(is_it) else {
                return Err(format!(
                    "your program does not use {given}, which this exercise provides. In main, \
                     use the type {} and import the provided node from the library",
                    self.cluster_of("YourNode")
                ));
            };
            rest = other;
        }
        Ok(())
    }
}

impl Clusters {
    /// Their number.
    pub const fn count(&self) -> u64 {
        self.seeds.end - self.seeds.start
    }

    /// All their limits: those on costs, those of each deployment, and then the others.
    pub fn all_limits(&self) -> impl Iterator<Item = &Limit> {
        let own = |is_cost| self.limits.iter().filter(move |limit| limit.is_cost() == is_cost);
        own(true).chain(self.deployments.iter().flat_map(|it| &it.limits)).chain(own(false))
    }

    /// Their numbers of nodes: `5 nodes` or `2 to 5 nodes`.
    pub fn sizes(&self) -> String {
        sizes(&self.config, self.variety)
    }
}

impl Ask {
    /// The node, and the request as one of this workload.
    ///
    /// # Errors
    /// When the workload has no such request.
    pub fn read<W: Workload>(&self) -> Result<(NodeId, W::Request), String> {
        match (serde_json::from_value(self.request.clone()), self.request.as_str()) {
            (Ok(request), _) => Ok((self.node, request)),
            (Err(_), Some(words)) => Ok((self.node, read_request::<W>(words)?)),
            (Err(why), None) => Err(format!("{} is not a valid request: {why}", self.request)),
        }
    }
}

fn sizes(config: &Config, variety: Variety) -> String {
    let (least, most) = (config.least_nodes(), config.nodes);
    let most_in_words = plural(u64::from(most), "node");
    if variety == Variety::Swarm && least < most {
        format!("{least} to {most_in_words}")
    } else {
        most_in_words
    }
}

/// The first of some generic arguments, and the text after it.
fn split(arguments: &str) -> Option<(&str, &str)> {
    let mut depth = 0_i32;
    let comma = arguments.find(|letter| {
        depth += i32::from("<([".contains(letter)) - i32::from(">)]".contains(letter));
        letter == ',' && depth == 0
    })?;
    Some((&arguments[..comma], arguments[comma + 1..].trim_start()))
}

#[cfg(test)]
impl Exercise {
    /// An exercise without limits and proofs.
    pub(crate) fn plain(name: &str, workload: &str, seeds: Range<u64>) -> Self {
        let (config, variety) = (Config::standard(), Variety::None);
        let (deployments, limits, ratios) = Default::default();
        let (given, duties, proofs) = Default::default();
        let clusters = Clusters { seeds, config, variety, deployments, limits, ratios };
        Self { name: name.into(), workload: workload.into(), given, duties, clusters, proofs }
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Both;

    use super::*;

    #[test]
    fn the_path_of_both_is_known() {
        assert!(std::any::type_name::<Both<u8, u8>>().starts_with(BOTH));
    }

    #[test]
    fn only_the_librarys_nodes_count_as_given() {
        let plain = Exercise::plain("x", "echo", 0..1);
        let exercise = Exercise { given: vec!["a::A".into(), "B".into()], ..plain.clone() };
        let check = |name: &str| exercise.check_given(&name.replace("Both<", BOTH));
        assert_eq!(check("Both<splitbrain::a::A<(x::X, u8)>, Both<splitbrain::B, x::N>>"), Ok(()));
        for name in [
            "x::N",
            "Both<splitbrain::a::A, x::N>",
            "Both<x::a::A, Both<splitbrain::B, x::N>>",
            "Both<x::Fast<splitbrain::a::A>, Both<splitbrain::B, x::N>>",
            "Both<splitbrain::a::AA, Both<splitbrain::B, x::N>>",
            "Both<x::Fast, Both<splitbrain::a::A, Both<splitbrain::B, x::N>>>",
            "x::Wrapper<Both<splitbrain::a::A, Both<splitbrain::B, x::N>>>",
        ] {
            assert!(check(name).unwrap_err().contains("Both<A, Both<B, YourNode>>"), "{name}");
        }
        assert_eq!(plain.check_given("x::N"), Ok(()));
    }
}
