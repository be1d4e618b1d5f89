//! Records a run: the events that a trace of the simulator would have, and the operations of the
//! clients.
//!
//! RULES       Each step takes one millisecond of the trace's time. This makes the trace readable,
//!             and has no other meaning. Operations are numbered in the order of their requests in
//!             this run, and the judge examines the history of this run. So the operation numbers
//!             in its finding are those of the trace.

use std::collections::BTreeMap;

use splitbrain_core::{
    DropReason, EventId, EventKind, Finding, Fingerprint, Injection, MessageId, NodeId,
    OperationId, Printed, ProcessId, StateLog, Trace, broken_rule, rule_name,
};

use super::step_text::{CYCLE, name_of, step_text};
use super::trace_writer::{STEP, TraceWriter};
use crate::bounds::Asking;
use crate::state::{
    AnswerText, ClientOperation, Cluster, Content, EffectText, Layout, Link, NOBODY, Step,
    StepKind, Violation,
};

/// A recorded run.
pub(crate) struct RecordedRun {
    /// A description of each step.
    pub(crate) steps: Vec<String>,
    pub(crate) trace: Trace,
    pub(crate) faults: Vec<Injection>,
    pub(crate) history: Option<String>,
    /// For each step, the index of its first event. The last entry is the number of events.
    pub(crate) begins: Vec<usize>,
}

/// Repeats a run and records what happens.
pub(crate) struct Recorder<'a> {
    cluster: &'a mut dyn Cluster,
    layout: &'a Layout,
    trace: TraceWriter,
    states: StateLog,
    clients: Vec<Client>,
    operations: Vec<ClientOperation>,
    /// The reported facts: for each name and subject, the value and the first node that reported
    /// it.
    facts: BTreeMap<(&'static str, u64), (u64, NodeId)>,
    /// A description of the first contradiction between facts.
    contradiction: Option<String>,
    steps: Vec<String>,
    begins: Vec<usize>,
}

/// A client: its current process, and all its operations.
struct Client {
    process: ProcessId,
    operations: Vec<OperationId>,
}

/// A hash of the steps.
fn digest(steps: &[String]) -> u64 {
    let mut digest = Fingerprint::default();
    for step in steps {
        digest.word(Fingerprint::of(step.as_str()).0);
    }
    std::hash::Hasher::finish(&digest)
}

impl<'a> Recorder<'a> {
    /// Repeats the steps from a first state on. Each step is given with the state before it.
    /// `cycle` is the number of steps before the cycle, if the run ends in one.
    pub(crate) fn record(
        cluster: &'a mut dyn Cluster,
        layout: &'a Layout,
        first: &[u32],
        steps: &[(Vec<u32>, Step)],
        cycle: Option<usize>,
    ) -> Self {
        let mut recorder = Self::new(cluster, layout);
        recorder.start(first);
        for (at, (before, step)) in steps.iter().enumerate() {
            recorder.trace.now += STEP;
            if cycle == Some(at) {
                recorder.steps.push(CYCLE.into());
                let text = recorder.trace.text("the following steps can repeat forever");
                let lane = if step.node == NOBODY { 0 } else { step.node };
                recorder.trace.event(lane, None, EventKind::Note { text });
            }
            recorder.begins.push(recorder.trace.events());
            recorder.steps.push(step_text(recorder.cluster, layout, before, *step));
            recorder.step(before, *step);
        }
        recorder.begins.push(recorder.trace.events());
        if cycle == Some(steps.len()) {
            recorder.steps.push(CYCLE.into());
        }
        recorder
    }

    /// The judge's findings about the history of the run.
    pub(crate) fn judge(&self) -> Vec<Finding> {
        self.cluster.judge(&self.operations)
    }

    /// The finding that describes an error at the end of the run.
    pub(crate) fn finding(&self, violation: Violation) -> Finding {
        let last = self.trace.events().checked_sub(1).map(|at| EventId(number(at)));
        let broken = |who: String, property: u16| {
            let name = self.cluster.property_name(usize::from(property));
            Finding::new("INVARIANT-BROKEN", format!("{who}: not {name:?}")).events(last)
        };
        match violation {
            Violation::Node(property, node) => broken(NodeId(node).to_string(), property),
            Violation::Pair(property, one, other) => {
                broken(format!("{} and {}", NodeId(one), NodeId(other)), property)
            }
            Violation::World(property) => broken("the cluster".into(), property),
            Violation::Step(error) => {
                let (id, sentence) = self.cluster.error(error);
                Finding::new(id, sentence).events(last)
            }
            Violation::Cycle(property, steps) => {
                let name = self.cluster.liveness_name(usize::from(property));
                let how = match steps {
                    0 => "the system may stay idle forever".into(),
                    1 => "the last step can repeat forever".into(),
                    more => format!("the last {more} steps can repeat forever"),
                };
                Finding::new("LIVE-LASSO", format!("{how}, and {name:?} never becomes true"))
                    .events(last)
            }
            Violation::Record => match &self.contradiction {
                Some(sentence) => Finding::new("ALWAYS-VIOLATED", sentence.clone()).events(last),
                None => self.judge().into_iter().next().unwrap_or_else(|| {
                    Finding::new(
                        "NODE-NONDET",
                        "the checker gave two different verdicts for the same history",
                    )
                }),
            },
        }
    }

    /// The recorded run.
    pub(crate) fn finish(self) -> RecordedRun {
        let Self { cluster, trace, states, operations, steps, begins, .. } = self;
        let (operations, history) = cluster.history(&operations);
        let (trace, faults) = trace.finish();
        let mut trace = Trace { operations, digest: digest(&steps), ..trace };
        states.write_to(&mut trace);
        RecordedRun { steps, trace, faults, history, begins }
    }

    fn new(cluster: &'a mut dyn Cluster, layout: &'a Layout) -> Self {
        let client = |client| Client {
            process: ProcessId(u32::try_from(client).unwrap_or(u32::MAX)),
            operations: Vec::new(),
        };
        Self {
            cluster,
            layout,
            trace: TraceWriter::new(layout.node_count()),
            states: StateLog::default(),
            clients: (0..layout.clients).map(client).collect(),
            operations: Vec::new(),
            facts: BTreeMap::new(),
            contradiction: None,
            steps: Vec::new(),
            begins: Vec::new(),
        }
    }

    /// Records the start of every node, and the requests that are under way at first.
    fn start(&mut self, first: &[u32]) {
        for (node, seat) in NodeId::all(self.layout.node_count()).zip(first) {
            let started = self.trace.event(node.0, None, EventKind::Start);
            if let Some(reaction) = self.cluster.start_text(*seat) {
                self.effects(node, reaction.effects, Some(started));
                self.observe(node, Some(started), reaction.state);
            }
        }
        for envelope in first.iter().skip(self.layout.messages()) {
            self.invoke(*envelope);
        }
    }

    fn step(&mut self, before: &[u32], step: Step) {
        match step.kind {
            StepKind::Deliver | StepKind::Duplicate => self.deliver(before, step),
            StepKind::Answer => {
                let sent = self.trace.take(step.input).map(|(sent, _)| sent);
                self.answer(step.input, sent);
                self.next_request(step.actor);
            }
            StepKind::Lose => {
                let to = self.link(step.input).to;
                if let Some((sent, message)) = self.trace.take(step.input) {
                    let kind = EventKind::Drop { to, message, reason: DropReason::Loss };
                    self.trace.event(step.actor, Some(sent), kind);
                }
            }
            StepKind::Ask => self.ask(before, step),
            StepKind::GiveUp => {
                self.complete(usize::from(step.actor), None, None);
                self.next_request(step.actor);
            }
            StepKind::Expire => {
                let timer = self.cluster.timer(step.input);
                let timer = self.trace.text(&timer);
                let fired = self.trace.event(step.actor, None, EventKind::TimerFire { timer });
                self.react(before, step, Some(fired));
            }
            StepKind::Tick => {
                let seat = before[usize::from(step.actor)];
                let clock = self.cluster.summaries().seats[seat as usize].clock + 1;
                let text = self.trace.text(&format!("the clock ticks: {clock}"));
                self.trace.event(step.actor, None, EventKind::Note { text });
            }
            StepKind::Crash => self.react(before, step, None),
            StepKind::Start => {
                let ended = self.trace.end_fault(usize::from(step.actor));
                let started = self.trace.event(step.actor, ended, EventKind::Start);
                self.react(before, step, Some(started));
            }
            StepKind::Partition => {
                self.trace.partition(self.layout.partitions[step.input as usize]);
            }
            StepKind::Heal => self.trace.heal(),
        }
    }

    fn link(&self, envelope: u32) -> Link {
        self.cluster.summaries().links[envelope as usize]
    }

    /// The lane of a client's current process.
    fn client_lane(&mut self, client: usize) -> u16 {
        let process = self.clients.get(client).map_or(ProcessId(u32::MAX), |it| it.process);
        self.trace.client_lane(process)
    }

    /// A message or request arrives at a node.
    fn deliver(&mut self, before: &[u32], step: Step) {
        let node = step.actor;
        let from = match self.link(step.input).from.checked_sub(self.layout.node_count()) {
            None => self.link(step.input).from,
            Some(client) => self.client_lane(usize::from(client)),
        };
        let Some((sent, message)) = self.trace.take(step.input) else { return };
        let seat = before[usize::from(node)];
        if !self.cluster.summaries().seats[seat as usize].is_up {
            let kind = EventKind::Drop { to: node, message, reason: DropReason::Down };
            self.trace.event(from, Some(sent), kind);
            return;
        }
        let mut cause = sent;
        if step.kind == StepKind::Duplicate {
            let kind = EventKind::Duplicate { to: node, message };
            cause = self.trace.event(from, Some(sent), kind);
            self.trace.put_under_way(step.input, cause, message);
        }
        let delivered = self.trace.event(node, Some(cause), EventKind::Deliver { from, message });
        self.react(before, step, Some(delivered));
    }

    /// A client sends a request, which arrives at once.
    fn ask(&mut self, before: &[u32], step: Step) {
        self.invoke(step.input);
        let Some((sent, message)) = self.trace.take(step.input) else { return };
        let from = self.client_lane(usize::from(step.actor));
        let kind = EventKind::Deliver { from, message };
        let delivered = self.trace.event(step.node, Some(sent), kind);
        self.react(before, step, Some(delivered));
    }

    /// Sends the next request of a client that has an answer, if requests travel as messages.
    fn next_request(&mut self, client: u16) {
        if self.layout.bounds.asking == Asking::ByMessage {
            let client = usize::from(client);
            let at = self.clients[client].operations.len();
            if let Some(request) = self.cluster.request(client, at) {
                self.invoke(request);
            }
        }
    }

    /// A client begins an operation: it sends this request.
    fn invoke(&mut self, envelope: u32) {
        let Content::Request(id, body) = self.cluster.content(envelope) else { return };
        let client = id.client as usize;
        let lane = self.client_lane(client);
        let operation = OperationId(number(self.operations.len()));
        let Client { process, operations } = &mut self.clients[client];
        operations.push(operation);
        self.operations.push(ClientOperation {
            client,
            at: id.sequence as usize,
            process: *process,
            invoked: self.trace.stamp(),
            completed: None,
            answer: None,
        });
        let invoked = self.trace.event(lane, None, EventKind::Invoke { operation });
        let message = self.trace.message(name_of(&body), body);
        let kind = EventKind::Send { to: self.link(envelope).to, message, source: None };
        let sent = self.trace.event(lane, Some(invoked), kind);
        self.trace.put_under_way(envelope, sent, message);
    }

    /// An answer arrives at its client.
    fn answer(&mut self, envelope: u32, sent: Option<EventId>) {
        let Content::Answer(id, _) = self.cluster.content(envelope) else { return };
        let client = id.client as usize;
        if client >= self.clients.len() {
            return;
        }
        let lane = self.client_lane(client);
        let message = sent.map_or(MessageId(0), |sent| self.trace.message_of(sent));
        let kind = EventKind::Deliver { from: self.link(envelope).from, message };
        let delivered = self.trace.event(lane, sent, kind);
        let operations = &self.clients[client].operations;
        let last = operations.last().filter(|_| operations.len() == id.sequence as usize + 1);
        if last.is_some_and(|id| self.operations[id.index()].completed.is_none()) {
            self.complete(client, Some(envelope), Some(delivered));
        }
    }

    /// Ends the client's open operation, with an answer or without one.
    fn complete(&mut self, client: usize, answer: Option<u32>, cause: Option<EventId>) {
        let Some(id) = self.clients[client].operations.last().copied() else { return };
        let operation = &mut self.operations[id.index()];
        operation.completed = Some(self.trace.stamp());
        operation.answer = answer;
        let lane = self.client_lane(client);
        self.trace.event(lane, cause, EventKind::Complete { operation: id });
        let is_known = match answer.map(|answer| self.cluster.content(answer)) {
            Some(Content::Answer(_, Err((code, _)))) => code.is_definite(),
            answer => answer.is_some(),
        };
        if !is_known {
            let clients = number(self.clients.len());
            self.clients[client].process.0 += clients;
        }
    }

    /// A node reacts to its input.
    fn react(&mut self, before: &[u32], step: Step, cause: Option<EventId>) {
        let Some(input) = step.node_input() else { return };
        let seat = before[usize::from(step.node)];
        let Some(reaction) = self.cluster.reaction_text(seat, input, step.outcome) else { return };
        let node = NodeId(step.node);
        self.effects(node, reaction.effects, cause);
        self.observe(node, cause, reaction.state);
        if let Some(crash) = reaction.crash {
            self.trace.crash(node, crash, cause.is_some());
        }
    }

    /// Records the state of a node after a handler, unless the node is down.
    fn observe(&mut self, node: NodeId, event: Option<EventId>, state: Option<Printed>) {
        if let Some(state) = state {
            self.states.observe(node, event, state);
        }
    }

    /// Records the effects of a handler.
    fn effects(&mut self, node: NodeId, effects: Vec<EffectText>, cause: Option<EventId>) {
        for effect in effects {
            let kind = match effect {
                EffectText::Send { to, body, number, at } => {
                    let message = self.trace.message(name_of(&body), body);
                    let source = Some(self.trace.source(at));
                    let kind = EventKind::Send { to: to.0, message, source };
                    let sent = self.trace.event(node.0, cause, kind);
                    self.trace.send(node, to, number, sent, message);
                    continue;
                }
                EffectText::Reply { number: None, .. } => continue,
                EffectText::Reply { client, answer, number: Some(number), at } => {
                    let source = self.trace.source(at);
                    self.reply(node, client as usize, answer, number, source, cause);
                    continue;
                }
                EffectText::Agree { name, subject, value } => {
                    let rule = self.trace.text(rule_name(name));
                    let fact = self.trace.text(&format!("{subject} {value}"));
                    self.trace.event(node.0, cause, EventKind::Agree { rule, fact });
                    if !self.contradicts(node, name, subject, value) {
                        continue;
                    }
                    EventKind::Violated { text: rule }
                }
                EffectText::Sync { writes } => {
                    self.trace.event(node.0, cause, EventKind::Sync { writes });
                    EventKind::Synced { writes }
                }
                EffectText::Note(text) => EventKind::Note { text: self.trace.text(&text) },
                EffectText::Role(role) => EventKind::Role { text: self.trace.text(role) },
                EffectText::Violated(name) => EventKind::Violated { text: self.trace.text(name) },
                EffectText::Reached(name) => EventKind::Reached { text: self.trace.text(name) },
            };
            self.trace.event(node.0, cause, kind);
        }
    }

    /// A node answers a client. `number` is the number of the answer.
    fn reply(
        &mut self,
        node: NodeId,
        client: usize,
        answer: AnswerText,
        number: u32,
        source: u32,
        cause: Option<EventId>,
    ) {
        let (name, body) = match answer {
            Ok(response) => (name_of(&response), response),
            Err((code, text)) => ("error".into(), format!("{code}: {text}")),
        };
        let message = self.trace.message(name, body);
        let kind = EventKind::Send { to: self.client_lane(client), message, source: Some(source) };
        let sent = self.trace.event(node.0, cause, kind);
        if self.layout.bounds.asking == Asking::AtOnce {
            self.answer(number, Some(sent));
        } else {
            self.trace.put_under_way(number, sent, message);
        }
    }

    /// Adds a fact. Returns whether it is the first one that contradicts another fact.
    fn contradicts(&mut self, node: NodeId, name: &'static str, subject: u64, value: u64) -> bool {
        let (known, first) = *self.facts.entry((name, subject)).or_insert((value, node));
        if known == value || self.contradiction.is_some() {
            return false;
        }
        let how = broken_rule(name, subject, value, first, known);
        self.contradiction = Some(format!("{node} breaks {:?}: {how}", rule_name(name)));
        true
    }
}

fn number(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}
