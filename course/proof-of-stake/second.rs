//! Proof of stake, with votes that count as soon as they arrive.
//!
//! In the other solution, votes count when they are in a block of the chain. Here each node keeps
//! all votes that it hears of, and sends them along with its chain. So payments are final earlier.
//! But the votes must be on the disk of each node before it relies on them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::ledger::{self, Ledger, Payment, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// In each slot, one node may add a block.
const SLOT: Duration = ms(100);
/// Every third block is a checkpoint: number 1 is the third block.
const SPACING: usize = 3;

/// A vote of a validator, with its signature. It is for one checkpoint, the target.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Vote {
    /// The number of the validator: see `validators`.
    validator: usize,
    /// The number of a justified checkpoint before the target. The beginning is number 0.
    source: usize,
    /// The number of the target, and the hash of its block.
    target: usize,
    block: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Block {
    /// The hash of the block before this one; 0 for the first block.
    parent: u64,
    slot: u64,
    payments: Vec<Payment>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Put these payments into a block.
    Pay(Vec<Payment>),
    /// My validators vote.
    Votes(Vec<Vote>),
    /// My chain has a new block. These are all votes that I know.
    Chain(Vec<Block>, BTreeSet<Vote>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// A slot begins.
    Slot,
}

/// What a node has on disk, besides its chain.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
struct Kept {
    /// The payments that clients made at this node: the receiver for each coin.
    payments: BTreeMap<u64, u64>,
    /// The last checkpoint for which it has voted.
    voted: usize,
    /// All votes that it has heard of.
    votes: BTreeSet<Vote>,
}

/// The chain is the log on the disk, and nowhere else.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfStake {
    /// The payments that this node has heard of. Some are in the chain already.
    payments: BTreeMap<u64, u64>,
    /// The last votes of this node. It repeats them until it votes again.
    mine: Vec<Vote>,
    /// What is final in the chain.
    finality: Finality,
    /// A block for which others have voted, and not this node. Only a liar needs it.
    rival: Option<u64>,
}

/// The numbers of all validators. n4 has split its stake among six of them: 3 to 8.
fn validators(nodes: usize) -> Range<usize> {
    0..if nodes > 3 { nodes + 5 } else { nodes }
}

/// The node that signs for a validator.
fn node_of(validator: usize) -> usize {
    match validator {
        0..=2 => validator,
        3..=8 => 3,
        _ => validator - 5,
    }
}

/// The stake of a validator. n4 has 18 of 60 coins, and each of the others has 14.
fn stake(validator: usize) -> u64 {
    if node_of(validator) == 3 { 3 } else { 14 }
}

/// Whether these validators have at least two thirds of the stake.
fn are_enough(nodes: usize, voters: &BTreeSet<usize>) -> bool {
    let total: u64 = validators(nodes).map(stake).sum();
    let voted: u64 = voters.iter().copied().map(stake).sum();
    3 * voted >= 2 * total
}

/// The node that may add a block in this slot. More stake means more slots.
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

/// What the votes say about the checkpoints of a chain.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Finality {
    /// The last justified checkpoint.
    justified: usize,
    /// The last final one.
    finalized: usize,
}

/// Counts the votes for the checkpoints of a chain.
fn finality(nodes: usize, chain: &[Block], votes: &BTreeSet<Vote>) -> Finality {
    let mut links: BTreeMap<(usize, usize), BTreeSet<usize>> = BTreeMap::new();
    for Vote { validator, source, target, block } in votes {
        if source < target && checkpoint(chain, *target) == Some(*block) {
            links.entry((*source, *target)).or_default().insert(*validator);
        }
    }
    let mut justified = BTreeSet::from([0]);
    let mut finalized = 0;
    // Smaller sources come first, so it is known here whether a source is justified.
    for ((source, target), voters) in links {
        if justified.contains(&source) && are_enough(nodes, &voters) {
            justified.insert(target);
            if target == source + 1 {
                finalized = finalized.max(source);
            }
        }
    }
    Finality { justified: justified.last().copied().unwrap_or(0), finalized }
}

/// The better of two chains has the higher rank.
fn rank(finality: Finality, chain: &[Block]) -> (usize, usize) {
    (finality.justified, chain.len())
}

impl Node for ProofOfStake {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, Block>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Slot, SLOT);
        Self {
            payments: cx.disk.get().payments.clone(),
            mine: Vec::new(),
            finality: finality(cx.node_count(), cx.disk.log(), &cx.disk.get().votes),
            rival: None,
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Pay(payment) => {
                let mut kept = cx.disk.get().clone();
                kept.payments.entry(payment.coin).or_insert(payment.to);
                cx.disk.set(kept);
                cx.sync();
                self.payments.entry(payment.coin).or_insert(payment.to);
                cx.broadcast(Message::Pay(vec![payment]));
                cx.reply(id, Response::PayOk);
            }
            Request::Read => {
                let blocks = cx.disk.log().iter().take(self.finality.finalized * SPACING);
                let payments = blocks.flat_map(|block| block.payments.clone());
                cx.reply(id, Response::ReadOk { payments: payments.collect() });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        match message {
            Message::Pay(payments) => self.learn(&payments),
            Message::Votes(votes) => self.count(cx, &votes.into_iter().collect()),
            Message::Chain(blocks, votes) => {
                self.count(cx, &votes);
                let new = finality(cx.node_count(), &blocks, &cx.disk.get().votes);
                if rank(new, &blocks) > rank(self.finality, cx.disk.log()) {
                    self.replace(cx, &blocks);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Slot: Timer) {
        let length = u64::try_from(SLOT.as_millis()).unwrap_or(1);
        let (slot, passed) = (cx.wall().as_millis() / length, cx.wall().as_millis() % length);
        cx.set_timer(Timer::Slot, SLOT - ms(passed));
        cx.broadcast(Message::Votes(self.mine.clone()));
        let is_next = cx.disk.log().last().is_none_or(|block| block.slot < slot);
        if is_next && proposer(cx.node_count(), slot) == cx.id().index() {
            self.propose(cx, slot);
        }
    }

    /// What this node says when it lies. It cannot sign for others.
    fn lies(&self, message: &Message) -> Vec<Message> {
        match message.clone() {
            // Another block in the same slot.
            Message::Chain(mut blocks, votes) => {
                if let Some(block) = blocks.last_mut() {
                    block.payments = Vec::new();
                }
                vec![Message::Chain(blocks, votes)]
            }
            // The same validators vote for another block.
            Message::Votes(votes) => {
                let other = |vote: Vote| Vote { block: self.rival.unwrap_or(vote.block), ..vote };
                vec![Message::Votes(votes.into_iter().map(other).collect())]
            }
            Message::Pay(_) => Vec::new(),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let chain = disk.log();
        let block = |id: u64, parent| (id, parent, format!("#{}", id % 10_000));
        let blocks = chain.iter().map(|it| block(ledger::hash(it), it.parent));
        let settled = checkpoint(chain, self.finality.finalized);
        shapes.tree("chain", blocks, last(chain), settled);
        shapes.value("justified", self.finality.justified);
    }
}

/// The hash of the last block.
fn last(chain: &[Block]) -> u64 {
    chain.last().map_or(0, ledger::hash)
}

/// The hash of a checkpoint's block; `None` if the chain is too short.
fn checkpoint(chain: &[Block], number: usize) -> Option<u64> {
    let length = number * SPACING;
    match chain.get(length) {
        Some(next) => Some(next.parent),
        None => (chain.len() == length).then(|| last(chain)),
    }
}

impl ProofOfStake {
    /// Keeps payments for the next block. Of two payments with the same coin, the first one counts.
    fn learn(&mut self, payments: &[Payment]) {
        for payment in payments {
            self.payments.entry(payment.coin).or_insert(payment.to);
        }
    }

    /// Keeps votes, and looks what is final now.
    fn count(&mut self, cx: &mut Context<Self>, votes: &BTreeSet<Vote>) {
        if votes.is_subset(&cx.disk.get().votes) {
            return;
        }
        let is_rival = |it: &&Vote| {
            self.mine.iter().any(|mine| mine.target == it.target && mine.block != it.block)
        };
        self.rival = votes.iter().find(is_rival).map(|it| it.block).or(self.rival);
        let mut kept = cx.disk.get().clone();
        kept.votes.extend(votes);
        cx.disk.set(kept);
        cx.sync();
        self.changed(cx);
    }

    /// Adds a block to the chain, with all payments that the chain lacks.
    fn propose(&mut self, cx: &mut Context<Self>, slot: u64) {
        let mut payments = self.payments.clone();
        for payment in cx.disk.log().iter().flat_map(|block| &block.payments) {
            payments.remove(&payment.coin);
        }
        let payments = payments.into_iter().map(|(coin, to)| Payment { coin, to }).collect();
        let parent = last(cx.disk.log());
        cx.disk.append(Block { parent, slot, payments });
        cx.sync();
        cx.broadcast(Message::Chain(cx.disk.log().to_vec(), cx.disk.get().votes.clone()));
        self.changed(cx);
    }

    /// Replaces the chain by a better one.
    fn replace(&mut self, cx: &mut Context<Self>, blocks: &[Block]) {
        let equal = cx.disk.log().iter().zip(blocks).take_while(|(mine, new)| mine == new).count();
        for block in &cx.disk.log()[equal..] {
            self.learn(&block.payments);
        }
        cx.disk.truncate(equal);
        for block in &blocks[equal..] {
            cx.disk.append(block.clone());
        }
        cx.sync();
        self.changed(cx);
    }

    /// There are new blocks or votes.
    fn changed(&mut self, cx: &mut Context<Self>) {
        let before = self.finality;
        self.finality = finality(cx.node_count(), cx.disk.log(), &cx.disk.get().votes);
        let Finality { justified, finalized } = self.finality;
        cx.always(justified >= before.justified, NEVER_BACK);
        let justified = [(ONE_JUSTIFIED, justified)];
        for (rule, number) in (1..=finalized).map(|it| (ONE_FINAL, it)).chain(justified) {
            let block = checkpoint(cx.disk.log(), number).unwrap_or(0);
            cx.agree(rule, number as u64, block % 10_000);
        }
        self.vote(cx);
    }

    /// Votes for the last checkpoint of the chain, once for each number.
    fn vote(&mut self, cx: &mut Context<Self>) {
        let target = cx.disk.log().len() / SPACING;
        let mut kept = cx.disk.get().clone();
        if target <= kept.voted {
            return;
        }
        let source = self.finality.justified;
        let block = checkpoint(cx.disk.log(), target).unwrap_or(0);
        let mine = validators(cx.node_count()).filter(|it| node_of(*it) == cx.id().index());
        self.mine = mine.map(|validator| Vote { validator, source, target, block }).collect();
        kept.voted = target;
        kept.votes.extend(&self.mine);
        cx.disk.set(kept);
        cx.sync();
        cx.note(format!("votes for block #{}: {source} → {target}", block % 10_000));
        cx.agree(ONE_VOTE, ledger::hash(&(cx.id(), target)), ledger::hash(&(source, block)));
        cx.broadcast(Message::Votes(self.mine.clone()));
        self.changed(cx);
    }
}

const ONE_VOTE: &str = "an honest validator votes once for each number: its vote is #{value}";
const NEVER_BACK: &str = "an honest node does not forget what was justified";
const ONE_JUSTIFIED: &str = "no two blocks are justified as the same checkpoint: block #{value} is \
                             justified as checkpoint {subject}";
const ONE_FINAL: &str = "no two blocks are final as the same checkpoint: block #{value} is \
                         final as checkpoint {subject}";

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ProofOfStake>()
}
