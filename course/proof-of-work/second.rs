//! Proof of work with a block tree: each node keeps every branch, and follows the longest.
//!
//! Bitcoin also keeps branches, but compares their total work. To switch branches, a node only has
//! to fetch the blocks that it is missing instead of a whole chain. In exchange, it has to track
//! which blocks are on the main chain and which coins they spend.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The average time between blocks across the whole network.
const BLOCK_INTERVAL: Duration = ms(500);
/// The number of blocks needed to confirm a payment, including the one that contains it.
const CONFIRMATIONS: usize = 7;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct BlockTree {
    /// Every known block and its height, by hash.
    blocks: BTreeMap<u64, (usize, Block)>,
    /// The hashes of the blocks in the longest chain.
    chain: Vec<u64>,
    /// Payments that are not in that chain yet, as a map from coin to recipient.
    mempool: BTreeMap<u64, u64>,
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
    /// Consecutive blocks, oldest first.
    Blocks { blocks: Vec<Block> },
    /// Requests `block` and its ancestors, back to the first one that is listed in `known`.
    GetBlocks { block: u64, known: Vec<u64> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Mine,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Record {
    Payment(Payment),
    Block(Block),
}

impl Node for BlockTree {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node =
            Self { blocks: BTreeMap::new(), chain: Vec::new(), mempool: BTreeMap::new() };
        for record in cx.disk.log() {
            match record {
                Record::Payment(payment) => node.add_pending(&[*payment]),
                Record::Block(block) => node.insert_block(block),
            }
        }
        mine(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                cx.disk.append(Record::Payment(payment));
                cx.sync();
                self.add_pending(&[payment]);
                cx.broadcast(Message::Pay { payments: vec![payment] });
                cx.reply(id, Response::PayOk);
            }
            Request::Read => {
                let confirmed = (self.chain.len() + 1).saturating_sub(CONFIRMATIONS);
                let blocks = self.chain[..confirmed].iter().map(|id| &self.blocks[id].1);
                let payments = blocks.flat_map(|block| block.payments.clone()).collect();
                cx.reply(id, Response::ReadOk { payments });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pay { payments } => self.add_pending(&payments),
            Message::Blocks { blocks } => {
                let is_announcement = blocks.len() == 1;
                for block in blocks {
                    if block.parent != 0 && !self.blocks.contains_key(&block.parent) {
                        if !is_announcement {
                            return; // A response with a gap must be forged.
                        }
                        // Sample the chain at exponentially growing distances from the tip.
                        let depth = std::iter::successors(Some(1), |depth| Some(depth * 2));
                        let known = depth.map_while(|depth| self.chain.len().checked_sub(depth));
                        let known = known.map(|at| self.chain[at]).collect();
                        cx.send(from, Message::GetBlocks { block: ledger::hash(&block), known });
                        return;
                    }
                    self.accept_block(cx, block);
                }
                if !self.mempool.is_empty() {
                    cx.send(from, Message::Pay { payments: self.pending_payments() });
                }
            }
            Message::GetBlocks { block, known } => {
                let (mut at, mut blocks) = (block, Vec::new());
                while let Some((_, block)) = self.blocks.get(&at).filter(|_| !known.contains(&at)) {
                    blocks.push(block.clone());
                    at = block.parent;
                }
                blocks.reverse();
                cx.send(from, Message::Blocks { blocks });
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Mine: Timer) {
        let parent = self.chain.last().copied().unwrap_or(0);
        let block = Block { parent, miner: cx.id(), payments: self.pending_payments() };
        self.accept_block(cx, block.clone());
        cx.broadcast(Message::Blocks { blocks: vec![block] });
        mine(cx);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let mut blocks: Vec<_> = self.blocks.iter().collect();
        blocks.sort_by_key(|(_, (length, _))| *length);
        let blocks = blocks
            .iter()
            .map(|(id, (_, block))| (**id, block.parent, format!("by {}", block.miner)));
        let confirmed = self.chain.iter().rev().nth(CONFIRMATIONS - 1).copied();
        shapes.tree("chain", blocks, self.chain.last().copied().unwrap_or(0), confirmed);
    }
}

fn mine(cx: &mut Context<BlockTree>) {
    let nodes = u32::try_from(cx.node_count()).unwrap_or(1);
    let wait = cx.exponential(BLOCK_INTERVAL * nodes);
    cx.set_timer(Timer::Mine, wait);
}

impl BlockTree {
    /// Persists a block if it is new and valid.
    fn accept_block(&mut self, cx: &mut Context<Self>, block: Block) {
        if !self.blocks.contains_key(&ledger::hash(&block)) && self.has_no_double_spend(&block) {
            cx.disk.append(Record::Block(block.clone()));
            cx.sync();
            self.insert_block(&block);
        }
    }

    /// Returns whether every coin in `block` is spent only once on its branch.
    fn has_no_double_spend(&self, block: &Block) -> bool {
        let parent = |block: &&Block| self.blocks.get(&block.parent).map(|(_, parent)| parent);
        let all = || std::iter::successors(Some(block), parent).flat_map(|block| &block.payments);
        block.payments.iter().all(|new| all().filter(|other| other.coin == new.coin).count() == 1)
    }

    /// Adds a block to the tree, and switches to its branch if that is now the longest.
    fn insert_block(&mut self, block: &Block) {
        let length = 1 + self.blocks.get(&block.parent).map_or(0, |(length, _)| *length);
        let id = ledger::hash(block);
        self.blocks.insert(id, (length, block.clone()));
        if length <= self.chain.len() {
            self.add_pending(&block.payments); // Their `Pay` messages may have been lost.
            return;
        }
        let (mut at, mut branch) = (id, Vec::new());
        while let Some((length, block)) = self.blocks.get(&at)
            && self.chain.get(length - 1) != Some(&at)
        {
            branch.push(at);
            at = block.parent;
        }
        let abandoned = self.chain.split_off(length - branch.len());
        self.chain.extend(branch.into_iter().rev());
        self.add_pending(&[]);
        for id in abandoned {
            let payments = self.blocks[&id].1.payments.clone();
            self.add_pending(&payments);
        }
    }

    /// Adds payments to the mempool, and drops any whose coins are already spent in the chain.
    fn add_pending(&mut self, payments: &[Payment]) {
        for payment in payments {
            self.mempool.entry(payment.coin).or_insert(payment.to);
        }
        for id in &self.chain {
            for payment in &self.blocks[id].1.payments {
                self.mempool.remove(&payment.coin);
            }
        }
    }

    fn pending_payments(&self) -> Vec<Payment> {
        self.mempool.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<BlockTree>()
}
