//! A sequencer: one node runs all transactions, one after another.
//!
//! PROBLEM     A transaction reads and writes several keys, but must look as if it ran alone. A
//!             later transaction must see its effects (strict serializability). Clients may ask any
//!             node; messages are lost and duplicated, and nodes crash.
//! IDEA        Run the transactions in sequence: one node runs each of them to its end before it
//!             begins the next. The log of these transactions is the database. If it is replayed
//!             from the beginning, it gives the same lists and the same answers, because the effect
//!             of a transaction depends only on its text and on the current lists
//!             [stonebraker2007 §2], [schneider1990 §2].
//! RULES       1. All transactions run on the sequencer, reads too: a replica could be out of date.
//!             2. A transaction that appends is on disk before anyone sees its effects.
//!             3. A transaction runs once. Its origin is in the same record on disk, so a retry
//!                gets the same answer. Transactions that only read may run again.
//!             4. No two transactions have the same name, not even if the gateway has restarted in
//!                between.
//! MESSAGES    Run  { call, txn }    gateway to sequencer
//!             Done { call, txn }    back, with the results of the reads
//! COST        Two messages for each transaction from another node's client; one sync for each
//!             transaction that appends.
//! CAVEATS     While the sequencer is down, no transaction runs. Another node may take over only if
//!             the sequencer is certainly gone, which takes consensus. The log and the answers grow
//!             without bound; snapshots, and clients that confirm their answers, would solve that.
//! READ NEXT   read_committed.rs for the guarantees that are left if no node may wait for another

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that runs the transactions.
const SEQUENCER: NodeId = NodeId(0);
/// The time a gateway waits for an answer before it retries.
const RETRY: Duration = ms(200);

/// The sequencer, or a gateway to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Sequencer {
    /// The lists: the result of the log on disk.
    lists: BTreeMap<u64, Vec<u64>>,
    /// The answers to the transactions in the log.
    answers: BTreeMap<(NodeId, Call), Vec<Op>>,
    /// The transactions of clients that wait for an answer.
    open: BTreeMap<Call, (RequestId, Vec<Op>)>,
    /// The name of the last call.
    call: Call,
}

/// The name of a transaction that a gateway passes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Call {
    /// The gateway's boot: after a crash it forgets its calls, and must not reuse their names.
    pub boot: u64,
    /// The number of the call in that boot.
    pub number: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Run this transaction.
    Run {
        /// The name of the call, for the answer.
        call: Call,
        /// The transaction.
        txn: Vec<Op>,
    },
    /// The transaction has run.
    Done {
        /// The call that is answered.
        call: Call,
        /// The transaction, with the results of its reads.
        txn: Vec<Op>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retry this call.
    Retry(Call),
}

/// A transaction that has run, as it is on disk, with its origin.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// The gateway that passed it on.
    pub gateway: NodeId,
    /// The gateway's call.
    pub call: Call,
    /// The operations.
    pub txn: Vec<Op>,
}

impl Node for Sequencer {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and the transactions in the order in which they ran.
    type Disk = Wal<u64, Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // rule 4
        cx.sync();
        let call = Call { boot, number: 0 };
        let (lists, answers, open) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { lists, answers, open, call };
        for Entry { gateway, call, txn } in cx.disk.log() {
            let answer = node.run(txn.clone());
            node.answers.insert((*gateway, *call), answer); // rule 3
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { txn } = request;
        self.call.number += 1;
        self.open.insert(self.call, (id, txn));
        self.ask(cx, self.call);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Run { call, txn } => {
                let txn = self.run_once(cx, from, call, txn);
                cx.send(from, Message::Done { call, txn });
            }
            Message::Done { call, txn } => self.on_done(cx, call, txn),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(call): Timer) {
        self.ask(cx, call);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let rows = self.lists.iter().map(|(key, list)| (key_name(*key), format!("{list:?}")));
        shapes.table("lists", rows);
    }
}

/// The gateway.
impl Sequencer {
    fn ask(&mut self, cx: &mut Context<Self>, call: Call) {
        let Some((_, txn)) = self.open.get(&call).cloned() else { return };
        if cx.id() == SEQUENCER {
            let txn = self.run_once(cx, SEQUENCER, call, txn);
            self.on_done(cx, call, txn);
        } else {
            cx.send(SEQUENCER, Message::Run { call, txn }); // rule 1
            cx.set_timer(Timer::Retry(call), RETRY);
        }
    }

    fn on_done(&mut self, cx: &mut Context<Self>, call: Call, txn: Vec<Op>) {
        if let Some((request, _)) = self.open.remove(&call) {
            cx.cancel_timer(Timer::Retry(call));
            cx.reply(request, Response::TxnOk { txn });
        }
    }
}

/// The sequencer.
impl Sequencer {
    /// Runs a transaction, unless it has run before. When this returns, the answer may be sent.
    fn run_once(
        &mut self,
        cx: &mut Context<Self>,
        gateway: NodeId,
        call: Call,
        txn: Vec<Op>,
    ) -> Vec<Op> {
        if let Some(answer) = self.answers.get(&(gateway, call)) {
            return answer.clone(); // rule 3
        }
        if txn.iter().all(|op| matches!(op, Op::Read { .. })) {
            return self.run(txn);
        }
        cx.disk.append(Entry { gateway, call, txn: txn.clone() });
        cx.sync(); // rule 2
        let answer = self.run(txn);
        self.answers.insert((gateway, call), answer.clone());
        answer
    }

    /// Runs the operations one after the other, and fills in the results of the reads.
    fn run(&mut self, mut txn: Vec<Op>) -> Vec<Op> {
        for op in &mut txn {
            match op {
                Op::Read { key, list } => *list = self.lists.get(key).cloned(),
                Op::Append { key, element } => self.lists.entry(*key).or_default().push(*element),
            }
        }
        txn
    }
}
