//! Proof of work: a permissionless ledger in which the chain with the most work wins.
//!
//! An unknown number of nodes must agree on who owns each coin. They cannot simply vote, because
//! one person can run a thousand nodes (a Sybil attack).
//!
//! Proof of work counts computation instead of nodes. Payments are grouped into blocks, and each
//! block refers to its parent. Finding a block, or *mining*, takes a lot of work, and every node
//! follows the chain with the most work. To reverse a payment, an attacker has to redo the work for
//! its block and every later one, faster than the rest of the network combined [nakamoto2008 §4].
//!
//! # Rules
//!
//! 1. A node collects new payments into a block, and mines on the tip of the best chain that it
//!    knows [nakamoto2008 §5].
//! 2. The best chain is the one with the most work. In a tie, a node keeps the chain that it saw
//!    first [nakamoto2008 §5].
//! 3. A chain spends each coin at most once [nakamoto2008 §2, §5].
//! 4. After a reorg, payments from the abandoned blocks return to the mempool, unless the new chain
//!    spends their coins.
//! 5. A payment is confirmed once it is [`CONFIRMATIONS`] blocks deep, counting its own block
//!    [nakamoto2008 §11]. Reads return only confirmed payments.
//! 6. A node persists every block, and every payment that it accepts from a client.
//!
//! # Cost and limitations
//!
//! Each block, even an empty one, takes n - 1 messages and one disk sync on every node. A confirmed
//! payment can still be reversed by a lucky attacker, or by a partition that lasts for several
//! blocks.
//!
//! Every block represents the same amount of work here, so the best chain is the longest. Real
//! networks adjust the difficulty to their hash rate. We model mining with a timer, whereas a real
//! miner searches for a nonce that gives the block a small SHA-256 hash. Payments are unsigned,
//! because these nodes never try to steal coins.
//!
//! Next, read `workload/ledger.rs` in `splitbrain-core`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The average time between blocks across the whole network.
const BLOCK_INTERVAL: Duration = ms(100);
/// How many blocks deep a payment must be, counting its own block, to be confirmed.
pub const CONFIRMATIONS: usize = 6;

/// The hash of a block.
type BlockId = u64;
/// The parent of the first block.
const GENESIS: BlockId = 0;

/// A batch of payments, linked to its parent block.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Block {
    /// The hash of the parent block.
    pub parent: BlockId,
    /// The node that mined the block.
    pub miner: NodeId,
    /// The payments.
    pub payments: Vec<Payment>,
}

/// A miner, which stores every valid block that it receives.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ProofOfWork {
    /// Every known block, with its height.
    blocks: BTreeMap<BlockId, (usize, Block)>,
    /// The best chain, oldest block first.
    chain: Vec<BlockId>,
    /// For each coin that the best chain spends, the recipient and the block's index in `chain`.
    spent: BTreeMap<u64, (u64, usize)>,
    /// The mempool: payments that are not in the chain yet, as a map from coin to recipient.
    waiting: BTreeMap<u64, u64>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Submits payments for inclusion in the receiver's next block.
    Pay {
        /// The payments.
        payments: Vec<Payment>,
    },
    /// Announces a new block, or responds to `Ask`.
    Blocks {
        /// The blocks, oldest first.
        blocks: Vec<Block>,
    },
    /// Requests missing ancestors from the sender of a block whose parent is unknown.
    Ask {
        /// The tip of the requested chain.
        block: BlockId,
        /// A sample of the blocks that the requester already has, newest first.
        known: Vec<BlockId>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The node finds a block.
    Mine,
}

/// A record in the write-ahead log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// A payment that a client made at this node.
    Payment(Payment),
    /// A block whose parent appears earlier in the log.
    Block(Block),
}

impl Node for ProofOfWork {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            blocks: BTreeMap::new(),
            chain: Vec::new(),
            spent: BTreeMap::new(),
            waiting: BTreeMap::new(),
        };
        for record in cx.disk.log().to_vec() {
            match record {
                Record::Payment(payment) => node.add_pending(payment),
                Record::Block(block) => node.add_block(cx, ledger::hash(&block), block),
            }
        }
        mine(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let spent = self.spent.get(&payment.coin).map(|(to, _)| to);
                let known = spent.or_else(|| self.waiting.get(&payment.coin));
                if known.is_some_and(|to| *to != payment.to) {
                    let reason = "the coin is spent already";
                    return cx.reply_error(id, ErrorCode::PRECONDITION_FAILED, reason);
                }
                cx.disk.append(Record::Payment(payment));
                cx.sync(); // rule 6
                self.add_pending(payment);
                cx.broadcast(Message::Pay { payments: vec![payment] });
                cx.reply(id, Response::PayOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { payments: self.confirmed() }),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pay { payments } => {
                for payment in payments {
                    self.add_pending(payment);
                }
            }
            Message::Blocks { blocks } => self.on_blocks(cx, from, blocks),
            Message::Ask { block, known } => {
                let mut blocks: Vec<Block> = self
                    .ancestors(block)
                    .take_while(|(id, _)| !known.contains(id))
                    .map(clone_block)
                    .collect();
                blocks.reverse();
                cx.send(from, Message::Blocks { blocks });
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Mine: Timer) {
        // Rule 1. The mempool holds at most one payment per unspent coin, which satisfies rule 3.
        let block = Block { parent: self.tip(), miner: cx.id(), payments: self.pending_payments() };
        self.accept_block(cx, block.clone());
        cx.broadcast(Message::Blocks { blocks: vec![block] });
        mine(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let mut blocks: Vec<_> = self.blocks.iter().collect();
        blocks.sort_by_key(|(_, (height, _))| *height);
        let blocks = blocks.into_iter().map(|(id, (_, block))| (*id, block.parent, label(block)));
        shapes.tree("chain", blocks, self.tip(), None); // no block is ever final
    }
}

/// Labels a block in diagrams with its payments, or with its miner if it is empty.
fn label(block: &Block) -> String {
    match block.payments[..] {
        [] => block.miner.to_string(),
        [Payment { coin, to }] => format!("{coin}→{to}"),
        ref many => format!("{} pay", many.len()),
    }
}

/// Starts mining. The time already spent makes no difference, because every attempt has the same
/// small chance of finding a block.
fn mine(cx: &mut Context<ProofOfWork>) {
    let nodes = u32::try_from(cx.node_count()).unwrap_or(u32::MAX);
    let wait = cx.exponential(BLOCK_INTERVAL * nodes);
    cx.set_timer(Timer::Mine, wait);
}

fn clone_block((_, block): (BlockId, &Block)) -> Block {
    block.clone()
}

impl ProofOfWork {
    fn on_blocks(&mut self, cx: &mut Context<Self>, from: NodeId, blocks: Vec<Block>) {
        for block in blocks {
            if block.parent != GENESIS && !self.blocks.contains_key(&block.parent) {
                // We have missed some blocks. List ours at exponentially growing distances from the
                // tip, so that the response starts close to the fork point.
                let depth = std::iter::successors(Some(1), |depth| Some(depth * 2));
                let known = depth.map_while(|depth| self.chain.len().checked_sub(depth));
                let known = known.map(|index| self.chain[index]).collect();
                return cx.send(from, Message::Ask { block: ledger::hash(&block), known });
            }
            self.accept_block(cx, block);
        }
        if !self.waiting.is_empty() {
            // Resend the pending payments in case the peer never received them.
            cx.send(from, Message::Pay { payments: self.pending_payments() });
        }
    }

    /// Validates, persists and adds a block whose parent is known.
    fn accept_block(&mut self, cx: &mut Context<Self>, block: Block) {
        let id = ledger::hash(&block);
        if self.blocks.contains_key(&id) || !self.is_valid(&block) {
            return;
        }
        cx.disk.append(Record::Block(block.clone()));
        cx.sync(); // rule 6
        self.add_block(cx, id, block);
    }

    /// Adds a block and applies the fork choice rule: switch to its chain if that is longer.
    fn add_block(&mut self, cx: &mut Context<Self>, id: BlockId, block: Block) {
        let height = 1 + self.height(block.parent);
        self.blocks.insert(id, (height, block));
        if height > self.chain.len() {
            self.set_tip(cx, id);
        }
    }

    /// Whether the block is free of double spends, given its ancestors (rule 3).
    fn is_valid(&self, block: &Block) -> bool {
        // Scan the blocks on the fork one by one. `spent` covers the common prefix.
        let fork: Vec<&Block> = self
            .ancestors(block.parent)
            .take_while(|(id, _)| !self.is_in_chain(*id))
            .map(|(_, block)| block)
            .collect();
        let common = self.height(block.parent) - fork.len();
        block.payments.iter().enumerate().all(|(nth, Payment { coin, .. })| {
            let spends = |payment: &Payment| payment.coin == *coin;
            !block.payments[..nth].iter().any(spends)
                && !fork.iter().any(|block| block.payments.iter().any(spends))
                && self.spent.get(coin).is_none_or(|(_, index)| *index >= common)
        })
    }

    /// Makes `best` the new tip, abandoning any blocks that are not its ancestors.
    fn set_tip(&mut self, cx: &mut Context<Self>, best: BlockId) {
        let new: Vec<(BlockId, Block)> = self
            .ancestors(best)
            .take_while(|(id, _)| !self.is_in_chain(*id))
            .map(|(id, block)| (id, block.clone()))
            .collect();
        let replaced = self.chain.split_off(self.height(best) - new.len());
        if !replaced.is_empty() {
            let blocks = if replaced.len() == 1 { "block" } else { "blocks" };
            cx.note(format!("a better chain replaces {} {blocks}", replaced.len()));
            cx.sometimes("reorganisation");
        }
        let mut reverted = Vec::new();
        for id in replaced {
            reverted.extend(self.blocks[&id].1.payments.clone());
        }
        for payment in &reverted {
            self.spent.remove(&payment.coin);
        }
        for (id, block) in new.into_iter().rev() {
            for Payment { coin, to } in block.payments {
                self.spent.insert(coin, (to, self.chain.len()));
                self.waiting.remove(&coin);
            }
            self.chain.push(id);
        }
        reverted.into_iter().for_each(|payment| self.add_pending(payment)); // rule 4
    }

    /// Adds a payment to the mempool, unless its coin has already been spent.
    fn add_pending(&mut self, Payment { coin, to }: Payment) {
        if !self.spent.contains_key(&coin) {
            self.waiting.entry(coin).or_insert(to);
        }
    }

    fn pending_payments(&self) -> Vec<Payment> {
        self.waiting.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
    }

    /// The last block of the best chain.
    fn tip(&self) -> BlockId {
        self.chain.last().copied().unwrap_or(GENESIS)
    }

    /// Returns a block's height, which is the length of the chain that ends with it.
    fn height(&self, block: BlockId) -> usize {
        self.blocks.get(&block).map_or(0, |(height, _)| *height)
    }

    fn is_in_chain(&self, block: BlockId) -> bool {
        self.height(block).checked_sub(1).and_then(|index| self.chain.get(index)) == Some(&block)
    }

    /// Iterates over a block and its ancestors, newest first.
    fn ancestors(&self, block: BlockId) -> impl Iterator<Item = (BlockId, &Block)> {
        let known = |id: BlockId| self.blocks.get(&id).map(|(_, block)| (id, block));
        std::iter::successors(known(block), move |(_, block)| known(block.parent))
    }

    /// Returns the payments that have enough confirmations (rule 5).
    fn confirmed(&self) -> Vec<Payment> {
        let deep = (self.chain.len() + 1).saturating_sub(CONFIRMATIONS);
        self.chain[..deep].iter().flat_map(|id| self.blocks[id].1.payments.clone()).collect()
    }

    /// Returns the miner of each block in the best chain, for diagrams.
    pub fn miners(&self) -> impl Iterator<Item = NodeId> {
        self.chain.iter().map(|id| self.blocks[id].1.miner)
    }
}
