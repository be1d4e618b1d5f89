//! The clusters and deployments that the options of `sim` and `compare` ask for.

use splitbrain_judges::show::visible::shown;
use splitbrain_lab::Plan;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, Variety};

use crate::clusters::Clusters;
use crate::error::{Result, bail};
use crate::options::Given;
use crate::program::Program;

/// The number of clusters for each load that the user asks for, and the number of users from which
/// one cluster is enough.
const SEEDS_PER_LOAD: u64 = 4;
const MANY_USERS: u64 = 100_000;

/// The options that do not work with a deployment, or with a load.
const NOT_DEPLOYED: [&str; 2] = ["swarm", "adversary"];
const NOT_UNDER_LOAD: [&str; 2] = ["clients", "operations"];

/// The clusters of the program in these deployments. Under a load, there are at least
/// `least_seeds`, unless the user or the node has chosen them.
pub(crate) fn plan(
    given: &Given,
    program: &Program,
    all: &[Deployment],
    least_seeds: u64,
) -> Result<Plan> {
    let (own, asked) = (program.subject()?, Clusters::read(given)?);
    let typed = |names: &[&'static str]| names.iter().copied().find(|it| given.has(it));
    let mut clusters = asked.or(&program.clusters);
    if let Some(option) = typed(&NOT_DEPLOYED).filter(|_| !all.is_empty()) {
        bail!("--{option} cannot be used with a deployment; --faults adds random faults");
    }
    if let Some(part) = all.iter().flat_map(|it| &it.parts).last() {
        let name = shown(&part.name, 40);
        if given.has("nodes") {
            bail!("the parts decide the number of nodes: use --set, such as --set {name}=3");
        }
    }
    if !is_under_load(all) {
        return Ok(clusters.plan(own.usual()));
    }
    if let Some(option) = typed(&NOT_UNDER_LOAD) {
        bail!("--{option} cannot be used under load, where users arrive at a --rate");
    }
    let mut usual = own.usual();
    if !is_under_load(own.deployments()) {
        // The node's usual clusters are many, and hostile. That would hide what the load does.
        let fault_plan = usual.fault_plan.filter(|_| given.has("faults"));
        usual = Config { fault_plan, ..usual.calm() };
        clusters.seeds.clone_from(&asked.seeds);
    }
    let few = if all.iter().any(|it| users(it) >= MANY_USERS) { 1 } else { SEEDS_PER_LOAD };
    clusters.seeds.get_or_insert(0..(few * all.len() as u64).max(least_seeds));
    clusters.variety.get_or_insert(Variety::None);
    Ok(clusters.plan(usual))
}

pub(crate) fn is_under_load(deployments: &[Deployment]) -> bool {
    deployments.iter().any(|deployment| deployment.load.is_some())
}

/// The average number of users in a cluster.
fn users(deployment: &Deployment) -> u64 {
    let phases = deployment.load.iter().flat_map(|load| &load.phases);
    phases.map(|it| it.ms.saturating_mul(it.rate.into()) / 1_000).fold(0, u64::saturating_add)
}
