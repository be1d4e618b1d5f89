//! A Raft node that replaces several voters at once and takes snapshots during the change.
//!
//! When only one server is added or removed, the old and new majorities always overlap. This tends
//! to hide bugs such as using the wrong configuration or skipping joint consensus. Snapshots also
//! rarely coincide with a membership change.
//!
//! To expose these bugs, the leader occasionally picks a random voter set on a heartbeat, and takes
//! a snapshot while the change is in progress. The new set may be disjoint from the old one or
//! contain just one voter, and its members do not join as learners first. Clients should observe
//! nothing worse than delays.
//!
//! Read `membership.rs` and `snapshot.rs` next.

use std::collections::BTreeSet;
use std::time::Duration;

use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::RaftKv;
use super::node::{Disk, Message, Timer};

/// The average number of heartbeats between two attempts to change the voters.
const HEARTBEATS_PER_CHANGE: u32 = 8;
/// How long the operator keeps making changes. Most changes remove the leader and trigger an
/// election, so clients could keep timing out if the changes never stopped.
const OPERATES_FOR: Duration = ms(8_000);

/// A [`RaftKv`] node with a simulated operator.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftReshuffle(RaftKv);

impl Node for RaftReshuffle {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        Self(RaftKv::boot(cx))
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.0.handle_request(cx, id, request);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.0.handle_message(cx, from, message);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        let is_operator = timer == Timer::Heartbeat && self.0.raft.is_leader();
        if is_operator
            && cx.now() < Time::ZERO + OPERATES_FOR
            && cx.choose(HEARTBEATS_PER_CHANGE) == 0
        {
            self.replace_voters(cx);
            self.take_snapshot(cx);
        }
        self.0.handle_timer(cx, timer);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.0.show_server(shapes);
        self.0.show_members(shapes);
    }
}

impl RaftReshuffle {
    /// Randomly picks about a third of the nodes as the new voters. The server rejects the change
    /// if the set is empty or another change is in progress.
    fn replace_voters(&mut self, cx: &mut Context<Self>) {
        let nodes = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
        let voters: BTreeSet<_> = NodeId::all(nodes).filter(|_| cx.choose(3) == 0).collect();
        let RaftKv { raft, out, .. } = &mut self.0;
        if voters == raft.configuration().voters {
            return;
        }
        let names: Vec<String> = voters.iter().map(NodeId::to_string).collect();
        if raft.change(voters, &BTreeSet::new(), out) == Ok(true) {
            cx.note(format!("the new voters are {}", names.join(" ")));
            cx.sometimes("the operator replaces the voters");
        }
    }

    /// Compacts any applied entries into a snapshot.
    fn take_snapshot(&mut self, cx: &mut Context<Self>) {
        let RaftKv { raft, machine, out, .. } = &mut self.0;
        if raft.last_applied() > raft.log().base().index {
            raft.compact(machine.to_bytes(), out);
            cx.sometimes("a snapshot is taken");
        }
    }
}
