//! Measures Kademlia lookups among thousands of nodes: `cargo example look-ups`.
//!
//! A lookup should contact only about log n nodes [kademlia §3]. To check this, the example builds
//! a network without delays or faults, stores each value through a random node, and looks it up
//! from another. All in-flight messages are delivered together, and each round trip is one step.
#![expect(clippy::print_stdout, reason = "this program prints its result")]

use splitbrain_algorithms::kademlia::{Kademlia, Message, Timer};
use splitbrain_core::workload::dht::{Request, hash};
use splitbrain_core::{Choices, Context, Effect, Key, Node, NodeId, RequestId, Rng};

const LOOK_UPS: u32 = 1_000;
/// The number of maintenance rounds in which nodes discover neighbours before the first lookup.
const ROUNDS: u32 = 10;

fn main() {
    println!("  nodes   contacts   steps   messages");
    for count in [64, 512, 4_096] {
        let mut network = Network::new(count);
        let contacts: usize = network.nodes.iter().map(|(node, _)| node.contacts().count()).sum();
        let contacts = contacts as u64 * 10 / u64::from(count);
        let (mut rng, mut steps, mut messages) = (Rng::new(1), 0, 0);
        for value in 0..LOOK_UPS {
            let mut node = || usize::try_from(rng.below(u64::from(count))).unwrap_or(0);
            network.ask(node(), Request::Store { value });
            let (taken, sent) = network.ask(node(), Request::Find { key: hash(value) });
            (steps, messages) = (steps + taken, messages + sent);
        }
        let tenths = |tenths: u64| format!("{}.{}", tenths / 10, tenths % 10);
        let mean = |sum: u64| tenths(sum * 10 / u64::from(LOOK_UPS));
        println!("  {count:>5} {:>10} {:>7} {:>10}", tenths(contacts), mean(steps), mean(messages));
    }
}

/// The nodes, and the messages in flight as `(sender, receiver, message)`.
struct Network {
    nodes: Vec<(Kademlia, Context<Kademlia>)>,
    under_way: Vec<(NodeId, NodeId, Message)>,
    has_answer: bool,
}

impl Network {
    fn new(count: u16) -> Self {
        let node = |id: NodeId| {
            let choices = Choices::Random(Key::new(u64::from(id.0)), 0);
            let mut cx = Context::boot(id, count, (), choices);
            (Kademlia::start(&mut cx), cx)
        };
        let nodes: Vec<_> = NodeId::all(count).map(node).collect();
        let mut network = Self { nodes, under_way: Vec::new(), has_answer: false };
        for _ in 0..ROUNDS {
            for at in 0..network.nodes.len() {
                network.handle(at, |node, cx| node.on_timer(cx, Timer::Round));
            }
            while !network.under_way.is_empty() {
                network.deliver();
            }
        }
        network
    }

    /// Sends a request to a node. Returns the number of round trips before the response, and the
    /// total number of messages.
    fn ask(&mut self, at: usize, request: Request) -> (u64, u64) {
        self.has_answer = false;
        let id = RequestId { client: 0, sequence: 0 };
        self.handle(at, |node, cx| node.on_request(cx, id, request));
        let (mut hops, mut messages) = (0, 0);
        while !self.under_way.is_empty() {
            hops += u64::from(!self.has_answer);
            messages += self.under_way.len() as u64;
            self.deliver();
        }
        assert!(self.has_answer, "each request gets an answer");
        (hops.div_ceil(2), messages)
    }

    /// Delivers all messages in flight.
    fn deliver(&mut self) {
        for (from, to, message) in std::mem::take(&mut self.under_way) {
            self.handle(to.index(), |node, cx| node.on_message(cx, from, message));
        }
    }

    fn handle(&mut self, at: usize, handler: impl FnOnce(&mut Kademlia, &mut Context<Kademlia>)) {
        let (node, cx) = &mut self.nodes[at];
        handler(node, cx);
        let from = cx.id();
        for effect in cx.effects().drain(..) {
            match effect {
                Effect::Send { to, message, .. } => self.under_way.push((from, to, message)),
                Effect::Reply { .. } => self.has_answer = true,
                _ => {}
            }
        }
    }
}
