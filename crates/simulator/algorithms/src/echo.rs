//! Echo, the simplest possible node.
//!
//! A client sends a string, and the node responds exactly once with the same string. This shows how
//! a node receives requests and replies to them. The response depends only on the request, so the
//! node needs no state, sends no messages to its peers, and tolerates every fault.
//!
//! Read `unique_ids.rs` next, in which a node has to remember one number.

use splitbrain_core::workload::echo::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId};

/// A node that echoes each request back to the client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Echo;

impl Node for Echo {
    type Api = echo::Echo;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}
