//! A SWIM node that exposes its membership list to clients.
//!
//! The protocol itself is in `membership/swim.rs`.

use std::time::Duration;

use splitbrain_algorithms::membership::swim::{Host, Message, Swim, Timer};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_replicas::membership::{Membership, Request, Response};

/// A cluster member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    swim: Swim,
}

impl Host for Member {
    /// Long enough to cover a short pause plus a gossip round trip to the suspected node.
    const SUSPICION: Duration = ms(2_000);
}

impl Node for Member {
    type Api = Membership;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<u64, u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self { swim: Swim::join(cx) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply(id, Response::MembersOk { members: self.swim.members() });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.swim.receive(cx, from, message);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        self.swim.expire(cx, &timer);
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        self.swim.show_shapes(disk, shapes);
    }
}
