//<
//! Proof of work: each node keeps one chain of blocks, and replaces it if it hears of a longer one.
//>
//| //! Proof of work: a ledger without a leader.
//| //!
//| //! Read README.md in this folder first. There are five TODOs.

//| use std::collections::BTreeSet;
use std::collections::BTreeMap; //<
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The average time between two blocks of the whole network. Do not change it: nobody can make
/// computers faster.
const INTERVAL: Duration = ms(500);
//<
/// How many blocks confirm a payment: its own, and those after it.
const CONFIRMATIONS: usize = 7;
//>
//| /// How many blocks confirm a payment: its own, and those after it. TODO 4: one block is not enough.
//| const CONFIRMATIONS: usize = 1;

/// The chain is the log on the disk, and nowhere else.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfWork {
    //<
    /// Payments that are not in the chain: the receiver for each coin.
    waiting: BTreeMap<u64, u64>,
    //>
    //| /// Payments for the next block. TODO 1: two of them may spend the same coin.
    //| waiting: BTreeSet<Payment>,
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
    //<
    /// Send me your chain.
    Ask,
    /// My chain.
    Chain { blocks: Vec<Block> },
    //>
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
    //| type Disk = Wal<BTreeSet<Payment>, Block>;
    type Disk = Wal<BTreeMap<u64, u64>, Block>; //<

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
                //| accepted.insert(payment);
                accepted.entry(payment.coin).or_insert(payment.to); //<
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
                //<
                if length > cx.disk.log().len() {
                    if may_follow(cx.disk.log(), &block) {
                        self.append(cx, block);
                    } else {
                        cx.send(from, Message::Ask);
                    }
                }
                //>
                //| // TODO 5: the sender may lie, about this block and about its chain.
                //| if block.parent == last(cx.disk.log()) {
                //|     self.append(cx, block);
                //| } else if length > cx.disk.log().len() {
                //|     // TODO 2: there is a longer chain than mine.
                //| }
                if !self.waiting.is_empty() {
                    // The miner did not know these payments.
                    cx.send(from, Message::Pay { payments: self.waiting() });
                }
            }
            //<
            Message::Ask => cx.send(from, Message::Chain { blocks: cx.disk.log().to_vec() }),
            Message::Chain { blocks } => {
                if blocks.len() > cx.disk.log().len() && is_valid(&blocks, cx.disk.log()) {
                    self.replace(cx, blocks);
                }
                //>
            } //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Mine: Timer) {
        let parent = last(cx.disk.log());
        let block = Block { parent, miner: cx.id(), payments: self.waiting() };
        self.append(cx, block.clone());
        cx.broadcast(Message::Found { length: cx.disk.log().len(), block });
        mine(cx);
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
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

//<
/// Whether a block names the last one of this chain, and spends only coins that are not spent yet.
fn may_follow(chain: &[Block], block: &Block) -> bool {
    let all = || payments(chain).chain(&block.payments);
    let is_single = |new: &Payment| all().filter(|it| it.coin == new.coin).count() == 1;
    block.parent == last(chain) && block.payments.iter().all(is_single)
}

/// Whether each block may follow those before it. The blocks of the own chain were checked before.
fn is_valid(blocks: &[Block], own: &[Block]) -> bool {
    let known = own.iter().zip(blocks).take_while(|(mine, new)| mine == new).count();
    (known..blocks.len()).all(|at| may_follow(&blocks[..at], &blocks[at]))
}

//>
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

    //<
    /// Replaces the chain by a longer one.
    fn replace(&mut self, cx: &mut Context<Self>, blocks: Vec<Block>) {
        let equal = cx.disk.log().iter().zip(&blocks).take_while(|(mine, new)| mine == new).count();
        let removed = cx.disk.log()[equal..].to_vec();
        cx.disk.truncate(equal);
        for block in &blocks[equal..] {
            cx.disk.append(block.clone());
        }
        cx.sync();
        let removed: Vec<Payment> = payments(&removed).copied().collect();
        self.add(&removed, cx.disk.log());
    }

    /// Lets payments wait for a block. Of two payments with the same coin, the first one counts.
    //>
    //| /// Lets payments wait for a block.
    fn add(&mut self, payments: &[Payment], chain: &[Block]) {
        //<
        for payment in payments {
            self.waiting.entry(payment.coin).or_insert(payment.to);
        }
        //>
        //| self.waiting.extend(payments);
        self.remove_spent(chain);
    }

    //<
    /// Removes payments whose coins the chain spends.
    //>
    //| /// Removes the payments that are in the chain. TODO 3: some blocks may leave the chain again.
    fn remove_spent(&mut self, chain: &[Block]) {
        for payment in payments(chain) {
            //| self.waiting.remove(payment);
            self.waiting.remove(&payment.coin); //<
        }
    }

    fn waiting(&self) -> Vec<Payment> {
        //<
        self.waiting.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
        //>
        //| self.waiting.iter().copied().collect()
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<ProofOfWork>()
}
