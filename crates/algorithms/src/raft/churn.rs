//! Raft with a very active operator: leadership is transferred, and servers are removed and come
//! back as learners, all the time.
//!
//! PROBLEM     Membership changes and transfers are the rarest events of a cluster, and the most
//!             difficult ones to combine with crashes and partitions.
//! IDEA        The leader plays the operator: at a heartbeat, it sometimes makes a random change.
//! RULES       Clients must notice nothing but delays. A voter is removed only if at least two
//!             others remain.
//! READ NEXT   membership.rs → transfer.rs

use std::collections::BTreeSet;

use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes};

use super::RaftKv;
use super::node::{Disk, Message, Timer};

/// The average number of heartbeats between two changes.
const SELDOM: u32 = 12;

/// The same node as [`RaftKv`], with its operator.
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
            self.operate(cx);
        }
        self.0.handle_timer(cx, timer);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.0.show_server(shapes);
        self.0.show_members(shapes);
    }
}

impl RaftChurn {
    /// The node without its operator, for diagrams.
    pub const fn store(&self) -> &RaftKv {
        &self.0
    }

    /// Tries a random change. If another change is in progress, the server refuses this one, and it
    /// is not tried again.
    fn operate(&mut self, cx: &mut Context<Self>) {
        if cx.choose(SELDOM) > 0 {
            return;
        }
        let count = u32::try_from(cx.node_count()).unwrap_or(1);
        let someone = NodeId(u16::try_from(cx.choose(count)).unwrap_or(0));
        let RaftKv { raft, out, .. } = &mut self.0;
        let (mut voters, mut learners): (BTreeSet<_>, BTreeSet<_>) = {
            let current = raft.configuration();
            (current.voters.clone(), current.learners.clone())
        };
        let done = if voters.contains(&someone) && cx.choose(2) == 0 {
            cx.note(format!("hands over to {someone}"));
            raft.transfer(someone, out).is_ok()
        } else {
            // A voter is removed, comes back as a learner, and then becomes a voter again.
            let what = match (voters.contains(&someone), learners.contains(&someone)) {
                (true, _) if voters.len() > 2 => {
                    voters.remove(&someone);
                    "leaves"
                }
                (true, _) => return,
                (false, true) => {
                    voters.insert(someone);
                    "votes from now on"
                }
                (false, false) => {
                    learners.insert(someone);
                    "learns"
                }
            };
            let begun = raft.change(voters, &learners, out).is_ok_and(|begun| begun);
            if begun {
                cx.note(format!("{someone} {what}"));
            }
            begun
        };
        if done {
            cx.sometimes("the operator makes a change");
        }
    }
}
