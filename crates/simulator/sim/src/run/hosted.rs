//! Typed nodes as a [`Cluster`]: a thin layer between the numbers of the simulator and the values
//! of the nodes.

use std::any::{Any, type_name};
use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain_core::consensus::{Observer, Status};
use splitbrain_core::opaque::{OpaqueDisk, OpaqueNode, Request, message_text, source};
use splitbrain_core::place::Meters;
use splitbrain_core::workload::{Topology, Workload, read_request};
use splitbrain_core::{
    Choices, Context, Data, DiskLoss, Effect, Fingerprint, Lie, MessageText, NodeId, Printed,
    Remarks, RequestId, Start, Verdict, caught,
};

use crate::Delivery;
use crate::recipe::deployment::Deployment;
use crate::recipe::stream;
use crate::run::clients::{Clients, JudgeFaults, Judging};
use crate::run::cluster::{
    Act, AnswerKind, Clocks, Cluster, Failure, Input, Operations, Signal, Slot,
};
use crate::run::encoding::{Encoding, Wire};
use crate::run::kinds::{self, Kinds};
use crate::run::slab::Slab;
use crate::run::sockets::Sockets;
use crate::{
    Assumptions, Config, Declared, Duty, Planned, Recipe, RecipeError, Subject, Tolerance,
};

mod answer_now;
mod copies;
mod forger;
mod node;
mod rules;

use copies::Copies;
use forger::Forger;
use node::{Alarm, Call, HostedNode, Timers, catch};
pub use rules::{Added, Goal, Rule, View};

/// The id of all setup requests. They belong to no operation.
const SETUP: RequestId = RequestId { client: u32::MAX, sequence: u32::MAX };

/// The determinism guard: the first 60 handlers of a run, and then every 61st, run twice on equal
/// inputs, and must do the same both times. With a check of every handler at the beginning, a
/// failure can shrink to a single handler.
const GUARD_FIRST: u32 = 60;
const GUARD_EVERY: u32 = 61;
/// To run a handler twice, the guard copies the node's state and disk, which become large in a long
/// run. So the checks become rarer: a thousandth of all handlers so far must run between two
/// checks, and a sixteenth after 2,000 requests, which are what fills a state. If more than 61
/// writes are unsynced, at least 16 handlers for each of these writes must run between two checks.
/// The cost of all copies then grows no faster than the run.
const GUARD_PART: u32 = 1_000;
const GUARD_PART_UNDER_LOAD: u32 = 16;
const GUARD_REQUESTS: u32 = 2_000;
const GUARD_UNSYNCED: u32 = 16;

/// What makes code repeat that draws its own random numbers, or reads the system's clocks.
#[derive(Clone, Copy, Debug)]
pub struct Isolation {
    /// Performs a run, with this seed for its random numbers.
    pub around: fn(u64, &mut (dyn FnMut() + Send)),
    /// Sets the monotonic clock and the wall clock before a handler, in nanoseconds.
    pub wind: fn(u64, u64),
    /// See [`Subject::likely_source`].
    pub likely_source: fn(&str) -> &'static str,
}

/// The node type `N` as a program that can be tested.
pub struct Hosted<N: OpaqueNode<Api: Workload>> {
    name: String,
    judging: Judging<N::Api>,
    models: &'static [&'static str],
    tolerance: Tolerance,
    usual: Option<Config>,
    sizes: Option<RangeInclusive<u16>>,
    deployments: Vec<Deployment>,
    judge_faults: JudgeFaults<N::Api>,
    encoding: Option<Encoding<N::Message>>,
    forger: Option<Forger<N::Message>>,
    start: Start<N>,
    assumptions: Option<Assumptions>,
    rules: Vec<Rule<N>>,
    goals: Vec<Goal<N>>,
    declared: Option<Declared>,
    isolation: Option<Isolation>,
    shrinking_events: u64,
    observer: Option<NewObserver>,
    pulse: Option<NewPulse>,
}

type NewObserver = fn() -> Box<dyn Observer>;
type NewPulse = fn(&Recipe) -> Box<dyn Pulse>;

/// Is told of each handler in one run, so that another thread can notice one that never returns.
pub trait Pulse {
    /// A handler is about to run. A failure takes its place, and ends the run.
    fn begin(&mut self) -> Result<(), Failure>;
    /// It has returned.
    fn end(&mut self);
}

impl<N: OpaqueNode<Api: Workload>> Hosted<N> {
    /// Gives the node a name, and a judge for its workload.
    pub fn new(name: impl Into<String>, judging: Judging<N::Api>) -> Self {
        Self {
            name: name.into(),
            judging,
            models: &[],
            tolerance: Tolerance::default(),
            usual: None,
            sizes: None,
            deployments: Vec::new(),
            judge_faults: |_, _| Verdict::NOTHING,
            encoding: None,
            forger: None,
            start: N::start,
            assumptions: None,
            rules: Vec::new(),
            goals: Vec::new(),
            declared: None,
            isolation: None,
            shrinking_events: u64::MAX,
            observer: None,
            pulse: None,
        }
    }

    /// Returns the same node with these consistency models in place of the guarantees of its
    /// workload. A recipe can override them.
    #[must_use]
    pub fn promising(mut self, models: &'static [&'static str]) -> Self {
        self.models = models;
        self
    }

    /// Returns the same node with these promises.
    #[must_use]
    pub fn tolerating(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Returns the same node with usual clusters of its own: see [`Subject::usual`].
    #[must_use]
    pub fn living_in(mut self, usual: Option<Config>) -> Self {
        self.usual = usual;
        self
    }

    /// Returns the same node with these numbers of nodes: see [`Subject::sizes`].
    #[must_use]
    pub fn sized(mut self, sizes: Option<RangeInclusive<u16>>) -> Self {
        self.sizes = sizes;
        self
    }

    /// Returns the same node with deployments of its own: see [`Subject::deployments`].
    #[must_use]
    pub fn deployed(mut self, deployments: Vec<Deployment>) -> Self {
        self.deployments = deployments;
        self
    }

    /// Returns the same node with a second judge, which knows the true faults.
    #[must_use]
    pub fn knowing_faults(mut self, judge: JudgeFaults<N::Api>) -> Self {
        self.judge_faults = judge;
        self
    }

    /// Returns the same node with encoded messages: their size is the number of bytes that serde
    /// writes, and a sample must decode to equal messages.
    #[must_use]
    pub fn encoded(mut self) -> Self
    where
        N::Message: Data + Serialize + DeserializeOwned,
    {
        self.encoding = Some(Encoding::new());
        if let Some(declared) = self.declared.as_mut().filter(|it| it.messages.is_empty()) {
            declared.messages = Kinds::variants::<N::Message>();
        }
        // JSON takes long to compile, and only ledgers have blocks.
        if N::Api::HAS_BLOCKS {
            self.forger = Some(Forger::new());
        }
        self
    }

    /// Returns the same node with these assumptions: see [`Subject::assumptions`].
    #[must_use]
    pub fn assuming(mut self, assumptions: Assumptions) -> Self {
        self.assumptions = Some(assumptions);
        self
    }

    /// Returns the same node with these assertions, which are checked after each handler.
    #[must_use]
    pub fn ruled_by(mut self, rules: Vec<Rule<N>>) -> Self {
        self.rules = rules;
        self
    }

    /// Returns the same node with these assertions, each of which must hold once after the faults.
    #[must_use]
    pub fn aiming_at(mut self, goals: Vec<Rule<N>>) -> Self {
        self.goals = goals.into_iter().map(Goal::from).collect();
        self
    }

    /// Returns the same node with these further goals.
    #[must_use]
    pub fn also_aiming_at(mut self, goals: Vec<Goal<N>>) -> Self {
        self.goals.extend(goals);
        self
    }

    /// Returns the same node with these declarations: see [`Subject::declared`].
    #[must_use]
    pub fn declaring(mut self, declared: Declared) -> Self {
        self.declared = Some(Declared { accumulates: N::Api::SHOWS_ALL, ..declared });
        self
    }

    /// Returns the same node, for which shrinking ends after so many events.
    #[must_use]
    pub const fn shrunk_within(mut self, events: u64) -> Self {
        self.shrinking_events = events;
        self
    }

    /// The same program, whose statuses get such a judge in each run.
    #[must_use]
    pub const fn observed_by(mut self, observer: NewObserver) -> Self {
        self.observer = Some(observer);
        self
    }

    /// The same program, with such a pulse in each run.
    #[must_use]
    pub const fn with_pulse(mut self, pulse: NewPulse) -> Self {
        self.pulse = Some(pulse);
        self
    }

    /// Returns the same node with runs that are isolated in this way, unless it is a value.
    #[must_use]
    pub fn isolated(mut self, isolation: Isolation) -> Self {
        self.isolation = Some(isolation).filter(|_| !N::IS_VALUE);
        self
    }

    /// Returns the same node with another start function: an [`Erased`](splitbrain_core::Erased)
    /// node has none of its own.
    #[must_use]
    pub fn started_by(mut self, start: Start<N>) -> Self {
        self.start = start;
        self
    }
}

impl<N: OpaqueNode<Api: Workload>> Debug for Hosted<N> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Hosted<{}>({})", type_name::<N>(), self.name)
    }
}

impl<N: OpaqueNode<Api: Workload>> Subject for Hosted<N> {
    fn name(&self) -> &str {
        &self.name
    }

    fn workload(&self) -> &'static str {
        N::Api::NAME
    }

    fn tolerance(&self) -> Tolerance {
        self.tolerance
    }

    fn sizes(&self) -> Option<RangeInclusive<u16>> {
        self.sizes.clone()
    }

    fn usual(&self) -> Config {
        let standard = || Config { nodes: Config::ANY_SIZE, ..Config::standard() };
        self.usual.clone().unwrap_or_else(standard)
    }

    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        let mut nodes = Nodes::<N>::new(recipe, self.judging, self.models, self.start)?;
        nodes.wire = self.encoding.as_ref().map(|encoding| encoding.wire(recipe.seed));
        if recipe.duties.contains(&Duty::CheckBlocks) {
            nodes.forger = self.forger.as_ref().map(Forger::fresh);
        }
        nodes.clients.judge_faults = self.judge_faults;
        nodes.assumptions = self.assumptions.unwrap_or_default();
        nodes.rules.clone_from(&self.rules);
        nodes.goals.clone_from(&self.goals);
        nodes.isolation = self.isolation;
        (nodes.observer, nodes.pulse) = (self.observer, self.pulse.map(|new| new(recipe)));
        nodes.kinds = self.declared.as_ref().map(|it| (Kinds::default(), !it.messages.is_empty()));
        if recipe.deployment.is_some() || !recipe.parameters.is_empty() {
            let layout = recipe.deployment.as_ref().map(|it| it.layout(recipe.config.nodes));
            let mut layout = layout.unwrap_or_default();
            layout.parameters.extend(recipe.parameters.clone());
            let layout = Arc::new(layout);
            nodes.nodes.iter_mut().for_each(|node| node.cx.deploy(Arc::clone(&layout)));
        }
        Ok(match nodes.assumptions.links {
            Delivery::Tcp => Box::new(Sockets::around(Box::new(nodes))),
            _ => Box::new(nodes),
        })
    }

    fn adapt(&self, mut recipe: Recipe) -> Recipe {
        recipe.connected_at_start =
            self.assumptions.unwrap_or_default().links == Delivery::Connections;
        recipe
    }

    fn around(&self, recipe: &Recipe, run: &mut (dyn FnMut() + Send)) {
        match self.isolation {
            Some(it) => (it.around)(recipe.key().derive(stream::SYSTEM).at(0), run),
            None => run(),
        }
    }

    fn assumptions(&self) -> Option<Assumptions> {
        self.assumptions
    }

    fn likely_source(&self, difference: &str) -> Option<&'static str> {
        self.isolation.map(|it| (it.likely_source)(difference))
    }

    fn deployments(&self) -> &[Deployment] {
        &self.deployments
    }

    fn declared(&self) -> Option<&Declared> {
        self.declared.as_ref()
    }

    fn shrinking_events(&self) -> u64 {
        self.shrinking_events
    }

    fn estimates_sizes(&self) -> bool {
        self.encoding.is_none()
    }

    fn read_request(&self, text: &str) -> Result<serde_json::Value, RecipeError> {
        let request = read_request::<N::Api>(text).map_err(RecipeError::Config)?;
        Ok(serde_json::to_value(request).expect("a request is JSON"))
    }

    fn start_function(&self) -> Option<&dyn Any> {
        Some(&self.start)
    }
}

/// A cluster of nodes of one type.
struct Nodes<N: OpaqueNode<Api: Workload>> {
    nodes: Vec<HostedNode<N>>,
    messages: Slab<N::Message>,
    wire: Option<Wire<N::Message>>,
    forger: Option<Forger<N::Message>>,
    clients: Clients<N::Api>,
    topology: Topology,
    has_setup: bool,
    start: Start<N>,
    /// The number of handlers that have run.
    handled: u32,
    /// The value of `handled` when the last handler ran twice.
    last_guarded: u32,
    /// The number of requests among all handlers.
    requests: u32,
    /// Whether the determinism guard is off.
    trusted: bool,
    remarks: Remarks,
    /// The number of handlers in which a liar has sent a false message.
    forged: u64,
    copies: Option<Copies<N>>,
    assumptions: Assumptions,
    rules: Vec<Rule<N>>,
    goals: Vec<Goal<N>>,
    /// What the clients have added, as soon as a goal needs it.
    added: Option<Vec<Added>>,
    /// The kinds so far if anybody wants them, and whether those of messages are wanted.
    kinds: Option<(Kinds, bool)>,
    isolation: Option<Isolation>,
    observer: Option<NewObserver>,
    pulse: Option<Box<dyn Pulse>>,
    is_over: bool,
}

impl<N: OpaqueNode<Api: Workload>> Nodes<N> {
    fn new(
        recipe: &Recipe,
        judging: Judging<N::Api>,
        models: &[&str],
        start: Start<N>,
    ) -> Result<Self, RecipeError> {
        let config = &recipe.config;
        let choices = recipe.key().derive(stream::CHOICES);
        let hosted = |id: NodeId| HostedNode {
            state: None,
            cx: Context::boot(
                id,
                config.nodes,
                N::Disk::default(),
                Choices::Random(choices.derive(u64::from(id.0)), 0),
            ),
            timers: Timers::new(),
            owes_setup: false,
            lie: None,
            said: Vec::new(),
            syncing: 0,
            has_crashed: false,
        };
        Ok(Self {
            nodes: NodeId::all(config.nodes).map(hosted).collect(),
            messages: Slab::default(),
            wire: None,
            forger: None,
            clients: Clients::new(recipe, judging, models)?,
            topology: config.topology,
            has_setup: N::Api::setup(NodeId(0), config.nodes, config.topology).is_some(),
            start,
            handled: 0,
            last_guarded: 0,
            requests: 0,
            trusted: false,
            remarks: Remarks::Full,
            forged: 0,
            copies: Copies::new(),
            assumptions: Assumptions::default(),
            rules: Vec::new(),
            goals: Vec::new(),
            added: None,
            kinds: None,
            isolation: None,
            observer: None,
            pulse: None,
            is_over: false,
        })
    }

    /// Returns the handler for an input, with typed arguments; `None` if there is nothing to
    /// handle.
    fn call(&mut self, node: NodeId, input: Input) -> Option<Call<N>> {
        Some(match input {
            Input::Start => Call::Start(self.start),
            Input::Setup => {
                let request = self.setup(node)?;
                self.nodes[node.index()].owes_setup = true;
                Call::Request(SETUP, request)
            }
            Input::Request(operation) => {
                let history = self.clients.history();
                let client = history.operations[operation.index()].process.0;
                let id = RequestId { client, sequence: operation.0 };
                Call::Request(id, self.clients.request(operation).clone())
            }
            Input::Message { from, message, keep: true } => {
                Call::Message(from, self.messages.get(message)?.clone())
            }
            Input::Message { from, message, keep: false } => {
                Call::Message(from, self.messages.remove(message)?)
            }
            Input::Timer(slot) => match self.nodes[node.index()].timers.expire(slot)? {
                Alarm::Timer(timer) => {
                    if let Some((kinds, _)) = &mut self.kinds {
                        kinds.expired.see(kinds::key(&timer), &timer);
                    }
                    Call::Timer(timer)
                }
                Alarm::Signal(signal) => Call::Signal(signal),
            },
        })
    }

    fn setup(&self, node: NodeId) -> Option<Request<N>> {
        let nodes = u16::try_from(self.nodes.len()).unwrap_or(u16::MAX);
        N::Api::setup(node, nodes, self.topology)
    }

    /// Notes the kinds of the timers and messages among the effects of a handler.
    #[inline]
    fn note_kinds(&mut self, node: NodeId) {
        let Some((kinds, has_messages)) = &mut self.kinds else { return };
        for effect in self.nodes[node.index()].cx.effects().iter() {
            match effect {
                Effect::SetTimer { timer, .. } => kinds.set.see(kinds::key(timer), timer),
                Effect::Send { message, .. } if *has_messages => match &self.copies {
                    Some(copies) => kinds.sent.see((copies.kind)(message), message),
                    // Its name is in its own text, or only in that for stories.
                    None => {
                        kinds.sent.see(0, message);
                        kinds.sent.see(0, &format_args!("{}", N::show_message(message)));
                    }
                },
                _ => {}
            }
        }
    }

    /// Translates the effects of a handler into acts, which have no types.
    fn translate(&mut self, node: NodeId, acts: &mut Vec<Act>) {
        let Self { nodes, messages, clients, remarks, copies, forger, forged, .. } = self;
        let hosted = &mut nodes[node.index()];
        if let (Some(lie), Some(copies)) = (hosted.lie, copies) {
            let honest = hosted.cx.effects().len();
            match forger {
                Some(forger) if !matches!(lie, Lie::Silence | Lie::Replay) => {
                    let accepted = || forger::accepted(clients.history());
                    forger.deceive(lie, node, &accepted, hosted.cx.effects());
                }
                _ => (copies.deceive)(hosted, *remarks, lie),
            }
            // Each false message comes with a remark.
            let is_false = !matches!(lie, Lie::Silence | Lie::Replay);
            *forged += u64::from(is_false && hosted.cx.effects().len() > honest);
        }
        let HostedNode { cx, timers, owes_setup, .. } = hosted;
        for effect in cx.effects().drain(..) {
            acts.push(match effect {
                Effect::Send { to, message, at } => {
                    let (hash, bytes) = N::fingerprint(&message);
                    let message = messages.insert(message);
                    Act::Send { to, message, hash, bytes, source: source::<N>(at) }
                }
                Effect::Reply { request: SETUP, .. } => {
                    *owes_setup = false;
                    continue;
                }
                Effect::Reply { request, answer, at } => {
                    let (hash, _) = Fingerprint::of(&answer);
                    let operation = clients.operation(request);
                    let (answer, kind) = clients.keep(answer);
                    Act::Reply { operation, answer, kind, hash, source: source::<N>(at) }
                }
                Effect::SetTimer { timer, low, high } => {
                    Act::SetTimer { timer: timers.arm(timer), low, high }
                }
                Effect::CancelTimer(timer) => match timers.disarm(&timer) {
                    Some(timer) => Act::CancelTimer(timer),
                    None => continue,
                },
                Effect::Write { writes } => Act::Write { writes },
                Effect::Sync { writes } => Act::Sync { writes },
                Effect::Note(text) => Act::Note(text.into_owned()),
                Effect::Role(name) => Act::Role(name),
                Effect::Violated(name) => Act::Violated(name),
                Effect::Agree { name, subject, value } => Act::Agree { name, subject, value },
                Effect::Reached(name) => Act::Reached(name),
            });
        }
    }
}

impl<N: OpaqueNode<Api: Workload>> Cluster for Nodes<N> {
    fn handle(
        &mut self,
        node: NodeId,
        input: Input,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        let Some(call) = self.call(node, input) else { return Ok(()) };
        let hosted = &mut self.nodes[node.index()];
        hosted.cx.wind(clocks.now, clocks.wall);
        self.handled = self.handled.wrapping_add(1);
        self.requests = self.requests.saturating_add(matches!(call, Call::Request(..)).into());
        if !N::IS_VALUE {
            hosted.cx.set_syncing(hosted.syncing);
            self.isolation.inspect(|it| (it.wind)(clocks.now.as_nanos(), clocks.wall.as_nanos()));
        }
        let unsynced = hosted.cx.disk.unsynced_writes();
        if let Some(pulse) = &mut self.pulse {
            pulse.begin().inspect_err(|_| self.is_over = true)?;
        }
        let done = if !self.trusted
            && is_guarded(self.handled, self.last_guarded, unsynced, self.requests)
            && let Some(copies) = &self.copies
        {
            self.last_guarded = self.handled;
            (copies.run_twice)(&call, &mut hosted.state, &mut hosted.cx)
        } else {
            catch(|| call.run(&mut hosted.state, &mut hosted.cx))
        };
        self.pulse.iter_mut().for_each(|pulse| pulse.end());
        done?;
        let first = acts.len();
        self.note_kinds(node);
        self.translate(node, acts);
        let Some(wire) = &mut self.wire else { return Ok(()) };
        wire.carry(&mut acts[first..], &mut self.messages).inspect_err(|_| acts.truncate(first))
    }

    fn trust_handlers(&mut self) {
        self.trusted = true;
    }

    fn is_over(&self) -> bool {
        self.is_over
    }

    fn observer(&self) -> Option<Box<dyn Observer>> {
        self.observer.map(|new| new())
    }

    fn statuses(&mut self, node: NodeId) -> Vec<Status> {
        std::mem::take(self.nodes[node.index()].cx.statuses())
    }

    fn is_compacting(&self, node: NodeId) -> bool {
        self.nodes[node.index()].cx.disk.compacts_log()
    }

    fn omit_remarks(&mut self) {
        self.remarks = Remarks::Empty;
    }

    fn has_setup(&self) -> bool {
        self.has_setup
    }

    fn unanswered_setup(&self, node: NodeId) -> Option<String> {
        let is_owed = self.nodes[node.index()].owes_setup;
        is_owed.then(|| self.setup(node))?.map(|request| N::Api::describe_request(&request))
    }

    fn synced(&mut self, node: NodeId, writes: u32) {
        let hosted = &mut self.nodes[node.index()];
        hosted.syncing = hosted.syncing.saturating_sub(writes);
        hosted.cx.disk.end_sync(writes);
    }

    fn sync_in_background(&mut self, node: NodeId, writes: u32) -> bool {
        let hosted = &mut self.nodes[node.index()];
        let does = hosted.state.as_ref().is_some_and(N::syncs_in_background);
        hosted.syncing += if does { writes } else { 0 };
        does
    }

    fn signal(&mut self, node: NodeId, signal: Signal) -> Option<Slot> {
        (!N::IS_VALUE).then(|| self.nodes[node.index()].timers.raise(signal))
    }

    fn assumptions(&self) -> Assumptions {
        self.assumptions
    }

    fn is_opaque(&self) -> bool {
        !N::IS_VALUE
    }

    fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }

    fn broken_rule(&mut self, is_busy: &dyn Fn(NodeId) -> bool) -> Option<(&'static str, String)> {
        rules::take_broken(&mut self.rules, &self.nodes, is_busy)
    }

    fn missed_goal(&mut self) -> Option<(&'static str, String)> {
        if self.goals.is_empty() {
            return None;
        }
        let added = self.added.get_or_insert_with(|| Added::all(self.clients.history()));
        rules::keep_missed(&mut self.goals, &self.nodes, added)
    }

    fn kinds(&mut self) -> Kinds {
        self.kinds.take().unwrap_or_default().0
    }

    fn open_work(&self) -> Vec<(NodeId, String)> {
        let mut all = Vec::new();
        for HostedNode { state, cx, .. } in &self.nodes {
            all.extend(state.iter().flat_map(N::open_work).map(|work| (cx.id(), work)));
        }
        all
    }

    fn crash(&mut self, node: NodeId, undone: u32, loss: DiskLoss) -> u32 {
        self.nodes[node.index()].has_crashed = true;
        let HostedNode { state, cx, timers, owes_setup, syncing, .. } =
            &mut self.nodes[node.index()];
        (*owes_setup, *syncing, *timers) = (false, 0, Timers::new());
        cx.meters().into_iter().flat_map(|it| &mut it.gauges).for_each(|gauge| gauge.now = 0);
        let unsynced = cx.disk.unsynced_writes().saturating_sub(undone);
        let (kept, torn) = match loss {
            DiskLoss::KeepAll => (unsynced, false),
            DiskLoss::LoseAll | DiskLoss::Wipe => (0, false),
            DiskLoss::KeepPrefix(kept) => (kept.min(unsynced), false),
            DiskLoss::Torn(kept) => (kept.min(unsynced), true),
        };
        match loss {
            DiskLoss::Wipe => cx.disk = N::Disk::default(),
            _ => cx.disk.lose_writes(kept, torn),
        }
        // A real crash runs no destructors. So their writes come too late, and their panics do not
        // count.
        _ = caught(|| *state = None);
        unsynced - kept
    }

    fn rot(&mut self, node: NodeId, pick: u64) {
        self.nodes[node.index()].cx.disk.damage_record(pick);
    }

    fn lie(&mut self, node: NodeId, lie: Option<Lie>) {
        let hosted = &mut self.nodes[node.index()];
        hosted.lie = lie;
        hosted.said.clear();
    }

    fn forged(&self) -> u64 {
        self.forged
    }

    fn copy(&mut self, message: Slot) -> Slot {
        let copy = self.messages.get(message).cloned();
        copy.map_or(message, |copy| self.messages.insert(copy))
    }

    fn forget(&mut self, message: Slot) {
        self.messages.remove(message);
    }

    fn message(&self, message: Slot) -> MessageText {
        let text = self.messages.get(message).map(N::show_message);
        text.map_or_else(MessageText::default, message_text)
    }

    fn timer(&self, node: NodeId, timer: Slot) -> String {
        self.nodes[node.index()].timers.name(timer)
    }

    fn state(&self, node: NodeId) -> Option<Printed> {
        let HostedNode { state, cx, .. } = &self.nodes[node.index()];
        match &self.copies {
            Some(copies) => self.shapes(node, (copies.print)(state.as_ref()?, &cx.disk)?),
            None => {
                self.shapes(node, Printed::new(&(), &cx.disk)?).map(Printed::with_shapes_as_fields)
            }
        }
    }

    fn shapes(&self, node: NodeId, printed: Printed) -> Option<Printed> {
        let HostedNode { state, cx, timers, .. } = &self.nodes[node.index()];
        Some(printed.showing(state.as_ref()?, &cx.disk, timers.all()))
    }

    fn set_majority(&mut self, majority: u16) {
        self.nodes.iter_mut().for_each(|node| node.cx.set_majority(majority));
    }

    fn set_slowdown(&mut self, node: NodeId, factor: u32) {
        self.nodes[node.index()].cx.set_slowdown(factor);
    }

    fn meters(&mut self, node: NodeId) -> Option<&mut Meters> {
        self.nodes[node.index()].cx.meters()
    }

    fn sizes(&self, node: NodeId) -> (u64, u64) {
        self.copies.as_ref().map_or((0, 0), |copies| (copies.sizes)(&self.nodes[node.index()]))
    }

    fn can_answer_now(&self) -> bool {
        N::IS_VALUE
    }

    fn answer_now(
        &mut self,
        node: NodeId,
        planned: &Planned,
        clocks: &[Clocks],
    ) -> Option<(Slot, u64)> {
        let request = self.clients.request_of(planned)?;
        let answer = (self.copies.as_ref()?.answer_now)(&self.nodes, node, request, clocks)?;
        let (hash, _) = Fingerprint::of(&answer);
        let (answer, kind) = self.clients.keep(answer);
        let has_data = matches!(kind, AnswerKind::Ok | AnswerKind::Definite { retry: false });
        has_data.then_some((answer, hash))
    }

    fn operations(&self) -> &dyn Operations {
        &self.clients
    }

    fn operations_mut(&mut self) -> &mut dyn Operations {
        &mut self.clients
    }
}

/// Whether handler number `handled` runs twice. Handler number `last` was the previous one that ran
/// twice, and the node has `unsynced` unsynced writes.
const fn is_guarded(handled: u32, last: u32, unsynced: u32, requests: u32) -> bool {
    let part = if requests > GUARD_REQUESTS { GUARD_PART_UNDER_LOAD } else { GUARD_PART };
    let since = handled.wrapping_sub(last);
    handled <= GUARD_FIRST
        || (handled.is_multiple_of(GUARD_EVERY)
            && since >= handled / part
            && (unsynced <= GUARD_EVERY || since / GUARD_UNSYNCED >= unsynced))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handlers_run_twice_copy_no_more_than_the_run_has_done() {
        // The cost of a copy grows with the number of handlers so far. Either every write is
        // synced, or no write ever is.
        let copied = |handlers: u32, unsynced: fn(u32) -> u32| {
            let (mut last, mut copied) = (0, 0_u64);
            for handled in 1..=handlers {
                if is_guarded(handled, last, unsynced(handled), 0) {
                    (last, copied) = (handled, copied + u64::from(handled));
                }
            }
            copied
        };
        for unsynced in [|_| 0, |handled| handled / 100] {
            let (tenth, whole) = (copied(400_000, unsynced), copied(4_000_000, unsynced));
            assert!(tenth > 200_000 && whole < 12 * tenth, "{tenth}, then {whole}");
        }
        let turns = (1..=50_000).scan(0, |last, handled| {
            let is_its_turn = is_guarded(handled, *last, 0, GUARD_REQUESTS);
            *last = if is_its_turn { handled } else { *last };
            Some(is_its_turn)
        });
        assert_eq!(turns.filter(|is_its_turn| *is_its_turn).count(), 60 + 50_000 / 61);
    }
}
