//! The clusters and deployments that the options of `sim` and `compare` ask for.

use std::sync::atomic::AtomicBool;

use splitbrain_core::account::Account;
use splitbrain_core::remark::NOT_TESTED;
use splitbrain_search::{Asked, Need, Plan, account_ahead};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, Subject, Variety};
use splitbrain_term::text::{shown, wrapped};
use splitbrain_term::write_err;

use crate::clusters::Clusters;
use crate::columns::COLUMNS;
use crate::deploying::Deploying;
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

/// A comparison in deployments has so many times as many clusters if most of them have traits.
const WITH_TRAITS: u64 = 3;

/// The clusters that the options and the program choose. Whoever changes a deployment wants to
/// measure it, so it then gets no clusters with traits.
pub(crate) fn clusters(given: &Given, program: &Program) -> Result<Clusters> {
    let (asked, own) = (Clusters::read(given)?, program.clusters.clone());
    let is_changed = asked.is_special() || Deploying::read(given)?.is_given();
    Ok(asked.or(&if is_changed { own.without_traits() } else { own }))
}

/// The deployments that the options ask for, and what is known to have no effect in them.
pub(crate) fn deployments(given: &Given, program: &Program) -> Result<(Vec<Deployment>, Account)> {
    let (mut all, mut account) = Deploying::read(given)?.apply(program.subject()?.deployments())?;
    let has_limits = all.iter().any(|it| !it.limits.is_empty());
    if has_limits && given.has("faults") && clusters(given, program)?.has_traits() {
        all.iter_mut().for_each(|it| it.limits.clear());
        account.pass_over("the limits", "they do not apply with --faults");
    }
    Ok((all, account))
}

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
    let mut clusters = clusters(given, program)?;
    if let Some(option) = typed(&NOT_DEPLOYED).filter(|_| !all.is_empty()) {
        bail!("--{option} cannot be used with a deployment; use --faults to add random faults");
    }
    if let Some(part) = all.iter().flat_map(|it| &it.parts).last() {
        let name = shown(&part.name, 40);
        if given.has("nodes") {
            bail!(
                "--nodes cannot be used with this deployment; resize one of its parts instead, \
                 as in --set {name}=3"
            );
        }
    }
    if clusters.has_traits() && least_seeds > 0 {
        clusters.seeds.get_or_insert(0..clusters.count().max(least_seeds * WITH_TRAITS));
    }
    if !is_under_load(all) {
        return Ok(clusters.plan(&own.usual()));
    }
    if let Some(option) = typed(&NOT_UNDER_LOAD) {
        bail!("--{option} cannot be used in a load test; set the load with --rate");
    }
    let mut usual = own.usual();
    if !is_under_load(own.deployments()) {
        // The node's usual clusters are many, and hostile. That would hide what the load does.
        let fault_plan = usual.fault_plan.filter(|_| given.has("faults"));
        usual = Config { fault_plan, ..usual.calm() };
        clusters.seeds.clone_from(&asked.seeds);
    }
    let few = if all.iter().any(|it| users(it) >= MANY_USERS) { 1 } else { SEEDS_PER_LOAD };
    if !clusters.has_traits() {
        clusters.seeds.get_or_insert(0..(few * all.len() as u64).max(least_seeds));
    }
    clusters.variety.get_or_insert(Variety::None);
    Ok(clusters.plan(&usual))
}

/// What these options ask of a search. `account` has what is known to have no effect.
pub(crate) fn asked(given: &Given, mut account: Account) -> Asked {
    const NEEDS: [(&str, Need); 10] = [
        ("latency", Need::Messages),
        ("bandwidth", Need::Messages),
        ("regions", Need::Messages),
        ("tries", Need::Retries),
        ("backoff", Need::Retries),
        ("jitter", Need::Retries),
        ("keys", Need::Keys),
        ("skew", Need::Keys),
        ("adversary", Need::Faults),
        ("consistency-models", Need::Transactions),
    ];
    let has = |name: &str| !given.words(|it| it == name).is_empty();
    if has("seed") && has("seeds") {
        account.pass_over("--seeds", "--seed overrides it");
    }
    let needs = NEEDS.into_iter().filter(|(name, _)| has(name));
    let options = needs.map(|(name, need)| (format!("--{name}"), need)).collect();
    Asked { has_faults: has("faults"), options, account }
}

/// Finds out whether a search that keeps no account would test what was asked for, and says what it
/// would not. Returns `false` if its verdict could only be unknown.
pub(crate) fn is_worthwhile(
    subject: &dyn Subject,
    plan: &Plan,
    asked: &Asked,
    stop: &AtomicBool,
) -> Result<bool> {
    let Account { missing, idle, .. } = account_ahead(subject, plan, asked, stop)?;
    let head = (!missing.is_empty()).then(|| format!("? {}  inconclusive\n", subject.name()));
    let gap = |gap: &String| wrapped(&format!("{NOT_TESTED}: {gap}"), COLUMNS - 2, 3);
    let lines = missing.iter().chain(&idle).flat_map(gap).map(|line| format!("  {line}\n"));
    write_err(&head.into_iter().chain(lines).collect::<String>())?;
    Ok(missing.is_empty())
}

pub(crate) fn is_under_load(deployments: &[Deployment]) -> bool {
    deployments.iter().any(|deployment| deployment.load.is_some())
}

/// The average number of users in a cluster.
fn users(deployment: &Deployment) -> u64 {
    let phases = deployment.load.iter().flat_map(|load| &load.phases);
    phases.map(|it| it.ms.saturating_mul(it.rate.into()) / 1_000).fold(0, u64::saturating_add)
}
