//! A sequencer: a single node that executes all transactions serially.
//!
//! A transaction may read and write several keys, but it must appear to run alone, and every later
//! transaction must see its effects. This is strict serializability. Clients may contact any node,
//! nodes may crash, and messages may be lost or duplicated.
//!
//! The sequencer runs each transaction to completion before starting the next, and the other nodes
//! act as gateways to it. Its transaction log is the database. A transaction's effects depend only
//! on its operations and the current state, so replaying the log reproduces the same lists and the
//! same results [stonebraker2007 §2], [schneider1990 §2].
//!
//! # Rules
//!
//! 1. Every transaction runs on the sequencer. This includes reads, because a replica could be
//!    stale.
//! 2. A transaction that appends is persisted before its effects become visible.
//! 3. Such a transaction runs only once. Its request ID is stored in the same disk record, so a
//!    retry gets the original result. Read-only transactions may run again.
//! 4. Request IDs are unique, even across gateway restarts.
//!
//! # Cost and limitations
//!
//! A transaction takes two messages if it arrives at another node, and one disk sync if it appends.
//!
//! No transactions run while the sequencer is down. Another node could safely take over only if the
//! old sequencer could no longer act, which requires consensus. The log and the cached results grow
//! without bound, which snapshots and client acknowledgements would prevent.
//!
//! Next, read `read_committed.rs` to see which guarantees remain if nodes never wait for each
//! other.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that runs the transactions.
const SEQUENCER: NodeId = NodeId(0);
/// How long a gateway waits for a response before retrying.
const RETRY_INTERVAL: Duration = ms(200);

/// The sequencer, or a gateway to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Sequencer {
    /// The lists that result from applying the log.
    lists: BTreeMap<u64, Vec<u64>>,
    /// The cached result of each logged transaction, for deduplicating retries.
    answers: BTreeMap<(NodeId, Call), Vec<Op>>,
    /// Client transactions that are waiting for the sequencer's response.
    open: BTreeMap<Call, (RequestId, Vec<Op>)>,
    /// The most recently assigned request ID.
    call: Call,
}

/// The ID of a request that a gateway forwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Call {
    /// The gateway's boot count, which keeps IDs unique when a restart resets the sequence number.
    pub boot: u64,
    /// The request's sequence number within that boot.
    pub number: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Forwards a transaction from a gateway to the sequencer.
    Run {
        /// The request ID, which is echoed in the response.
        call: Call,
        /// The transaction.
        txn: Vec<Op>,
    },
    /// The sequencer's response to `Run`.
    Done {
        /// The ID of the original request.
        call: Call,
        /// The transaction, with the results of its reads.
        txn: Vec<Op>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retry this call.
    Retry(Call),
}

/// A log record, which holds a transaction and the request that it came from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// The gateway that forwarded the request.
    pub gateway: NodeId,
    /// The gateway's request ID.
    pub call: Call,
    /// The operations.
    pub txn: Vec<Op>,
}

impl Node for Sequencer {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The boot count, and the transactions in execution order.
    type Disk = Wal<u64, Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // rule 4
        cx.sync();
        let call = Call { boot, number: 0 };
        let (lists, answers, open) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { lists, answers, open, call };
        for Entry { gateway, call, txn } in cx.disk.log() {
            let result = node.run(txn.clone());
            node.answers.insert((*gateway, *call), result); // rule 3
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { txn } = request;
        self.call.number += 1;
        self.open.insert(self.call, (id, txn));
        self.forward(cx, self.call);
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
        self.forward(cx, call);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let rows = self.lists.iter().map(|(key, list)| (key_name(*key), format!("{list:?}")));
        shapes.table("lists", rows);
    }
}

/// The gateway.
impl Sequencer {
    fn forward(&mut self, cx: &mut Context<Self>, call: Call) {
        let Some((_, txn)) = self.open.get(&call).cloned() else { return };
        if cx.id() == SEQUENCER {
            let txn = self.run_once(cx, SEQUENCER, call, txn);
            self.on_done(cx, call, txn);
        } else {
            cx.send(SEQUENCER, Message::Run { call, txn }); // rule 1
            cx.set_timer(Timer::Retry(call), RETRY_INTERVAL);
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
    /// Runs a transaction, or returns its cached result. Once this returns, it is safe to respond.
    fn run_once(
        &mut self,
        cx: &mut Context<Self>,
        gateway: NodeId,
        call: Call,
        txn: Vec<Op>,
    ) -> Vec<Op> {
        if let Some(result) = self.answers.get(&(gateway, call)) {
            return result.clone(); // rule 3
        }
        if txn.iter().all(|op| matches!(op, Op::Read { .. })) {
            return self.run(txn);
        }
        cx.disk.append(Entry { gateway, call, txn: txn.clone() });
        cx.sync(); // rule 2
        let result = self.run(txn);
        self.answers.insert((gateway, call), result.clone());
        result
    }

    /// Executes the operations in order and fills in the read results.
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
