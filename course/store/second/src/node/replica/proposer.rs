//! The leader's side of Multi-Paxos, which runs phase 1 per ballot and phase 2 per command.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain::NodeId;

use super::Replica;
use crate::node::acceptor::{NO_BALLOT, Record, Vote};
use crate::node::command::{Command, Outcome, Tag};
use crate::node::message::{Message, Outbox, Paxos};

const RESEND_TICKS: u32 = 3;
const CACHED_REPLIES: usize = 16;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    Follower,
    /// The promises received, each with the sender's last applied slot and its later votes.
    Candidate(BTreeMap<NodeId, (u64, Vec<Vote>)>),
    Leader(Leader),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Leader {
    /// The members that have accepted each slot that hasn't been applied yet.
    pending: BTreeMap<u64, BTreeSet<NodeId>>,
    /// How many ticks the first pending slot has been waiting.
    stalled: u32,
    callers: BTreeMap<Tag, BTreeSet<NodeId>>,
    /// Avoids using a slot when a retry crosses its reply. This is only an optimization.
    completed: VecDeque<(Tag, Outcome)>,
}

impl Replica {
    /// The preferred leader campaigns immediately unless it knows of another proposer.
    pub(super) fn begin_epoch(&mut self, out: &mut Outbox) {
        self.role = Role::Follower;
        self.election_elapsed = 0;
        if self.rank() == Some(0) && (self.acceptor.promised == NO_BALLOT || self.majority() == 1) {
            self.campaign(out);
        }
    }

    /// A candidate keeps its ballot until it sees a higher one, which avoids dueling proposers on
    /// slow networks.
    pub(super) fn campaign(&mut self, out: &mut Outbox) {
        let ballot = (self.acceptor.promised.0 + 1, self.me);
        self.write(Record::Promise(ballot), out);
        self.role = Role::Candidate(BTreeMap::new());
        self.broadcast(&Paxos::Prepare(ballot), out);
        self.try_to_lead(out);
    }

    pub(super) fn on_promise(
        &mut self,
        from: NodeId,
        applied: u64,
        votes: Vec<Vote>,
        out: &mut Outbox,
    ) {
        let Role::Candidate(promises) = &mut self.role else { return };
        promises.insert(from, (applied, votes));
        if applied > self.state().applied {
            self.fetch(from, out);
        }
        self.try_to_lead(out);
    }

    /// A promise omits the votes for applied slots, so it only counts once we have applied them
    /// too.
    pub(super) fn try_to_lead(&mut self, out: &mut Outbox) {
        let Role::Candidate(promises) = &self.role else { return };
        let applied = self.state().applied;
        let usable = promises.values().filter(|(theirs, _)| *theirs <= applied);
        if usable.clone().count() + 1 < self.majority() {
            return;
        }
        let mut highest = self.acceptor.votes.clone();
        for vote in usable.flat_map(|(_, votes)| votes) {
            if highest.get(&vote.slot).is_none_or(|best| best.ballot < vote.ballot) {
                highest.insert(vote.slot, vote.clone());
            }
        }
        self.role = Role::Leader(Leader::default());
        out.broadcast(self.state().group, self.announcement());
        let last = highest.last_key_value().map_or(applied, |(slot, _)| *slot);
        for slot in applied + 1..=last {
            self.propose(highest.remove(&slot).map_or(Command::Noop, |vote| vote.command), out);
        }
    }

    pub fn announcement(&self) -> Message {
        Message::NewLeader(self.state().config.epoch, self.acceptor.promised)
    }

    pub fn on_call(&mut self, from: NodeId, command: Command, out: &mut Outbox) {
        let Role::Leader(leader) = &mut self.role else { return };
        let tag = command.tag();
        if let Some((_, outcome)) = leader.completed.iter().find(|(old, _)| *old == tag) {
            return out.send(from, self.acceptor.state.group, Message::Reply(tag, outcome.clone()));
        }
        let new = !leader.callers.contains_key(&tag);
        leader.callers.entry(tag).or_default().insert(from);
        if new {
            self.propose(command, out);
        }
    }

    pub fn on_poll(&self, from: NodeId, tag: Tag, out: &mut Outbox) {
        let Role::Leader(leader) = &self.role else { return };
        if let Some((_, outcome)) = leader.completed.iter().find(|(old, _)| *old == tag) {
            out.send(from, self.state().group, Message::Reply(tag, outcome.clone()));
        } else if !leader.callers.get(&tag).is_some_and(|callers| callers.contains(&from)) {
            out.send(from, self.state().group, Message::Unknown(tag));
        }
    }

    fn propose(&mut self, command: Command, out: &mut Outbox) {
        let Role::Leader(leader) = &mut self.role else { return };
        let slot = self.acceptor.state.applied + leader.pending.len() as u64 + 1;
        leader.pending.insert(slot, BTreeSet::new());
        let vote = Vote { slot, ballot: self.acceptor.promised, command };
        self.broadcast(&Paxos::Accept(vote.clone()), out);
        self.write(Record::Vote(vote), out);
        self.on_accepted(self.me, slot, out);
    }

    pub(super) fn on_accepted(&mut self, from: NodeId, slot: u64, out: &mut Outbox) {
        let majority = self.majority();
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(voters) = leader.pending.get_mut(&slot) else { return };
        voters.insert(from);
        while let Role::Leader(leader) = &mut self.role
            && leader.pending.values().next().is_some_and(|voters| voters.len() >= majority)
        {
            leader.pending.pop_first();
            leader.stalled = 0;
            for (tag, outcome) in self.confirm(out) {
                self.reply(tag, outcome, out);
            }
        }
    }

    fn reply(&mut self, tag: Tag, outcome: Outcome, out: &mut Outbox) {
        let Role::Leader(leader) = &mut self.role else { return };
        for caller in leader.callers.remove(&tag).unwrap_or_default() {
            out.send(caller, self.acceptor.state.group, Message::Reply(tag, outcome.clone()));
        }
        leader.completed.push_front((tag, outcome));
        leader.completed.truncate(CACHED_REPLIES);
    }

    /// Only resends slots that have no majority yet. Followers fetch the others themselves.
    pub(super) fn heartbeat(&mut self, out: &mut Outbox) {
        let majority = self.majority();
        let Role::Leader(leader) = &mut self.role else { return };
        let mut overdue = Vec::new();
        leader.stalled += u32::from(!leader.pending.is_empty());
        for (slot, voters) in &leader.pending {
            if voters.len() < majority && leader.stalled.is_multiple_of(RESEND_TICKS) {
                overdue.extend(self.acceptor.votes.get(slot).cloned());
            }
        }
        for vote in overdue {
            self.broadcast(&Paxos::Accept(vote), out);
        }
        self.broadcast(&Paxos::Commit(self.acceptor.promised, self.state().applied), out);
    }

    fn majority(&self) -> usize {
        self.state().config.members.len() / 2 + 1
    }
}
