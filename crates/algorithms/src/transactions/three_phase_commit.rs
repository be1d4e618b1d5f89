//! Three-phase commit: no node waits for a dead one. BROKEN as soon as a silent node is not dead.
//!
//! PROBLEM     In two-phase commit, a participant that has voted yes must wait for the coordinator,
//!             and keeps its locks in the meantime. The surviving nodes cannot decide among
//!             themselves: a node that is gone may have committed, or may have voted no.
//! IDEA        Add a phase in between (Skeen 1981). When all have voted yes, the coordinator first
//!             tells them so. They commit only when all know it. So no node is in doubt while
//!             another has committed, and the survivors can finish alone. If one of them knows that
//!             all have voted yes, they commit. Otherwise no node has committed, and they abort.
//! RULES       1. No node commits before all live nodes know that all have voted yes
//!                [bernstein1987 §7.5].
//!             2. If the coordinator is silent, the first remaining participant replaces it, asks
//!                the others for their states, and decides [bernstein1987 §7.5]. If a node already
//!                has a decision, this one stands. Otherwise, if a node knows that all have voted
//!                yes, the new leading node tells all, and then commits. Otherwise it aborts.
//!             3. A crashed node without a decision takes no part in deciding: the others may have
//!                decided without it, so it asks them. If all have crashed, all their states count.
//! MESSAGES    Prepare { txn, ops, participants }, Vote { txn, done }    can you do this?
//!             PreCommit { txn }, Ready { txn }                          all have voted yes
//!             Decide { txn, commit }                                    apply it, or forget it
//!             Ask { txn }, State { txn, known, crashed }                what is your state?
//! WRONG       *Silence is not death.* Cut the network between the second phase and the third. On
//!             one side a node knows that all have voted yes, and that side commits. On the other
//!             side none knows it, and they abort. Both follow the rules. Even without a partition,
//!             a pause, a slow disk or a lost message at the wrong moment is enough. The protocol
//!             is right only if all messages arrive in time, and crashes are the only faults.
//! THE CURE    No timeout is right. Let a majority decide, and let the other nodes wait: put the
//!             coordinator's decision into a replicated log (multi_paxos.rs, viewstamped.rs,
//!             raft.rs).
//! READ NEXT   presumed_abort.rs, which blocks, and is used in practice

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::{Shard, Txn, parts, whole};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The rule that all nodes come to the same decision.
const ONE_DECISION: &str = "one decision: {value:abort|commit}";

/// A node that does not answer within this time is taken for dead.
const PATIENCE: Duration = ms(300);
/// The silence of the leading node after which the first participant takes over; the second waits
/// twice as long, and so on. A live leading node needs less for each phase.
const SILENCE: Duration = ms(1_000);

/// A participant for its own keys, and the coordinator of its clients' transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ThreePhaseCommit {
    shard: Shard,
    /// The transactions with this node's yes and without a decision, as far as it knows.
    doubts: BTreeMap<Txn, Doubt>,
    /// The decisions: whether each transaction was committed.
    decided: BTreeMap<Txn, bool>,
    /// The transactions that this node leads.
    leads: BTreeMap<Txn, Lead>,
    /// The name of the coordinator's last transaction.
    last: Txn,
}

/// A participant's knowledge of an undecided transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Doubt {
    participants: BTreeSet<NodeId>,
    known: Known,
    /// Whether the participant has crashed since.
    crashed: bool,
}

/// A participant's knowledge of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Known {
    /// It has voted yes itself.
    Own,
    /// All participants have voted yes.
    All,
    /// The decision: whether to commit.
    End(bool),
}

/// A transaction, on the node that leads it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lead {
    ops: Vec<Op>,
    participants: BTreeSet<NodeId>,
    /// The client, if it is still waiting.
    request: Option<RequestId>,
    phase: Phase,
}

/// The current question to the participants, and their answers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Can you do this? With the operations of the participants that have voted yes.
    Voting(BTreeMap<NodeId, Vec<Op>>),
    /// What is your state? With the answers, and whether each node has crashed.
    Asking(BTreeMap<NodeId, (Known, bool)>),
    /// All have voted yes. With the nodes that know it.
    Telling(BTreeSet<NodeId>),
}

/// A record on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The participant has voted yes. With its operations, and all participants.
    Prepared(Txn, Vec<Op>, BTreeSet<NodeId>),
    /// The participant knows more about the transaction.
    Learned(Txn, Known),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Can you execute these operations?
    Prepare {
        /// The transaction.
        txn: Txn,
        /// The participant's part of it.
        ops: Vec<Op>,
        /// All participants.
        participants: BTreeSet<NodeId>,
    },
    /// A participant's vote.
    Vote {
        /// The transaction.
        txn: Txn,
        /// Its operations, with the results of the reads; `None` for a no.
        done: Option<Vec<Op>>,
    },
    /// All participants have voted yes.
    PreCommit {
        /// The transaction.
        txn: Txn,
    },
    /// I know now that all have voted yes.
    Ready {
        /// The transaction.
        txn: Txn,
    },
    /// The decision: apply the transaction, or forget it.
    Decide {
        /// The transaction.
        txn: Txn,
        /// Whether to apply it.
        commit: bool,
    },
    /// What is your state?
    Ask {
        /// The transaction.
        txn: Txn,
    },
    /// This is my state.
    State {
        /// The transaction.
        txn: Txn,
        /// The sender's knowledge of the transaction.
        known: Known,
        /// Whether the sender has crashed since it said yes.
        crashed: bool,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// On the leading node: some answers are missing.
    Answers(Txn),
    /// On a participant: the leading node is silent.
    Silence(Txn),
}

impl Node for ThreePhaseCommit {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and the records.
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
            cx.set_timer(Timer::Silence(*txn), PATIENCE);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { txn: ops } = request;
        self.last.number += 1;
        let participants = parts(&ops, cx.node_count()).into_keys().collect();
        let phase = Phase::Voting(BTreeMap::new());
        self.leads.insert(self.last, Lead { ops, participants, request: Some(id), phase });
        self.ask(cx, self.last);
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
            Message::Vote { txn, done: Some(done) } => self.on_answer(cx, txn, |phase| {
                let Phase::Voting(yes) = phase else { return 0 };
                yes.insert(from, done);
                yes.len()
            }),
            Message::Ready { txn } => self.on_answer(cx, txn, |phase| {
                let Phase::Telling(ready) = phase else { return 0 };
                ready.insert(from);
                ready.len()
            }),
            Message::State { txn, known, crashed } => self.on_answer(cx, txn, |phase| {
                let Phase::Asking(states) = phase else { return 0 };
                states.insert(from, (known, crashed));
                states.len()
            }),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Answers(txn) => self.conclude(cx, txn),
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
            self.remember(cx, Record::Prepared(txn, ops.to_vec(), participants));
        }
        self.be_patient(cx, txn);
        cx.send(from, Message::Vote { txn, done: self.shard.prepared(txn).cloned() });
    }

    fn on_pre_commit(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if self.doubts.get(&txn).is_some_and(|doubt| doubt.crashed) {
            return; // rule 3
        }
        self.learn(cx, txn, Known::All);
        self.be_patient(cx, txn);
        cx.send(from, Message::Ready { txn });
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if !self.doubts.contains_key(&txn) && !self.decided.contains_key(&txn) {
            // A node that has not voted yes will not do so later: the transaction is aborted.
            self.remember(cx, Record::Learned(txn, Known::End(false)));
        }
        let end = (Known::End(self.decided.get(&txn) == Some(&true)), false);
        let doubt = self.doubts.get(&txn).map(|doubt| (doubt.known, doubt.crashed));
        let (known, crashed) = doubt.unwrap_or(end);
        cx.send(from, Message::State { txn, known, crashed });
    }

    /// Restarts the timeout for the leading node, which has just sent something.
    fn be_patient(&self, cx: &mut Context<Self>, txn: Txn) {
        if let Some(doubt) = self.doubts.get(&txn) {
            let before = doubt.participants.range(..cx.id()).count();
            let turn = u32::try_from(before + 1).unwrap_or(u32::MAX);
            let patience = if doubt.crashed { PATIENCE } else { SILENCE * turn };
            cx.set_timer(Timer::Silence(txn), patience);
        }
    }

    #[track_caller]
    fn learn(&mut self, cx: &mut Context<Self>, txn: Txn, known: Known) {
        if self.doubts.get(&txn).is_some_and(|doubt| doubt.known < known) {
            if let Known::End(commit) = known {
                cx.agree(ONE_DECISION, Fingerprint::of(&txn).0, u64::from(commit));
                cx.cancel_timer(Timer::Silence(txn));
            }
            self.remember(cx, Record::Learned(txn, known));
        }
    }

    /// Saves a record. When this returns, others may learn of it.
    #[track_caller]
    fn remember(&mut self, cx: &mut Context<Self>, record: Record) {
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

/// The leading node: the coordinator, or a participant that replaces it.
impl ThreePhaseCommit {
    /// [bernstein1987 §7.5] Rule 2: takes over, because no node leads any more.
    fn take_over(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(doubt) = self.doubts.get(&txn) else { return };
        self.be_patient(cx, txn);
        if self.leads.contains_key(&txn) {
            return;
        }
        let (participants, phase) = (doubt.participants.clone(), Phase::Asking(BTreeMap::new()));
        let (ops, request) = (Vec::new(), None);
        self.leads.insert(txn, Lead { ops, participants, request, phase });
        self.ask(cx, txn);
    }

    /// Sends the question of the current phase to all participants.
    fn ask(&self, cx: &mut Context<Self>, txn: Txn) {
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
        cx.set_timer(Timer::Answers(txn), PATIENCE);
    }

    /// Adds an answer, and ends the phase when all have answered.
    fn on_answer(
        &mut self,
        cx: &mut Context<Self>,
        txn: Txn,
        take: impl FnOnce(&mut Phase) -> usize,
    ) {
        let Some(lead) = self.leads.get_mut(&txn) else { return };
        if take(&mut lead.phase) == lead.participants.len() {
            self.conclude(cx, txn);
        }
    }

    /// Ends the phase: nodes that have not answered are taken for dead.
    fn conclude(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(lead) = self.leads.get(&txn) else { return };
        match &lead.phase {
            Phase::Voting(yes) if yes.len() < lead.participants.len() => {
                self.decide(cx, txn, false);
            }
            Phase::Voting(_) => self.tell(cx, txn),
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

    /// [bernstein1987 §7.5] Rule 2: decides by the states of the participants that have answered.
    /// The `bool` of each state shows whether the participant has crashed since its vote.
    fn terminate(&mut self, cx: &mut Context<Self>, txn: Txn, all: bool, states: &[(Known, bool)]) {
        let crashed = self.doubts.get(&txn).is_none_or(|doubt| doubt.crashed);
        let lives = |(_, crashed): &(Known, bool)| !crashed;
        let knows = |(known, _): &(Known, bool)| *known == Known::All;
        if let Some((Known::End(commit), _)) = states.iter().max().copied() {
            self.decide(cx, txn, commit);
        } else if all && !states.iter().any(lives) {
            self.decide(cx, txn, states.iter().any(knows)); // rule 3: no other can have decided
        } else if crashed {
            self.leads.remove(&txn); // rule 3: this node will ask again
        } else if states.iter().any(|state| lives(state) && knows(state)) {
            self.tell(cx, txn);
        } else {
            self.decide(cx, txn, false);
        }
    }

    /// Begins the added phase: tells all participants that all have voted yes.
    fn tell(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(lead) = self.leads.get_mut(&txn) else { return };
        if let Phase::Voting(yes) = &mut lead.phase {
            lead.ops = whole(&lead.ops, std::mem::take(yes), cx.node_count());
        }
        lead.phase = Phase::Telling(BTreeSet::new());
        self.ask(cx, txn);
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
