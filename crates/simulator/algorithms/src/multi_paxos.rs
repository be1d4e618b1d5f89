//! Multi-Paxos, a replicated log in which a single leader proposes every entry.
//!
//! Basic Paxos takes two round trips to choose one value, and competing proposers can preempt each
//! other forever. Multi-Paxos runs one Paxos instance per log index, with all instances sharing the
//! same proposal numbers. A single Prepare then serves as phase 1 for every instance, including
//! future ones. The proposer that receives promises from a majority becomes the leader. From then
//! on, each entry needs only phase 2, which takes one round trip and one sync per node
//! [lamport2001 §3].
//!
//! # Rules
//!
//! 1. An acceptor never accepts a proposal numbered lower than one it has promised, in any instance
//!    [lamport2001 §2.2].
//! 2. For each instance, a new leader re-proposes the highest-numbered proposal that the majority
//!    reported. This preserves every chosen value.
//! 3. The new leader fills any gaps with no-ops. Entries are applied in order, and no other node
//!    would fill them [lamport2001 §3].
//! 4. Promises, accepted proposals and proposal numbers are persisted before other nodes rely on
//!    them [lamport2001 §2.5].
//! 5. An entry is chosen once a majority has accepted the same proposal, and the leader then
//!    notifies the followers. A follower that accepted it under the leader's number already has the
//!    chosen entry. Any other follower must fetch it [lamport2001 §2.3].
//! 6. A node that stops hearing from a leader tries to become one. The timeout is randomized so
//!    that two nodes rarely try at once [lamport2001 §2.4].
//!
//! # Limitations
//!
//! The log grows without bound, and a newly restarted leader must receive all of it. See
//! `raft/snapshot.rs` for log compaction. A node that can send but not receive disrupts one leader
//! after another, which Raft solves with Pre-Vote. An acceptor that loses synced data violates
//! rule 4 and must be replaced by a node with a different ID.
//!
//! Read `viewstamped.rs` and `raft.rs` next.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::paxos::Number;
use splitbrain_algorithms::raft::Index;
use splitbrain_algorithms::replicated::{Agreement, Cx, Entry, Replicated};
use splitbrain_core::{NodeId, Shapes, Wal, ms};

/// How often the leader sends heartbeats, which also resend any entries that are not yet chosen.
const HEARTBEAT_INTERVAL: Duration = ms(60);
/// How long a node waits to hear from a leader before trying to become one.
const ELECTION_TIMEOUT: RangeInclusive<Duration> = ms(250)..=ms(500);
/// The maximum number of entries in one message.
const ENTRIES_MAX: u64 = 64;

/// A key-value store replicated with [`MultiPaxos`].
pub type MultiPaxosKv = Replicated<MultiPaxos>;

/// The proposer, acceptor and learner of all instances.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MultiPaxos {
    boot: u64,
    /// The highest promised number, if there is one.
    promised: Option<Number>,
    /// The last accepted proposal of each instance.
    accepted: BTreeMap<Index, Proposal>,
    /// All instances up to this one are chosen, as far as this node knows.
    chosen: Index,
    /// The leader, as far as this node knows.
    leader: Option<NodeId>,
    role: Role,
}

/// An entry, and the number under which it was proposed.
pub type Proposal = (Number, Entry);

/// The state of the proposer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    /// Not proposing, because another node is leading or trying to.
    Follower,
    /// In phase 1, collecting promises and the highest-numbered proposal for each instance.
    Candidate { promises: BTreeSet<NodeId>, newest: BTreeMap<Index, Proposal> },
    /// In phase 2, tracking which nodes have accepted each instance.
    Leader { acceptors: BTreeMap<Index, BTreeSet<NodeId>> },
}

/// The persistent state that is stored alongside the log of accepted proposals.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Durable {
    boot: u64,
    promised: Option<Number>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Phase 1a: asks acceptors to promise not to accept lower numbers in any instance.
    Prepare {
        /// The proposal number.
        number: Number,
        /// The sender knows the chosen entries of all instances up to this one.
        after: Index,
    },
    /// Phase 1b: makes that promise to the proposer.
    Promise {
        /// The promised number.
        number: Number,
        /// The proposals that the sender has accepted in later instances.
        accepted: Vec<(Index, Proposal)>,
    },
    /// Phase 2a: proposes entries for consecutive instances. Also serves as a heartbeat.
    Accept {
        /// The proposal number.
        number: Number,
        /// The instance before the first entry.
        after: Index,
        /// The entries.
        entries: Vec<Entry>,
        /// All instances up to this one are chosen.
        chosen: Index,
    },
    /// Phase 2b: tells the leader that the entries were accepted.
    Accepted {
        /// The proposal number.
        number: Number,
        /// The instance before the first entry.
        after: Index,
        /// The number of entries.
        count: u64,
    },
    /// Rejects a request because the acceptor has promised a higher number.
    Refuse {
        /// The promised number.
        number: Number,
    },
    /// Asks the leader for chosen entries that the sender is missing.
    Learn {
        /// The last instance that the sender knows.
        after: Index,
    },
    /// The reply to `Learn`.
    Chosen {
        /// The instance before the first entry.
        after: Index,
        /// The entries, with the numbers under which the sender has accepted them.
        entries: Vec<Proposal>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when this node has not heard from a leader within the election timeout.
    Silence,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
}

impl Agreement for MultiPaxos {
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Durable, (Index, Proposal)>;

    fn start(cx: &mut Cx<Self>) -> Self {
        let Durable { boot, promised } = *cx.disk.get();
        let accepted: BTreeMap<_, _> = cx.disk.log().iter().cloned().collect(); // the last one wins
        let (boot, chosen, leader, role) = (boot + 1, Index(0), None, Role::Follower);
        let node = Self { boot, promised, accepted, chosen, leader, role };
        node.persist(cx);
        cx.set_timer(Timer::Silence.into(), ELECTION_TIMEOUT);
        node
    }

    fn on_message(&mut self, cx: &mut Cx<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { number, .. } | Message::Accept { number, .. }
                if Some(number) < self.promised =>
            {
                // [lamport2001 §2.2] Rule 1. The rejection tells the proposer to stop.
                if let Some(number) = self.promised {
                    cx.send(from, Message::Refuse { number }.into());
                }
            }
            Message::Prepare { number, after } => self.on_prepare(cx, from, number, after),
            Message::Promise { number, accepted } => self.on_promise(cx, from, number, accepted),
            Message::Accept { number, after, entries, chosen } => {
                self.on_accept(cx, number, after, entries);
                self.learn(cx, number, chosen);
            }
            Message::Accepted { number, after, count } => {
                self.on_accepted(cx, from, number, after, count);
            }
            Message::Refuse { number } => {
                if self.promised < Some(number) {
                    self.follow(cx, number);
                }
            }
            Message::Learn { after } => {
                let known = self.accepted.range(after.next()..).take(entries_max(cx));
                let known = known.take_while(|(index, _)| **index <= self.chosen);
                let entries = known.map(|(_, proposal)| proposal.clone()).collect();
                cx.send(from, Message::Chosen { after, entries }.into());
            }
            Message::Chosen { after, entries } => self.on_chosen(cx, after, entries),
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<Self>, timer: Timer) {
        match timer {
            Timer::Silence => self.prepare(cx), // rule 6
            Timer::Heartbeat => self.send_heartbeat(cx),
        }
    }

    fn boot(&self) -> u64 {
        self.boot
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    fn propose(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>) {
        let last = self.accepted.last_key_value().map_or(self.chosen, |(index, _)| *index);
        self.send_accept(cx, last, entries);
    }

    fn decided(&self, index: Index) -> Option<&Entry> {
        let (_, entry) = self.accepted.get(&index).filter(|_| index <= self.chosen)?;
        Some(entry)
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        let last = self.accepted.keys().next_back().map_or(0, |index| index.0);
        let entries = (1..=last).map(|index| match self.accepted.get(&Index(index)) {
            Some((number, entry)) => (u64::from(number.round), entry.words()),
            None => (0, String::new()),
        });
        shapes.value("round", self.promised.map_or(0, |number| number.round));
        shapes.log("log", 1, entries, self.chosen.0);
    }
}

/// The acceptor.
impl MultiPaxos {
    fn on_prepare(&mut self, cx: &mut Cx<Self>, from: NodeId, number: Number, after: Index) {
        self.follow(cx, number);
        let accepted = self.accepted.range(after.next()..);
        let accepted = accepted.map(|(index, proposal)| (*index, proposal.clone())).collect();
        cx.send(from, Message::Promise { number, accepted }.into());
    }

    fn on_accept(&mut self, cx: &mut Cx<Self>, number: Number, after: Index, entries: Vec<Entry>) {
        self.follow(cx, number);
        self.leader = Some(number.proposer);
        let count = entries.len() as u64;
        if count > 0 {
            self.accept(cx, number, after, entries);
            cx.send(number.proposer, Message::Accepted { number, after, count }.into());
        }
    }

    /// Becomes a follower and promises not to accept any proposal lower than `number`.
    fn follow(&mut self, cx: &mut Cx<Self>, number: Number) {
        if self.promised < Some(number) {
            self.promised = Some(number);
            self.persist(cx);
        }
        self.leader = None;
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat.into());
        }
        cx.set_timer(Timer::Silence.into(), ELECTION_TIMEOUT);
    }

    /// Accepts and persists entries. Once this returns, it is safe to acknowledge them.
    fn accept(&mut self, cx: &mut Cx<Self>, number: Number, after: Index, entries: Vec<Entry>) {
        for (index, entry) in (after.0 + 1..).map(Index).zip(entries) {
            self.store(cx, index, (number, entry));
        }
        cx.sync(); // [lamport2001 §2.5] rule 4
    }

    fn store(&mut self, cx: &mut Cx<Self>, index: Index, proposal: Proposal) {
        if self.accepted.get(&index) != Some(&proposal) {
            cx.disk.append((index, proposal.clone()));
            self.accepted.insert(index, proposal);
        }
    }

    /// Persists the promised number, which must happen before it is sent in any message.
    #[track_caller]
    fn persist(&self, cx: &mut Cx<Self>) {
        cx.disk.set(Durable { boot: self.boot, promised: self.promised });
        cx.sync(); // [lamport2001 §2.5] rule 4
    }
}

/// The learner.
impl MultiPaxos {
    /// Learns that all instances up to `chosen` are decided. A local entry is known to be the
    /// chosen one only if it was accepted under the leader's `number`.
    fn learn(&mut self, cx: &mut Cx<Self>, number: Number, chosen: Index) {
        while self.chosen < chosen {
            let next = self.chosen.next();
            if self.accepted.get(&next).is_none_or(|(ballot, _)| *ballot != number) {
                // [lamport2001 §2.3] rule 5
                return cx.send(number.proposer, Message::Learn { after: self.chosen }.into());
            }
            self.chosen = next;
        }
    }

    /// Stores chosen entries, regardless of their proposal numbers, because no other entry can be
    /// chosen in those instances. No sync is needed, since a majority already has them on disk.
    fn on_chosen(&mut self, cx: &mut Cx<Self>, after: Index, entries: Vec<Proposal>) {
        for (index, proposal) in (after.0 + 1..).map(Index).zip(entries) {
            if index == self.chosen.next() {
                self.store(cx, index, proposal);
                self.chosen = index;
            }
        }
    }
}

/// The proposer.
impl MultiPaxos {
    /// Starts phase 1 for all instances at once.
    fn prepare(&mut self, cx: &mut Cx<Self>) {
        let round = self.promised.map_or(0, |number| number.round) + 1;
        let number = Number { round, proposer: cx.id() };
        self.promised = Some(number);
        self.persist(cx);
        let after = self.chosen;
        let newest = self.accepted.clone().split_off(&after.next());
        self.leader = None;
        self.role = Role::Candidate { promises: BTreeSet::from([cx.id()]), newest };
        cx.role("candidate");
        cx.broadcast(Message::Prepare { number, after }.into());
        cx.set_timer(Timer::Silence.into(), ELECTION_TIMEOUT);
        self.lead_if_promised(cx);
    }

    fn on_promise(
        &mut self,
        cx: &mut Cx<Self>,
        from: NodeId,
        number: Number,
        accepted: Vec<(Index, Proposal)>,
    ) {
        let Role::Candidate { promises, newest } = &mut self.role else { return };
        if Some(number) != self.promised {
            return;
        }
        promises.insert(from);
        for (index, proposal) in accepted {
            // [lamport2001 §2.2] rule 2
            if newest.get(&index).is_none_or(|(ballot, _)| *ballot < proposal.0) {
                newest.insert(index, proposal);
            }
        }
        self.lead_if_promised(cx);
    }

    /// Becomes the leader and starts phase 2 if a majority has promised.
    fn lead_if_promised(&mut self, cx: &mut Cx<Self>) {
        let Role::Candidate { promises, newest } = &mut self.role else { return };
        if promises.len() < cx.majority() {
            return;
        }
        let mut newest = std::mem::take(newest);
        let last = newest.last_key_value().map_or(self.chosen, |(index, _)| *index);
        let mut reported = |index| newest.remove(&Index(index)).map(|(_, entry)| entry);
        // [lamport2001 §3] rule 3
        let entries =
            (self.chosen.0 + 1..=last.0).map(|index| reported(index).unwrap_or(Entry::Noop));
        let entries = entries.collect();
        self.leader = Some(cx.id());
        self.role = Role::Leader { acceptors: BTreeMap::new() };
        cx.role("leader");
        cx.cancel_timer(Timer::Silence.into());
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
        self.send_accept(cx, self.chosen, entries);
    }

    /// Runs phase 2 for the instances following `after`. Broadcasting first lets all nodes write to
    /// disk in parallel.
    #[track_caller]
    fn send_accept(&mut self, cx: &mut Cx<Self>, after: Index, entries: Vec<Entry>) {
        let Some(number) = self.promised else { return };
        let (chosen, count) = (self.chosen, entries.len() as u64);
        cx.broadcast(Message::Accept { number, after, entries: entries.clone(), chosen }.into());
        self.accept(cx, number, after, entries);
        self.on_accepted(cx, cx.id(), number, after, count);
    }

    fn on_accepted(
        &mut self,
        cx: &mut Cx<Self>,
        from: NodeId,
        number: Number,
        after: Index,
        count: u64,
    ) {
        let Role::Leader { acceptors } = &mut self.role else { return };
        if Some(number) != self.promised {
            return;
        }
        for index in (after.0 + 1..=after.0 + count).map(Index) {
            acceptors.entry(index).or_default().insert(from);
        }
        let accepted_by = |index| acceptors.get(&index).map_or(0, BTreeSet::len);
        while accepted_by(self.chosen.next()) >= cx.majority() {
            self.chosen = self.chosen.next(); // [lamport2001 §2.3] rule 5
        }
        acceptors.retain(|index, _| *index > self.chosen);
    }

    /// Sends a heartbeat that includes the entries not yet chosen, in case they were lost.
    fn send_heartbeat(&mut self, cx: &mut Cx<Self>) {
        let (Some(number), after, chosen) = (self.promised, self.chosen, self.chosen) else {
            return;
        };
        let open = self.accepted.range(after.next()..).take(entries_max(cx));
        let entries = open.map(|(_, (_, entry))| entry.clone()).collect();
        cx.broadcast(Message::Accept { number, after, entries, chosen }.into());
        cx.set_timer(Timer::Heartbeat.into(), HEARTBEAT_INTERVAL);
    }
}

/// Returns the configured limit on entries per message.
fn entries_max(cx: &Cx<MultiPaxos>) -> usize {
    usize::try_from(cx.parameter("entries-max", ENTRIES_MAX)).unwrap_or(usize::MAX)
}
