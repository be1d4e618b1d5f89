//! The simulator's event loop: one run, from the start of the nodes to the last answer.
//!
//! PROBLEM     A test needs a thousand runs of a cluster per second, each with its own faults and
//!             delays, and must be able to replay each of them.
//! IDEA        All future events are in a heap, and time jumps from one event to the next. Nothing
//!             waits, so an idle hour costs nothing.
//! RULES       Every random value comes from a stream with its own key.
//! READ NEXT   world/event_heap.rs: everything that can happen
//!             world/nodes.rs → effects.rs → messages.rs, timers.rs, disks.rs, clocks.rs
//!             world/connections.rs, tcp.rs: links with connections
//!             world/clients.rs → progress.rs, standstill.rs, health.rs
//!             world/faults.rs → crashes.rs → truth.rs
//!             world/users.rs, machines.rs, operator.rs, meter.rs: a cluster with a deployment
//!             world/observed.rs: which faults took effect
//!             world/twin.rs: the same run without faults, as a measure
//!             world/turning_point.rs: the event that made an answer wrong
//!             world/states.rs: the changes of the nodes' states in a failed run
//!             world/stage.rs: a run in which a reader makes moves
//!             world/recorded.rs: facts about a run that its trace does not contain

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_core::moves::Moves;
use splitbrain_core::{DiskLoss, Finding, NodeId, Time, Trace, Verdict, remark};

use crate::measures::Measures;
use crate::recipe::stream;
use crate::run::cluster::{Act, Cluster, Input, Signal};
use crate::run::recorder::{NO_EVENT, Recorder};
use crate::run::runaway::Runaway;
use crate::{Asking, Assumptions, Delivery, Metrics, Network, Recipe, RecipeError};

mod adversary;
mod clients;
mod clocks;
mod connections;
mod crashes;
mod disks;
mod effects;
mod endings;
mod event_heap;
mod faults;
mod health;
mod machines;
mod mandates;
mod messages;
mod meter;
mod nodes;
mod observed;
mod operator;
mod progress;
mod protocol;
mod recorded;
mod seek;
mod stage;
mod standstill;
mod states;
mod tcp;
mod terms;
mod timeline;
mod timers;
mod truth;
mod turning_point;
mod twin;
mod users;

use crate::{Detail, Subject};
use adversary::Adversary;
pub use adversary::provoked;
pub(crate) use adversary::{Attention, changing_partition, provoked_by};
use clients::{Client, Invocation};
use connections::Broken;
pub use crashes::GONE;
pub(crate) use crashes::random_crash;
use effects::Fact;
use endings::Endings;
pub use endings::{GOAL_MISSED, OPEN_WORK};
use event_heap::{Due, Entry, EventHeap};
use faults::FaultState;
use health::HealthCheck;
use machines::Queues;
use mandates::Mandates;
use messages::Envelope;
use meter::Meter;
use nodes::Host;
pub use observed::Observed;
use protocol::Protocol;
pub use recorded::{ClockError, Recorded};
pub use seek::alike;
pub(crate) use seek::{Found, TargetFinding, lost_and_duplicated, seek, without_load};
pub use stage::{Staged, Staging, staged};
use standstill::Standstill;
use states::States;
pub use states::add_state_changes;
pub use timeline::{Timeline, run_with_timeline};
use truth::Outage;
use turning_point::{Asked, Wrong};
use twin::Breach;
use users::Users;

/// The id of the finding for a run with more events than its recipe allows.
pub const RUNAWAY: &str = "LIVE-RUNAWAY";
/// The id of the finding for a panic in a handler.
const PANIC: &str = "NODE-PANIC";
/// The id of the finding for a handler that is not deterministic.
const NONDET: &str = "NODE-NONDET";
/// The id of the finding for a run during which the user ended the session. Such a run proves
/// nothing.
pub const CUT_OFF: &str = "cut-off";
/// The id of the finding for service that does not return to its level.
pub const DEGRADED: &str = "LIVE-DEGRADED";
/// The id of the finding for a state that grows with the past requests.
pub const GROWS: &str = "NODE-GROWS";
/// The roles that only one node should have.
pub const LEADS: [&str; 2] = ["leader", "primary"];

/// The result of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Run {
    /// The findings of the workload's judge and of the simulator itself.
    pub verdict: Verdict,
    /// The cost of the run: messages, bytes, latencies.
    pub metrics: Metrics,
    /// A hash of everything that happened. Equal runs have equal digests.
    pub digest: u64,
    /// Every event, if [`Detail`] asks for them.
    pub trace: Option<Trace>,
    /// The text of the history file, if [`Detail`] asks for it.
    pub history: Option<String>,
    /// What was measured over time, if the recipe has a deployment.
    pub measures: Option<Measures>,
    /// Which faults took effect, and what else shows whether the run tested anything.
    pub observed: Observed,
}

impl Run {
    /// Whether the user ended the session during this run. The run then proves nothing.
    pub fn is_cut_off(&self) -> bool {
        self.verdict.findings.iter().any(|finding| finding.id == CUT_OFF)
    }
}

/// Runs `recipe` with the program `subject`.
///
/// # Errors
/// When the program cannot run the recipe, or the recipe is for another workload.
pub fn run(subject: &dyn Subject, recipe: &Recipe, detail: Detail) -> Result<Run, RecipeError> {
    run_once(subject, recipe, detail).map(|(end, _)| end.run)
}

/// The measures of a recipe with a deployment, and what the simulator itself has found, such as a
/// panic. No judge reads the answers, and no limit is checked.
///
/// # Errors
/// When the program cannot run the recipe, or the recipe is for another workload.
pub fn run_unjudged(
    subject: &dyn Subject,
    recipe: &Recipe,
) -> Result<(Option<Measures>, Vec<Finding>), RecipeError> {
    check(subject, recipe)?;
    with_cluster(subject, recipe, |cluster| {
        let mut world = World::new(recipe, cluster, Detail::Verdict);
        world.run_to_end();
        world.end_row();
        (world.read_meter(&mut Verdict::default()), world.findings)
    })
}

/// Runs `recipe` with [`Detail::Full`], but the trace has the states of the nodes even if the run
/// passes. This takes a second run, so it is for runs that a person will look at.
///
/// # Errors
/// When the program cannot run the recipe, or the recipe is for another workload.
pub fn run_with_states(subject: &dyn Subject, recipe: &Recipe) -> Result<Run, RecipeError> {
    let (End { mut run, .. }, lacks_states) = run_once(subject, recipe, Detail::Full)?;
    if let Some(trace) = run.trace.as_mut().filter(|_| lacks_states) {
        add_state_changes(subject, recipe, trace);
    }
    Ok(run)
}

/// All that is known at the end of a run.
struct End {
    run: Run,
    /// The operation with the wrong answer.
    wrong: Option<Wrong>,
}

/// The end of the run, and whether its nodes have states that its trace lacks.
fn run_once(
    subject: &dyn Subject,
    recipe: &Recipe,
    detail: Detail,
) -> Result<(End, bool), RecipeError> {
    check(subject, recipe)?;
    let (is_typed, mut end) = with_cluster(subject, recipe, |cluster| {
        let mut world = World::new(recipe, cluster, detail);
        world.run_to_end();
        world.breach = world.breach(subject);
        // Under a load, there are too many events to print the state after each of them.
        (states::can_print(&*world.cluster) && world.users.is_none(), world.finish())
    })?;
    let End { run, wrong, .. } = &mut end;
    let has_story = detail == Detail::Full && is_typed && !run.verdict.findings.is_empty();
    if let Some(trace) = run.trace.as_mut().filter(|_| has_story) {
        add_state_changes(subject, recipe, trace);
    }
    if detail == Detail::Full
        && let (Some(finding), Some(wrong)) = (run.verdict.findings.first_mut(), wrong)
    {
        finding.turning_point = turning_point::find(subject, recipe, finding, wrong);
    }
    Ok((end, is_typed && !has_story))
}

/// Runs `recipe` in a cluster that reuses no processes.
///
/// # Errors
/// When the program cannot run the recipe, or the recipe is for another workload.
pub fn run_afresh(
    subject: &dyn Subject,
    recipe: &Recipe,
    detail: Detail,
) -> Result<Run, RecipeError> {
    check(subject, recipe)?;
    around(subject, recipe, || Ok(World::new(recipe, subject.fresh_cluster(recipe)?, detail).run()))
}

/// Creates a cluster for one run of `recipe`, and lets `run` use it up.
fn with_cluster<T: Send>(
    subject: &dyn Subject,
    recipe: &Recipe,
    run: impl FnOnce(Box<dyn Cluster>) -> T + Send,
) -> Result<T, RecipeError> {
    around(subject, recipe, || subject.cluster(recipe).map(run))
}

fn around<T: Send>(subject: &dyn Subject, recipe: &Recipe, run: impl FnOnce() -> T + Send) -> T {
    let (mut run, mut result) = (Some(run), None);
    subject.around(recipe, &mut || result = run.take().map(|run| run()));
    result.expect("the subject has performed the run")
}

fn check(subject: &dyn Subject, recipe: &Recipe) -> Result<(), RecipeError> {
    recipe.check()?;
    if recipe.workload != subject.workload() {
        return Err(RecipeError::Config(format!(
            "this recipe is for the workload {:?}, but {} implements {:?}",
            recipe.workload,
            subject.name(),
            subject.workload()
        )));
    }
    Ok(())
}

pub(crate) struct World<'a> {
    recipe: &'a Recipe,
    cluster: Box<dyn Cluster>,
    /// The true time, which no node knows.
    now: u64,
    events: EventHeap,
    network: Network,
    hosts: Vec<Host>,
    clients: Vec<Client>,
    operations: Vec<Invocation>,
    /// The messages that wait for the end of a partition.
    held: Vec<Envelope>,
    faults: Vec<FaultState>,
    recorder: Recorder,
    metrics: Metrics,
    findings: Vec<Finding>,
    /// What the comparison with its twin has shown. Any other finding explains more.
    breach: Option<Breach>,
    /// The first value reported with `agree` for each subject and name. The subject comes first,
    /// because numbers are compared faster than texts.
    facts: BTreeMap<(u64, &'static str), Fact>,
    /// The number of times that an operation began or ended.
    order: u32,
    /// The effects of the current handler. The next handler reuses the memory of this list.
    acts: Vec<Act>,
    /// The end of the planned operations and of all faults.
    duration: u64,
    /// The time from which messages count as those of an idle cluster.
    idle_from: u64,
    /// The beginning of the last phase.
    last_at: u64,
    /// Whether the rest of the run is not needed.
    stopped: bool,
    health: HealthCheck,
    standstill: Standstill,
    endings: Option<Endings>,
    mandates: Option<Box<Mandates>>,
    protocol: Option<Box<Protocol>>,
    /// Watches the run and adds faults to it. Only `provoked_by` sets it.
    adversary: Option<Box<Adversary>>,
    /// The only finding that the caller looks for, if there is one. The run ends as soon as it is
    /// certain whether the run has this finding.
    target_finding: Option<TargetFinding<'a>>,
    /// The request that copies of the nodes answer after each handler, if there is one.
    asked: Option<Box<Asked>>,
    /// The changes of the nodes' states, if they are recorded.
    states: Option<Box<States>>,
    /// The course of the run, if it is compared with another one.
    timeline: Option<Box<Timeline>>,
    /// The moves of a run on the stage.
    moves: &'a Moves,
    /// The time of the first finding of the simulator itself.
    found_at: Option<u64>,
    /// Whether the judges see the history. Only the stage does without them, for a first look.
    is_judged: bool,
    outages: Vec<Outage>,
    /// The broken connections, if the links are connections.
    broken: Option<Broken>,
    is_tcp: bool,
    finds_leader: bool,
    has_rules: bool,
    /// The parts of a cluster with a deployment. `in_service` lists the nodes that clients ask.
    users: Option<Box<Users<'a>>>,
    queues: Option<Box<Queues<'a>>>,
    meter: Option<Box<Meter>>,
    in_service: Vec<NodeId>,
}

impl<'a> World<'a> {
    pub(crate) fn new(recipe: &'a Recipe, mut cluster: Box<dyn Cluster>, detail: Detail) -> Self {
        if detail == Detail::Verdict {
            cluster.omit_remarks();
        }
        let (config, key) = (&recipe.config, recipe.key());
        let (duration, settle) = (nanos(config.duration), nanos(config.settle));
        let planned = recipe.operations.iter().chain(&recipe.health_check);
        let clients = planned.map(|plan| plan.client + 1).max().unwrap_or(0);
        let deployment = recipe.deployment.as_deref();
        let load = deployment.and_then(|deployment| deployment.load.as_ref());
        let Assumptions { links, clients: asking } = cluster.assumptions();
        Self {
            recipe,
            broken: (links == Delivery::Connections).then(Broken::new),
            is_tcp: links == Delivery::Tcp,
            finds_leader: asking == Asking::FindLeader,
            has_rules: cluster.has_rules(),
            protocol: Protocol::new(recipe, &*cluster),
            standstill: Standstill::new(recipe, cluster.is_opaque()),
            cluster,
            now: 0,
            events: EventHeap::default(),
            network: Network::new(config.nodes, config.links.clone(), key.derive(stream::NETWORK))
                .with_at_once(&recipe.at_once)
                .with_timed(&recipe.timed)
                .with_delivery(links),
            hosts: NodeId::all(config.nodes).map(|node| Host::new(recipe, node)).collect(),
            clients: (0..clients).map(Client::new).collect(),
            operations: Vec::new(),
            held: Vec::new(),
            faults: vec![FaultState::PENDING; recipe.faults.len()],
            recorder: Recorder::new(config.nodes, detail),
            metrics: Metrics { worlds: 1, ..Metrics::default() },
            findings: Vec::new(),
            breach: None,
            facts: BTreeMap::new(),
            order: 0,
            acts: Vec::new(),
            duration,
            idle_from: duration + settle / 2,
            last_at: duration + settle,
            stopped: false,
            health: HealthCheck::new(recipe),
            endings: None,
            mandates: Mandates::new(recipe),
            adversary: None,
            target_finding: None,
            asked: None,
            states: None,
            timeline: None,
            moves: &[],
            found_at: None,
            is_judged: true,
            outages: Vec::new(),
            users: load.map(|load| Box::new(Users::new(recipe, load, clients))),
            queues: deployment.and_then(|it| Queues::new(&it.machines, config.nodes)).map(Box::new),
            meter: deployment.map(|deployment| Box::new(Meter::new(recipe, deployment))),
            in_service: operator::in_service(recipe),
        }
    }

    pub(crate) fn run(mut self) -> Run {
        self.run_to_end();
        self.finish().run
    }

    /// Handles all events, from the first to the last.
    fn run_to_end(&mut self) {
        self.schedule_first_events();
        let end = self.last_at.saturating_add(nanos(self.recipe.config.grace));
        let mut runaway = Runaway::new(&self.recipe.config);
        while let Some(entry) = self.events.pop() {
            let is_late = entry.at > end && !self.health.is_under_way();
            let is_over = is_late || (entry.at > self.last_at && self.is_done());
            if self.stopped
                || (is_over
                    && !self.waits_for_answers(entry.at)
                    && !self.waits_for_endings(entry.at))
            {
                break;
            }
            self.now = entry.at;
            self.metrics.events += 1;
            if runaway.is_found(self.metrics.events, self.now, self.metrics.operations) {
                let Metrics { events, operations, .. } = self.metrics;
                let s = if operations == 1 { "" } else { "s" };
                let sentence = format!(
                    "the run did not terminate: it reached {events} events after {}, with only \
                     {operations} operation{s}",
                    self.time()
                );
                self.report(Finding::new(RUNAWAY, sentence));
                break;
            }
            self.step(entry);
        }
        self.report_missing_mandate();
        self.report_unanswered_setups();
        self.report_unanswered_last_requests();
        self.report_failed_health_check();
        self.report_unanswered_requests();
        self.report_unfinished();
        self.report_broken_protocol();
    }

    /// Handles the events until all faults have ended.
    fn go_until_faults_end(&mut self) {
        self.schedule_first_events();
        while let Some(entry) = self.events.pop()
            && entry.at <= self.duration
            && self.metrics.events < self.recipe.config.events_max
            && !self.stopped
        {
            self.now = entry.at;
            self.metrics.events += 1;
            self.step(entry);
        }
    }

    /// Starts the nodes, and schedules all faults and the first request of each client.
    fn schedule_first_events(&mut self) {
        for (plan, planned) in (0..).zip(&self.recipe.operations) {
            self.clients[usize::from(planned.client)].plans.push_back(plan);
        }
        for node in NodeId::all(self.recipe.config.nodes) {
            self.start(node, NO_EVENT);
        }
        for (number, fault) in (0..).zip(&self.recipe.faults) {
            if fault.at.as_nanos() < self.duration {
                self.events.push(fault.at.as_nanos(), NO_EVENT, Due::FaultBegin { fault: number });
                let ends = fault.ends().as_nanos().min(self.duration);
                self.events.push(ends, NO_EVENT, Due::FaultEnd { fault: number });
            }
        }
        for node in &self.recipe.gone {
            self.events.push(self.duration, NO_EVENT, Due::Leave { node: node.0 });
        }
        for client in 0..u16::try_from(self.clients.len()).unwrap_or(u16::MAX) {
            self.schedule_next_request(client);
        }
        self.schedule_row();
        self.schedule_arrival();
    }

    /// Handles one event.
    fn step(&mut self, Entry { cause, due, .. }: Entry) {
        match due {
            Due::Deliver { from, to, message } => {
                let input = Input::Message {
                    from: NodeId(from),
                    message,
                    keep: self.recorder.keeps_messages(),
                };
                self.input(NodeId(to), input, cause);
            }
            Due::Reach { from, to, message } => {
                self.reach_receiver(NodeId(from), NodeId(to), message, cause);
            }
            Due::Arrival => self.on_arrival(),
            Due::Try { seat } => self.send_try(seat),
            Due::Ordered { plan } => self.carry_out(plan),
            Due::Row => self.end_row(),
            Due::Timer { node, timer, token } => self.on_timer(NodeId(node), timer, token),
            Due::Request { client } => self.send_next_request(client),
            Due::TimeOut { operation } => self.on_timeout(operation),
            Due::FaultBegin { fault } => self.on_fault_begin(fault),
            Due::FaultEnd { fault } => self.on_fault_end(fault),
            Due::Resume { node, boot } => self.on_resume(NodeId(node), boot),
            Due::Synced { node, boot } => self.on_synced(NodeId(node), boot, cause),
            Due::Connect { one, other } => self.try_to_connect(NodeId(one), NodeId(other)),
            Due::Connection { node, peer, is_up, boot } => {
                let signal = if is_up { Signal::Reconnected } else { Signal::Disconnected };
                self.on_connection(NodeId(node), signal(NodeId(peer)), boot, cause);
            }
            Due::Restart { node, boot } => self.on_restart(NodeId(node), boot, cause),
            Due::Leave { node } => self.crash_forever(NodeId(node), DiskLoss::LoseAll),
            Due::Move { number } => self.on_move(number),
            Due::Stop => self.stopped = true,
            Due::Sample => self.sample_states(),
        }
    }

    fn time(&self) -> Time {
        Time::from_nanos(self.now)
    }

    /// Adds a finding to the verdict.
    fn report(&mut self, finding: Finding) {
        /// The maximum number of findings to keep for each id.
        const MAX: usize = 20;
        self.found_at.get_or_insert(self.now);
        self.stopped |= self.target_finding.is_some_and(|target| target.is(&finding.id));
        if self.findings.iter().filter(|known| known.id == finding.id).count() < MAX {
            self.findings.push(finding);
        }
    }

    /// The verdict of the workload's judges on the run so far.
    fn judge(&self) -> Verdict {
        if let Some(verdict) = self.verdict_without_clients() {
            return verdict;
        }
        let mut verdict = self.cluster.operations().judge();
        verdict.merge(self.cluster.operations().judge_faults(&self.faults_to_judge()));
        verdict
    }

    /// The headline for a verdict whose worst finding does not say what has happened.
    fn headline(&self, verdict: &Verdict) -> Option<(String, String)> {
        let finding = verdict.findings.first().filter(|_| self.recorder.keeps_messages())?;
        let symptom = self.cluster.operations().symptom(&self.true_faults(), finding)?;
        (!symptom.is_in(&finding.id)).then(|| (remark::HEADLINE.into(), symptom.headline()))
    }

    /// The jobs of the nodes in a failed run that somebody will look at: `web n1 n2, cache n3`.
    /// Shrinking gives the nodes other numbers.
    fn parts(&self, verdict: &Verdict) -> Option<(String, String)> {
        let is_told = self.recorder.keeps_messages() && !verdict.findings.is_empty();
        let deployment =
            self.recipe.deployment.as_ref().filter(|it| is_told && it.parts.len() > 1)?;
        let part = |part: &crate::deployment::Part| match &deployment
            .nodes_of(&part.name, self.recipe.config.nodes)[..]
        {
            [first, _, .., last] => format!("{} {first}–{last}", part.name),
            few => few.iter().fold(part.name.clone(), |text, node| format!("{text} {node}")),
        };
        let parts: Vec<String> = deployment.parts.iter().map(part).collect();
        Some((remark::PARTS.into(), parts.join(", ")))
    }

    fn finish(mut self) -> End {
        self.metrics.idle_node_ns =
            (self.last_at - self.idle_from) * u64::from(self.recipe.config.nodes);
        let mut verdict =
            Verdict { findings: std::mem::take(&mut self.findings), ..Verdict::default() };
        if self.is_judged {
            verdict.merge(self.judge());
        }
        self.end_row();
        let mut observed = self.observed();
        match self.breach.take().filter(|_| verdict.findings.is_empty()) {
            Some(Breach { finding, is_binding: true }) => verdict.findings.push(finding),
            other => observed.breach = other.map(|it| it.finding),
        }
        let measures = self.read_meter(&mut verdict);
        verdict.remarks.extend(self.headline(&verdict));
        verdict.remarks.extend(self.parts(&verdict));
        let advice = self.cluster.advice().into_iter().chain(self.why_it_stands_still(&verdict));
        verdict.remarks.extend(advice.map(|text| (remark::ADVICE.into(), text)));
        self.metrics.take_from(&verdict);
        self.metrics.successes = self.successes();
        let wrong = verdict.findings.first().filter(|_| self.users.is_none());
        let wrong = wrong.and_then(|finding| self.wrong_answer(finding));
        let digest = self.recorder.digest();
        let operations = u32::try_from(self.operations.len()).unwrap_or(u32::MAX);
        let history = self.recorder.keeps_messages().then(|| self.cluster.operations().write());
        let trace = self.recorder.finish(&*self.cluster, operations);
        let run =
            Run { verdict, metrics: self.metrics, digest, trace, history, measures, observed };
        End { run, wrong }
    }
}

/// A span in nanoseconds.
fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}
