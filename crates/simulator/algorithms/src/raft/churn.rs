//! A Raft node that constantly transfers leadership, removes servers and re-adds them as learners.
//!
//! Membership changes and leadership transfers are rare in practice, and are the hardest operations
//! to get right during crashes and partitions. To exercise them, the leader acts as an operator and
//! occasionally makes a random change on a heartbeat. It removes a voter only if at least two
//! others remain. Clients should observe nothing worse than delays.
//!
//! Read `membership.rs` and `transfer.rs` next.

use std::collections::BTreeSet;

use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes};

use super::RaftKv;
use super::node::{Disk, Message, Timer};

/// The average number of heartbeats between two changes.
const HEARTBEATS_PER_CHANGE: u32 = 12;

/// A [`RaftKv`] node with a simulated operator.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftChurn(RaftKv);

impl Node for RaftChurn {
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
        if timer == Timer::Heartbeat && self.0.raft.is_leader() {
            self.maybe_reconfigure(cx);
        }
        self.0.handle_timer(cx, timer);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.0.show_server(shapes);
        self.0.show_members(shapes);
    }
}

impl RaftChurn {
    /// Returns the underlying store, for diagrams.
    pub const fn store(&self) -> &RaftKv {
        &self.0
    }

    /// Occasionally attempts a random change. If another change is in progress, the server rejects
    /// this one and it is not retried.
    fn maybe_reconfigure(&mut self, cx: &mut Context<Self>) {
        if cx.choose(HEARTBEATS_PER_CHANGE) > 0 {
            return;
        }
        let count = u32::try_from(cx.node_count()).unwrap_or(1);
        let target = NodeId(u16::try_from(cx.choose(count)).unwrap_or(0));
        let RaftKv { raft, out, .. } = &mut self.0;
        let (mut voters, mut learners): (BTreeSet<_>, BTreeSet<_>) = {
            let current = raft.configuration();
            (current.voters.clone(), current.learners.clone())
        };
        let done = if voters.contains(&target) && cx.choose(2) == 0 {
            cx.note(format!("hands over to {target}"));
            raft.transfer(target, out).is_ok()
        } else {
            // A voter is removed, comes back as a learner, and then becomes a voter again.
            let action = match (voters.contains(&target), learners.contains(&target)) {
                (true, _) if voters.len() > 2 => {
                    voters.remove(&target);
                    "leaves"
                }
                (true, _) => return,
                (false, true) => {
                    voters.insert(target);
                    "votes from now on"
                }
                (false, false) => {
                    learners.insert(target);
                    "learns"
                }
            };
            let started = raft.change(voters, &learners, out).is_ok_and(|started| started);
            if started {
                cx.note(format!("{target} {action}"));
            }
            started
        };
        if done {
            cx.sometimes("the operator makes a change");
        }
    }
}
