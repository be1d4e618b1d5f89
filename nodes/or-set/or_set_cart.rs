//! A shopping cart built on an observed-remove set (OR-Set).
//!
//! Clients can add and remove items at any node. The nodes replicate the set from `crdt/dotted.rs`,
//! in which a remove cancels only the adds that its node has observed [shapiro2011 §3.3.5].
//!
//! # Rules
//!
//! 1. A node persists the set before it responds. This ensures that dots are never reused, and that
//!    a restarted node remembers everything it has shown to clients.
//! 2. A node keeps sending its full state to its peers in round-robin order.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::crdt::Join;
use splitbrain_algorithms::crdt::dotted::OrSet;
use splitbrain_algorithms::crdt::or_set::Timer;
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_replicas::cart::{Addition, Cart, Request, Response};

/// The gossip interval, randomized so that nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the cart.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct OrSetCart {
    set: OrSet<Addition>,
    /// The peer that this node most recently gossiped to.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Message {
    /// The sender's full set, for the receiver to merge into its own.
    Merge { state: OrSet<Addition> },
}

impl Node for OrSetCart {
    type Api = Cart;
    type Message = Message;
    type Timer = Timer;
    /// The set as of this node's most recent response.
    type Disk = Wal<OrSet<Addition>, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        Self { set: cx.disk.get().clone(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let observed = self.set.keys().into_iter().copied();
        let response = match request {
            Request::Add(addition) => {
                self.set.put(cx.id(), addition, ());
                Response::AddOk
            }
            Request::Remove { item } => {
                let removed: Vec<Addition> = observed.filter(|it| it.item == item).collect();
                for addition in &removed {
                    self.set.remove(addition);
                }
                Response::RemoveOk { removed }
            }
            Request::Read => Response::ReadOk { cart: observed.collect() },
        };
        if *cx.disk.get() != self.set {
            cx.disk.set(self.set.clone());
            cx.sync(); // rule 1
        }
        cx.reply(id, response);
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, Message::Merge { state }: Message) {
        self.set.join(&state);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 2
            cx.send(peer, Message::Merge { state: self.set.clone() });
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("set", format_args!("{:?}", self.set.keys()));
    }
}
