//! A ticket shop that grows from one server into Raft, one remedy at a time.
//!
//! The guide's front page tells its story. The parameter `remedies` says how many of the
//! [remedies](protocol::Remedy) the shop has, and defaults to all of them.
//!
//! Customers are nodes too, so that a reader can drop their messages: n1 is Alice, n2 is Bob, n3 is
//! a crowd of fans, and all other nodes are servers. The workload only carries commands such as
//! `buy 2 at n4`, which a customer echoes once the shop has responded. Customers also assert what
//! the shop owes them, so every harm in the story is a finding.
//!
//! # Limitations
//!
//! A paid line stands in for the charge, the ledger is never compacted, and the servers never
//! change. For Raft without the earlier designs, read `nodes/raft-basic`.

mod crowd;
mod customer;
mod ledger;
mod protocol;
mod server;

use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal};

use crowd::Crowd;
use customer::{Command, Customer};
use protocol::{Message, Remedy, Timer};
use server::{Saved, Server};

const CROWD: NodeId = NodeId(2);
const FIRST_SERVER: NodeId = NodeId(3);

/// One participant of the story.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum TicketShop {
    /// Alice or Bob.
    Customer(Customer),
    /// Many fans at once.
    Crowd(Crowd),
    /// One of the shop's servers.
    Server(Server),
}

type Cx = Context<TicketShop>;

impl Node for TicketShop {
    type Api = Echo;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Saved, ()>;

    fn start(cx: &mut Cx) -> Self {
        match cx.id() {
            CROWD => Self::Crowd(Crowd::default()),
            id if id < CROWD => Self::Customer(Customer::default()),
            _ => Self::Server(Server::start(cx)),
        }
    }

    fn on_request(&mut self, cx: &mut Cx, id: RequestId, Request::Echo { echo }: Request) {
        match (self, Command::parse(cx, &echo)) {
            (Self::Customer(customer), Some(command)) => customer.order(cx, command, id, echo),
            (Self::Crowd(crowd), _) if echo == "arrive" && servers(cx).next().is_some() => {
                crowd.arrive(cx);
                cx.reply(id, Response::EchoOk { echo });
            }
            _ => cx.reply(id, Response::EchoOk { echo }),
        }
    }

    fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        match self {
            Self::Customer(customer) => customer.on_message(cx, from, message),
            Self::Crowd(crowd) => crowd.on_message(cx, from, &message),
            Self::Server(server) => server.on_message(cx, from, message),
        }
    }

    fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        match self {
            Self::Customer(customer) => customer.on_timer(cx, timer),
            Self::Crowd(crowd) => crowd.on_timer(cx, timer),
            Self::Server(server) => server.on_timer(cx, timer),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        match self {
            Self::Customer(customer) => customer.show(shapes),
            Self::Crowd(crowd) => crowd.show(shapes),
            Self::Server(server) => server.show(shapes),
        }
    }
}

/// The number of remedies that the shop has in this run.
fn remedies(cx: &Cx) -> u64 {
    cx.parameter("remedies", Remedy::BoundedQueue as u64)
}

fn has(cx: &Cx, remedy: Remedy) -> bool {
    remedy.is_among(remedies(cx))
}

fn servers(cx: &Cx) -> impl Iterator<Item = NodeId> + use<> {
    (FIRST_SERVER.0..).take(cx.node_count().saturating_sub(FIRST_SERVER.index())).map(NodeId)
}

/// The server to try when this one is of no help.
fn next_server(cx: &Cx, server: NodeId) -> NodeId {
    servers(cx).find(|next| *next > server).unwrap_or(FIRST_SERVER)
}
