//! Three-phase commit: non-blocking, but **broken** whenever an unresponsive node is still running.
//!
//! In two-phase commit, a participant that has voted yes holds its locks until the coordinator
//! decides. The surviving nodes cannot decide among themselves, because a failed node may have
//! either committed or voted no.
//!
//! Three-phase commit adds a *pre-commit* phase (Skeen 1981). The coordinator first tells every
//! participant that the vote was unanimous, and commits only once they all know. No live node is
//! then uncertain while another has committed, so the survivors can finish on their own. If any of
//! them has pre-committed, they commit. Otherwise, no node can have committed, and they abort.
//!
//! # Rules
//!
//! 1. No node commits until every live node has pre-committed [bernstein1987 §7.5].
//! 2. If the coordinator times out, the first surviving participant takes over and collects the
//!    others' states [bernstein1987 §7.5]. If any node has a decision, that decision stands.
//!    Otherwise, if any node has pre-committed, the new coordinator pre-commits the rest and then
//!    commits. If none has, it aborts.
//! 3. A node that restarts without a decision does not help to make one. It asks the others, which
//!    may have decided without it. Its state counts only if every participant has crashed.
//!
//! # Why it is broken
//!
//! A timeout does not prove that a node has crashed. Suppose that the network is partitioned during
//! the pre-commit phase. One side has a pre-committed node and commits, while the other has none
//! and aborts, even though both follow the rules. A badly timed pause, slow disk or lost message
//! has the same effect. The protocol is correct only if every message arrives on time and crashes
//! are the only faults.
//!
//! No choice of timeout fixes this. The solution is to let a majority decide while the minority
//! waits, by storing the coordinator's decision in a replicated log (see `multi_paxos.rs`,
//! `viewstamped.rs` and `raft.rs`).
//!
//! Compare this with `presumed_abort.rs`, which blocks but is used in practice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::{Shard, Txn, parts, whole};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The invariant that every node reaches the same decision.
const ATOMICITY: &str = "one decision: {value:abort|commit}";

/// A node that does not respond within this time is presumed dead.
const RESPONSE_TIMEOUT: Duration = ms(300);
/// How long the first participant waits for the coordinator before taking over. The second waits
/// twice as long, and so on. A live coordinator finishes each phase in less time.
const TAKEOVER_TIMEOUT: Duration = ms(1_000);

/// A node that acts as a participant for its own keys and coordinates its clients' transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ThreePhaseCommit {
    shard: Shard,
    /// Transactions that this node has voted yes to, but whose decision it does not know.
    doubts: BTreeMap<Txn, Doubt>,
    /// Whether each decided transaction committed.
    decided: BTreeMap<Txn, bool>,
    /// The transactions that this node is coordinating.
    leads: BTreeMap<Txn, Lead>,
    /// The ID of the last transaction that this node started.
    last: Txn,
}

/// A participant's state for an undecided transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Doubt {
    participants: BTreeSet<NodeId>,
    known: Known,
    /// Whether the participant has crashed since it voted.
    crashed: bool,
}

/// What a participant knows about a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Known {
    /// Uncertain: the participant knows only that it voted yes itself.
    Own,
    /// Announces that every participant has voted yes.
    All,
    /// Decided: `true` for a commit, or `false` for an abort.
    End(bool),
}

/// The coordinator's state for a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lead {
    ops: Vec<Op>,
    participants: BTreeSet<NodeId>,
    /// The client, if it is still waiting.
    request: Option<RequestId>,
    phase: Phase,
}

/// The coordinator's current phase, with the responses received so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Collecting votes. Holds the results from each participant that voted yes.
    Voting(BTreeMap<NodeId, Vec<Op>>),
    /// Running the termination protocol. Holds each node's state and whether it has crashed.
    Asking(BTreeMap<NodeId, (Known, bool)>),
    /// Pre-committing. Holds the nodes that have acknowledged it.
    Telling(BTreeSet<NodeId>),
}

/// A record on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The participant voted yes. Holds its operations and the full set of participants.
    Prepared(Txn, Vec<Op>, BTreeSet<NodeId>),
    /// The participant pre-committed or learned the decision.
    Learned(Txn, Known),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks a participant to prepare its operations and vote.
    Prepare {
        /// The transaction.
        txn: Txn,
        /// This participant's share of the work.
        ops: Vec<Op>,
        /// All participants.
        participants: BTreeSet<NodeId>,
    },
    /// A participant's vote.
    Vote {
        /// The transaction.
        txn: Txn,
        /// The operations with their read results for a yes vote, or `None` for a no vote.
        done: Option<Vec<Op>>,
    },
    /// Announces that every participant has voted yes.
    PreCommit {
        /// The transaction.
        txn: Txn,
    },
    /// Acknowledges a `PreCommit`.
    Ready {
        /// The transaction.
        txn: Txn,
    },
    /// Announces the decision to a participant.
    Decide {
        /// The transaction.
        txn: Txn,
        /// `true` to commit, or `false` to abort.
        commit: bool,
    },
    /// Requests a participant's state during the termination protocol.
    Ask {
        /// The transaction.
        txn: Txn,
    },
    /// A participant's response to `Ask`.
    State {
        /// The transaction.
        txn: Txn,
        /// What the sender knows about the transaction.
        known: Known,
        /// Whether the sender has crashed since it voted yes.
        crashed: bool,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The coordinator timed out waiting for responses.
    Answers(Txn),
    /// A participant timed out waiting for the coordinator.
    Silence(Txn),
}

impl Node for ThreePhaseCommit {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and the transaction log.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let mut node = Self {
            shard: Shard::default(),
            doubts: BTreeMap::new(),
            decided: BTreeMap::new(),
            leads: BTreeMap::new(),
            last: Txn { coordinator: cx.id(), boot, number: 0 },
        };
        for record in cx.disk.log() {
            node.replay(record);
        }
        for (txn, doubt) in &mut node.doubts {
            doubt.crashed = true; // rule 3
            cx.set_timer(Timer::Silence(*txn), RESPONSE_TIMEOUT);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { txn: ops } = request;
        self.last.number += 1;
        let participants = parts(&ops, cx.node_count()).into_keys().collect();
        let phase = Phase::Voting(BTreeMap::new());
        self.leads.insert(self.last, Lead { ops, participants, request: Some(id), phase });
        self.send_requests(cx, self.last);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { txn, ops, participants } => {
                self.on_prepare(cx, from, txn, &ops, participants);
            }
            Message::PreCommit { txn } => self.on_pre_commit(cx, from, txn),
            Message::Decide { txn, commit } => self.learn(cx, txn, Known::End(commit)),
            Message::Ask { txn } => self.on_ask(cx, from, txn),
            Message::Vote { txn, done: None } => {
                if self.leads.get(&txn).is_some_and(|lead| matches!(lead.phase, Phase::Voting(_))) {
                    self.decide(cx, txn, false);
                }
            }
            Message::Vote { txn, done: Some(done) } => self.on_response(cx, txn, |phase| {
                let Phase::Voting(yes) = phase else { return 0 };
                yes.insert(from, done);
                yes.len()
            }),
            Message::Ready { txn } => self.on_response(cx, txn, |phase| {
                let Phase::Telling(ready) = phase else { return 0 };
                ready.insert(from);
                ready.len()
            }),
            Message::State { txn, known, crashed } => self.on_response(cx, txn, |phase| {
                let Phase::Asking(states) = phase else { return 0 };
                states.insert(from, (known, crashed));
                states.len()
            }),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Answers(txn) => self.end_phase(cx, txn),
            Timer::Silence(txn) => self.take_over(cx, txn),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.shard.show_shapes(shapes);
    }
}

/// The participant.
impl ThreePhaseCommit {
    fn on_prepare(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        txn: Txn,
        ops: &[Op],
        participants: BTreeSet<NodeId>,
    ) {
        let decided = self.decided.contains_key(&txn);
        if self.shard.prepared(txn).is_none() && !decided && self.shard.prepare(txn, ops).is_some()
        {
            self.persist(cx, Record::Prepared(txn, ops.to_vec(), participants));
        }
        self.reset_takeover_timer(cx, txn);
        cx.send(from, Message::Vote { txn, done: self.shard.prepared(txn).cloned() });
    }

    fn on_pre_commit(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if self.doubts.get(&txn).is_some_and(|doubt| doubt.crashed) {
            return; // rule 3
        }
        self.learn(cx, txn, Known::All);
        self.reset_takeover_timer(cx, txn);
        cx.send(from, Message::Ready { txn });
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if !self.doubts.contains_key(&txn) && !self.decided.contains_key(&txn) {
            // This node has not voted yes, so it aborts to ensure that it never will.
            self.persist(cx, Record::Learned(txn, Known::End(false)));
        }
        let end = (Known::End(self.decided.get(&txn) == Some(&true)), false);
        let doubt = self.doubts.get(&txn).map(|doubt| (doubt.known, doubt.crashed));
        let (known, crashed) = doubt.unwrap_or(end);
        cx.send(from, Message::State { txn, known, crashed });
    }

    /// Restarts the timer after which this participant takes over as coordinator.
    fn reset_takeover_timer(&self, cx: &mut Context<Self>, txn: Txn) {
        if let Some(doubt) = self.doubts.get(&txn) {
            let before = doubt.participants.range(..cx.id()).count();
            let rank = u32::try_from(before + 1).unwrap_or(u32::MAX);
            let timeout = if doubt.crashed { RESPONSE_TIMEOUT } else { TAKEOVER_TIMEOUT * rank };
            cx.set_timer(Timer::Silence(txn), timeout);
        }
    }

    #[track_caller]
    fn learn(&mut self, cx: &mut Context<Self>, txn: Txn, known: Known) {
        if self.doubts.get(&txn).is_some_and(|doubt| doubt.known < known) {
            if let Known::End(commit) = known {
                cx.agree(ATOMICITY, Fingerprint::of(&txn).0, u64::from(commit));
                cx.cancel_timer(Timer::Silence(txn));
            }
            self.persist(cx, Record::Learned(txn, known));
        }
    }

    /// Applies and persists a record. Once this returns, it is safe to tell other nodes.
    #[track_caller]
    fn persist(&mut self, cx: &mut Context<Self>, record: Record) {
        self.replay(&record);
        cx.disk.append(record);
        cx.sync();
    }

    fn replay(&mut self, record: &Record) {
        match record {
            Record::Prepared(txn, ops, participants) => {
                self.shard.prepare(*txn, ops);
                let (participants, known) = (participants.clone(), Known::Own);
                self.doubts.insert(*txn, Doubt { participants, known, crashed: false });
            }
            Record::Learned(txn, Known::End(commit)) => {
                self.shard.finish(*txn, *commit);
                self.doubts.remove(txn);
                self.decided.insert(*txn, *commit);
            }
            Record::Learned(txn, known) => {
                if let Some(doubt) = self.doubts.get_mut(txn) {
                    doubt.known = *known;
                }
            }
        }
    }
}

/// The coordinator, or a participant that has taken over from it.
impl ThreePhaseCommit {
    /// [bernstein1987 §7.5] Takes over from an unresponsive coordinator (rule 2).
    fn take_over(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(doubt) = self.doubts.get(&txn) else { return };
        self.reset_takeover_timer(cx, txn);
        if self.leads.contains_key(&txn) {
            return;
        }
        let (participants, phase) = (doubt.participants.clone(), Phase::Asking(BTreeMap::new()));
        let (ops, request) = (Vec::new(), None);
        self.leads.insert(txn, Lead { ops, participants, request, phase });
        self.send_requests(cx, txn);
    }

    /// Sends the current phase's request to every participant.
    fn send_requests(&self, cx: &mut Context<Self>, txn: Txn) {
        let Some(lead) = self.leads.get(&txn) else { return };
        let mut parts = parts(&lead.ops, cx.node_count());
        for node in &lead.participants {
            let participants = lead.participants.clone();
            let ops = parts.remove(node).unwrap_or_default();
            cx.send(
                *node,
                match &lead.phase {
                    Phase::Voting(_) => Message::Prepare { txn, ops, participants },
                    Phase::Asking(_) => Message::Ask { txn },
                    Phase::Telling(_) => Message::PreCommit { txn },
                },
            );
        }
        cx.set_timer(Timer::Answers(txn), RESPONSE_TIMEOUT);
    }

    /// Records a response, and ends the phase once every participant has responded.
    fn on_response(
        &mut self,
        cx: &mut Context<Self>,
        txn: Txn,
        record: impl FnOnce(&mut Phase) -> usize,
    ) {
        let Some(lead) = self.leads.get_mut(&txn) else { return };
        if record(&mut lead.phase) == lead.participants.len() {
            self.end_phase(cx, txn);
        }
    }

    /// Ends the current phase. Any node that has not responded is presumed dead.
    fn end_phase(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(lead) = self.leads.get(&txn) else { return };
        match &lead.phase {
            Phase::Voting(yes) if yes.len() < lead.participants.len() => {
                self.decide(cx, txn, false);
            }
            Phase::Voting(_) => self.pre_commit(cx, txn),
            // [bernstein1987 §7.5] rule 1
            Phase::Telling(ready) if !ready.is_empty() => self.decide(cx, txn, true),
            Phase::Telling(_) => _ = self.leads.remove(&txn), // they will decide without this node
            Phase::Asking(states) => {
                let all = states.len() == lead.participants.len();
                let states: Vec<_> = states.values().copied().collect();
                self.terminate(cx, txn, all, &states);
            }
        }
    }

    /// [bernstein1987 §7.5] Applies the termination rule (rule 2) to the reported states. Each
    /// state is paired with whether that participant has crashed since it voted.
    fn terminate(&mut self, cx: &mut Context<Self>, txn: Txn, all: bool, states: &[(Known, bool)]) {
        let crashed = self.doubts.get(&txn).is_none_or(|doubt| doubt.crashed);
        let stayed_up = |(_, crashed): &(Known, bool)| !crashed;
        let pre_committed = |(known, _): &(Known, bool)| *known == Known::All;
        if let Some((Known::End(commit), _)) = states.iter().max().copied() {
            self.decide(cx, txn, commit);
        } else if all && !states.iter().any(stayed_up) {
            self.decide(cx, txn, states.iter().any(pre_committed)); // rule 3: no decision exists
        } else if crashed {
            self.leads.remove(&txn); // rule 3: this node will ask again
        } else if states.iter().any(|state| stayed_up(state) && pre_committed(state)) {
            self.pre_commit(cx, txn);
        } else {
            self.decide(cx, txn, false);
        }
    }

    /// Starts the pre-commit phase, which tells every participant that the vote was unanimous.
    fn pre_commit(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(lead) = self.leads.get_mut(&txn) else { return };
        if let Phase::Voting(yes) = &mut lead.phase {
            lead.ops = whole(&lead.ops, std::mem::take(yes), cx.node_count());
        }
        lead.phase = Phase::Telling(BTreeSet::new());
        self.send_requests(cx, txn);
    }

    #[track_caller]
    fn decide(&mut self, cx: &mut Context<Self>, txn: Txn, commit: bool) {
        let Some(Lead { ops, participants, request, .. }) = self.leads.remove(&txn) else { return };
        cx.cancel_timer(Timer::Answers(txn));
        for node in participants {
            cx.send(node, Message::Decide { txn, commit });
        }
        match request {
            Some(id) if commit => cx.reply(id, Response::TxnOk { txn: ops }),
            Some(id) => {
                cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "somebody could not");
            }
            None => {}
        }
    }
}
