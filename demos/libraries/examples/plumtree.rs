//! plumtree, a library for broadcast along trees. It expects TCP, and news of its neighbours.

use plumtree::message::{Message, ProtocolMessage};
use plumtree::{Action, Node, System};
use serde::{Deserialize, Serialize};
use splitbrain::own::{Generate, OpaqueNode, Rng, Unjudged};
use splitbrain::settings::{Delivery, FaultKind};
use splitbrain::{Context, NodeId, RequestId, Shapes, Test, ms};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Publish(u64);

impl Generate for Publish {
    type Response = ();

    fn generate(_: &mut Rng, unique: u64) -> Self {
        Self(unique)
    }
    fn adds(&self) -> Option<u64> {
        Some(self.0)
    }
}

struct Peer {
    tree: Node<Self>,
    delivered: Vec<u64>,
}

impl System for Peer {
    type NodeId = NodeId;
    type MessageId = u64;
    type MessagePayload = ();
}

impl OpaqueNode for Peer {
    type Api = Unjudged<Publish>;
    type Message = ProtocolMessage<Self>;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let mut tree = Node::new(cx.id());
        cx.peers().for_each(|peer| tree.handle_neighbor_up(&peer));
        cx.set_timer((), ms(100));
        Self { tree, delivered: Vec::new() }
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Publish(number): Publish) {
        // A client repeats its request if it gets no answer.
        if !self.tree.messages().contains_key(&number) {
            self.step(cx, |tree| tree.broadcast_message(Message::new(number, ())));
        }
        cx.reply(id, ());
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Self::Message) {
        self.step(cx, |tree| _ = tree.handle_protocol_message(message));
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.set_timer((), ms(100));
        self.step(cx, |tree| tree.clock_mut().tick(ms(100)));
    }
    fn on_disconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        self.step(cx, |tree| tree.handle_neighbor_down(&peer));
    }
    fn on_reconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        self.step(cx, |tree| tree.handle_neighbor_up(&peer));
    }
    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        shapes.table("delivered", self.delivered.iter().map(|it| (it, "✓")));
        shapes.value("missed", self.tree.waiting_messages());
    }
}

impl Peer {
    fn step(&mut self, cx: &mut Context<Self>, input: impl FnOnce(&mut Node<Self>)) {
        input(&mut self.tree);
        while let Some(action) = self.tree.poll_action() {
            match action {
                Action::Send { destination, message } => cx.send(destination, message),
                Action::Deliver { message } => self.delivered.push(message.id),
            }
        }
    }
}

fn test() -> Test<Peer> {
    let test = Test::<Peer>::new().named("plumtree").links(Delivery::Connections);
    // Each loss breaks a connection, and each new one announces all messages: that never ends.
    let test = test.config(|it| (it.links.loss.0, _) = (0, it.faults.remove(&FaultKind::Link)));
    let test = test.messages(&["Gossip", "Ihave", "Graft", "Prune"]).keeps(&["delivered"]);
    test.delivers(|peer| peer.delivered.clone())
}

fn main() -> std::process::ExitCode {
    test().main_opaque()
}

#[test]
fn it_passes() {
    test().seeds(0..200).run().assert_valid();
}
