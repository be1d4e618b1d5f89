//! A node of the ledger: it adds blocks, votes for checkpoints, and follows the best chain.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::{Block, BlockId, Finality, Link, SPACING, Stakes, Tree, Vote};

/// The length of a slot.
const SLOT: Duration = ms(200);
/// The clocks of two nodes differ by at most this number of slots.
const AHEAD: u64 = 2;

/// A node, which signs for one or more validators.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ProofOfStake {
    pub(super) key: Key,
    pub(super) stakes: Stakes,
    pub(super) tree: Tree,
    pub(super) finality: Finality,
    /// The chain that this node follows, from the first block to the last one.
    pub(super) chain: Vec<BlockId>,
    /// The coins that this chain spends, each with its receiver and the position of the block.
    spent: BTreeMap<u64, (u64, usize)>,
    /// Payments that wait for a block: the receiver for each coin.
    payments: BTreeMap<u64, u64>,
    /// Votes that wait for a block.
    votes: BTreeSet<Signed<Vote>>,
    /// The link for which this node has voted last.
    voted: Option<Link>,
    /// The slot of this node's last block.
    proposed: u64,
    /// The nodes that were asked for blocks in this slot.
    asked: BTreeSet<NodeId>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Put these payments into a block.
    Pay {
        /// The payments.
        payments: Vec<Payment>,
    },
    /// These blocks exist.
    Blocks {
        /// The blocks, each after its predecessor.
        blocks: Vec<Signed<Block>>,
    },
    /// The sender's validators have voted.
    Votes {
        /// Their votes.
        votes: Vec<Signed<Vote>>,
    },
    /// Send me the chain up to this block.
    Ask {
        /// The last block of the chain.
        block: BlockId,
        /// Some blocks that I know, the newest first.
        known: Vec<BlockId>,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A slot begins.
    Slot,
}

/// The data that survives a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// A payment that a client made at this node.
    Payment(Payment),
    /// A block. Its predecessor is in an earlier record.
    Block(Signed<Block>),
    /// A vote of this node.
    Vote(Signed<Vote>),
}

impl Node for ProofOfStake {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            key: Key::of(cx),
            stakes: Stakes::new(u16::try_from(cx.node_count()).unwrap_or(u16::MAX)),
            tree: Tree::default(),
            finality: Finality::default(),
            chain: Vec::new(),
            spent: BTreeMap::new(),
            payments: BTreeMap::new(),
            votes: BTreeSet::new(),
            voted: None,
            proposed: 0,
            asked: BTreeSet::new(),
        };
        for record in cx.disk.log().to_vec() {
            match record {
                Record::Payment(payment) => node.wait(payment),
                Record::Block(block) => node.keep(cx, block),
                Record::Vote(vote) => {
                    node.voted = Some(vote.unverified().link);
                    node.count(vote);
                }
            }
        }
        node.advance(cx);
        await_slot(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let spent = self.spent.get(&payment.coin).map(|(to, _)| to);
                let known = spent.or_else(|| self.payments.get(&payment.coin));
                if known.is_some_and(|to| *to != payment.to) {
                    let why = "the coin is spent already";
                    return cx.reply_error(id, ErrorCode::PRECONDITION_FAILED, why);
                }
                cx.disk.append(Record::Payment(payment));
                cx.sync();
                self.wait(payment);
                cx.broadcast(Message::Pay { payments: vec![payment] });
                cx.reply(id, Response::PayOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { payments: self.confirmed() }),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pay { payments } => payments.into_iter().for_each(|it| self.wait(it)),
            Message::Blocks { blocks } => self.on_blocks(cx, from, blocks),
            Message::Votes { votes } => self.on_votes(cx, votes),
            Message::Ask { block, known } => {
                let new = self.tree.back_from(block).take_while(|(id, _)| !known.contains(id));
                let mut blocks: Vec<_> = new.map(|(_, block)| block.clone()).collect();
                blocks.reverse();
                cx.send(from, Message::Blocks { blocks });
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Slot: Timer) {
        self.asked.clear();
        self.vote(cx);
        let slot = slot(cx);
        let is_next = slot > self.proposed && slot > self.tree.slot(self.tip());
        if is_next && self.stakes.node(self.stakes.proposer(slot)) == Some(cx.id()) {
            self.propose(cx, slot);
        }
        await_slot(cx);
    }

    fn lies(&self, message: &Message) -> Vec<Message> {
        self.false_messages(message)
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let (finality, (guilty, total)) = (&self.finality, self.evidence());
        shapes.tree(
            "chain",
            self.tree.pictured(),
            self.tip().0,
            Some(finality.finalized().block.0),
        );
        let tally = self.voted.map_or("none".into(), |link| {
            let stake = finality.support(link, &self.stakes);
            format!("C{}→C{}: {stake}/{total}", link.source.height, link.target.height)
        });
        shapes.value("vote", tally);
        shapes.value("justified", format!("C{}", finality.justified().height));
        shapes.value("final", format!("C{}", finality.finalized().height));
        shapes.value("slashable", format!("{guilty}/{total}"));
    }
}

/// The current slot, by the node's clock.
fn slot(cx: &mut Context<ProofOfStake>) -> u64 {
    cx.wall().as_millis() / as_millis(SLOT)
}

fn await_slot(cx: &mut Context<ProofOfStake>) {
    let passed = cx.wall().as_millis() % as_millis(SLOT);
    cx.set_timer(Timer::Slot, SLOT - ms(passed));
}

fn as_millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Blocks.
impl ProofOfStake {
    /// Adds a block to the chain: rule 1.
    fn propose(&mut self, cx: &mut Context<Self>, slot: u64) {
        let votes = self.votes.iter().copied().collect();
        let block = Block { parent: self.tip(), slot, payments: self.waiting(), votes };
        let block = self.key.sign(block);
        self.proposed = slot;
        self.learn(cx, block.clone());
        cx.broadcast(Message::Blocks { blocks: vec![block] });
        self.advance(cx);
    }

    fn on_blocks(&mut self, cx: &mut Context<Self>, from: NodeId, blocks: Vec<Signed<Block>>) {
        for block in blocks {
            let (id, parent) = (block.unverified().id(), block.unverified().parent);
            if self.tree.contains(id) {
                continue;
            }
            if !self.is_signed(cx, &block) {
                return;
            }
            if !self.tree.contains(parent) {
                self.ask(cx, from, id);
                return;
            }
            if !self.is_valid(block.unverified()) {
                return;
            }
            self.learn(cx, block);
        }
        self.advance(cx);
        if !self.payments.is_empty() {
            // The other node may not know these payments: the message may have been lost.
            cx.send(from, Message::Pay { payments: self.waiting() });
        }
    }

    /// Whether the validator of the slot has signed this block, and the slot has begun.
    fn is_signed(&self, cx: &mut Context<Self>, block: &Signed<Block>) -> bool {
        block.verified().is_some_and(|(signer, block)| {
            let proposer = self.stakes.proposer(block.slot);
            self.stakes.node(proposer) == Some(signer) && block.slot <= slot(cx) + AHEAD
        })
    }

    /// Asks a node for the blocks before this one, but only once in each slot: a liar may send any
    /// number of blocks with unknown predecessors.
    fn ask(&mut self, cx: &mut Context<Self>, from: NodeId, block: BlockId) {
        if self.asked.insert(from) {
            // The node names some of its own blocks, ever further apart, so that the answer begins
            // shortly after the last common one.
            let back = std::iter::successors(Some(1), |back| Some(back * 2));
            let known = back.map_while(|back| self.chain.len().checked_sub(back));
            let known = known.map(|at| self.chain[at]).collect();
            cx.send(from, Message::Ask { block, known });
        }
    }

    /// Whether the block is in a later slot than the one before it, and spends only coins that the
    /// chain before it has not spent.
    fn is_valid(&self, block: &Block) -> bool {
        // Blocks beside the followed chain are searched one by one; `spent` covers the rest.
        let beside = self.tree.back_from(block.parent).take_while(|(id, _)| !self.follows(*id));
        let beside: Vec<&Block> = beside.map(|(_, block)| block.unverified()).collect();
        let common = position(self.tree.height(block.parent)) - beside.len();
        let is_unspent = |(nth, Payment { coin, .. }): (usize, &Payment)| {
            let spends = |it: &Payment| it.coin == *coin;
            !block.payments[..nth].iter().any(spends)
                && !beside.iter().any(|block| block.payments.iter().any(spends))
                && self.spent.get(coin).is_none_or(|(_, at)| *at >= common)
        };
        block.slot > self.tree.slot(block.parent)
            && block.payments.iter().enumerate().all(is_unspent)
    }

    /// Takes a valid block whose predecessor is known.
    #[track_caller]
    fn learn(&mut self, cx: &mut Context<Self>, block: Signed<Block>) {
        cx.disk.append(Record::Block(block.clone()));
        cx.sync();
        self.keep(cx, block);
    }

    fn keep(&mut self, cx: &mut Context<Self>, block: Signed<Block>) {
        let id = block.unverified().id();
        for vote in &block.unverified().votes {
            self.count(*vote);
        }
        self.tree.insert(id, block);
        let is_longer = position(self.tree.height(id)) > self.chain.len();
        if is_longer && self.tree.leads_to(self.finality.justified(), id) {
            self.follow(cx, id); // rule 5
        }
    }
}

/// Votes.
impl ProofOfStake {
    fn on_votes(&mut self, cx: &mut Context<Self>, votes: Vec<Signed<Vote>>) {
        for vote in votes {
            // Whoever has broken a rule could fill the memory with votes. From now on, only its
            // votes in blocks count.
            if !self.finality.evidence().contains_key(&vote.unverified().validator) {
                self.count(vote);
            }
        }
        self.advance(cx);
    }

    /// Counts a vote, if the node of its validator has signed it.
    fn count(&mut self, signed: Signed<Vote>) {
        let Some((signer, vote)) = signed.verified() else { return };
        if self.stakes.node(vote.validator) == Some(signer) && self.finality.keep(signed) {
            self.votes.insert(signed);
        }
    }

    /// Looks what is justified and final now, and follows the best chain.
    fn advance(&mut self, cx: &mut Context<Self>) {
        let before = self.finality.finalized();
        while let Some(link) = self.finality.advance(&self.tree, &self.stakes) {
            // [casper §2.1] Two majorities of two thirds have a third in common.
            let (guilty, total) = self.evidence();
            cx.always(!self.finality.has_rival(link) || 3 * guilty >= total, ACCOUNTABLE);
        }
        let after = self.finality.finalized();
        for height in before.height + 1..=after.height {
            let block = self.tree.checkpoint(after.block, height).block.short();
            cx.agree(ONE_HISTORY, height, block);
        }
        let justified = self.finality.justified();
        if !self.tree.leads_to(justified, self.tip()) {
            self.follow(cx, self.tree.longest(justified)); // rule 5
        }
    }

    /// Votes for the last checkpoint that has a block after it, if rule 4 allows it. The other
    /// validators have probably received this checkpoint, too. If they voted for different blocks,
    /// no checkpoint would be justified at this height.
    fn vote(&mut self, cx: &mut Context<Self>) {
        let before_the_last = self.chain.iter().rev().nth(1);
        let link = self.finality.link_to(*before_the_last.unwrap_or(&BlockId::GENESIS), &self.tree);
        // [casper §2] After a restart, the node may not know yet why its last source was justified.
        let is_allowed = self.voted.is_none_or(|last| {
            link.target.height > last.target.height && link.source.height >= last.source.height
        });
        if !is_allowed || link.source.height >= link.target.height {
            return;
        }
        let votes = self.stakes.of(cx.id()).map(|validator| Vote { validator, link });
        let votes: Vec<_> = votes.map(|vote| self.key.sign(vote)).collect();
        self.check_votes(cx, &votes);
        for vote in &votes {
            cx.disk.append(Record::Vote(*vote));
        }
        cx.sync(); // rule 7
        for Vote { validator, link } in votes.iter().map(Signed::unverified) {
            let at = ledger::hash(&(validator, link.target.height));
            cx.agree(ONE_VOTE, at, ledger::hash(link));
        }
        self.voted = Some(link);
        for vote in &votes {
            self.count(*vote);
        }
        cx.broadcast(Message::Votes { votes });
        self.advance(cx);
    }

    /// Asserts that these votes are no evidence against their validators.
    fn check_votes(&self, cx: &mut Context<Self>, votes: &[Signed<Vote>]) {
        for vote in votes.iter().map(Signed::unverified) {
            let contradicts = |record: &Record| match record {
                Record::Vote(earlier) => vote.contradicts(earlier.unverified()),
                _ => false,
            };
            let is_slashable = cx.disk.log().iter().any(contradicts);
            cx.always(!is_slashable, "an honest validator keeps its deposit");
        }
    }
}

const ACCOUNTABLE: &str = "if two checkpoints of one height are justified, at least a third of the \
                           stake has provably voted twice";
const ONE_HISTORY: &str = "no two conflicting checkpoints are final: block #{value} is final at \
                           height {subject}";
const ONE_VOTE: &str = "an honest validator votes once for each height: it votes for link #{value}";

/// The followed chain.
impl ProofOfStake {
    /// Follows the chain up to this block.
    fn follow(&mut self, cx: &mut Context<Self>, best: BlockId) {
        let new = self.tree.back_from(best).take_while(|(id, _)| !self.follows(*id));
        let mut new: Vec<(BlockId, Block)> =
            new.map(|(id, block)| (id, block.unverified().clone())).collect();
        new.reverse();
        let replaced = self.chain.split_off(position(self.tree.height(best)) - new.len());
        if !replaced.is_empty() {
            let blocks = if replaced.len() == 1 { "block" } else { "blocks" };
            cx.note(format!("a better chain replaces {} {blocks}", replaced.len()));
            cx.sometimes("reorganisation");
        }
        let mut returned = Vec::new();
        for id in replaced {
            let block = self.tree.get(id).map(Signed::unverified);
            returned.extend(block.into_iter().flat_map(|block| block.payments.clone()));
            self.votes.extend(block.into_iter().flat_map(|block| &block.votes));
        }
        for payment in &returned {
            self.spent.remove(&payment.coin);
        }
        for (id, block) in new {
            for Payment { coin, to } in block.payments {
                self.spent.insert(coin, (to, self.chain.len()));
                self.payments.remove(&coin);
            }
            for vote in &block.votes {
                self.votes.remove(vote);
            }
            self.chain.push(id);
        }
        returned.into_iter().for_each(|payment| self.wait(payment));
    }

    /// Puts a payment into the next block, unless its coin is spent.
    fn wait(&mut self, Payment { coin, to }: Payment) {
        if !self.spent.contains_key(&coin) {
            self.payments.entry(coin).or_insert(to);
        }
    }

    fn waiting(&self) -> Vec<Payment> {
        self.payments.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
    }

    /// The short number of the last final checkpoint, for pictures of a node.
    pub const fn last_final(&self) -> u64 {
        self.finality.finalized().block.short()
    }

    /// The stake of all validators against which this node has evidence, and the whole stake.
    pub fn evidence(&self) -> (u64, u64) {
        (self.stakes.sum(self.finality.evidence().keys()), self.stakes.total())
    }

    /// The last block of the followed chain.
    pub fn tip(&self) -> BlockId {
        self.chain.last().copied().unwrap_or(BlockId::GENESIS)
    }

    fn follows(&self, block: BlockId) -> bool {
        let at = position(self.tree.height(block)).checked_sub(1);
        at.and_then(|at| self.chain.get(at)) == Some(&block)
    }

    /// The final payments: rule 6.
    fn confirmed(&self) -> Vec<Payment> {
        let length = position(self.finality.finalized().height * SPACING);
        let blocks = self.chain[..length].iter().filter_map(|id| self.tree.get(*id));
        blocks.flat_map(|block| block.unverified().payments.clone()).collect()
    }
}

/// A height as a position in the chain.
fn position(height: u64) -> usize {
    usize::try_from(height).unwrap_or(usize::MAX)
}
