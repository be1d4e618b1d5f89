//<
//! Proof of work: each node keeps one chain, and switches whenever it sees a longer valid one.
//>
//| //! Proof of work: a ledger without a leader.
//| //!
//| //! Read README.md in this directory first. There are five TODOs.

//| use std::collections::BTreeSet;
use std::collections::BTreeMap; //<
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The average time between blocks across the whole network. It models the miners' computing power,
/// so do not change it.
const BLOCK_INTERVAL: Duration = ms(500);
//<
/// The number of blocks needed to confirm a payment, including the one that contains it.
const CONFIRMATIONS: usize = 7;
//>
//| /// The number of blocks needed to confirm a payment, including the one that contains it.
//| /// TODO 4: one block is not enough.
//| const CONFIRMATIONS: usize = 1;

/// A node's in-memory state. The chain itself is stored in the log on disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfWork {
    //<
    /// Payments that are not in the chain yet, as a map from coin to recipient.
    mempool: BTreeMap<u64, u64>,
    //>
    //| /// Payments for the next block. TODO 1: two of them may spend the same coin.
    //| mempool: BTreeSet<Payment>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Block {
    /// The hash of the previous block, or 0 for the first block.
    parent: u64,
    miner: NodeId,
    payments: Vec<Payment>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Payments to include in a future block.
    Pay { payments: Vec<Payment> },
    /// Announces a newly mined block, and the length of the chain that ends in it.
    NewBlock { length: usize, block: Block },
    //<
    /// Requests the receiver's whole chain.
    GetChain,
    /// The response to `GetChain`.
    Chain { blocks: Vec<Block> },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// Fires when this node has mined a block.
    Mine,
}

impl Node for ProofOfWork {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    /// The payments submitted to this node, and the chain.
    //| type Disk = Wal<BTreeSet<Payment>, Block>;
    type Disk = Wal<BTreeMap<u64, u64>, Block>; //<

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self { mempool: cx.disk.get().clone() };
        node.remove_spent(cx.disk.log());
        mine(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let mut accepted = cx.disk.get().clone();
                //| accepted.insert(payment);
                accepted.entry(payment.coin).or_insert(payment.to); //<
                cx.disk.set(accepted);
                cx.sync();
                self.add_pending(&[payment], cx.disk.log());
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
            Message::Pay { payments } => self.add_pending(&payments, cx.disk.log()),
            Message::NewBlock { length, block } => {
                //<
                if length > cx.disk.log().len() {
                    if can_extend(cx.disk.log(), &block) {
                        self.append(cx, block);
                    } else {
                        cx.send(from, Message::GetChain);
                    }
                }
                //>
                //| // TODO 5: the sender may be lying about this block or about its chain.
                //| if block.parent == tip_hash(cx.disk.log()) {
                //|     self.append(cx, block);
                //| } else if length > cx.disk.log().len() {
                //|     // TODO 2: the sender has a longer chain than this node.
                //| }
                if !self.mempool.is_empty() {
                    // The miner may not have received these payments.
                    cx.send(from, Message::Pay { payments: self.pending_payments() });
                }
            }
            //<
            Message::GetChain => cx.send(from, Message::Chain { blocks: cx.disk.log().to_vec() }),
            Message::Chain { blocks } => {
                if blocks.len() > cx.disk.log().len() && is_valid(&blocks, cx.disk.log()) {
                    self.reorganize(cx, blocks);
                }
                //>
            } //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Mine: Timer) {
        let parent = tip_hash(cx.disk.log());
        let block = Block { parent, miner: cx.id(), payments: self.pending_payments() };
        self.append(cx, block.clone());
        cx.broadcast(Message::NewBlock { length: cx.disk.log().len(), block });
        mine(cx);
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let chain = disk.log();
        let confirmed = &chain[..(chain.len() + 1).saturating_sub(CONFIRMATIONS)];
        let entry =
            |block: &Block| (ledger::hash(block), block.parent, format!("by {}", block.miner));
        shapes.tree("chain", chain.iter().map(entry), tip_hash(chain), Some(tip_hash(confirmed)));
    }
}

/// Starts mining. Every attempt succeeds with the same small probability, regardless of how long
/// the node has been trying, so the time to the next block is exponentially distributed.
fn mine(cx: &mut Context<ProofOfWork>) {
    let nodes = u32::try_from(cx.node_count()).unwrap_or(1);
    let wait = cx.exponential(BLOCK_INTERVAL * nodes);
    cx.set_timer(Timer::Mine, wait);
}

/// Returns the hash of the last block, or 0 if the chain is empty.
fn tip_hash(chain: &[Block]) -> u64 {
    chain.last().map_or(0, ledger::hash)
}

//<
/// Returns whether `block` builds on the tip of `chain` without spending any coin twice.
fn can_extend(chain: &[Block], block: &Block) -> bool {
    let all = || payments(chain).chain(&block.payments);
    let is_spent_once = |new: &Payment| all().filter(|other| other.coin == new.coin).count() == 1;
    block.parent == tip_hash(chain) && block.payments.iter().all(is_spent_once)
}

/// Returns whether `blocks` is a valid chain. The prefix it shares with `own` was already checked.
fn is_valid(blocks: &[Block], own: &[Block]) -> bool {
    let known = own.iter().zip(blocks).take_while(|(old, new)| old == new).count();
    (known..blocks.len()).all(|index| can_extend(&blocks[..index], &blocks[index]))
}

//>
fn payments(chain: &[Block]) -> impl Iterator<Item = &Payment> {
    chain.iter().flat_map(|block| &block.payments)
}

impl ProofOfWork {
    /// Appends a block to the chain.
    fn append(&mut self, cx: &mut Context<Self>, block: Block) {
        cx.disk.append(block);
        cx.sync();
        self.remove_spent(cx.disk.log());
    }

    //<
    /// Switches to a longer chain, and returns the abandoned blocks' payments to the mempool.
    fn reorganize(&mut self, cx: &mut Context<Self>, blocks: Vec<Block>) {
        let fork_point =
            cx.disk.log().iter().zip(&blocks).take_while(|(old, new)| old == new).count();
        let removed = cx.disk.log()[fork_point..].to_vec();
        cx.disk.truncate(fork_point);
        for block in &blocks[fork_point..] {
            cx.disk.append(block.clone());
        }
        cx.sync();
        let removed: Vec<Payment> = payments(&removed).copied().collect();
        self.add_pending(&removed, cx.disk.log());
    }

    /// Adds payments to the mempool. The first payment to spend a coin wins.
    //>
    //| /// Adds payments to the mempool, where they wait to be included in a block.
    fn add_pending(&mut self, payments: &[Payment], chain: &[Block]) {
        //<
        for payment in payments {
            self.mempool.entry(payment.coin).or_insert(payment.to);
        }
        //>
        //| self.mempool.extend(payments);
        self.remove_spent(chain);
    }

    //<
    /// Drops pending payments whose coins are already spent in the chain.
    //>
    //| /// Drops pending payments that are already in the chain.
    //| /// TODO 3: their blocks may later be replaced by a longer chain.
    fn remove_spent(&mut self, chain: &[Block]) {
        for payment in payments(chain) {
            //| self.mempool.remove(payment);
            self.mempool.remove(&payment.coin); //<
        }
    }

    fn pending_payments(&self) -> Vec<Payment> {
        //<
        self.mempool.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
        //>
        //| self.mempool.iter().copied().collect()
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<ProofOfWork>()
}
