//! Load balancing: gateways that route requests around slow and failing backends.
//!
//<
//! Each request goes to the backend with the fewest outstanding requests. A read that takes longer
//! than roughly the 97th percentile is hedged: it is also sent to a second backend, and the first
//! response wins.
//>
//| //! Read README.md in this directory first. There are three TODOs.

use std::collections::BTreeMap;
use std::time::Duration; //<

use splitbrain::load::Both;
use splitbrain::workload::service::{Backend, Message, Request, Service};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, ms}; //<
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes};

//<
/// How long to treat a backend as a last resort after it rejects a request.
const COOLDOWN: Duration = ms(1_000);
/// How long to wait before assuming that a message was lost or the backend crashed.
const REQUEST_TIMEOUT: Duration = ms(4_000);

//>
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    //<
    backends: BTreeMap<NodeId, Health>,
    /// How long a read waits before it is hedged.
    delay: Duration,
    //>
    //| backends: Vec<NodeId>,
    //| /// The number of requests so far.
    //| turn: usize,
    /// The requests that clients are still waiting for.
    calls: BTreeMap<RequestId, Call>,
}

//<
/// What this gateway knows about a backend.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Health {
    /// The send time of each request that this backend has yet to respond to, even if another
    /// backend already has. A plain counter would never recover from a lost message.
    open: BTreeMap<RequestId, Time>,
    avoided_until: Time,
}

//>
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    request: Request,
    //<
    /// The backends tried so far, and how many of them rejected the request.
    asked: Vec<NodeId>,
    refusals: usize,
    since: Time,
    //>
}

impl Node for Gateway {
    type Api = Service;
    type Message = Message;
    //<
    /// Fires when it is time to hedge a read.
    //>
    //| /// TODO 3: a backend may stall after receiving a request. How long should you wait?
    type Timer = RequestId;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        //<
        let fresh = Health { open: BTreeMap::new(), avoided_until: Time::ZERO };
        let backends = cx.part("backend").into_iter().map(|id| (id, fresh.clone())).collect();
        Self { backends, delay: ms(100), calls: BTreeMap::new() }
        //>
        //| Self { backends: cx.part("backend"), turn: 0, calls: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        //<
        let since = cx.now();
        self.calls.retain(|_, call| since < call.since + REQUEST_TIMEOUT);
        for health in self.backends.values_mut() {
            health.open.retain(|_, asked| since < *asked + REQUEST_TIMEOUT);
        }
        self.calls.insert(id, Call { request, asked: Vec::new(), refusals: 0, since });
        //>
        //| self.calls.insert(id, Call { request });
        self.dispatch(cx, id);
        //<
        // Never hedge a write, because the slow backend may still execute it.
        if !request.is_write() {
            cx.set_timer(id, self.delay);
            self.delay -= self.delay / 512;
        }
        //>
        cx.gauge("open", self.calls.len());
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        //<
        let Some(health) = self.backends.get_mut(&from) else { return };
        if let Message::Answer { id, .. } | Message::Refused { id } = &message {
            health.open.remove(id);
        }
        if matches!(message, Message::Refused { .. }) {
            // A backend that fails fast looks idle, so it would otherwise attract all the traffic.
            health.avoided_until = cx.now() + COOLDOWN;
        }
        //>
        match message {
            Message::Answer { id, response } if self.finish(cx, id) => cx.reply(id, response),
            //<
            Message::Refused { id } => self.on_refused(cx, id),
            //>
            //| // TODO 2: this backend did not execute the request. Could another one handle it?
            //| Message::Refused { id } if self.finish(cx, id) => {
            //|     cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, format!("{from} fails"));
            //| }
            _ => {}
        }
    }

    //<
    fn on_timer(&mut self, cx: &mut Context<Self>, id: RequestId) {
        // One increase cancels out 31 decreases, so the delay settles where 1 read in 31 is hedged.
        self.delay = REQUEST_TIMEOUT.min(self.delay + self.delay / 16);
        self.dispatch(cx, id);
    }

    //>
    /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        shapes.value("open", self.calls.len());
        //<
        shapes.value("hedges after", format!("{} ms", self.delay.as_millis()));
        shapes
            .table("open at", self.backends.iter().map(|(node, health)| (node, health.open.len())));
        //>
    }
}

impl Gateway {
    /// Picks a backend and sends it the request.
    fn dispatch(&mut self, cx: &mut Context<Self>, id: RequestId) {
        //<
        let Some(call) = self.calls.get_mut(&id) else { return };
        let mut candidates: Vec<_> =
            self.backends.iter_mut().filter(|(node, _)| !call.asked.contains(node)).collect();
        // Break ties randomly, so that the gateways don't all pick the same backend.
        cx.shuffle(&mut candidates);
        let now = cx.now();
        let best = candidates.into_iter().reduce(|a, b| {
            let (a_failed, b_failed) = (now < a.1.avoided_until, now < b.1.avoided_until);
            let (a_open, b_open) = (a.1.open.len(), b.1.open.len());
            let prefers_a = (a_failed, a_open) <= (b_failed, b_open);
            if prefers_a { a } else { b }
        });
        let Some((&backend, health)) = best else { return };
        health.open.insert(id, now);
        call.asked.push(backend);
        //>
        //| let Some(call) = self.calls.get(&id) else { return };
        //| // TODO 1: a slow backend gets as many requests as a fast one.
        //| let backend = self.backends[self.turn % self.backends.len()];
        //| self.turn += 1;
        cx.send(backend, Message::Ask { id, request: call.request });
    }

    //<
    fn on_refused(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        call.refusals += 1;
        if call.refusals < self.backends.len() {
            self.dispatch(cx, id);
        } else if self.finish(cx, id) {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "all backends refuse");
        }
    }

    //>
    /// Ends a call, and returns whether its client was still waiting.
    fn finish(&mut self, cx: &mut Context<Self>, id: RequestId) -> bool {
        let was_open = self.calls.remove(&id).is_some();
        cx.cancel_timer(id); //<
        cx.gauge("open", self.calls.len());
        was_open
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Backend, Gateway>>()
}
