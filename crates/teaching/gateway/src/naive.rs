//! The baseline gateway. Like the starter code of both exercises, it forwards every request in
//! round-robin order and passes rejections on.

use splitbrain_core::workload::service::{Backend, Message, Request, Service};
use splitbrain_core::{Context, ErrorCode, Given as _, Node, NodeId, RequestId};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Naive {
    backends: Vec<NodeId>,
}

impl Node for Naive {
    type Api = Service;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { backends: cx.part(Backend::PART) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        cx.send(self.backends[0], Message::Ask { id, request });
        self.backends.rotate_left(1);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        match message {
            Message::Answer { id, response } => cx.reply(id, response),
            Message::Refused { id } => {
                cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "backend unavailable");
            }
            _ => {}
        }
    }
}
