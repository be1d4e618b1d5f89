//! One member of a group, which passes calls to Raft and applies committed ones to the shard.
//!
//! A write gets its reply once it is committed. A read needs no log entry, but a majority must
//! confirm the leader after the read arrives [thesis §6.4].

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use splitbrain::store::Status;
use splitbrain::{NodeId, Shapes};

//|4 use super::call::{Call, CallId};
use super::call::{Call, CallId, Command, Reply}; //<4
use super::directory::{DIRECTORY, Directory}; //<4
use super::locks::Locks; //<5
use super::outbox::{Message, Outbox};
use super::plan::{Group, Plan};
use super::raft::{Raft, Round, Summary};
use super::shard::Shard;

/// The checker only compares shards with at most this many keys, as larger ones are slow to hash.
const MAX_COMPARED_KEYS: usize = 16;

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Replica {
    pub group: Group,
    pub raft: Raft<Call, Shard>,
    /// The calls that this leader has appended but not yet replied to.
    proposed: BTreeSet<CallId>,
    /// Pending reads, each with the heartbeat round that it is waiting for.
    reads: VecDeque<(Round, Call)>,
    reported: Option<Summary>,
    reported_role: Option<&'static str>,
}

impl fmt::Debug for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Replica");
        self.raft.describe(&mut fields);
        fields.field("values", &self.raft.state.values).finish()
    }
}

impl Replica {
    /// Creates a replica in its initial state, before anything is recovered from disk.
    pub fn new(id: NodeId, group: Group, initial: &Plan) -> Self {
        let members = initial.members(group).clone();
        //|4 let shard = Shard::default();
        //<4
        let mut shard = Shard::default();
        shard.assigned = (initial.version, members.clone());
        if group == DIRECTORY {
            shard.directory = Directory::new(initial.clone());
        }
        //>
        shard.locks = Locks::new(group); //<5
        let raft = Raft::new(id, members, shard);
        let (proposed, reads) = (BTreeSet::new(), VecDeque::new());
        Self { group, raft, proposed, reads, reported: None, reported_role: None }
    }

    pub fn on_call(&mut self, call: Call, outbox: &mut Outbox) {
        if !self.raft.accepts_proposals() {
            return self.redirect(call.id, outbox);
        }
        //|reads // TODO store-reads: queue a read in `reads`, to wait for a heartbeat round that
        //|reads // hasn't started yet.
        //<reads
        if call.command.is_read() {
            return self.reads.push_back((self.raft.confirm_leadership(), call));
        }
        //>
        if self.proposed.insert(call.id) {
            self.raft.propose(call);
        }
    }

    /// Advances time by one tick. Keeps `tail` applied entries, plus one per key, in memory for
    /// slow followers. If a follower is further behind than that, a snapshot is cheaper.
    pub fn tick(&mut self, ticks: u64, jitter: u32, tail: usize) {
        self.raft.tick(ticks, jitter);
        self.raft.trim_log(tail + self.raft.state.values.len());
        //<4
        if self.raft.is_leader() {
            self.raft.move_towards(&self.raft.state.assigned.1.clone());
        }
        //>
    }

    /// Queues Raft's messages, applies committed entries, and replies to completed calls.
    pub fn advance(&mut self, outbox: &mut Outbox) {
        self.raft.replicate();
        while let Some((to, message)) = self.raft.outbox.pop_front() {
            outbox.send(to, Message::Raft(self.group, message));
        }
        while let Some(call) = self.raft.next_committed() {
            let reply = self.raft.state.apply(&call);
            let reply = self.moved(&call).or(reply); //<4
            if let (true, Some(reply)) = (self.proposed.remove(&call.id), reply) {
                outbox.send(call.id.caller, Message::Reply(call.id, reply));
            }
        }
        //|reads // TODO store-reads: `execute` and reply to each read whose round has been
        //|reads // confirmed.
        //<reads
        while let Some((_, call)) =
            self.reads.pop_front_if(|(round, _)| self.raft.can_serve_read(*round))
        {
            let reply = self.raft.state.execute(&call.command);
            outbox.send(call.id.caller, Message::Reply(call.id, reply));
        }
        //>
        if !self.raft.is_leader() {
            while let Some(id) =
                self.proposed.pop_first().or_else(|| Some(self.reads.pop_front()?.1.id))
            {
                self.redirect(id, outbox);
            }
        }
    }

    /// Returns the status to report to the checker, if it has changed since the last call.
    pub fn status_change(&mut self) -> Option<Status> {
        let state = Some(&self.raft.state).filter(|shard| shard.values.len() <= MAX_COMPARED_KEYS);
        let state = state.filter(|_| self.raft.has_state()); //<4
        let before = self.reported.replace(self.raft.summary());
        (before != self.reported).then(|| self.raft.status(self.group, state))
    }

    /// Returns the replica's role, if it has changed since the last call.
    pub fn role_change(&mut self) -> Option<&'static str> {
        let role = if self.raft.is_leader() { "leader" } else { "follower" };
        (self.reported_role.replace(role) != Some(role)).then_some(role)
    }

    pub fn show_log(&self, shapes: &mut Shapes) {
        self.raft.show(shapes, |call| call.command.label());
    }

    pub fn show(&self, shapes: &mut Shapes) {
        if !self.raft.state.values.is_empty() {
            let values = self.raft.state.values.iter().map(|(key, value)| (key, value.trim_end()));
            shapes.table(&format!("shard {}", self.group), values);
        }
    }

    fn redirect(&self, id: CallId, outbox: &mut Outbox) {
        outbox.send(id.caller, Message::Redirect(id, self.raft.known_leader()));
    }
    //<4

    /// Returns the reply to an `Assign` call, once the group has exactly the assigned members.
    fn moved(&self, call: &Call) -> Option<Reply> {
        let Command::Assign { version, .. } = call.command else { return None };
        let ((at, members), (known, target)) =
            (self.raft.applied_members(), &self.raft.state.assigned);
        let has_moved =
            members.len() == target.len() && target.iter().all(|node| members.contains(node));
        (version <= *known && has_moved).then_some(Reply::Moved { at, members })
    }
    //>
}
