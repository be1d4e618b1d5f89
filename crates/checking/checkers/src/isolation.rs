//! The isolation of transactions: the common part of both transactional workloads.
//!
//! PROBLEM     A database promises that transactions appear to run one after another, or something
//!             weaker. But clients see only reads and writes.
//! IDEA        Reads show which write came first. This gives dependencies between transactions. If
//!             the dependencies form a cycle, no order of the transactions explains the reads
//!             [adya1999 §4], [kingsbury2020 §4].
//! RULES       Only transactions that happened count: those that were acknowledged, and those with
//!             an unknown outcome if a read saw one of their writes.
//!             A history is invalid if it has an anomaly that one of the expected models forbids.
//!             Allowed anomalies are remarks. The verdict is unknown if something is undecided.
//!             Some violations cause no cycle. So promises.rs also searches for an order of all
//!             transactions.
//! CAVEATS     If this search would take too long, a history without findings is called valid, and
//!             a remark says so.
//! READ NEXT   anomaly.rs → consistency.rs → graph.rs → cycle.rs → list_append.rs →
//!             rw_register.rs → isolation/promises.rs

mod alone;
mod by_key;
mod lint;
mod order;
mod promises;
mod reason;
mod retries;
mod schedule;
mod within;

use std::collections::BTreeMap;

use splitbrain_core::{End, OperationId, Verdict};

use crate::Budget;
use crate::anomaly::{Anomalies, Anomaly};
use crate::cases::Cases;
use crate::consistency::{Boundary, Model};
use crate::cycle::{self, Cycles};
use crate::graph::{Builder, Dependency, Graph};
use crate::transaction::{Packed, Transactions};

pub(crate) use by_key::ByKey;
pub(crate) use reason::{Explain, Why, key_text};
pub(crate) use retries::without_failed_attempts;
pub(crate) use within::{Repeats, Update, lost_updates};

use splitbrain_core::remark;

use order::time_edges;
use promises::{Broken, broken};

pub(crate) use promises::MANY;
pub(crate) use schedule::fits;

/// The expected models, the allowed assumptions, and the limits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The models that the history should satisfy.
    pub models: Vec<Model>,
    /// The assumptions about the order of a register's values.
    pub assume: Assume,
    /// The maximum number of nodes that the search for cycles may visit, and its memory limit.
    pub budget: Budget,
}

impl Default for Options {
    /// Strict serializability, no assumptions, and the default budget.
    fn default() -> Self {
        Self {
            models: vec![Model::StrictSerializable],
            assume: Assume::NOTHING,
            budget: Budget::default(),
        }
    }
}

impl Options {
    /// Options for these models, with the assumptions about single registers that follow from them.
    pub fn expecting(models: Vec<Model>) -> Self {
        // Under read committed, a transaction that reads a value and then writes the key replaces
        // this value or a later one. Otherwise it would read from its own future.
        let committed = models.iter().any(|model| model.is_at_least(Model::ReadCommitted));
        let assume = Assume { writes_follow_reads: committed, ..Assume::NOTHING };
        Self { models, assume, ..Self::default() }
    }

    /// The anomalies that make a history invalid.
    pub fn forbidden(&self) -> Anomalies {
        self.models.iter().fold(Anomalies::NONE, |all, model| all.and(model.forbidden()))
    }
}

/// Assumptions about single registers. They help to find the order of a register's values. The
/// judge always assumes that a register has no value before the first write. Lists need no
/// assumptions, because their reads show the order.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Assume {
    /// If a transaction reads a register and then writes it, it replaces the value that it read.
    pub writes_follow_reads: bool,
    /// Each process sees the values of a register in their order.
    pub sequential_keys: bool,
    /// An operation that is requested after a response sees the value of that response, or a later
    /// one.
    pub linearizable_keys: bool,
}

impl Assume {
    /// No assumptions, except that registers begin without a value.
    pub const NOTHING: Self =
        Self { writes_follow_reads: false, sequential_keys: false, linearizable_keys: false };
}

/// The facts that follow from the reads and writes of a history.
pub(crate) struct Inferred<I> {
    /// The transactions that happened, and the dependencies between them.
    pub(crate) graph: Builder,
    /// Whether each transaction happened.
    pub(crate) happened: Vec<bool>,
    /// Anomalies that are not cycles.
    pub(crate) anomalies: AnomalyCases,
    /// The reasons why something is undecided.
    pub(crate) undecided: Vec<String>,
    /// The assumptions, and the reasons why the check is weak.
    pub(crate) remarks: Vec<(String, String)>,
    /// Whether an order of all versions is known. If so, and if there are no anomalies, some order
    /// of all transactions explains the history.
    pub(crate) is_complete: bool,
    /// The index that explains the edges.
    pub(crate) index: I,
}

/// Anomalies that are not cycles: the first few of each kind, and the number of the others.
#[derive(Default)]
pub(crate) struct AnomalyCases {
    cases: BTreeMap<Anomaly, Cases>,
}

impl AnomalyCases {
    /// Adds a case. `sentence` is called only if the case is reported.
    pub(crate) fn add(
        &mut self,
        anomaly: Anomaly,
        sentence: impl FnOnce() -> String,
        transactions: impl IntoIterator<Item = u32>,
    ) {
        let cases = self.cases.entry(anomaly).or_insert_with(|| Cases::new(anomaly.id()));
        cases.add(sentence, transactions.into_iter().map(|id| id as usize));
    }

    /// The kinds of anomalies that were found.
    pub(crate) fn kinds(&self) -> Anomalies {
        self.cases.keys().copied().collect()
    }
}

/// The function with which a workload derives facts from a history.
pub(crate) type Infer<I> = fn(&Transactions, &Options) -> Inferred<I>;

/// Judges a history by the facts that `infer` derives from it.
pub(crate) fn judge<I: Explain>(
    history: &Transactions,
    options: &Options,
    infer: Infer<I>,
) -> Verdict {
    let (alone, models): (Vec<Model>, Vec<Model>) =
        options.models.iter().partition(|model| Model::Linearizable.is_at_least(**model));
    if alone.is_empty() {
        return together(history, options, infer);
    }
    let mut verdict = Verdict::default();
    if !models.is_empty() {
        verdict = together(history, &Options { models, ..options.clone() }, infer);
    }
    for model in alone {
        verdict.merge(alone::judge(history, model, options, infer));
    }
    verdict
}

/// Judges a history by models for whole transactions.
fn together<I: Explain>(history: &Transactions, options: &Options, infer: Infer<I>) -> Verdict {
    let needed = history.bytes();
    if needed > options.budget.memory_bytes {
        let why = format!("the check needs {} MB, which exceeds the budget", needed >> 20);
        return Verdict { undecided: vec![why], ..Verdict::NOTHING };
    }
    let mut inferred = infer(history, options);
    let mut verdict =
        Verdict { remarks: std::mem::take(&mut inferred.remarks), ..Verdict::NOTHING };
    verdict.undecided.append(&mut inferred.undecided);
    let (cycles, graph, is_empty) = search(history, &mut inferred, options);
    let shown: Anomalies = cycles.found.iter().map(|(anomaly, _)| *anomaly).collect();
    let all = shown.and(inferred.anomalies.kinds());
    let forbidden = options.forbidden();
    let broken = if inferred.is_complete && all == Anomalies::NONE {
        Broken::default()
    } else {
        let impossible = Boundary::of(all).impossible();
        broken(history, options, (&graph, &inferred.happened), &inferred.index, &impossible)
    };

    let mut reported: BTreeMap<Anomaly, Vec<&cycle::Cycle>> = BTreeMap::new();
    for (anomaly, cycle) in &cycles.found {
        reported.entry(*anomaly).or_default().push(cycle);
    }
    for anomaly in all.iter().filter(|anomaly| forbidden.has(*anomaly)) {
        if let Some(cases) = inferred.anomalies.cases.remove(&anomaly) {
            cases.into_verdict(&mut verdict);
        }
        let cycles = reported.remove(&anomaly).unwrap_or_default();
        let reported = (anomaly, &cycles[..]);
        reason::tell(history, options, infer, &inferred.index, reported, &mut verdict);
    }
    undecided(&cycles, is_empty, forbidden, &mut verdict);
    if verdict.findings.is_empty() {
        match broken.finding {
            Some(finding) => verdict.findings.push(finding),
            None => given_up(&broken.given_up, options, &mut verdict),
        }
    }
    let is_known = !is_empty
        && cycles.given_up == Anomalies::NONE
        && (inferred.is_complete || broken.given_up.is_empty());
    models((all, &broken.models), options, is_known, &mut verdict);
    lint::remarks(history, &inferred.happened, &mut verdict);
    verdict
}

/// Returns the kind of dependency between a write and the write before it. If the outcome of one of
/// the two transactions is unknown, the only sign that it committed is a read of its writes. This
/// sign is a proof only if reads must return committed data, and read uncommitted does not require
/// that. So the dependency then counts as wr: a cycle of ww edges would violate even read
/// uncommitted.
pub(crate) fn overwrites(history: &Transactions, from: u32, to: u32) -> Dependency {
    let committed = |id| history.outcome(OperationId(id)) != End::Unknown;
    if committed(from) && committed(to) { Dependency::Ww } else { Dependency::Wr }
}

/// Returns the anomalies of a history, without explanations.
pub(crate) fn anomalies<I>(
    history: &Transactions,
    options: &Options,
    infer: Infer<I>,
) -> Anomalies {
    let mut inferred = infer(history, options);
    let (cycles, _, _) = search(history, &mut inferred, options);
    inferred.anomalies.kinds().and(cycles.found.iter().map(|(anomaly, _)| *anomaly).collect())
}

/// Adds the order of processes and of time, and searches for cycles. Also returns the graph, and
/// whether it had no dependencies before these orders were added.
fn search<I>(
    history: &Transactions,
    inferred: &mut Inferred<I>,
    options: &Options,
) -> (Cycles, Graph, bool) {
    let mut graph = std::mem::replace(&mut inferred.graph, Builder::new(0));
    let is_empty = graph.len() == 0;
    time_edges(history, &inferred.happened, &mut graph);
    let graph = graph.build();
    (cycle::search(&graph, options.budget.states), graph, is_empty)
}

/// Describes the micro-ops that a workload does not support, and which are left out.
pub(crate) fn foreign(
    history: &Transactions,
    what: &str,
    is_foreign: impl Fn(&Packed) -> bool,
) -> Option<String> {
    let (count, OperationId(first)) = history.count(is_foreign)?;
    Some(format!("{count} micro-ops are {what} and were ignored; the first is in T{first}"))
}

/// Whether all models were decided for this verdict.
pub(crate) fn is_exact(verdict: &Verdict) -> bool {
    verdict.remarks.iter().any(|(what, _)| what == remark::STRONGEST_KEPT)
}

/// The remark for a history without any dependency.
pub const NOTHING_SHOWN: &str =
    "the transaction order cannot be inferred from these reads and writes";

fn undecided(cycles: &Cycles, is_empty: bool, forbidden: Anomalies, verdict: &mut Verdict) {
    if is_empty {
        verdict.undecided.push(NOTHING_SHOWN.into());
    }
    if cycles.given_up.meet(forbidden) {
        let names: Vec<&str> = cycles.given_up.iter().map(Anomaly::id).collect();
        let names = names.join(" or ");
        verdict.undecided.push(format!("the search for {names} exceeded its budget"));
    }
    if cycles.cut_short {
        let text = "the search exceeded its budget, so shorter cycles may exist";
        verdict.remarks.push(("search".into(), text.into()));
    }
}

/// Adds a remark if it is undecided whether an order satisfies an expected model or a related one.
fn given_up(models: &[(Model, String)], options: &Options, verdict: &mut Verdict) {
    let concerns = |model: Model| {
        let expected = |other: &Model| other.is_at_least(model) || model.is_at_least(*other);
        options.models.iter().any(expected)
    };
    if let Some((model, why)) = models.iter().find(|(model, _)| concerns(*model)) {
        verdict.remarks.push((remark::WEAK_BECAUSE.into(), format!("{model}: {why}")));
    }
}

/// Reports the models that are ruled out by anomalies or by the lack of an order.
fn models(
    (all, broken): (Anomalies, &[Model]),
    options: &Options,
    is_known: bool,
    verdict: &mut Verdict,
) {
    let boundary = Boundary::beyond(all, broken);
    let impossible = boundary.impossible();
    let is_open = |model: &&Model| !boundary.holds(**model) && !impossible.contains(model);
    for model in options.models.iter().filter(is_open) {
        verdict.undecided.push(format!(
            "{model} is inconclusive: the results for weaker and stronger models neither prove \
             nor refute it"
        ));
    }
    let mut say = |what: &str, names: Vec<&str>| {
        if !names.is_empty() {
            verdict.remarks.push((what.into(), names.join(", ")));
        }
    };
    let names = |models: &[Model]| models.iter().map(|model| model.name()).collect();
    say("violates", names(&boundary.not));
    say("so also violates", names(&boundary.also_not));
    if is_known {
        say(remark::STRONGEST_KEPT, names(&boundary.strongest));
    }
    let forbidden = options.forbidden();
    let allowed = all.iter().filter(|anomaly| !forbidden.has(*anomaly));
    say("allowed by what was expected", allowed.map(Anomaly::id).collect());
}
