//<
//! Echo: the response depends only on the request, so the node is stateless.
//>
//| //! Echo: return the text that the client sent.
//| //!
//| //! Read README.md in this directory first. There is one TODO. Save this file to see the verdict.

use splitbrain::workload::echo::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId};

//<
/// Sends each string back to the client. A stateless node has nothing to lose in a crash.
//>
//| /// The node's state. It is empty, because an echo server has nothing to remember.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Echo;

impl Node for Echo {
    //| /// The client requests that this node handles, and their responses.
    type Api = echo::Echo;
    //| /// The messages that nodes exchange. This exercise needs none.
    type Message = ();
    //| /// The timers that a node can set. This exercise needs none.
    type Timer = ();
    //| /// The data that survives a crash. This exercise needs none.
    type Disk = ();

    //<
    fn start(_: &mut Context<Self>) -> Self {
        Self
    }

    //>
    //| /// Called when the node first starts, and again after every crash.
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self
    //| }
    //|
    //| /// Called when a client request arrives. `id` identifies the request.
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        //<
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
        //>
        //| let Request::Echo { echo: _ } = request;
        //| // TODO: reply with the text from the request.
        //| cx.reply(id, Response::EchoOk { echo: "?".into() });
    }

    //<
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
    //>
    //| /// Called when a message from another node arrives.
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Echo>()
}
//|
//| /// Run these with `cargo test --bin echo`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // Each seed is one simulated run. Try more seeds, or more nodes.
//|     #[test]
//|     fn one_node_returns_every_text() {
//|         Test::<Echo>::new().nodes(1).seeds(0..10).run().assert_valid();
//|     }
//| }
