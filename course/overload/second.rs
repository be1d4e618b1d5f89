//! Load shedding with a LIFO queue in the gateway.
//!
//! The newest request is sent first, and requests that wait too long are rejected. The concurrency
//! limit adapts to the latency, much like a TCP congestion window.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use splitbrain::load::Both;
use splitbrain::workload::service::{Backend, Message, Request, Service};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, ms};

/// Slower responses shrink the window, and faster ones let it grow.
const TARGET_LATENCY: Duration = ms(100);
/// How long a request may wait in the gateway.
const QUEUE_TIMEOUT: Duration = ms(150);
/// How long to wait for the backend before treating a request as lost.
const REQUEST_TIMEOUT: Duration = ms(1_000);
/// The window never shrinks below this many requests.
const MIN_WINDOW: usize = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    backend: NodeId,
    /// The concurrency limit, measured in quarters of a request.
    window_quarters: usize,
    /// The requests at the backend, and when they were sent.
    open: BTreeMap<RequestId, Time>,
    /// The queued requests and their arrival times, oldest first.
    queue: VecDeque<(RequestId, Request, Time)>,
}

impl Node for Gateway {
    type Api = Service;
    type Message = Message;
    /// Fires periodically to expire old requests.
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(20));
        let backend = cx.part("backend")[0];
        Self {
            backend,
            window_quarters: 4 * MIN_WINDOW,
            open: BTreeMap::new(),
            queue: VecDeque::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.queue.push_back((id, request, cx.now()));
        self.fill_window(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        let Message::Answer { id, response } = message else { return };
        let Some(sent) = self.open.remove(&id) else { return };
        cx.reply(id, response);
        // Slow responses arrive in bursts, so shrinking by a whole request for each one would
        // collapse the window.
        if cx.now().since(sent) > TARGET_LATENCY {
            self.window_quarters = (self.window_quarters - 1).max(4 * MIN_WINDOW);
        } else if !self.queue.is_empty() {
            self.window_quarters += 2;
        }
        self.fill_window(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        let now = cx.now();
        while let Some(&(id, _, arrived)) = self.queue.front()
            && now.since(arrived) > QUEUE_TIMEOUT
        {
            self.queue.pop_front();
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "overloaded");
        }
        self.open.retain(|_, sent| now.since(*sent) < REQUEST_TIMEOUT);
        self.fill_window(cx);
        cx.set_timer((), ms(20));
    }

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        shapes.value("open", self.open.len());
        shapes.value("bound", self.window_quarters / 4);
        shapes.value("queue", self.queue.len());
    }
}

impl Gateway {
    /// Sends requests until the window is full.
    fn fill_window(&mut self, cx: &mut Context<Self>) {
        while self.open.len() < self.window_quarters / 4
            && let Some((id, request, _)) = self.queue.pop_back()
        {
            cx.send(self.backend, Message::Ask { id, request });
            self.open.insert(id, cx.now());
        }
        cx.gauge("queue", self.queue.len());
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Backend, Gateway>>()
}
