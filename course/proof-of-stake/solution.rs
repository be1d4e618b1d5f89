//! Proof of stake: two thirds of the stake decide which blocks are final.
//| //!
//| //! Read README.md in this directory first. This node miscounts votes, finalizes blocks too
//| //! early and casts conflicting votes. There are four TODOs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The length of a slot. One node may propose a block in each slot.
const SLOT: Duration = ms(100);
/// The number of blocks between checkpoints. Checkpoint 1 is the third block.
const EPOCH_LENGTH: usize = 3;

/// A validator's signed vote for the link from a source checkpoint to a target checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Vote {
    /// The validator's index. See `validators`.
    validator: usize,
    /// The number of a justified checkpoint before the target. Genesis is checkpoint 0.
    source: usize,
    /// The target's checkpoint number and block hash.
    target: usize,
    block: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Block {
    /// The hash of the previous block, or 0 for the first block.
    parent: u64,
    slot: u64,
    /// The node that proposed and signed this block.
    signer: NodeId,
    payments: Vec<Payment>,
    /// Votes that are not in any earlier block.
    votes: Vec<Vote>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Payments to include in a future block.
    Pay(Vec<Payment>),
    /// Votes to include in a future block.
    Votes(Vec<Vote>),
    /// The sender's chain, which ends in a newly proposed block.
    Chain(Vec<Block>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// Fires at the start of each slot.
    Slot,
}

/// The state that a node persists in addition to its chain.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
struct PersistentState {
    /// The payments submitted to this node, as a map from coin to recipient.
    payments: BTreeMap<u64, u64>,
    //<
    /// The highest checkpoint that this node has voted for.
    last_voted: usize,
    //>
}

/// A node's in-memory state. The chain itself is stored in the log on disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfStake {
    /// The payments and votes that this node has seen. Some may already be in the chain.
    payments: BTreeMap<u64, u64>,
    votes: BTreeSet<Vote>,
    /// This node's latest votes, which it rebroadcasts until it votes again.
    own_votes: Vec<Vote>,
    /// The justified and finalized checkpoints of the current chain.
    finality: Finality,
}

/// Returns the indexes of all validators. n4 has split its stake among six of them, 3 to 8.
fn validators(nodes: usize) -> Range<usize> {
    0..if nodes > 3 { nodes + 5 } else { nodes }
}

/// Returns the index of the node that runs a validator.
fn node_of(validator: usize) -> usize {
    match validator {
        0..=2 => validator,
        3..=8 => 3,
        _ => validator - 5,
    }
}

/// Returns a validator's stake. n4 holds 18 coins in total, and every other node holds 14.
fn stake(validator: usize) -> u64 {
    if node_of(validator) == 3 { 3 } else { 14 }
}

//<
/// Returns whether `voters` hold at least two thirds of the stake.
//>
//| /// Returns whether `voters` hold at least two thirds of the stake.
//| /// TODO 1: this counts validators instead of their stake.
fn is_supermajority(nodes: usize, voters: &BTreeSet<usize>) -> bool {
    //<
    let total: u64 = validators(nodes).map(stake).sum();
    let voted: u64 = voters.iter().copied().map(stake).sum();
    3 * voted >= 2 * total
    //>
    //| 3 * voters.len() >= 2 * validators(nodes).len()
}

/// Returns the node that may propose a block in `slot`, chosen in proportion to stake.
fn proposer(nodes: usize, slot: u64) -> usize {
    let mut coin = ledger::hash(&slot) % validators(nodes).map(stake).sum::<u64>();
    for validator in validators(nodes) {
        if coin < stake(validator) {
            return node_of(validator);
        }
        coin -= stake(validator);
    }
    0
}

/// The status of a chain's checkpoints, according to the votes in its blocks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Finality {
    /// The highest justified checkpoint.
    justified: usize,
    /// The highest finalized checkpoint.
    finalized: usize,
}

/// Tallies the votes in a chain to find its justified and finalized checkpoints.
fn finality(nodes: usize, chain: &[Block]) -> Finality {
    let mut links: BTreeMap<(usize, usize), BTreeSet<usize>> = BTreeMap::new();
    for Vote { validator, source, target, block } in chain.iter().flat_map(|block| &block.votes) {
        if source < target && checkpoint(chain, *target) == Some(*block) {
            links.entry((*source, *target)).or_default().insert(*validator);
        }
    }
    let mut justified = BTreeSet::from([0]);
    let mut finalized = 0;
    // Links are sorted by source, so any link that justifies a source is processed before it.
    for ((source, target), voters) in links {
        if justified.contains(&source) && is_supermajority(nodes, &voters) {
            justified.insert(target);
            //<
            if target == source + 1 {
                finalized = finalized.max(source);
            }
            //>
            //| // TODO 2: the target is now justified, but that doesn't make it final.
            //| finalized = finalized.max(target);
        }
    }
    Finality { justified: justified.last().copied().unwrap_or(0), finalized }
}

//<
/// The fork choice rule: a node follows the chain with the highest rank.
fn rank(finality: Finality, chain: &[Block]) -> (usize, usize) {
    (finality.justified, chain.len())
}
//>
//| /// The fork choice rule: a node follows the chain with the highest rank.
//| /// TODO 4: a longer chain is not always better.
//| fn rank(_: Finality, chain: &[Block]) -> (usize, usize) {
//|     (0, chain.len())
//| }

impl Node for ProofOfStake {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<PersistentState, Block>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Slot, SLOT);
        Self {
            payments: cx.disk.get().payments.clone(),
            votes: BTreeSet::new(),
            own_votes: Vec::new(),
            finality: finality(cx.node_count(), cx.disk.log()),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let mut state = cx.disk.get().clone();
                state.payments.entry(payment.coin).or_insert(payment.to);
                cx.disk.set(state);
                cx.sync();
                self.payments.entry(payment.coin).or_insert(payment.to);
                cx.broadcast(Message::Pay(vec![payment]));
                cx.reply(id, Response::PayOk);
            }
            Request::Read => {
                let blocks = cx.disk.log().iter().take(self.finality.finalized * EPOCH_LENGTH);
                let payments = blocks.flat_map(|block| block.payments.clone());
                cx.reply(id, Response::ReadOk { payments: payments.collect() });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        match message {
            Message::Pay(payments) => self.add_pending(&payments, &[]),
            Message::Votes(votes) => self.add_pending(&[], &votes),
            Message::Chain(blocks) => {
                let new = finality(cx.node_count(), &blocks);
                if rank(new, &blocks) > rank(self.finality, cx.disk.log()) {
                    self.reorganize(cx, &blocks);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Slot: Timer) {
        let length = u64::try_from(SLOT.as_millis()).unwrap_or(1);
        let (slot, elapsed) = (cx.wall().as_millis() / length, cx.wall().as_millis() % length);
        cx.set_timer(Timer::Slot, SLOT - ms(elapsed));
        cx.broadcast(Message::Votes(self.own_votes.clone()));
        let is_new_slot = cx.disk.log().last().is_none_or(|block| block.slot < slot);
        if is_new_slot && proposer(cx.node_count(), slot) == cx.id().index() {
            self.propose(cx, slot);
        }
    }

    /// Returns the false messages that a Byzantine node may send. It cannot forge signatures.
    fn lies(&self, message: &Message) -> Vec<Message> {
        match message.clone() {
            // Propose conflicting blocks for the same slots.
            Message::Chain(blocks) => {
                self.conflicting_chain(blocks).map(Message::Chain).into_iter().collect()
            }
            // Vote a second time, for a conflicting block that another validator supports.
            Message::Votes(votes) => {
                let other = |vote: &Vote| {
                    let conflicts =
                        |seen: &&Vote| seen.target == vote.target && seen.block != vote.block;
                    let other = self.votes.iter().find(conflicts);
                    other.map_or(*vote, |seen| Vote { validator: vote.validator, ..*seen })
                };
                vec![Message::Votes(votes.iter().map(other).collect())]
            }
            Message::Pay(_) => Vec::new(),
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let chain = disk.log();
        let entry = |id: u64, parent| (id, parent, format!("#{}", id % 10_000));
        let blocks = chain.iter().map(|block| entry(ledger::hash(block), block.parent));
        let finalized = checkpoint(chain, self.finality.finalized);
        shapes.tree("chain", blocks, tip_hash(chain), finalized);
        shapes.value("justified", self.finality.justified);
    }
}

/// Returns the hash of the last block, or 0 if the chain is empty.
fn tip_hash(chain: &[Block]) -> u64 {
    chain.last().map_or(0, ledger::hash)
}

/// Returns the hash of a checkpoint's block, or `None` if the chain is too short.
fn checkpoint(chain: &[Block], number: usize) -> Option<u64> {
    let length = number * EPOCH_LENGTH;
    match chain.get(length) {
        Some(next) => Some(next.parent),
        None => (chain.len() == length).then(|| tip_hash(chain)),
    }
}

impl ProofOfStake {
    /// Saves payments and votes for the next block. The first payment to spend a coin wins.
    fn add_pending(&mut self, payments: &[Payment], votes: &[Vote]) {
        for payment in payments {
            self.payments.entry(payment.coin).or_insert(payment.to);
        }
        self.votes.extend(votes);
    }

    /// Forks the chain by replacing the blocks that a Byzantine node has just proposed. Returns
    /// `None` until they extend past a checkpoint, so that others vote for the originals first.
    fn conflicting_chain(&self, mut blocks: Vec<Block>) -> Option<Vec<Block>> {
        let signer = blocks.last()?.signer;
        let first =
            blocks.iter().rposition(|block| block.signer != signer).map_or(0, |index| index + 1);
        for index in first..blocks.len() {
            let (before, target) = (&blocks[..index], index / EPOCH_LENGTH);
            let block = checkpoint(before, target).unwrap_or(0);
            let own = self.own_votes.iter().filter(|vote| vote.target == target);
            let votes = own.map(|vote| Vote { block, ..*vote }).collect();
            let parent = tip_hash(before);
            blocks[index] = Block { parent, votes, payments: Vec::new(), ..blocks[index] };
        }
        (first / EPOCH_LENGTH < (blocks.len() - 1) / EPOCH_LENGTH).then_some(blocks)
    }

    /// Proposes a block with all known payments and votes that are not in the chain yet.
    fn propose(&mut self, cx: &mut Context<Self>, slot: u64) {
        let (mut payments, mut votes) = (self.payments.clone(), self.votes.clone());
        for block in cx.disk.log() {
            block.payments.iter().for_each(|payment| _ = payments.remove(&payment.coin));
            block.votes.iter().for_each(|vote| _ = votes.remove(vote));
        }
        let payments = payments.into_iter().map(|(coin, to)| Payment { coin, to }).collect();
        let (parent, signer) = (tip_hash(cx.disk.log()), cx.id());
        let votes = votes.into_iter().collect();
        cx.disk.append(Block { parent, slot, signer, payments, votes });
        cx.sync();
        cx.broadcast(Message::Chain(cx.disk.log().to_vec()));
        self.update_finality(cx);
    }

    /// Switches to a better chain, keeping the payments and votes from the abandoned blocks.
    fn reorganize(&mut self, cx: &mut Context<Self>, blocks: &[Block]) {
        let fork_point =
            cx.disk.log().iter().zip(blocks).take_while(|(old, new)| old == new).count();
        for block in &cx.disk.log()[fork_point..] {
            self.add_pending(&block.payments, &block.votes);
        }
        cx.disk.truncate(fork_point);
        for block in &blocks[fork_point..] {
            cx.disk.append(block.clone());
        }
        cx.sync();
        self.update_finality(cx);
    }

    /// Recomputes finality after the chain changes, checks the invariants, and votes.
    fn update_finality(&mut self, cx: &mut Context<Self>) {
        let before = self.finality;
        self.finality = finality(cx.node_count(), cx.disk.log());
        let Finality { justified, finalized } = self.finality;
        cx.always(justified >= before.justified, STAYS_JUSTIFIED);
        if finalized > before.finalized && justified > finalized + 1 {
            let is_direct =
                |vote: &Vote| vote.source >= finalized && vote.target == vote.source + 1;
            cx.always(cx.disk.log().iter().flat_map(|block| &block.votes).any(is_direct), NO_GAP);
        }
        let justified = [(ONE_JUSTIFIED, justified)];
        for (rule, number) in (1..=finalized).map(|number| (ONE_FINAL, number)).chain(justified) {
            let block = checkpoint(cx.disk.log(), number).unwrap_or(0);
            cx.agree(rule, number as u64, block % 10_000);
        }
        self.vote(cx);
    }

    //<
    /// Votes for the chain's latest checkpoint, at most once per checkpoint number.
    //>
    //| /// Votes for the chain's latest checkpoint.
    //| /// TODO 3: this node may already have voted for this checkpoint number, with a different
    //| /// block or source.
    fn vote(&mut self, cx: &mut Context<Self>) {
        let target = cx.disk.log().len() / EPOCH_LENGTH;
        //<
        let mut state = cx.disk.get().clone();
        if target <= state.last_voted {
            return;
        }
        state.last_voted = target;
        cx.disk.set(state);
        cx.sync();
        //>
        //| if target == 0 {
        //|     return;
        //| }
        let source = self.finality.justified;
        let block = checkpoint(cx.disk.log(), target).unwrap_or(0);
        let own = validators(cx.node_count()).filter(|index| node_of(*index) == cx.id().index());
        let votes = own.map(|validator| Vote { validator, source, target, block });
        self.own_votes = votes.collect();
        self.add_pending(&[], &self.own_votes.clone());
        cx.note(format!("votes for block #{}: {source} → {target}", block % 10_000));
        cx.agree(ONE_VOTE, ledger::hash(&(cx.id(), target)), ledger::hash(&(source, block)));
        cx.broadcast(Message::Votes(self.own_votes.clone()));
    }
}

const ONE_VOTE: &str = "an honest validator votes once for each number: its vote is #{value}";
const STAYS_JUSTIFIED: &str = "an honest node does not forget what was justified";
const NO_GAP: &str = "votes that skip a checkpoint make nothing final";
const ONE_JUSTIFIED: &str = "no two blocks are justified as the same checkpoint: block #{value} is \
                             justified as checkpoint {subject}";
const ONE_FINAL: &str = "no two blocks are final as the same checkpoint: block #{value} is \
                         final as checkpoint {subject}";

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ProofOfStake>()
}
