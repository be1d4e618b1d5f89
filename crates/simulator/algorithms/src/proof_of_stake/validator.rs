//! The validator node, which proposes blocks, votes for checkpoints and follows the best chain.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::{Block, BlockId, Finality, Link, SPACING, Stakes, Tree, Vote};

/// The length of a slot.
const SLOT: Duration = ms(200);
/// The maximum clock skew between two nodes, in slots.
const SKEW_MAX: u64 = 2;

/// A node that runs one or more validators.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ProofOfStake {
    pub(super) key: Key,
    pub(super) stakes: Stakes,
    pub(super) tree: Tree,
    pub(super) finality: Finality,
    /// The canonical chain, oldest block first.
    pub(super) chain: Vec<BlockId>,
    /// For each coin that this chain spends, the recipient and the block's index in `chain`.
    spent: BTreeMap<u64, (u64, usize)>,
    /// The mempool: payments that are not in the chain yet, as a map from coin to recipient.
    payments: BTreeMap<u64, u64>,
    /// Votes that have not been included in the chain yet.
    votes: BTreeSet<Signed<Vote>>,
    /// The link that this node last voted for.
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
    /// Submits payments for inclusion in the receiver's next block.
    Pay {
        /// The payments.
        payments: Vec<Payment>,
    },
    /// Announces a new block, or responds to `Ask`.
    Blocks {
        /// The blocks, oldest first.
        blocks: Vec<Signed<Block>>,
    },
    /// Broadcasts the votes of the sender's validators.
    Votes {
        /// Their votes.
        votes: Vec<Signed<Vote>>,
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A slot begins.
    Slot,
}

/// A record in the write-ahead log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// A payment that a client made at this node.
    Payment(Payment),
    /// A block whose parent appears earlier in the log.
    Block(Signed<Block>),
    /// A vote that this node cast.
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
                Record::Payment(payment) => node.add_pending(payment),
                Record::Block(block) => node.add_block(cx, block),
                Record::Vote(vote) => {
                    node.voted = Some(vote.unverified().link);
                    node.count_vote(vote);
                }
            }
        }
        node.advance(cx);
        schedule_next_slot(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let spent = self.spent.get(&payment.coin).map(|(to, _)| to);
                let known = spent.or_else(|| self.payments.get(&payment.coin));
                if known.is_some_and(|to| *to != payment.to) {
                    let reason = "the coin is spent already";
                    return cx.reply_error(id, ErrorCode::PRECONDITION_FAILED, reason);
                }
                cx.disk.append(Record::Payment(payment));
                cx.sync();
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
        schedule_next_slot(cx);
    }

    fn lies(&self, message: &Message) -> Vec<Message> {
        self.byzantine_messages(message)
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let (finality, (slashable, total)) = (&self.finality, self.evidence());
        shapes.tree(
            "chain",
            self.tree.labelled_blocks(),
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
        shapes.value("slashable", format!("{slashable}/{total}"));
    }
}

/// Returns the current slot according to the node's wall clock.
fn slot(cx: &mut Context<ProofOfStake>) -> u64 {
    cx.wall().as_millis() / as_millis(SLOT)
}

fn schedule_next_slot(cx: &mut Context<ProofOfStake>) {
    let passed = cx.wall().as_millis() % as_millis(SLOT);
    cx.set_timer(Timer::Slot, SLOT - ms(passed));
}

fn as_millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Block proposal and validation.
impl ProofOfStake {
    /// Proposes a block on top of the canonical chain (rule 1).
    fn propose(&mut self, cx: &mut Context<Self>, slot: u64) {
        let votes = self.votes.iter().copied().collect();
        let block = Block { parent: self.tip(), slot, payments: self.pending_payments(), votes };
        let block = self.key.sign(block);
        self.proposed = slot;
        self.accept_block(cx, block.clone());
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
                self.request_ancestors(cx, from, id);
                return;
            }
            if !self.is_valid(block.unverified()) {
                return;
            }
            self.accept_block(cx, block);
        }
        self.advance(cx);
        if !self.payments.is_empty() {
            // Resend the pending payments in case the peer never received them.
            cx.send(from, Message::Pay { payments: self.pending_payments() });
        }
    }

    /// Whether the slot's proposer signed this block, and the slot is not too far in the future.
    fn is_signed(&self, cx: &mut Context<Self>, block: &Signed<Block>) -> bool {
        block.verified().is_some_and(|(signer, block)| {
            let proposer = self.stakes.proposer(block.slot);
            self.stakes.node(proposer) == Some(signer) && block.slot <= slot(cx) + SKEW_MAX
        })
    }

    /// Requests a block's ancestors. Each peer is asked at most once per slot, because a Byzantine
    /// node could send any number of orphan blocks.
    fn request_ancestors(&mut self, cx: &mut Context<Self>, from: NodeId, block: BlockId) {
        if self.asked.insert(from) {
            // List our blocks at exponentially growing distances from the tip, so that the response
            // starts close to the fork point.
            let depth = std::iter::successors(Some(1), |depth| Some(depth * 2));
            let known = depth.map_while(|depth| self.chain.len().checked_sub(depth));
            let known = known.map(|at| self.chain[at]).collect();
            cx.send(from, Message::Ask { block, known });
        }
    }

    /// Whether the block is in a later slot than its parent and is free of double spends.
    fn is_valid(&self, block: &Block) -> bool {
        // Scan the blocks on the fork one by one. `spent` covers the common prefix.
        let fork = self.tree.back_from(block.parent).take_while(|(id, _)| !self.is_canonical(*id));
        let fork: Vec<&Block> = fork.map(|(_, block)| block.unverified()).collect();
        let common = position(self.tree.height(block.parent)) - fork.len();
        let is_unspent = |(nth, Payment { coin, .. }): (usize, &Payment)| {
            let spends = |payment: &Payment| payment.coin == *coin;
            !block.payments[..nth].iter().any(spends)
                && !fork.iter().any(|block| block.payments.iter().any(spends))
                && self.spent.get(coin).is_none_or(|(_, at)| *at >= common)
        };
        block.slot > self.tree.slot(block.parent)
            && block.payments.iter().enumerate().all(is_unspent)
    }

    /// Persists and adds a valid block whose parent is known.
    #[track_caller]
    fn accept_block(&mut self, cx: &mut Context<Self>, block: Signed<Block>) {
        cx.disk.append(Record::Block(block.clone()));
        cx.sync();
        self.add_block(cx, block);
    }

    fn add_block(&mut self, cx: &mut Context<Self>, block: Signed<Block>) {
        let id = block.unverified().id();
        for vote in &block.unverified().votes {
            self.count_vote(*vote);
        }
        self.tree.insert(id, block);
        let is_longer = position(self.tree.height(id)) > self.chain.len();
        if is_longer && self.tree.leads_to(self.finality.justified(), id) {
            self.set_tip(cx, id); // rule 5
        }
    }
}

/// Voting and finality.
impl ProofOfStake {
    fn on_votes(&mut self, cx: &mut Context<Self>, votes: Vec<Signed<Vote>>) {
        for vote in votes {
            // A slashable validator could exhaust our memory with votes, so we count its votes only
            // when they appear in blocks.
            if !self.finality.evidence().contains_key(&vote.unverified().validator) {
                self.count_vote(vote);
            }
        }
        self.advance(cx);
    }

    /// Counts a vote if it was signed by the node that runs its validator.
    fn count_vote(&mut self, signed: Signed<Vote>) {
        let Some((signer, vote)) = signed.verified() else { return };
        if self.stakes.node(vote.validator) == Some(signer) && self.finality.keep(signed) {
            self.votes.insert(signed);
        }
    }

    /// Updates the justified and finalized checkpoints, and then applies the fork choice rule.
    fn advance(&mut self, cx: &mut Context<Self>) {
        let before = self.finality.finalized();
        while let Some(link) = self.finality.advance(&self.tree, &self.stakes) {
            // [casper §2.1] Any two supermajorities share at least a third of the stake.
            let (slashable, total) = self.evidence();
            cx.always(!self.finality.has_rival(link) || 3 * slashable >= total, ACCOUNTABLE);
        }
        let after = self.finality.finalized();
        for height in before.height + 1..=after.height {
            let block = self.tree.checkpoint(after.block, height).block.short();
            cx.agree(FINALITY, height, block);
        }
        let justified = self.finality.justified();
        if !self.tree.leads_to(justified, self.tip()) {
            self.set_tip(cx, self.tree.longest(justified)); // rule 5
        }
    }

    /// Votes for the latest checkpoint that has a child block, if rule 4 allows it. Waiting for a
    /// child makes it likely that the other validators have the same checkpoint. A split vote would
    /// justify nothing at this height.
    fn vote(&mut self, cx: &mut Context<Self>) {
        let tip_parent = self.chain.iter().rev().nth(1);
        let link = self.finality.link_to(*tip_parent.unwrap_or(&BlockId::GENESIS), &self.tree);
        // [casper §2] After a restart, our justified checkpoint may be older than our last source.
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
            cx.agree(NO_DOUBLE_VOTE, at, ledger::hash(link));
        }
        self.voted = Some(link);
        for vote in &votes {
            self.count_vote(*vote);
        }
        cx.broadcast(Message::Votes { votes });
        self.advance(cx);
    }

    /// Asserts that these votes do not violate a slashing condition.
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
const FINALITY: &str = "no two conflicting checkpoints are final: block #{value} is final at \
                        height {subject}";
const NO_DOUBLE_VOTE: &str =
    "an honest validator votes once for each height: it votes for link #{value}";

/// The canonical chain.
impl ProofOfStake {
    /// Makes `best` the new tip, abandoning any blocks that are not its ancestors.
    fn set_tip(&mut self, cx: &mut Context<Self>, best: BlockId) {
        let new = self.tree.back_from(best).take_while(|(id, _)| !self.is_canonical(*id));
        let mut new: Vec<(BlockId, Block)> =
            new.map(|(id, block)| (id, block.unverified().clone())).collect();
        new.reverse();
        let replaced = self.chain.split_off(position(self.tree.height(best)) - new.len());
        if !replaced.is_empty() {
            let blocks = if replaced.len() == 1 { "block" } else { "blocks" };
            cx.note(format!("a better chain replaces {} {blocks}", replaced.len()));
            cx.sometimes("reorganisation");
        }
        let mut reverted = Vec::new();
        for id in replaced {
            let block = self.tree.get(id).map(Signed::unverified);
            reverted.extend(block.into_iter().flat_map(|block| block.payments.clone()));
            self.votes.extend(block.into_iter().flat_map(|block| &block.votes));
        }
        for payment in &reverted {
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
        reverted.into_iter().for_each(|payment| self.add_pending(payment));
    }

    /// Adds a payment to the mempool, unless its coin has already been spent.
    fn add_pending(&mut self, Payment { coin, to }: Payment) {
        if !self.spent.contains_key(&coin) {
            self.payments.entry(coin).or_insert(to);
        }
    }

    fn pending_payments(&self) -> Vec<Payment> {
        self.payments.iter().map(|(coin, to)| Payment { coin: *coin, to: *to }).collect()
    }

    /// Returns the abbreviated hash of the last finalized checkpoint, for diagrams.
    pub const fn last_final(&self) -> u64 {
        self.finality.finalized().block.short()
    }

    /// Returns the stake that this node can prove is slashable, and the total stake.
    pub fn evidence(&self) -> (u64, u64) {
        (self.stakes.sum(self.finality.evidence().keys()), self.stakes.total())
    }

    /// Returns the last block in the canonical chain.
    pub fn tip(&self) -> BlockId {
        self.chain.last().copied().unwrap_or(BlockId::GENESIS)
    }

    fn is_canonical(&self, block: BlockId) -> bool {
        let at = position(self.tree.height(block)).checked_sub(1);
        at.and_then(|at| self.chain.get(at)) == Some(&block)
    }

    /// Returns the payments in finalized blocks (rule 6).
    fn confirmed(&self) -> Vec<Payment> {
        let length = position(self.finality.finalized().height * SPACING);
        let blocks = self.chain[..length].iter().filter_map(|id| self.tree.get(*id));
        blocks.flat_map(|block| block.unverified().payments.clone()).collect()
    }
}

/// Converts a height to a `usize` for indexing into the chain.
fn position(height: u64) -> usize {
    usize::try_from(height).unwrap_or(usize::MAX)
}
