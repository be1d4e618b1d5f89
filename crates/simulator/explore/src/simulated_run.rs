//! A run of the simulator as a sequence of node inputs, which the explorer can follow.
//!
//! IDEA        A run is a sequence of inputs, each with the messages that its handler sent. The
//!             network's treatment of a message does not matter. A message that is late, lost or
//!             cut off counts as still under way, because in the explorer messages arrive in any
//!             order, if at all.
//! RULES       A client that continues as another process counts as another client. An operation
//!             that reached no node is left out.
//! CAVEATS     The explorer has no steps for a damaged or wiped disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use splitbrain_core::{
    Api, Event, EventId, EventKind, History, LaneKind, MessageId, Node, NodeId, OperationId,
    ProcessId, Trace,
};

use crate::ExploreError;
use crate::bounds::{Asking, Bounds, Budget, Order, Timers};
use crate::model::{Model, NODES_MAX};

/// An input that a node handled, or a crash of the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum InputKind {
    Start,
    /// A message. `again` is true if another copy of it arrives later.
    Message {
        message: MessageId,
        again: bool,
    },
    /// The client's next request.
    Request {
        client: u16,
    },
    Timer(String),
    Crash {
        lost: u32,
    },
}

/// One input and its results.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct RunInput {
    pub(crate) node: u16,
    pub(crate) kind: InputKind,
    /// The sent messages, each with its receiver.
    pub(crate) sent: Vec<(u16, MessageId)>,
    /// The number of answers to clients.
    pub(crate) answers: usize,
    /// The number of lost writes, if the node crashed before its next input.
    pub(crate) lost: Option<u32>,
}

/// The requests of each client in order, each with the node that receives it.
type Scripts<A> = Vec<Vec<(NodeId, <A as Api>::Request)>>;

/// A run in the form that the explorer can follow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SimulatedRun {
    pub(crate) nodes: u16,
    pub(crate) inputs: Vec<RunInput>,
    /// The operations of each client that reached a node.
    scripts: Vec<Vec<OperationId>>,
    /// The text of each message. Requests have the ids that the explorer gives them.
    pub(crate) bodies: Vec<String>,
}

impl SimulatedRun {
    /// The run with this trace.
    pub(crate) fn new(trace: &Trace) -> Self {
        let is_node = |lane: &&splitbrain_core::Lane| lane.kind == LaneKind::Node;
        let nodes = trace.lanes.iter().take_while(is_node).count();
        let nodes = u16::try_from(nodes).unwrap_or(u16::MAX);
        let (scripts, places) = scripts(trace, nodes);
        let bodies = bodies(trace, &places);
        let mut run = Self { nodes, inputs: Vec::new(), scripts, bodies };
        let mut deliveries: BTreeMap<(MessageId, u16), u32> = BTreeMap::new();
        for event in &trace.events {
            if let EventKind::Deliver { message, .. } = event.kind {
                *deliveries.entry((message, event.lane)).or_default() += 1;
            }
        }
        let mut by_event: BTreeMap<EventId, usize> = BTreeMap::new();
        // The last input of each node.
        let mut last = vec![None; usize::from(nodes)];
        for (id, event) in (0..).map(EventId).zip(&trace.events) {
            let Some(last) = last.get_mut(usize::from(event.lane)) else { continue };
            let kind = match event.kind {
                EventKind::Start => InputKind::Start,
                EventKind::TimerFire { timer } => InputKind::Timer(trace.text(timer).into()),
                EventKind::Deliver { from, message } if from < nodes => {
                    let left = deliveries.entry((message, event.lane)).or_default();
                    *left = left.saturating_sub(1);
                    InputKind::Message { message, again: *left > 0 }
                }
                EventKind::Deliver { .. } => {
                    let asked = operation(trace, event).and_then(|id| places.get(&id));
                    let Some((client, _)) = asked else { continue };
                    InputKind::Request { client: u16::try_from(*client).unwrap_or(u16::MAX) }
                }
                EventKind::Crash { lost, .. } => {
                    if let Some(input) = last.and_then(|at: usize| run.inputs.get_mut(at)) {
                        input.lost = Some(lost);
                    }
                    InputKind::Crash { lost }
                }
                EventKind::Send { to, message, .. } => {
                    let cause = event.cause.and_then(|cause| by_event.get(&cause)).copied();
                    let Some(input) = cause.or(*last).and_then(|at| run.inputs.get_mut(at)) else {
                        continue;
                    };
                    match trace.lanes.get(usize::from(to)).map(|lane| lane.kind) {
                        Some(LaneKind::Node) => input.sent.push((to, message)),
                        Some(LaneKind::Client) => input.answers += 1,
                        _ => {}
                    }
                    continue;
                }
                _ => continue,
            };
            *last = Some(run.inputs.len());
            by_event.insert(id, run.inputs.len());
            let lost = if let InputKind::Crash { lost } = kind { Some(lost) } else { None };
            let (sent, node) = (Vec::new(), event.lane);
            run.inputs.push(RunInput { node, kind, sent, answers: 0, lost });
        }
        run
    }

    /// A description of an input.
    pub(crate) fn input_text(&self, input: &RunInput) -> String {
        let node = NodeId(input.node);
        match &input.kind {
            InputKind::Start => format!("start of {node}"),
            InputKind::Message { message, .. } => {
                let body = self.bodies.get(message.index()).map_or("?", String::as_str);
                format!("delivery of {body} to {node}")
            }
            InputKind::Request { client } => {
                format!("request of {} to {node}", ProcessId(u32::from(*client)))
            }
            InputKind::Timer(timer) => format!("timer {timer} of {node}"),
            InputKind::Crash { .. } => format!("crash of {node}"),
        }
    }

    /// The requests of the clients, each with its receiver.
    fn clients<A: Api>(&self, history: &History<A>) -> Result<Scripts<A>, ExploreError> {
        let asked = |id: &OperationId| {
            let operation = history.operations.get(id.index());
            operation.map(|operation| (operation.node, operation.request.clone())).ok_or_else(
                || ExploreError::Model(format!("the run's history has no operation {}", id.0)),
            )
        };
        self.scripts.iter().map(|script| script.iter().map(asked).collect()).collect()
    }

    /// Allows the faults of the run, each at any time and as often as in the run.
    fn allow_faults(&self, bounds: &mut Bounds) {
        bounds.order = Order::Any;
        bounds.asking = Asking::AtOnce;
        bounds.timers = Timers::Any;
        bounds.alike = Budget::UNLIMITED;
        bounds.expiries = self.count(|kind| matches!(kind, InputKind::Timer(_)));
        bounds.crashes = self.count(|kind| matches!(kind, InputKind::Crash { .. }));
        bounds.duplicates =
            self.count(|kind| matches!(kind, InputKind::Message { again: true, .. }));
        bounds.torn = false;
        (bounds.losses, bounds.partitions) = (Budget::NONE, Budget::NONE);
        (bounds.impatience, bounds.lies) = (Budget::NONE, Budget::NONE);
    }

    /// The number of inputs of one kind.
    fn count(&self, is_counted: impl Fn(&InputKind) -> bool) -> Budget {
        let count = self.inputs.iter().filter(|input| is_counted(&input.kind)).count();
        u8::try_from(count).map_or(Budget::UNLIMITED, Budget)
    }
}

/// The operation of a client's request.
fn operation(trace: &Trace, delivered: &Event) -> Option<OperationId> {
    let mut event = delivered;
    loop {
        if let EventKind::Invoke { operation } = event.kind {
            return Some(operation);
        }
        let cause = event.cause?;
        event = trace.events.get(cause.index()).filter(|_| cause.index() < trace.events.len())?;
        if event.cause.is_some_and(|next| next >= cause) {
            return None;
        }
    }
}

/// For each operation that reached a node, its client and its position in the client's script.
type Places = BTreeMap<OperationId, (usize, usize)>;

/// The operations of each process that reached a node, and the places of these operations.
fn scripts(trace: &Trace, nodes: u16) -> (Vec<Vec<OperationId>>, Places) {
    let requests = trace.events.iter().filter(|event| {
        event.lane < nodes && matches!(event.kind, EventKind::Deliver { from, .. } if from >= nodes)
    });
    let delivered: BTreeSet<OperationId> =
        requests.filter_map(|event| operation(trace, event)).collect();
    let mut clients: BTreeMap<ProcessId, Vec<OperationId>> = BTreeMap::new();
    for id in delivered {
        if let Some(operation) = trace.operations.get(id.index()) {
            clients.entry(operation.process).or_default().push(id);
        }
    }
    let scripts: Vec<Vec<OperationId>> = clients.into_values().collect();
    let mut places = Places::new();
    for (client, script) in scripts.iter().enumerate() {
        places.extend(script.iter().enumerate().map(|(at, id)| (*id, (client, at))));
    }
    (scripts, places)
}

/// The texts of the messages. Requests have the ids that the explorer gives them.
fn bodies(trace: &Trace, places: &Places) -> Vec<String> {
    let request = |client: &dyn Display, sequence: &dyn Display| {
        format!("RequestId {{ client: {client}, sequence: {sequence} }}")
    };
    // For each request, its id in the simulator and its id in the explorer.
    let ids: Vec<(String, String)> = places
        .iter()
        .filter_map(|(id, (client, at))| {
            let process = trace.operations.get(id.index())?.process;
            Some((request(&process.0, &id.0), request(client, at)))
        })
        .collect();
    let with_new_ids = |body: &str| {
        let mut text = String::new();
        let mut rest = body;
        while let Some(at) = rest.find("RequestId {") {
            text += &rest[..at];
            rest = &rest[at..];
            let known = ids.iter().find(|(old, _)| rest.starts_with(old.as_str()));
            let (length, new) = known.map_or((1, &rest[..1]), |(old, new)| (old.len(), new));
            text += new;
            rest = &rest[length..];
        }
        text + rest
    };
    trace.messages.iter().map(|message| with_new_ids(&message.body)).collect()
}

impl<N: Node> Model<N> {
    /// Returns a model whose runs include this run of the simulator. It has the same nodes, and
    /// clients with the same requests. Timers, crashes and messages that arrive twice may happen at
    /// any time, as often as in the run. Messages arrive in any order or not at all.
    ///
    /// # Errors
    /// If the run is too large for the explorer.
    pub fn along(mut self, trace: &Trace, history: &History<N::Api>) -> Result<Self, ExploreError> {
        let run = SimulatedRun::new(trace);
        if run.nodes > NODES_MAX {
            return Err(ExploreError::Model(format!(
                "the run has {} nodes, but at most {NODES_MAX} can be explored",
                run.nodes
            )));
        }
        self.nodes = run.nodes;
        self.clients = run.clients(history)?;
        run.allow_faults(&mut self.bounds);
        Ok(self)
    }
}
