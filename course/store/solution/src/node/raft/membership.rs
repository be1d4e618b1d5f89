//<4
//! Membership changes [thesis §4] and leadership transfer.
//!
//! A new machine catches up as a non-voting learner before it becomes a member. Only then is the
//! old member removed, so a move never reduces the number of replicas. If the old member is the
//! leader, it transfers leadership first.
//!
//! 1. Members are added or removed one at a time, so the old and new majorities overlap.
//! 2. A leader must commit an entry from its own term before it changes the membership, because an
//!    earlier leader may have started a different change [ongaro2015].
//! 3. A removed machine deletes its state machine, but keeps its term, its vote and a last `LogId`.
//!    Otherwise, it could vote for a candidate that only knows about the old members.

use splitbrain::{NodeId, story};

use super::election::ELECTION_TIMEOUT_TICKS;
use super::log::{LogId, Members, Payload};
use super::message::{Body, Snapshot};
use super::replication::{Leader, Progress};
use super::{Data, Raft, Role};

/// How long a leader stops accepting proposals during a transfer, and how often it attempts one.
const TRANSFER_TICKS: u32 = 4;
const TRANSFER_INTERVAL_TICKS: u32 = 16;

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Takes one step towards the `target` members, the first of which is the preferred leader. The
    /// leader calls this on every tick.
    pub fn move_towards(&mut self, target: &Members) {
        let caught_up = self.track_followers(target);
        let mut members = self.log.members().clone();
        //|join // TODO store-join: if the rules above allow a change, add a machine from
        //|join // `caught_up`. Use `has_committed_in_term`, and `log.members_at` with the commit
        //|join // index.
        //|leave // TODO store-leave: once every machine in `target` is a member, remove a follower
        //|leave // that is not in `target`. If there is none, call `transfer_leadership` with the
        //|leave // first machine in `caught_up`, unless that is already the leader.
        //<join
        if !self.has_committed_in_term() || *self.log.members_at(self.commit_index) != members {
            return;
        }
        if let Some(newcomer) = caught_up.iter().find(|node| !members.contains(node)) {
            members.push(*newcomer);
            return self.change_members(members);
        }
        //>
        //<leave
        if target.iter().any(|node| !members.contains(node)) {
            return;
        }
        if let Some(old) = members.iter().position(|id| !target.contains(id) && *id != self.id) {
            members.remove(old);
            self.change_members(members);
        } else if let Some(best) = caught_up.first().filter(|best| **best != self.id) {
            self.transfer_leadership(*best);
        }
        //>
    }

    /// Appends a membership change, which takes effect immediately.
    #[track_caller]
    fn change_members(&mut self, members: Members) {
        self.append(Payload::Members(members));
        story::decided(|| format!("changes the members to {:?}", self.log.members()));
    }

    /// Starts a leadership transfer, unless one was started recently. The leader stops accepting
    /// proposals for a few ticks, so that the successor can catch up.
    fn transfer_leadership(&mut self, successor: NodeId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.successor.get_or_insert((successor, 0));
        }
    }

    /// Deletes the state machine if the committed entry `last` shows that this machine was removed.
    pub fn release(&mut self, last: LogId, members: Members) {
        //|balance // TODO store-balance: clear `has_state`, and `restore` an empty state at `last`.
        //|balance // Don't forget the term or the vote.
        //<balance
        // If the log has a later entry, the machine may be rejoining the group.
        if !self.has_state || members.contains(&self.id) || self.log.last() > last {
            return;
        }
        if last.term > self.term {
            self.enter_term(last.term, None);
        }
        story::decided(|| format!("deletes its copy of the shard now on {members:?}"));
        (self.role, self.has_state) = (Role::Follower { leader: None }, false);
        self.restore(Snapshot { last, members, state: S::default() });
        //>
    }

    pub fn has_state(&self) -> bool {
        self.has_state
    }

    /// Returns the last applied entry and the members as of that entry.
    pub fn applied_members(&self) -> (LogId, Members) {
        (self.log.id(self.last_applied), self.log.members_at(self.last_applied).clone())
    }

    pub(super) fn is_transferring(&self) -> bool {
        matches!(self.role, Role::Leader(Leader { successor: Some((_, ..TRANSFER_TICKS)), .. }))
    }

    /// Tells a follower to start an election, if it is the successor and has the entire log.
    pub(super) fn maybe_send_timeout_now(&mut self, follower: NodeId) {
        //|leave // TODO store-leave: send `Body::TimeoutNow`. This is called for every
        //|leave // acknowledgement from a follower.
        //<leave
        if let Role::Leader(leader) = &self.role
            && leader.successor.is_some_and(|(successor, _)| successor == follower)
            && leader.followers[&follower].match_index == self.log.last().index
        {
            self.send(follower, Body::TimeoutNow);
        }
        //>
    }

    /// Tracks the progress of both current and target members. Returns the target members that have
    /// caught up.
    fn track_followers(&mut self, target: &Members) -> Members {
        let Role::Leader(leader) = &mut self.role else { return Members::new() };
        let successor = leader.successor.map(|(successor, ticks)| (successor, ticks + 1));
        leader.successor = successor.filter(|(_, ticks)| *ticks < TRANSFER_INTERVAL_TICKS);
        leader.followers.retain(|id, _| target.contains(id) || self.log.members().contains(id));
        let mut is_caught_up = |machine: NodeId| {
            let progress =
                leader.followers.entry(machine).or_insert(Progress::new(self.log.last().index));
            let catch_up_index = std::mem::replace(&mut progress.catch_up_index, self.commit_index);
            progress.match_index >= catch_up_index.max(1)
                && progress.idle_ticks < ELECTION_TIMEOUT_TICKS / 2
        };
        target.iter().copied().filter(|node| *node == self.id || is_caught_up(*node)).collect()
    }
}
//>
