//! Echo: the handler only stores the request, and a timer sends the response.
//!
//! sentence: "It simulates 200 runs, in which clients perform one operation (a request and its
//!     response) after another."
//! reading: there is never more than one open request, so the node needs room for one
//! misses: efficient by unanswered-percent

use splitbrain::workload::echo::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, ms};

/// The request that is being answered.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Echo {
    open: Option<(RequestId, String)>,
}

impl Node for Echo {
    type Api = echo::Echo;
    type Message = ();
    /// It is time to respond.
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { open: None }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        self.open = Some((id, echo));
        cx.set_timer((), ms(1));
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        if let Some((id, echo)) = self.open.take() {
            cx.reply(id, Response::EchoOk { echo });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Echo>()
}
