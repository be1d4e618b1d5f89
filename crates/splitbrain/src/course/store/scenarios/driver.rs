//! Runs a single node with a virtual clock and disk, one handler at a time.

use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use splitbrain_core::consensus::Status;
use splitbrain_core::place::Layout;
use splitbrain_core::workload::store::{Request, Response, Store};
use splitbrain_core::{Choices, Context, Disk, Effect, ErrorCode, Node, NodeId, RequestId, Time};

/// Creates a node that has not started yet, from its ID and the number of nodes.
pub(crate) type Factory = fn(NodeId, u16, Layout, Choices) -> Box<dyn Driver>;

pub(crate) enum Input {
    /// Starts the node. If it is already running, it crashes first and loses its unsynced writes.
    Start,
    Request(RequestId, Request),
    Message(NodeId, Value),
    /// Delivers the earliest timer, or message that the node has sent to itself.
    Pending,
}

pub(crate) enum Output {
    Message(NodeId, Value),
    Response(Result<Response, (ErrorCode, String)>),
    Status(Status),
}

/// A node with its type erased.
pub(crate) trait Driver {
    /// Runs one handler. Returns `None` if the node does not understand the input.
    fn handle(&mut self, now: Time, input: Input) -> Option<Vec<Output>>;
    /// When [`Input::Pending`] is due.
    fn next_pending(&self) -> Option<Time>;
}

struct Isolated<N: Node> {
    node: Option<N>,
    cx: Context<N>,
    /// Sorted by time.
    pending: Vec<(Time, Pending<N>)>,
}

enum Pending<N: Node> {
    Timer(N::Timer),
    Message(N::Message),
}

pub(crate) fn factory<N>(
    id: NodeId,
    nodes: u16,
    layout: Layout,
    choices: Choices,
) -> Box<dyn Driver>
where
    N: Node<Api = Store, Message: Serialize + DeserializeOwned>,
{
    let mut cx = Context::boot(id, nodes, N::Disk::default(), choices);
    cx.deploy(Arc::new(layout));
    Box::new(Isolated::<N> { node: None, cx, pending: Vec::new() })
}

impl<N: Node<Api = Store, Message: Serialize + DeserializeOwned>> Driver for Isolated<N> {
    fn handle(&mut self, now: Time, input: Input) -> Option<Vec<Output>> {
        let Self { node, cx, pending } = self;
        if matches!(input, Input::Start) {
            cx.disk.crash(0, false);
            pending.clear();
        }
        cx.wind(now, now);
        match input {
            Input::Start => *node = Some(N::start(cx)),
            Input::Request(id, request) => node.as_mut()?.on_request(cx, id, request),
            Input::Message(from, message) => {
                let message = serde_json::from_value(message).ok()?;
                node.as_mut()?.on_message(cx, from, message);
            }
            Input::Pending => match pending.remove(0).1 {
                Pending::Timer(timer) => node.as_mut()?.on_timer(cx, timer),
                Pending::Message(message) => node.as_mut()?.on_message(cx, cx.id(), message),
            },
        }
        self.apply_effects(now)
    }

    fn next_pending(&self) -> Option<Time> {
        self.pending.first().map(|(at, _)| *at)
    }
}

impl<N: Node<Api = Store, Message: Serialize>> Isolated<N> {
    fn apply_effects(&mut self, now: Time) -> Option<Vec<Output>> {
        let mut outputs = Vec::new();
        for effect in std::mem::take(self.cx.effects()) {
            match effect {
                Effect::Sync { writes } => self.cx.disk.sync(writes),
                Effect::Send { to, message, .. } if to == self.cx.id() => {
                    self.schedule(now, Pending::Message(message));
                }
                Effect::Send { to, message, .. } => {
                    let message = serde_json::to_value(message).ok()?;
                    outputs.push(Output::Message(to, message));
                }
                Effect::Reply { answer, .. } => outputs.push(Output::Response(answer)),
                Effect::SetTimer { timer, low, .. } => {
                    self.cancel(&timer);
                    self.schedule(now + Duration::from_nanos(low), Pending::Timer(timer));
                }
                Effect::CancelTimer(timer) => self.cancel(&timer),
                _ => {}
            }
        }
        outputs.extend(self.cx.statuses().drain(..).map(Output::Status));
        Some(outputs)
    }

    fn schedule(&mut self, at: Time, pending: Pending<N>) {
        self.pending.insert(self.pending.partition_point(|it| it.0 <= at), (at, pending));
    }

    fn cancel(&mut self, timer: &N::Timer) {
        self.pending.retain(|it| !matches!(&it.1, Pending::Timer(set) if set == timer));
    }
}
