//! Overload: a gateway that protects a backend from more work than it can finish in time.
//!
//<
//! The gateway sheds load with an adaptive concurrency limit, which is the number of responses in
//! the last 200 ms plus some headroom. By Little's law, an admitted request then waits about 200
//! ms, regardless of how fast the backend is.
//>
//| //! Read README.md in this directory first. There are three TODOs.

//<
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
//>
//| use std::collections::BTreeSet;

use splitbrain::load::Both;
use splitbrain::workload::service::{Backend, Message, Request, Service};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, ms}; //<
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes};

//<
/// The latency to aim for while the backend is overloaded.
const TARGET_LATENCY: Duration = ms(200);
/// Extra requests that probe for spare capacity, so that the limit can grow from zero.
const HEADROOM: usize = 4;
/// How long a user waits for a response. A request that takes longer may have been lost.
const REQUEST_TIMEOUT: Duration = ms(1_000);

//>
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    backend: NodeId,
    /// The requests that are waiting for a response from the backend.
    open: BTreeSet<RequestId>,
    //<
    /// The arrival times of recent responses, oldest first.
    answers: VecDeque<Time>,
    //>
}

impl Node for Gateway {
    type Api = Service;
    type Message = Message;
    //<
    /// Fires when a request times out.
    //>
    //| /// TODO 3: a crashed backend never responds. How long should a request stay open?
    type Timer = RequestId;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let backend = cx.part("backend")[0];
        //<
        Self { backend, open: BTreeSet::new(), answers: VecDeque::new() }
        //>
        //| Self { backend, open: BTreeSet::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        //<
        if !self.has_capacity(cx.now()) {
            return reject(cx, id);
        }
        cx.set_timer(id, REQUEST_TIMEOUT);
        //>
        //| // TODO 1: will the backend finish this request before the user times out?
        cx.send(self.backend, Message::Ask { id, request });
        self.open.insert(id);
        cx.gauge("open", self.open.len());
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        match message {
            Message::Answer { id, response } if self.close(cx, id) => {
                //<
                self.answers.push_back(cx.now());
                //>
                //| // TODO 2: what do the responses tell you about the backend's capacity?
                cx.reply(id, response);
            }
            Message::Refused { id } if self.close(cx, id) => reject(cx, id),
            _ => {}
        }
    }

    //<
    fn on_timer(&mut self, cx: &mut Context<Self>, id: RequestId) {
        // The backend may still execute the request, so report the outcome as unknown.
        self.close(cx, id);
        cx.reply_error(id, ErrorCode::TIMEOUT, "no answer");
    }

    //>
    /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        shapes.value("open", self.open.len());
        shapes.value("bound", HEADROOM + self.answers.len()); //<
    }
}

impl Gateway {
    //<
    /// Returns whether another request fits. By Little's law, concurrency = throughput × latency.
    fn has_capacity(&mut self, now: Time) -> bool {
        while self.answers.front().is_some_and(|at| *at + TARGET_LATENCY < now) {
            self.answers.pop_front();
        }
        let limit = HEADROOM + self.answers.len();
        self.open.len() < limit
    }

    //>
    /// Stops tracking a request, and returns whether it was open.
    fn close(&mut self, cx: &mut Context<Self>, id: RequestId) -> bool {
        let was_open = self.open.remove(&id);
        cx.cancel_timer(id); //<
        cx.gauge("open", self.open.len());
        was_open
    }
}

/// Tells a user that the request was not executed, and never will be.
fn reject(cx: &mut Context<Gateway>, id: RequestId) {
    cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "overloaded");
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Backend, Gateway>>()
}
