//! The host: runs any program that speaks Maelstrom's protocol as a cluster of real processes, on a
//! network with faults. Clients send requests, and a judge checks their history at the end.
//!
//! PROBLEM     A program in any language must be tested without knowing anything about splitbrain.
//!             Whatever the program does, the test must end with a verdict and a history, and must
//!             leave no process behind.
//! IDEA        Every node is a process that receives messages on stdin and sends messages on
//!             stdout. The host carries the messages between the processes, like a network switch.
//! RULES       A failure before the first request is an error, because there is nothing to judge
//!             yet. Every later failure is a finding, and the run returns what it has recorded.
//!             The last reads are repeated until the judge finds nothing wrong, or until the settle
//!             limit is over. A cluster may become correct as late as ten seconds after its last
//!             fault, but a cluster that is correct at once need not wait that long. The host also
//!             stops early if more time cannot remove the findings. Only the reads of the newest
//!             round are judged as last reads.
//! READ NEXT   options.rs → names.rs → hub.rs → clients.rs → process.rs → journal.rs →
//!             traceback.rs

mod clients;
mod error;
mod hub;
mod journal;
mod last_words;
pub(crate) mod machine;
mod metrics;
mod names;
mod nemesis;
mod options;
pub(crate) mod process;
mod traceback;
mod victims;

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use splitbrain_checkers::Judge;
use splitbrain_core::account::Account;
use splitbrain_core::evidence::Successes;
use splitbrain_core::workload::{Draw, Sizes, Workload};
use splitbrain_core::{
    Finding, History, Injection, Key, NodeId, Operation, OperationId, Outcome, Ratio, Time, Trace,
    Validity, Verdict,
};

pub use error::HostError;
pub use metrics::{Latencies, Metrics, Outcomes, Refusals, Traffic};
pub use nemesis::{FAULT_KINDS, schedule};
pub use options::{Concurrency, Distribution, Log, TestOptions};
pub use traceback::Traceback;
pub use victims::Victims;

use crate::Interrupt;
use crate::effect::{self, Effect, IdlePartitions, PARTITION};
use hub::{Hub, Observed, Parts};

/// A report about a running test.
#[derive(Clone, Copy, Debug)]
pub enum Report<'a> {
    /// The test has entered this phase.
    Phase(Phase),
    /// The test is still running. Reported about twenty times a second.
    Progress {
        /// The time since the test began.
        at: Time,
        /// The number of operations that have begun.
        operations: usize,
        /// The number of messages that were sent.
        messages: u64,
    },
    /// The time for ordinary requests is over, and the test waits for something before it can end.
    Waiting {
        /// The awaited event, as in "waiting for the cluster to settle".
        awaited: &'a str,
        /// The maximum waiting time.
        most: Duration,
    },
    /// A node wrote a line to stderr.
    Stderr {
        /// The name of the node.
        node: &'a str,
        /// The line, escaped.
        line: &'a str,
    },
    /// A message was sent.
    Sent {
        /// The time since the test began.
        at: Time,
        /// The message, escaped.
        line: &'a str,
    },
    /// A message has arrived.
    Received {
        /// The time since the test began.
        at: Time,
        /// The message, escaped.
        line: &'a str,
    },
}

/// The phase of a test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The programs start, and each gets the names of all nodes.
    Starting,
    /// Clients send requests, and faults are injected, for this time.
    Running(Duration),
    /// All faults are healed, and the cluster settles, for at most this time.
    Settling(Duration),
    /// The programs are stopped.
    Stopping,
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Starting => f.write_str("starting"),
            Self::Running(span) => write!(f, "running for {} s", span.as_secs()),
            Self::Settling(span) => write!(f, "settling for at most {} s", span.as_secs()),
            Self::Stopping => f.write_str("stopping"),
        }
    }
}

/// The result of a test.
#[derive(Debug)]
pub struct TestRun<W: Workload> {
    /// The judge's verdict on the history, and the nodes' violations of the protocol.
    pub verdict: Verdict,
    /// The operations, as the clients saw them.
    pub history: History<W>,
    /// The events of the run. Of a very long run, only the first and the last ones.
    pub trace: Trace,
    /// The costs of the run.
    pub metrics: Metrics,
    /// The faults that were injected, at their times in the run.
    pub faults: Vec<Injection>,
    /// The error that stopped the test early, if there was one. The test could not continue after
    /// it.
    pub stopped: Option<HostError>,
    /// Whether the user interrupted the test.
    pub interrupted: bool,
    /// The effect of each kind of fault that was asked for.
    pub effects: Vec<Effect>,
    /// The first traceback of each node that wrote one, the earliest first.
    pub tracebacks: Vec<Traceback>,
    /// What had no effect, and the most frequent error. The verdict has its gaps already.
    pub account: Account,
}

/// Tests a program on workload `W`: starts the nodes, sends requests, injects faults, heals them,
/// reads the final state, and judges the history. The verdict is unknown if a kind of fault never
/// took effect. Partitions are excepted if the workload [needs no messages](Judge::NEEDS_MESSAGES),
/// or if the nodes use only services: a pass then has a remark.
///
/// # Errors
/// When the test could not start.
pub fn test<W: Judge>(
    options: &TestOptions,
    interrupt: &Interrupt,
    watch: &mut dyn FnMut(Report<'_>),
) -> Result<TestRun<W>, HostError> {
    check(options)?;
    let key = Key::new(options.seed).derive(FAULTS);
    let faults = schedule(options, key)?;
    watch(Report::Phase(Phase::Starting));
    let mut hub: Hub<'_, W> = Hub::new(options, faults, interrupt, watch)?;
    hub.handshake()?;
    (hub.watch)(Report::Phase(Phase::Running(options.time_limit)));
    let end = hub.now() + options.time_limit;
    hub.ask_until(end);
    hub.heal();
    if hub.clients.has_open() {
        hub.report_waiting("the last responses", options.timeout::<W>());
        hub.wait_for_answers();
    }
    // The settle limit counts from now, so that writes that were acknowledged just now also get the
    // full time to reach all nodes.
    let limit = hub.now() + options.settle_limit;

    let mut metrics = Metrics { traffic: hub.traffic, ..Metrics::default() };
    let ended_well = |it: &&Operation<W>| matches!(it.outcome, Outcome::Ok(_));
    for operation in hub.clients.history().operations.iter().filter(ended_well) {
        metrics.operations += 1;
        metrics.updates += u64::from(!W::is_query(&operation.request));
    }
    metrics.refusals = hub.clients.refusals.clone();
    metrics.settled_after = settle(&mut hub, limit);
    if metrics.settled_after.is_none() {
        hub.complain_of_floods();
    }
    hub.complain_of_unended_lines();
    // Before the programs are stopped: some write a traceback when their input ends.
    let observed = hub.observed();
    let (is_unread, traffic) = (hub.clients.is_auditing(), hub.traffic);
    let mut run = finish(hub, metrics, observed);
    if run.verdict.findings.is_empty() && !run.interrupted {
        if !options.faults_may_miss {
            weigh_misses(&mut run, traffic);
            account_options::<W>(options, traffic, &mut run.account);
            run.account.settle(&mut run.verdict);
            let why = "data loss could not be checked because no read completed after a majority of \
                 the nodes was killed";
            run.verdict.undecided.extend(is_unread.then(|| why.into()));
        }
        if run.verdict.undecided.is_empty() {
            run.verdict.undecided.extend(evidence_gap(options, &run.history));
        }
    }
    Ok(run)
}

/// Says what is missing, if too few operations succeeded.
fn evidence_gap<W: Judge>(options: &TestOptions, history: &History<W>) -> Option<String> {
    let successes = Successes::of_history(history);

    // An exercise may ask for only some of its workload's operations.
    let successes = if options.faults_may_miss { successes.supported() } else { successes };
    successes.gap_in_plan(1, options.planned_requests())
}

/// Adds the kinds of faults that never took effect to the account.
fn weigh_misses<W: Judge>(TestRun { effects, account, .. }: &mut TestRun<W>, traffic: Traffic) {
    let mut unexplained = Vec::new();
    for effect in effects.iter().filter(|effect| effect.hit == 0) {
        let idle = IdlePartitions {
            has_begun: effect.begun > 0,
            has_messages: traffic.between_nodes > 0,
            has_services: traffic.with_services > 0,
        };
        match idle.excuse::<W>().filter(|_| effect.kind == PARTITION) {
            Some(why) => account.pass_over("partitions", why),
            None => unexplained.push(effect),
        }
    }
    account.missing.extend(effect::undecided(unexplained));
}

/// Adds the settings that differ from the usual ones, and have changed nothing.
pub fn account_options<W: Judge>(options: &TestOptions, traffic: Traffic, account: &mut Account) {
    const DRAWS: u32 = 2_000;
    let (usual, none) = (TestOptions::maelstrom(&options.program), Sizes::default());
    let Sizes { keys, transaction, writes } = options.sizes;
    let request = |index, sizes| W::generate(Draw { key: Key::new(0), index, sizes });
    let is_same = |sizes| (0..DRAWS).all(|index| request(index, sizes) == request(index, none));
    // A size of 1 differs from any default.
    let sizes = [
        ("--keys", keys.map(|_| Sizes { keys: Some(1), ..none })),
        ("--max-txn-length", transaction.map(|_| Sizes { transaction: Some(1), ..none })),
        ("--max-writes-per-key", writes.map(|_| Sizes { writes: Some(1), ..none })),
    ];
    let lacks = format!("{} does not use it", W::NAME);
    for (option, _) in sizes.into_iter().filter(|(_, sizes)| sizes.is_some_and(is_same)) {
        account.pass_over(option, &lacks);
    }
    let has_topology = W::setup(NodeId(0), options.node_count, options.topology).is_some();
    let has_latency = !options.latency_mean.is_zero();
    let idle = [
        (
            "--consistency-models",
            !options.consistency_models.is_empty() && !W::HAS_TRANSACTIONS,
            &*lacks,
        ),
        ("--topology", options.topology != usual.topology && !has_topology, &lacks),
        ("--latency", has_latency && traffic.servers() == 0, "the nodes sent no messages"),
        (
            "--latency-dist",
            options.latency_distribution != usual.latency_distribution && !has_latency,
            "--latency is not set",
        ),
        (
            "--fault-interval",
            options.nemesis_interval != usual.nemesis_interval && options.nemesis.is_empty(),
            "--faults is not set",
        ),
    ];
    for (option, _, why) in idle.into_iter().filter(|(_, is_idle, _)| *is_idle) {
        account.pass_over(option, why);
    }
}

/// The number of the random stream for faults. The hub uses the small numbers.
const FAULTS: u64 = 100;

fn check(options: &TestOptions) -> Result<(), HostError> {
    let refuse = |why: String| Err(HostError::Unsupported(why));
    if !(1..=1_000).contains(&options.node_count) {
        return refuse(format!("a cluster must have 1 to 1000 nodes, not {}", options.node_count));
    }
    if options.request_interval.is_some_and(|interval| interval < Duration::from_micros(1)) {
        return refuse("the rate must be at most a million requests per second".into());
    }
    if options.time_limit > Duration::from_secs(100_000) {
        return refuse("a test may take at most 100000 s (about 27 hours)".into());
    }
    Ok(())
}

/// Sends the last requests again and again, until the judge finds nothing wrong, or only findings
/// that time cannot remove. Returns how long that took; `None` if `limit` or the end of the run
/// came first.
fn settle<W: Judge>(hub: &mut Hub<'_, W>, limit: Time) -> Option<Duration> {
    if hub.is_over() {
        return None;
    }
    let began = hub.now();
    (hub.watch)(Report::Phase(Phase::Settling(limit - began)));
    hub.wait(limit, |hub| hub.machines.iter().all(|machine| machine.awaiting.is_none()));
    hub.clients.grow(u32::from(hub.options.node_count), hub.options.node_count);
    if hub.reads_old_states {
        // A read of `seq-kv` moves the reading node on to newer states. So repeated reads would
        // remove stale states that time alone does not remove. Therefore, there is only one round,
        // after the same wait as in Maelstrom.
        hub.report_waiting("the cluster to settle", limit.since(hub.now()));
        hub.wait(limit, |_| false);
    }
    let mut pause = Duration::from_millis(125);
    loop {
        let asked = hub.now();
        let complete = ask_all(hub);
        let awaited = awaited(hub, complete);
        let now = hub.now();
        let Some((validity, awaited)) = awaited else { return Some(now - began) };
        // Another round must fit into the remaining time. If it does not, a cluster that looks
        // invalid still gets one more round at the end of that time.
        let rest = limit.since(now);
        let fits = now - asked <= rest;
        let is_accused = validity == Validity::Invalid;
        if hub.is_over() && is_accused {
            hub.clients.history_mut().operations.iter_mut().for_each(|it| it.last = false);
        }
        if hub.is_over() || asked >= limit || !(fits || is_accused) {
            return None;
        }
        hub.report_waiting(&awaited, limit.since(asked));
        pause = (pause * 2).min(Duration::from_secs(1));
        hub.wait(now + if fits { pause.min(rest) } else { rest }, |_| false);
    }
}

/// Returns the reason for another round of last reads, and the validity of the current history. The
/// reason is the first finding that depends on the last reads, or the missing answers. `None` if
/// another round cannot change the verdict.
fn awaited<W: Judge>(hub: &mut Hub<'_, W>, complete: bool) -> Option<(Validity, String)> {
    let verdict = judged(hub.options, hub.clients.history());
    let validity = verdict.validity();
    let awaited = match validity {
        Validity::Valid | Validity::Unknown if hub.clients.is_auditing() => {
            Some("a response after the last kill".into())
        }
        Validity::Valid => None,
        Validity::Unknown if complete => None,
        Validity::Unknown => Some("the responses to the last requests".into()),
        Validity::Invalid => {
            // A finding that remains if the last reads count as ordinary reads does not depend on
            // the end of the run.
            let operations = &mut hub.clients.history_mut().operations;
            let last: Vec<bool> =
                operations.iter_mut().map(|it| std::mem::take(&mut it.last)).collect();
            let anyway = judged(hub.options, hub.clients.history());
            let operations = hub.clients.history_mut().operations.iter_mut();
            operations.zip(last).for_each(|(operation, last)| operation.last = last);
            let anyway: BTreeSet<_> = anyway.findings.into_iter().map(|it| it.id).collect();
            let mendable = verdict.findings.into_iter().find(|it| !anyway.contains(&it.id));
            mendable.map(|finding| format!("a better response: {}", finding.sentence))
        }
    };
    awaited.map(|awaited| (validity, awaited))
}

/// The judge's verdict on the history.
fn judged<W: Judge>(options: &TestOptions, history: &History<W>) -> Verdict {
    match &options.consistency_models[..] {
        [] => W::judge(history),
        models => W::judge_as(history, models),
    }
}

/// Sends the last request of every client, and follow-up requests as long as the answers say that
/// there is more data. Only these requests count as the last ones. Returns true if no failed or
/// unanswered request is worth a retry.
fn ask_all<W: Workload>(hub: &mut Hub<'_, W>) -> bool {
    let asked = hub.clients.history().operations.len();
    hub.ask_last();
    let mut first = asked;
    // A correct node sends its data in pages, and each page contains the effect of at least one
    // earlier request. So there are no more pages than requests.
    for _ in 0..=asked {
        hub.wait_for_answers();
        let next = hub.clients.history().operations.len();
        if hub.is_over() || !hub.ask_on(first) {
            break;
        }
        first = next;
    }
    for (at, operation) in hub.clients.history_mut().operations.iter_mut().enumerate() {
        operation.last = at >= asked;
    }
    let last = asked..hub.clients.history().operations.len();
    let mut last = last.map(|at| OperationId(u32::try_from(at).unwrap_or(u32::MAX)));
    !last.any(|operation| hub.clients.may_ask_again(operation))
}

fn finish<W: Judge>(mut hub: Hub<'_, W>, mut metrics: Metrics, observed: Observed) -> TestRun<W> {
    (hub.watch)(Report::Phase(Phase::Stopping));
    let interrupted = hub.was_interrupted();
    let stubborn = hub.stop();
    metrics.traffic_in_all = hub.traffic;
    metrics.took = hub.now() - Time::ZERO;
    let Parts { clients, journal, findings, stopped, mut faults, names, options } =
        hub.into_parts();
    let mut history = clients.into_history();
    for operation in &mut history.operations {
        operation.node = names.number(operation.node);
    }
    // A test that ended early did not reach all planned faults.
    let ended = Time::ZERO + metrics.took;
    faults.retain(|injection| injection.at < ended);
    for injection in &mut faults {
        injection.lasts = injection.lasts.min(ended - injection.at);
        injection.fault = names.told(&injection.fault);
    }
    metrics.count(&history.operations);

    let (findings, remarks) = findings.finish();
    let mut verdict = Verdict { findings, remarks, ..Verdict::default() };
    verdict.merge(judged(options, &history));
    if let Some(least) = options.availability {
        verdict.findings.extend(unavailable(least, metrics.outcomes));
    }
    if metrics.operations == 0 {
        verdict.undecided.push("no request succeeded, so nothing was tested".into());
    }
    if interrupted {
        verdict.undecided.push("the run was interrupted".into());
    }
    if !stubborn.is_empty() {
        let names: Vec<&str> = stubborn.iter().map(|node| names.of(*node)).collect();
        verdict.remarks.push(("killed after ignoring SIGTERM".into(), names.join(" ")));
    }
    verdict.remarks.extend(names.remark());
    let (sent, kept) = journal.kept();
    if kept < sent {
        let text = format!("the first and last messages ({kept} of {sent})");
        verdict.remarks.push(("the trace has".into(), text));
    }
    let trace = journal.finish::<W>(&history, names.all());
    let Observed { effects, tracebacks, account } = observed;
    TestRun {
        verdict,
        history,
        trace,
        metrics,
        faults,
        stopped,
        interrupted,
        effects,
        tracebacks,
        account,
    }
}

/// The finding `AVAILABILITY-LOW`, if too few requests succeeded.
fn unavailable(least: Ratio, outcomes: Outcomes) -> Option<Finding> {
    let enough = outcomes.ok * u64::from(least.1) >= outcomes.all() * u64::from(least.0);
    (!enough).then(|| {
        Finding::new(
            "AVAILABILITY-LOW",
            format!(
                "{} of {} requests succeeded; required: {} of {}",
                outcomes.ok,
                outcomes.all(),
                least.0,
                least.1
            ),
        )
    })
}
