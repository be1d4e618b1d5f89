//! Replication of the log [raft §5.3], snapshots for followers that lag, and reads.
//!
//! IDEA        The leader sends each entry once, and waits for no reply [thesis §10.2.2]. If one
//!             is lost, the follower rejects the next message, and the leader goes back.

use std::collections::BTreeMap;

use splitbrain::{NodeId, story};

use super::durable::Record;
use super::election::ELECTION_TICKS;
use super::log::{Entry, Index, LogId, Payload};
use super::message::{Append, Body, Round, Snapshot};
use super::{Data, Raft, Role};

const HEARTBEAT_TICKS: u64 = 2;
const ENTRIES_MAX: usize = 256;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Leader {
    pub followers: BTreeMap<NodeId, Progress>,
    /// Whether a round of messages is due.
    must_send: bool,
    //<4
    /// The follower that should take over, and the ticks since it was chosen.
    pub successor: Option<(NodeId, u32)>,
    //>
}

/// What the leader knows about a follower.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Progress {
    /// The last entry that was sent to it, and the last one that it has confirmed.
    sent: Index,
    pub matched: Index,
    /// The latest round that it has answered, and the ticks since its last answer.
    answered: Round,
    pub silence: u32,
    /// The round in which the leader last went back. Earlier rejections have the same cause.
    went_back: Round,
    //<4
    /// If it has this entry at the next tick, it keeps up.
    pub goal: Index,
    //>
}

impl Progress {
    pub fn new(last: Index) -> Self {
        //|4 Self { sent: last, ..Self::default() }
        Self { sent: last, goal: last + 1, ..Self::default() } //<4
    }
}

/// The leader.
impl<C: Data, S: Data + Default> Raft<C, S> {
    pub fn takes_commands(&self) -> bool {
        //|4 self.is_leader()
        self.is_leader() && !self.is_handing_over() //<4
    }

    pub fn propose(&mut self, command: C) {
        self.append(Payload::Command(command));
    }

    /// Asks for a round of messages, and returns its number.
    pub fn confirm_leadership(&mut self) -> Round {
        if let Role::Leader(leader) = &mut self.role {
            leader.must_send = true;
        }
        self.round + 1
    }

    /// [thesis §6.4] Whether this replica knows of every commit from before that round.
    pub fn may_read(&self, round: Round) -> bool {
        //|reads // TODO store-reads: see `has_committed`, `majority_of_followers` and `answered`.
        //|reads false
        //<reads
        self.has_committed() && self.majority_of_followers(|it| it.answered >= round)
        //>
    }

    /// Sends a round of messages, if one is due. All commands since the last round share it.
    pub fn replicate(&mut self) {
        let Role::Leader(leader @ Leader { must_send: true, .. }) = &mut self.role else { return };
        leader.must_send = false;
        self.round += 1;
        let mut messages = Vec::new();
        for (follower, progress) in &mut leader.followers {
            //|append // TODO store-append: send the entries behind `progress.sent`, at most
            //|append // `ENTRIES_MAX`, and note that they are sent. Entries up to `log.base` may be
            //|append // gone.
            //|append let (previous, entries) = (LogId::default(), Vec::new());
            //<append
            let previous = self.log.id(progress.sent.max(self.log.base.index));
            let entries = self.log.after_index(previous.index);
            let entries = entries[..entries.len().min(ENTRIES_MAX)].to_vec();
            progress.sent = previous.index + entries.len();
            //>
            let append = Append { entries, previous, commit: self.commit, round: self.round };
            messages.push((*follower, Body::Append(append)));
        }
        messages.into_iter().for_each(|(follower, body)| self.send(follower, body));
        self.advance_commit(); // an only member gets no replies
    }

    /// Begins to lead.
    #[track_caller]
    pub(super) fn lead(&mut self) {
        let others = self.log.members().iter().filter(|member| **member != self.id);
        let followers =
            others.map(|other| (*other, Progress::new(self.log.last().index))).collect();
        self.role = Role::Leader(Leader { followers, ..Leader::default() });
        //|replicas // TODO store-replicas: what commits the entries of earlier terms?
        //|replicas self.confirm_leadership();
        self.append(Payload::Noop); //<replicas
        story::decided(|| format!("leads {:?} in term {}", self.log.members(), self.term));
    }

    /// Appends an entry of this term, and has it sent.
    #[track_caller]
    pub(super) fn append(&mut self, payload: Payload<C>) {
        let Role::Leader(leader) = &mut self.role else { panic!("only a leader appends") };
        leader.must_send = true;
        self.change(Record::Entry(self.log.last().index + 1, Entry { payload, term: self.term }));
    }

    /// All groups of a machine send their heartbeats in the same tick.
    pub(super) fn tick_as_leader(&mut self, ticks: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.must_send |= ticks.is_multiple_of(HEARTBEAT_TICKS);
        for progress in leader.followers.values_mut() {
            progress.silence = progress.silence.saturating_add(1);
        }
        // [thesis §6.2] A leader that hears no majority steps down.
        if !self.majority_of_followers(|it| it.silence < 3 * ELECTION_TICKS) {
            self.role = Role::Follower { leader: None };
        }
    }

    /// A follower's log is this one up to `matched`. The message may be late.
    pub(super) fn on_accepted(&mut self, from: NodeId, matched: Index, round: Round) {
        let Some(progress) = self.hear(from, round) else { return };
        //|append // TODO store-append: note it, and commit what you can.
        //<append
        progress.matched = progress.matched.max(matched);
        self.advance_commit();
        //>
        self.hand_over_to(from); //<4
    }

    /// A follower needs the entries from `next` on. It has answered a message of this round.
    pub(super) fn on_rejected(&mut self, from: NodeId, next: Index, round: Round) {
        let (present, applied, is_gone) = (self.round, self.applied, next <= self.log.base.index);
        let Some(progress) = self.hear(from, round) else { return };
        //|repair // TODO store-repair: go back, once for all messages that are on their way.
        //|repair // TODO store-snapshots: if the entry is gone, send a snapshot.
        //<repair
        if round <= progress.went_back {
            return;
        }
        progress.went_back = present;
        //<snapshots
        if is_gone {
            progress.sent = applied;
            let snapshot = Box::new(self.snapshot());
            return self.send(from, Body::Install { snapshot, round: present });
        }
        //>
        progress.sent = next - 1;
        self.confirm_leadership();
        //>
    }

    /// Whether an entry of the present term is committed.
    pub(super) fn has_committed(&self) -> bool {
        self.log.id(self.commit).term == self.term
    }

    /// Notes that a follower has answered this round. `None` if this replica does not lead it.
    fn hear(&mut self, from: NodeId, round: Round) -> Option<&mut Progress> {
        let Role::Leader(leader) = &mut self.role else { return None };
        let progress = leader.followers.get_mut(&from)?;
        (progress.answered, progress.silence) = (progress.answered.max(round), 0);
        Some(progress)
    }

    /// Commits the entries that are safe now.
    fn advance_commit(&mut self) {
        //|append // TODO store-append: this is right only for a single machine.
        //|append if self.log.members().len() == 1 {
        //|append     self.commit_up_to(self.log.last().index);
        //|append }
        //|replicas // TODO store-replicas: is each entry safe that a majority has?
        //<append
        let stored = (self.commit + 1..=self.log.last().index)
            .take_while(|index| self.majority_of_followers(|it| it.matched >= *index));
        let Some(index) = stored.last() else { return };
        //<replicas
        // [raft §5.4.2] Counting copies commits only entries of the leader's own term.
        if self.log.id(index).term != self.term {
            return;
        }
        //>
        self.commit_up_to(index);
        //>
    }

    /// Whether this replica leads, and is a majority together with such followers.
    fn majority_of_followers(&self, such: impl Fn(&Progress) -> bool) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        self.is_majority(|it| it == self.id || leader.followers.get(&it).is_some_and(&such))
    }
}

/// A follower.
impl<C: Data, S: Data + Default> Raft<C, S> {
    /// The leader of this term sends the entries behind `previous`, or none.
    pub(super) fn on_append(&mut self, from: NodeId, append: Append<C>) {
        let Append { entries, previous, commit, round } = append;
        (self.role, self.silence) = (Role::Follower { leader: Some(from) }, 0);
        //<4
        if !self.has_state {
            return self.send(from, Body::Rejected { next: 0, round });
        }
        //>
        let matched = previous.index + entries.len();
        //|repair // TODO store-repair: reject the entries if this log lacks `previous`.
        //<repair
        if !self.has(previous) {
            let last = self.log.last().index;
            let next = 1 + if previous.index > last { last } else { self.commit };
            return self.send(from, Body::Rejected { next, round });
        }
        //>
        //|repair // TODO store-repair: skip each entry that the log `has`.
        //|append // TODO store-append: store each entry with `change`, and learn what is committed.
        //<append
        for (index, entry) in (previous.index + 1..).zip(entries) {
            //|repair self.change(Record::Entry(index, entry));
            //<repair
            // The message may be old, so only a conflict may shorten the log.
            if !self.has(LogId { term: entry.term, index }) {
                self.change(Record::Entry(index, entry));
            }
            //>
        }
        self.commit_up_to(commit.min(matched));
        //>
        self.send(from, Body::Accepted { matched, round });
    }

    /// The leader of this term sends its snapshot. The message may be late, or a duplicate.
    pub(super) fn on_install(&mut self, from: NodeId, snapshot: Snapshot<S>, round: Round) {
        (self.role, self.silence) = (Role::Follower { leader: Some(from) }, 0);
        //<4
        if !self.has_state && snapshot.last.index >= self.commit {
            self.has_state = true;
            self.restore(snapshot.clone());
        }
        //>
        let last = snapshot.last;
        //|snapshots // TODO store-snapshots: `restore` it if it brings anything new, and answer.
        //<snapshots
        // [raft §7] A follower that has the snapshot's last entry keeps its log.
        if !self.has(last) {
            self.restore(snapshot);
        }
        self.send(from, Body::Accepted { matched: last.index, round });
        //>
    }

    /// Whether the log has, or once had, this entry of the leader.
    fn has(&self, id: LogId) -> bool {
        //|repair // TODO store-repair: committed entries may be gone, but they are the leader's.
        //|repair true
        id.index <= self.commit || self.log.contains(id) //<repair
    }
}
