//! Raft with an operator who replaces several voters at once, and takes snapshots meanwhile.
//!
//! PROBLEM     If a change affects a single server, the old and the new majorities overlap anyway.
//!             So a server that uses the wrong configuration, or skips joint consensus, seldom
//!             does harm. And a snapshot hardly ever falls into a change.
//! IDEA        The leader plays the operator: at a heartbeat, it sometimes draws a new set of
//!             voters. They may have nothing in common with the old ones, and are not learners
//!             first. Then it takes a snapshot, while the change is still in progress.
//! RULES       Clients must notice nothing but delays. A single voter is enough.
//! READ NEXT   membership.rs → snapshot.rs

use std::collections::BTreeSet;
use std::time::Duration;

use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::RaftKv;
use super::node::{Disk, Message, Timer};

/// The average number of heartbeats between two attempts to change the voters.
const SELDOM: u32 = 8;
/// The time after which the operator stops. Most changes remove the leader, and an election
/// follows. So without an end, no client could count on an answer within its timeout.
const OPERATES_FOR: Duration = ms(8_000);

/// The same node as [`RaftKv`], with its operator.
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
        if is_operator && cx.now() < Time::ZERO + OPERATES_FOR && cx.choose(SELDOM) == 0 {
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
    /// Draws about a third of the nodes as the new voters. If there are none, or if another change
    /// is in progress, the server refuses this change.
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

    /// Replaces the applied entries by a snapshot, if there are any.
    fn take_snapshot(&mut self, cx: &mut Context<Self>) {
        let RaftKv { raft, machine, out, .. } = &mut self.0;
        if raft.last_applied() > raft.log().base().index {
            raft.compact(machine.to_bytes(), out);
            cx.sometimes("a snapshot is taken");
        }
    }
}
