//! Proof of work: a ledger without a leader.
//!
//! Read README.md in this folder first. There are five TODOs.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The average time between two blocks of the whole network. Do not change it: nobody can make
/// computers faster.
const INTERVAL: Duration = ms(500);
/// How many blocks confirm a payment: its own, and those after it. TODO 4: one block is not enough.
const CONFIRMATIONS: usize = 1;

/// The chain is the log on the disk, and nowhere else.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfWork {
    /// Payments for the next block. TODO 1: two of them may spend the same coin.
    waiting: BTreeSet<Payment>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Block {
    /// The hash of the block before this one; 0 for the first block.
    parent: u64,
    miner: NodeId,
    payments: Vec<Payment>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Put these payments into a block.
    Pay { payments: Vec<Payment> },
    /// I have found this block. It is the last one of a chain with this length.
    Found { length: usize, block: Block },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// This node finds a block.
    Mine,
}

impl Node for ProofOfWork {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    /// The payments that clients made at this node, and the chain.
    type Disk = Wal<BTreeSet<Payment>, Block>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self { waiting: cx.disk.get().clone() };
        node.remove_spent(cx.disk.log());
        mine(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let mut accepted = cx.disk.get().clone();
                accepted.insert(payment);
                cx.disk.set(accepted);
                cx.sync();
                self.add(&[payment], cx.disk.log());
                cx.broadcast(Message::Pay { payments: vec![payment] });
                cx.reply(id, Response::PayOk);
            }
            Request::Read => {
                let chain = cx.disk.log();
                let confirmed = (chain.len() + 1).saturating_sub(CONFIRMATIONS);
                let payments = payments(&chain[..confirmed]).copied().collect();
                cx.reply(id, Response::ReadOk { payments });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pay { payments } => self.add(&payments, cx.disk.log()),
            Message::Found { length, block } => {
                // TODO 5: the sender may lie, about this block and about its chain.
                if block.parent == last(cx.disk.log()) {
                    self.append(cx, block);
                } else if length > cx.disk.log().len() {
                    // TODO 2: there is a longer chain than mine.
                }
                if !self.waiting.is_empty() {
                    // The miner did not know these payments.
                    cx.send(from, Message::Pay { payments: self.waiting() });
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Mine: Timer) {
        let parent = last(cx.disk.log());
        let block = Block { parent, miner: cx.id(), payments: self.waiting() };
        self.append(cx, block.clone());
        cx.broadcast(Message::Found { length: cx.disk.log().len(), block });
        mine(cx);
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let chain = disk.log();
        let confirmed = &chain[..(chain.len() + 1).saturating_sub(CONFIRMATIONS)];
        let block = |it: &Block| (ledger::hash(it), it.parent, format!("by {}", it.miner));
        shapes.tree("chain", chain.iter().map(block), last(chain), Some(last(confirmed)));
    }
}

/// Begins to mine. Every attempt finds a block with the same small probability, so it makes no
/// difference how long the node has tried before.
fn mine(cx: &mut Context<ProofOfWork>) {
    let nodes = u32::try_from(cx.node_count()).unwrap_or(1);
    let wait = cx.exponential(INTERVAL * nodes);
    cx.set_timer(Timer::Mine, wait);
}

/// The hash of the last block.
fn last(chain: &[Block]) -> u64 {
    chain.last().map_or(0, ledger::hash)
}

fn payments(chain: &[Block]) -> impl Iterator<Item = &Payment> {
    chain.iter().flat_map(|block| &block.payments)
}

impl ProofOfWork {
    /// Adds a block after the last one.
    fn append(&mut self, cx: &mut Context<Self>, block: Block) {
        cx.disk.append(block);
        cx.sync();
        self.remove_spent(cx.disk.log());
    }

    /// Lets payments wait for a block.
    fn add(&mut self, payments: &[Payment], chain: &[Block]) {
        self.waiting.extend(payments);
        self.remove_spent(chain);
    }

    /// Removes the payments that are in the chain. TODO 3: some blocks may leave the chain again.
    fn remove_spent(&mut self, chain: &[Block]) {
        for payment in payments(chain) {
            self.waiting.remove(payment);
        }
    }

    fn waiting(&self) -> Vec<Payment> {
        self.waiting.iter().copied().collect()
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<ProofOfWork>()
}
