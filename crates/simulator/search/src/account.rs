//! The account of a search: whether its faults, incidents, limits and options took effect in any
//! cluster.
//!
//! READ NEXT   splitbrain-core's account.rs; splitbrain-sim's run/world/observed.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::account::{Account, Errors};
use splitbrain_core::{DiskLoss, Fault, FaultKind, Finding, Injection, ms, remark};
use splitbrain_sim::deployment::{Deployment, Incident, Trouble};
use splitbrain_sim::measures::{Limit, Measure, Meter};
use splitbrain_sim::{Config, GROWS, Kinds, Observed, Recipe, Run, Subject, faults_of_incidents};
use splitbrain_term::text::{plural, shown, span};

/// What the user has asked of a search, beyond its plan and its deployments.
#[derive(Clone, Default, Debug)]
pub struct Asked {
    /// Whether the kinds of faults are the user's choice for this search. Kinds that a node
    /// declares are for clusters of all sizes, so they need not fit these.
    pub has_faults: bool,
    /// Options, each with what it needs to have an effect.
    pub options: Vec<(String, Need)>,
    /// What is known before the search.
    pub account: Account,
}

/// What must happen for an option to have an effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Need {
    /// A node sends a message to another one.
    Messages,
    /// A user tries again.
    Retries,
    /// The workload lets a load choose its keys.
    Keys,
    /// Any fault takes effect.
    Faults,
    /// The requests are transactions.
    Transactions,
}

/// What has happened in the clusters so far.
#[derive(Clone, Default, Debug)]
pub(crate) struct Effects {
    clusters: u64,
    nodes_max: u16,
    /// For each kind of fault that has begun, whether it took effect.
    faults: BTreeMap<FaultKind, bool>,
    met: BTreeSet<Need>,
    errors: Errors,
    kinds: Kinds,
    /// The first broken rule that the program has not asked for, with its seed.
    breach: Option<(u64, Finding)>,
    /// What has happened in each deployment, by its position.
    deployments: BTreeMap<usize, Deployed>,
}

#[derive(Clone, Default, Debug)]
struct Deployed {
    /// The longest run, and the largest cluster.
    lasts_ms: u64,
    nodes: u16,
    /// For each incident that has begun, whether it took effect.
    incidents: BTreeMap<usize, bool>,
    counters: BTreeSet<Meter>,
    gauges: BTreeSet<Meter>,
}

impl Effects {
    /// What has happened in one cluster.
    pub(crate) fn of(subject: &dyn Subject, recipe: &Recipe, run: &mut Run) -> Self {
        let observed = std::mem::take(&mut run.observed);
        let Observed { hits, errors, mut counters, gauges, has_keys, has_transactions, .. } =
            observed;
        let mut effects =
            Self { clusters: 1, nodes_max: recipe.config.nodes, errors, ..Self::default() };
        effects.kinds = observed.kinds;
        effects.breach = observed.breach.map(|finding| (recipe.seed, finding));
        let tally = run.measures.as_ref().map(|measures| measures.tally(None)).unwrap_or_default();
        let has_work = tally.counts.keys().any(|(name, _)| name == "busy-us");
        // A slow machine only makes its work longer.
        let is_idle = |it: &Fault| matches!(it, Fault::Slow { handler, .. } if handler.is_zero());
        let hits = recipe.faults.iter().zip(hits);
        let hits: Vec<_> =
            hits.map(|(it, hit)| (it, hit && (has_work || !is_idle(&it.fault)))).collect();
        for (Injection { fault, .. }, hit) in &hits {
            let is_churn = matches!(fault, Fault::Crash { disk: DiskLoss::Wipe, .. });
            for kind in [fault.kind()].into_iter().chain(is_churn.then_some(FaultKind::Churn)) {
                *effects.faults.entry(kind).or_default() |= hit;
            }
        }
        let met = [
            (Need::Messages, run.metrics.messages > 0),
            (Need::Retries, tally.tries > tally.users),
            (Need::Keys, has_keys),
            (Need::Transactions, has_transactions),
            (Need::Faults, hits.iter().any(|(_, hit)| *hit)),
        ];
        effects.met.extend(met.into_iter().filter(|(_, is_met)| *is_met).map(|(need, _)| need));
        let all = subject.deployments();
        let turn = recipe.seed.checked_rem(all.len() as u64).and_then(|it| it.try_into().ok());
        // A cluster with traits may have the next deployment in place of a calm one.
        let is_own = |turn: &usize| recipe.deployment.iter().all(|it| it.calm == all[*turn].calm);
        if let Some(turn) = turn.filter(is_own) {
            let took_effect = |fault: &Injection| hits.contains(&(fault, true));
            let incidents = faults_of_incidents(&all[turn], recipe).into_iter().enumerate();
            let incidents = incidents.filter(|(_, faults)| !faults.is_empty());
            counters.extend(tally.counts.into_keys());
            let deployed = Deployed {
                lasts_ms: u64::try_from(recipe.config.duration.as_millis()).unwrap_or(u64::MAX),
                nodes: recipe.config.nodes,
                incidents: incidents.map(|(at, all)| (at, all.iter().any(took_effect))).collect(),
                counters,
                gauges,
            };
            effects.deployments.insert(turn, deployed);
        }
        effects
    }

    /// Adds further clusters.
    pub(crate) fn add(&mut self, other: Self) {
        self.clusters += other.clusters;
        self.nodes_max = self.nodes_max.max(other.nodes_max);
        other
            .faults
            .into_iter()
            .for_each(|(kind, hit)| *self.faults.entry(kind).or_default() |= hit);
        self.met.extend(other.met);
        self.errors.add(&other.errors);
        self.kinds.add(other.kinds);
        self.breach = self.breach.take().or(other.breach);
        for (turn, theirs) in other.deployments {
            let mine = self.deployments.entry(turn).or_default();
            mine.lasts_ms = mine.lasts_ms.max(theirs.lasts_ms);
            mine.nodes = mine.nodes.max(theirs.nodes);
            for (incident, hit) in theirs.incidents {
                *mine.incidents.entry(incident).or_default() |= hit;
            }
            mine.counters.extend(theirs.counters);
            mine.gauges.extend(theirs.gauges);
        }
    }

    /// The errors that the clients got.
    pub(crate) const fn errors(&self) -> &Errors {
        &self.errors
    }

    /// What a pass of this program should say besides its account.
    pub(crate) fn notes(&self, subject: &dyn Subject) -> Vec<(String, String)> {
        let Some(declared) = subject.declared() else { return Vec::new() };
        let mut notes = Vec::new();
        if let Some((seed, Finding { id, sentence, .. })) = &self.breach {
            let method = if id == GROWS { "keeps" } else { "recovers" };
            notes.push((remark::NOTE.into(), format!("with seed {seed}, {sentence}")));
            let how = format!("use Test::{method} to turn this warning into a {id} failure");
            notes.push((remark::NOTE.into(), how));
        }
        for (key, names) in [
            (remark::NEVER_EXPIRED, self.kinds.never_expired()),
            (remark::NEVER_SENT, self.kinds.never_sent(&declared.messages)),
        ] {
            notes.extend((!names.is_empty()).then(|| (key.into(), names.join(", "))));
        }
        notes
    }

    /// The account of a search with these settings.
    pub(crate) fn account(&self, all: &[Deployment], config: &Config, asked: &Asked) -> Account {
        let mut account = asked.account.clone();
        account.errors.add(&self.errors);
        let is_chosen = asked.has_faults || config.faults != Config::standard().faults;
        let are_calm = !all.is_empty() && all.iter().all(|deployment| deployment.calm);
        for kind in config.faults.iter().filter(|_| is_chosen && (asked.has_faults || !are_calm)) {
            let (what, has_begun) = (plural_of(*kind), self.faults.get(kind).copied());
            let is_owed = asked.has_faults || *kind == FaultKind::Lie;
            match has_begun {
                Some(true) => {}
                None if are_calm => account.miss(what, "a `calm` deployment has no random faults"),
                None if is_owed => account.miss(what, &self.why_none(*kind)),
                None => account.pass_over(what, &self.why_none(*kind)),
                Some(false) if *kind == FaultKind::Lie => account.miss(what, NOTHING_FORGED),
                Some(false) => account.pass_over(what, why_idle(*kind)),
            }
        }
        for (option, need) in asked.options.iter().filter(|(_, need)| !self.met.contains(need)) {
            account.pass_over(option, need.why());
        }
        for (turn, deployment) in all.iter().enumerate() {
            match self.deployments.get(&turn) {
                Some(deployed) => deployed.account(deployment, &mut account),
                None => {
                    let what = format!("the deployment {:?}", shown(&deployment.name, 40));
                    account.pass_over(&what, "this deployment was not used in any of the runs");
                }
            }
        }
        account
    }

    /// Why no fault of a kind began.
    fn why_none(&self, kind: FaultKind) -> String {
        match (kind, self.nodes_max) {
            (FaultKind::Partition | FaultKind::Link, 1) => {
                "a single node cannot be partitioned".into()
            }
            (FaultKind::Lie, 2 | 3) => "Byzantine faults require at least four nodes".into(),
            (FaultKind::Crash | FaultKind::Churn, 2) => {
                "a two-node cluster cannot tolerate a failure".into()
            }
            _ => format!("none occurred in {}", plural(self.clusters, "run")),
        }
    }
}

const NOTHING_FORGED: &str =
    "no message was forged. Implement `fn lies` to list the messages that a faulty node may send";

const fn plural_of(kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::Partition => "partitions",
        FaultKind::Link => "bad links",
        FaultKind::Crash => "crashes",
        FaultKind::Pause => "pauses",
        FaultKind::Slow => "slow nodes",
        FaultKind::Disk => "disk faults",
        FaultKind::Clock => "clock faults",
        FaultKind::Churn => "churn",
        FaultKind::Lie => "lies",
    }
}

/// Why the faults of a kind that have begun had no effect.
const fn why_idle(kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::Partition | FaultKind::Link => "no message between nodes was affected",
        FaultKind::Disk => "no node synced its disk during a disk fault",
        FaultKind::Slow => "the nodes' handlers take no simulated time",
        _ => "no fault hit an active node",
    }
}

impl Need {
    const fn why(self) -> &'static str {
        match self {
            Self::Messages => "no node sent a message to another node",
            Self::Retries => "no user retried",
            Self::Keys => "this workload does not support configurable keys",
            Self::Faults => "no fault took effect",
            Self::Transactions => "this workload has no transactions",
        }
    }
}

impl Deployed {
    fn account(&self, deployment: &Deployment, account: &mut Account) {
        let after_the_end = format!("the run ends at {}", span(ms(self.lasts_ms)));
        for (at, incident) in deployment.incidents.iter().enumerate() {
            let Incident { fault, part, nodes, at_ms, .. } = incident;
            let name = format!("{fault:?}").to_lowercase();
            let what = format!("the incident {name:?} at {}", span(ms(*at_ms)));
            let among = part.as_ref().map(|part| deployment.nodes_of(part, self.nodes).len());
            let among = among.unwrap_or(self.nodes.into());
            match (self.incidents.get(&at), fault) {
                _ if *at_ms >= self.lasts_ms => account.miss(&what, &after_the_end),
                _ if nodes.is_some_and(|nodes| usize::from(nodes) > among) => {
                    account.miss(
                        &what,
                        &format!("it can affect only {}", plural(among as u64, "node")),
                    );
                }
                (Some(true), _) => {}
                (None, _) => account.miss(&what, "it hit no node"),
                (_, Trouble::Cut) if self.nodes == 1 => {
                    account.miss(&what, "a single node cannot be partitioned");
                }
                (_, Trouble::Cut) => account.pass_over(&what, why_idle(FaultKind::Partition)),
                (_, Trouble::Slow) => account.miss(&what, why_idle(FaultKind::Slow)),
                _ => account.miss(&what, "its nodes were down"),
            }
        }
        for order in deployment.orders.iter().filter(|order| order.at_ms >= self.lasts_ms) {
            account.miss(&format!("the order {:?}", shown(&order.request, 30)), &after_the_end);
        }
        for limit in &deployment.limits {
            self.account_limit(limit, deployment, account);
        }
    }

    /// A counter that nobody reports may count something that never happens. A gauge has no such
    /// excuse.
    fn account_limit(&self, limit: &Limit, deployment: &Deployment, account: &mut Account) {
        let (name, reported, kind) = match &limit.measure {
            Measure::Gauge(name) => (name, &self.gauges, "gauge"),
            Measure::Count(name) => (name, &self.counters, "counter"),
            _ => return,
        };
        let part = limit.part.as_ref().map(|part| deployment.nodes_of(part, self.nodes));
        let is_inside = |(_, node): &&Meter| {
            part.as_ref().is_none_or(|part| node.is_some_and(|node| part.contains(&node)))
        };
        let names: BTreeSet<&str> = reported.iter().filter(is_inside).map(|it| &*it.0).collect();
        if !names.contains(name.as_str()) {
            let (name, names) = (shown(name, 30), Vec::from_iter(names).join(", "));
            let why = format!("no node reported the {kind} {name:?}; the nodes reported {names}");
            match limit.measure {
                Measure::Gauge(_) => account.miss(&named(limit), &why),
                _ => account.pass_over(&named(limit), &why),
            }
        }
    }
}

fn named(limit: &Limit) -> String {
    format!("the limit {:?}", shown(&limit.name, 30))
}

/// Whether an account says that a limit has measured nothing.
pub(crate) fn doubts(account: &Account, limit: &Limit) -> bool {
    account.missing.iter().chain(&account.idle).any(|gap| gap.starts_with(&named(limit)))
}
