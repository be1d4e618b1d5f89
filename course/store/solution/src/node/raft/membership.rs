//<4
//! Changes of a group's members [thesis §4], and of its leader.
//!
//! IDEA        A newcomer first copies the state without a vote, and is then added. Then the old
//!             member is removed; if it leads, it hands over first. So a move never
//!             leaves the group with fewer copies.
//! RULES       1. One member is added or removed at a time, so old and new majorities overlap.
//!             2. A leader changes nothing before it has committed an entry of its term. An earlier
//!                leader may have begun another change [ongaro2015].
//!             3. A removed machine deletes the state, but keeps its term, its vote and the name of
//!                a last entry. Else it would vote for a candidate that knows only old members.

use splitbrain::{NodeId, story};

use super::election::ELECTION_TICKS;
use super::log::{LogId, Members, Payload};
use super::message::{Body, Snapshot};
use super::replication::{Leader, Progress};
use super::{Data, Raft, Role};

/// A leader takes no commands for so long while it hands over, and tries it only so often.
const HANDOVER_TICKS: u32 = 4;
const BETWEEN_HANDOVERS_TICKS: u32 = 16;

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Takes the next step towards these members, of which the first should lead. A leader calls
    /// this in each tick.
    pub fn move_towards(&mut self, wanted: &Members) {
        let fit = self.watch_followers(wanted);
        let mut members = self.log.members().clone();
        //|join // TODO store-join: if the rules allow a change, add a machine of `fit`. See
        //|join // `has_committed`, and `log.members_at` for the commit index.
        //|leave // TODO store-leave: when all wanted ones are members, remove another one. If only
        //|leave // the leader is left to go, or is not the first, call `prefer` with the first of
        //|leave // `fit`.
        //<join
        if !self.has_committed() || *self.log.members_at(self.commit) != members {
            return;
        }
        if let Some(newcomer) = fit.iter().find(|it| !members.contains(it)) {
            members.push(*newcomer);
            return self.change_members(members);
        }
        //>
        //<leave
        if wanted.iter().any(|it| !members.contains(it)) {
            return;
        }
        if let Some(old) = members.iter().position(|it| !wanted.contains(it) && *it != self.id) {
            members.remove(old);
            self.change_members(members);
        } else if let Some(best) = fit.first().filter(|best| **best != self.id) {
            self.prefer(*best);
        }
        //>
    }

    /// Appends an entry with these members. They count at once.
    #[track_caller]
    fn change_members(&mut self, members: Members) {
        self.append(Payload::Members(members));
        story::decided(|| format!("changes the members to {:?}", self.log.members()));
    }

    /// Chooses a successor, unless one was chosen a moment ago. For a few ticks, the leader takes
    /// no commands, so that the successor can catch up.
    fn prefer(&mut self, successor: NodeId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.successor.get_or_insert((successor, 0));
        }
    }

    /// Deletes the state, if this committed entry shows that the machine is no member any more.
    pub fn release(&mut self, last: LogId, members: Members) {
        //|balance // TODO store-balance: keep the term and the vote. `restore` an empty state at
        //|balance // `last`, without `has_state`.
        //<balance
        // With a later entry, the machine may be on its way back into the group.
        if !self.has_state || members.contains(&self.id) || self.log.last() > last {
            return;
        }
        if last.term > self.term {
            self.enter_term(last.term, None);
        }
        story::decided(|| format!("deletes its copy of the shard of {members:?}"));
        (self.role, self.has_state) = (Role::Follower { leader: None }, false);
        self.restore(Snapshot { last, members, state: S::default() });
        //>
    }

    pub fn has_state(&self) -> bool {
        self.has_state
    }

    /// The last applied entry, and the members at this entry.
    pub fn applied_members(&self) -> (LogId, Members) {
        (self.log.id(self.applied), self.log.members_at(self.applied).clone())
    }

    pub(super) fn is_handing_over(&self) -> bool {
        matches!(self.role, Role::Leader(Leader { successor: Some((_, ..HANDOVER_TICKS)), .. }))
    }

    /// Tells a follower to take over, if it is the successor and has the whole log.
    pub(super) fn hand_over_to(&mut self, follower: NodeId) {
        //|leave // TODO store-leave: send `Body::TakeOver`. Each answer of a follower calls this.
        //<leave
        if let Role::Leader(leader) = &self.role
            && leader.successor.is_some_and(|(successor, _)| successor == follower)
            && leader.followers[&follower].matched == self.log.last().index
        {
            self.send(follower, Body::TakeOver);
        }
        //>
    }

    /// Replicates to the members and to the wanted machines. Returns the wanted ones that keep up.
    fn watch_followers(&mut self, wanted: &Members) -> Members {
        let Role::Leader(leader) = &mut self.role else { return Members::new() };
        let successor = leader.successor.map(|(successor, ticks)| (successor, ticks + 1));
        leader.successor = successor.filter(|(_, ticks)| *ticks < BETWEEN_HANDOVERS_TICKS);
        leader.followers.retain(|it, _| wanted.contains(it) || self.log.members().contains(it));
        let mut keeps_up = |machine: NodeId| {
            let progress =
                leader.followers.entry(machine).or_insert(Progress::new(self.log.last().index));
            let goal = std::mem::replace(&mut progress.goal, self.commit);
            progress.matched >= goal.max(1) && progress.silence < ELECTION_TICKS / 2
        };
        wanted.iter().copied().filter(|it| *it == self.id || keeps_up(*it)).collect()
    }
}
//>
