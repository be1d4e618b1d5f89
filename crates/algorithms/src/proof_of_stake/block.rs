//! Blocks, the tree that they form, and the votes in them. Every few blocks there is a checkpoint.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::Signed;
use splitbrain_core::workload::ledger::{self, Payment};

use super::Validator;

/// The number of blocks from one checkpoint to the next. In the paper, it is 100 [casper §2].
pub const SPACING: u64 = 3;

/// The hash of a block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BlockId(pub u64);

impl BlockId {
    /// The predecessor of the first block.
    pub const GENESIS: Self = Self(0);

    /// A short number, which is enough to tell a few blocks apart.
    pub const fn short(self) -> u64 {
        self.0 % 10_000
    }
}

impl fmt::Debug for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.short())
    }
}

/// A block: payments and votes, and the block before them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Block {
    /// The hash of the block before this one.
    pub parent: BlockId,
    /// The slot, which says who may sign the block.
    pub slot: u64,
    /// The payments.
    pub payments: Vec<Payment>,
    /// All votes that its validator knows and that the earlier blocks lack, even votes for other
    /// chains. So the chain shows everybody what is final in it, and who has voted twice.
    pub votes: Vec<Signed<Vote>>,
}

impl Block {
    /// The hash of the block.
    pub fn id(&self) -> BlockId {
        BlockId(ledger::hash(self))
    }
}

/// A block at which validators vote. Number k is the block number k · [`SPACING`] of its chain.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Its number in its chain.
    pub height: u64,
    /// The block.
    pub block: BlockId,
}

/// `2#4711`
impl fmt::Debug for Checkpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{:?}", self.height, self.block)
    }
}

impl Checkpoint {
    /// The beginning of all chains. It is final.
    pub const ROOT: Self = Self { height: 0, block: BlockId::GENESIS };
}

/// All blocks that a node knows.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Tree {
    /// The number of blocks up to each one, and the block.
    blocks: BTreeMap<BlockId, (u64, Signed<Block>)>,
}

impl Tree {
    /// Adds a block whose predecessor is known.
    pub fn insert(&mut self, id: BlockId, block: Signed<Block>) {
        let height = 1 + self.height(block.unverified().parent);
        self.blocks.insert(id, (height, block));
    }

    /// Whether this block is known, so that another block can follow it.
    pub fn contains(&self, id: BlockId) -> bool {
        id == BlockId::GENESIS || self.blocks.contains_key(&id)
    }

    /// The block, with its signature.
    pub fn get(&self, id: BlockId) -> Option<&Signed<Block>> {
        self.blocks.get(&id).map(|(_, block)| block)
    }

    /// All blocks for a picture, the highest ones last: the id, the parent, and a few words. A
    /// checkpoint has its number, as in `C2`.
    pub(super) fn pictured(&self) -> impl Iterator<Item = (u64, u64, String)> {
        let mut blocks: Vec<_> = self.blocks.iter().collect();
        blocks.sort_by_key(|(_, (height, _))| *height);
        blocks.into_iter().map(|(id, (height, block))| {
            let block = block.unverified();
            let checkpoint = (height % SPACING == 0).then(|| format!("C{}", height / SPACING));
            let paid = match block.payments[..] {
                [] => None,
                [Payment { coin, to }] => Some(format!("{coin}→{to}")),
                ref many => Some(format!("{} pay", many.len())),
            };
            let words: Vec<String> = checkpoint.into_iter().chain(paid).collect();
            (id.0, block.parent.0, words.join(" "))
        })
    }

    /// The number of blocks up to this one.
    pub fn height(&self, id: BlockId) -> u64 {
        self.blocks.get(&id).map_or(0, |(height, _)| *height)
    }

    /// The slot of a block.
    pub fn slot(&self, id: BlockId) -> u64 {
        self.get(id).map_or(0, |block| block.unverified().slot)
    }

    /// The chain up to this block, the newest block first.
    pub fn back_from(&self, id: BlockId) -> impl Iterator<Item = (BlockId, &Signed<Block>)> {
        let known = |id: BlockId| self.get(id).map(|block| (id, block));
        std::iter::successors(known(id), move |(_, block)| known(block.unverified().parent))
    }

    /// The block at this height in the chain up to `tip`.
    fn at(&self, tip: BlockId, height: u64) -> BlockId {
        let above = self.height(tip).saturating_sub(height);
        let steps = usize::try_from(above).unwrap_or(usize::MAX);
        self.back_from(tip).nth(steps).map_or(BlockId::GENESIS, |(id, _)| id)
    }

    /// The last checkpoint of the chain up to `tip`.
    pub fn last_checkpoint(&self, tip: BlockId) -> Checkpoint {
        self.checkpoint(tip, self.height(tip) / SPACING)
    }

    /// The checkpoint with this number in the chain up to `tip`.
    pub fn checkpoint(&self, tip: BlockId, height: u64) -> Checkpoint {
        Checkpoint { height, block: self.at(tip, height * SPACING) }
    }

    /// Whether the chain up to `tip` contains this checkpoint.
    pub fn leads_to(&self, checkpoint: Checkpoint, tip: BlockId) -> bool {
        checkpoint.height <= self.height(tip) / SPACING
            && self.checkpoint(tip, checkpoint.height) == checkpoint
    }

    /// The highest checkpoint that is not in the chain up to `tip`.
    pub fn beside(&self, tip: BlockId) -> Option<Checkpoint> {
        let ends = self.blocks.iter().filter(|(_, (height, _))| height % SPACING == 0);
        let all = ends.map(|(id, (height, _))| Checkpoint { height: height / SPACING, block: *id });
        all.filter(|it| !self.leads_to(*it, tip)).max()
    }

    /// The end of the longest chain that contains this checkpoint.
    pub fn longest(&self, after: Checkpoint) -> BlockId {
        let ends = self.blocks.iter().filter(|(id, _)| self.leads_to(after, **id));
        ends.max_by_key(|(_, (height, _))| *height).map_or(after.block, |(id, _)| *id)
    }
}

/// Two checkpoints of one chain. Links are sorted by their targets.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Link {
    /// The later checkpoint.
    pub target: Checkpoint,
    /// The earlier checkpoint, which must be justified.
    pub source: Checkpoint,
}

/// The vote of a validator for a link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Vote {
    /// The validator.
    pub validator: Validator,
    /// The link.
    pub link: Link,
}

/// `v4:1#9618→2#4711`
impl fmt::Debug for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}:{:?}→{:?}", self.validator, self.link.source, self.link.target)
    }
}

impl Vote {
    /// Whether the two votes are evidence against their validator: a double or a surround vote.
    pub fn contradicts(&self, other: &Self) -> bool {
        let (one, two) = (self.link, other.link);
        let surrounds = |outer: Link, inner: Link| {
            outer.source.height < inner.source.height && inner.target.height < outer.target.height
        };
        let is_double = one != two && one.target.height == two.target.height;
        self.validator == other.validator
            && (is_double || surrounds(one, two) || surrounds(two, one))
    }
}
