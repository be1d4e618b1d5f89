//! Proof of stake: two thirds of the stake decide which blocks are final.
//| //!
//| //! This node counts the wrong thing, is too hasty, and breaks its promises. There are four TODOs.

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
    /// The node that has signed it.
    signer: NodeId,
    payments: Vec<Payment>,
    /// The votes that the chain did not contain yet.
    votes: Vec<Vote>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Put these payments into a block.
    Pay(Vec<Payment>),
    /// Put these votes into a block.
    Votes(Vec<Vote>),
    /// My chain has a new block.
    Chain(Vec<Block>),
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
    //<
    /// The last checkpoint for which it has voted.
    voted: usize,
    //>
}

/// The chain is the log on the disk, and nowhere else.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ProofOfStake {
    /// The payments and votes that this node has heard of. Some are in the chain already.
    payments: BTreeMap<u64, u64>,
    votes: BTreeSet<Vote>,
    /// The last votes of this node. It repeats them until it votes again.
    mine: Vec<Vote>,
    /// What is final in the chain.
    finality: Finality,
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

//<
/// Whether these validators have at least two thirds of the stake.
//>
//| /// Whether these validators have at least two thirds of the stake. TODO 1: they are two thirds of
//| /// the validators.
fn are_enough(nodes: usize, voters: &BTreeSet<usize>) -> bool {
    //<
    let total: u64 = validators(nodes).map(stake).sum();
    let voted: u64 = voters.iter().copied().map(stake).sum();
    3 * voted >= 2 * total
    //>
    //| 3 * voters.len() >= 2 * validators(nodes).len()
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

/// What the votes in a chain say about its checkpoints.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Finality {
    /// The last justified checkpoint.
    justified: usize,
    /// The last final one.
    finalized: usize,
}

/// Counts the votes in a chain.
fn finality(nodes: usize, chain: &[Block]) -> Finality {
    let mut links: BTreeMap<(usize, usize), BTreeSet<usize>> = BTreeMap::new();
    for Vote { validator, source, target, block } in chain.iter().flat_map(|it| &it.votes) {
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
            //<
            if target == source + 1 {
                finalized = finalized.max(source);
            }
            //>
            //| // TODO 2: the target is only justified.
            //| finalized = finalized.max(target);
        }
    }
    Finality { justified: justified.last().copied().unwrap_or(0), finalized }
}

//<
/// The better of two chains has the higher rank.
fn rank(finality: Finality, chain: &[Block]) -> (usize, usize) {
    (finality.justified, chain.len())
}
//>
//| /// The better of two chains has the higher rank. TODO 4: a longer chain is not always better.
//| fn rank(_: Finality, chain: &[Block]) -> (usize, usize) {
//|     (0, chain.len())
//| }

impl Node for ProofOfStake {
    type Api = Ledger;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, Block>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Slot, SLOT);
        Self {
            payments: cx.disk.get().payments.clone(),
            votes: BTreeSet::new(),
            mine: Vec::new(),
            finality: finality(cx.node_count(), cx.disk.log()),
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
            Message::Pay(payments) => self.learn(&payments, &[]),
            Message::Votes(votes) => self.learn(&[], &votes),
            Message::Chain(blocks) => {
                let new = finality(cx.node_count(), &blocks);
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
            // Other blocks in the same slots.
            Message::Chain(blocks) => {
                self.other_blocks(blocks).map(Message::Chain).into_iter().collect()
            }
            // The same validators vote for whatever others have voted for.
            Message::Votes(votes) => {
                let other = |vote: &Vote| {
                    let is_other = |it: &&Vote| it.target == vote.target && it.block != vote.block;
                    let other = self.votes.iter().find(is_other);
                    other.map_or(*vote, |it| Vote { validator: vote.validator, ..*it })
                };
                vec![Message::Votes(votes.iter().map(other).collect())]
            }
            Message::Pay(_) => Vec::new(),
        }
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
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
    /// Keeps payments and votes for the next block. Of two payments with the same coin, the first
    /// one counts.
    fn learn(&mut self, payments: &[Payment], votes: &[Vote]) {
        for payment in payments {
            self.payments.entry(payment.coin).or_insert(payment.to);
        }
        self.votes.extend(votes);
    }

    /// Replaces the blocks that a lying node has added last. The others should vote for the true
    /// ones first, so the lie begins only after a checkpoint among these blocks.
    fn other_blocks(&self, mut blocks: Vec<Block>) -> Option<Vec<Block>> {
        let signer = blocks.last()?.signer;
        let first = blocks.iter().rposition(|it| it.signer != signer).map_or(0, |at| at + 1);
        for at in first..blocks.len() {
            let (before, target) = (&blocks[..at], at / SPACING);
            let block = checkpoint(before, target).unwrap_or(0);
            let mine = self.mine.iter().filter(|vote| vote.target == target);
            let votes = mine.map(|vote| Vote { block, ..*vote }).collect();
            let parent = last(before);
            blocks[at] = Block { parent, votes, payments: Vec::new(), ..blocks[at] };
        }
        (first / SPACING < (blocks.len() - 1) / SPACING).then_some(blocks)
    }

    /// Adds a block to the chain, with everything that the chain lacks.
    fn propose(&mut self, cx: &mut Context<Self>, slot: u64) {
        let (mut payments, mut votes) = (self.payments.clone(), self.votes.clone());
        for block in cx.disk.log() {
            block.payments.iter().for_each(|payment| _ = payments.remove(&payment.coin));
            block.votes.iter().for_each(|vote| _ = votes.remove(vote));
        }
        let payments = payments.into_iter().map(|(coin, to)| Payment { coin, to }).collect();
        let (parent, signer) = (last(cx.disk.log()), cx.id());
        let votes = votes.into_iter().collect();
        cx.disk.append(Block { parent, slot, signer, payments, votes });
        cx.sync();
        cx.broadcast(Message::Chain(cx.disk.log().to_vec()));
        self.changed(cx);
    }

    /// Replaces the chain by a better one.
    fn replace(&mut self, cx: &mut Context<Self>, blocks: &[Block]) {
        let equal = cx.disk.log().iter().zip(blocks).take_while(|(mine, new)| mine == new).count();
        for block in &cx.disk.log()[equal..] {
            self.learn(&block.payments, &block.votes);
        }
        cx.disk.truncate(equal);
        for block in &blocks[equal..] {
            cx.disk.append(block.clone());
        }
        cx.sync();
        self.changed(cx);
    }

    /// The chain is another one now.
    fn changed(&mut self, cx: &mut Context<Self>) {
        let before = self.finality;
        self.finality = finality(cx.node_count(), cx.disk.log());
        let Finality { justified, finalized } = self.finality;
        cx.always(justified >= before.justified, NEVER_BACK);
        if finalized > before.finalized && justified > finalized + 1 {
            let is_direct = |it: &Vote| it.source >= finalized && it.target == it.source + 1;
            cx.always(cx.disk.log().iter().flat_map(|it| &it.votes).any(is_direct), NO_GAP);
        }
        let justified = [(ONE_JUSTIFIED, justified)];
        for (rule, number) in (1..=finalized).map(|it| (ONE_FINAL, it)).chain(justified) {
            let block = checkpoint(cx.disk.log(), number).unwrap_or(0);
            cx.agree(rule, number as u64, block % 10_000);
        }
        self.vote(cx);
    }

    //<
    /// Votes for the last checkpoint of the chain, once for each number.
    //>
    //| /// Votes for the last checkpoint of the chain. TODO 3: perhaps this node has already voted for
    //| /// this number: for another block, or from another source.
    fn vote(&mut self, cx: &mut Context<Self>) {
        let target = cx.disk.log().len() / SPACING;
        //<
        let mut kept = cx.disk.get().clone();
        if target <= kept.voted {
            return;
        }
        kept.voted = target;
        cx.disk.set(kept);
        cx.sync();
        //>
        //| if target == 0 {
        //|     return;
        //| }
        let source = self.finality.justified;
        let block = checkpoint(cx.disk.log(), target).unwrap_or(0);
        let mine = validators(cx.node_count()).filter(|it| node_of(*it) == cx.id().index());
        let votes = mine.map(|validator| Vote { validator, source, target, block });
        self.mine = votes.collect();
        self.learn(&[], &self.mine.clone());
        cx.note(format!("votes for block #{}: {source} → {target}", block % 10_000));
        cx.agree(ONE_VOTE, ledger::hash(&(cx.id(), target)), ledger::hash(&(source, block)));
        cx.broadcast(Message::Votes(self.mine.clone()));
    }
}

const ONE_VOTE: &str = "an honest validator votes once for each number: its vote is #{value}";
const NEVER_BACK: &str = "an honest node does not forget what was justified";
const NO_GAP: &str = "votes that skip a checkpoint make nothing final";
const ONE_JUSTIFIED: &str = "no two blocks are justified as the same checkpoint: block #{value} is \
                             justified as checkpoint {subject}";
const ONE_FINAL: &str = "no two blocks are final as the same checkpoint: block #{value} is \
                         final as checkpoint {subject}";

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ProofOfStake>()
}
