//! Blocks, the block tree, checkpoints and votes.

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
    /// The parent of the first block.
    pub const GENESIS: Self = Self(0);

    /// Returns an abbreviated hash, which is enough to tell a few blocks apart.
    pub const fn short(self) -> u64 {
        self.0 % 10_000
    }
}

impl fmt::Debug for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.short())
    }
}

/// A batch of payments and votes, linked to its parent block.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Block {
    /// The hash of the parent block.
    pub parent: BlockId,
    /// The slot, which determines the validator that may propose the block.
    pub slot: u64,
    /// The payments.
    pub payments: Vec<Payment>,
    /// Every vote known to the proposer that is not in an earlier block, including votes for other
    /// forks. The chain itself therefore proves what is finalized and who has voted twice.
    pub votes: Vec<Signed<Vote>>,
}

impl Block {
    /// The hash of the block.
    pub fn id(&self) -> BlockId {
        BlockId(ledger::hash(self))
    }
}

/// A block that validators vote on. Checkpoint k is the block at height k · [`SPACING`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The checkpoint height, which counts checkpoints instead of blocks.
    pub height: u64,
    /// The block.
    pub block: BlockId,
}

/// Prints the height and block, as in `2#4711`.
impl fmt::Debug for Checkpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{:?}", self.height, self.block)
    }
}

impl Checkpoint {
    /// The genesis checkpoint, which is finalized by definition.
    pub const ROOT: Self = Self { height: 0, block: BlockId::GENESIS };
}

/// All blocks that a node knows.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Tree {
    /// Every known block, with its height.
    blocks: BTreeMap<BlockId, (u64, Signed<Block>)>,
}

impl Tree {
    /// Adds a block whose parent is known.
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

    /// Returns each block's ID, parent and diagram label, in order of height. A checkpoint's label
    /// includes its height, as in `C2`.
    pub(super) fn labelled_blocks(&self) -> impl Iterator<Item = (u64, u64, String)> {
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
            let labels: Vec<String> = checkpoint.into_iter().chain(paid).collect();
            (id.0, block.parent.0, labels.join(" "))
        })
    }

    /// Returns a block's height, which is the length of the chain that ends with it.
    pub fn height(&self, id: BlockId) -> u64 {
        self.blocks.get(&id).map_or(0, |(height, _)| *height)
    }

    /// The slot of a block.
    pub fn slot(&self, id: BlockId) -> u64 {
        self.get(id).map_or(0, |block| block.unverified().slot)
    }

    /// Iterates over a block and its ancestors, newest first.
    pub fn back_from(&self, id: BlockId) -> impl Iterator<Item = (BlockId, &Signed<Block>)> {
        let known = |id: BlockId| self.get(id).map(|block| (id, block));
        std::iter::successors(known(id), move |(_, block)| known(block.unverified().parent))
    }

    /// The block at this height in the chain up to `tip`.
    fn ancestor_at(&self, tip: BlockId, height: u64) -> BlockId {
        let above = self.height(tip).saturating_sub(height);
        let steps = usize::try_from(above).unwrap_or(usize::MAX);
        self.back_from(tip).nth(steps).map_or(BlockId::GENESIS, |(id, _)| id)
    }

    /// The last checkpoint of the chain up to `tip`.
    pub fn last_checkpoint(&self, tip: BlockId) -> Checkpoint {
        self.checkpoint(tip, self.height(tip) / SPACING)
    }

    /// Returns the checkpoint at this height in the chain that ends at `tip`.
    pub fn checkpoint(&self, tip: BlockId, height: u64) -> Checkpoint {
        Checkpoint { height, block: self.ancestor_at(tip, height * SPACING) }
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
        all.filter(|checkpoint| !self.leads_to(*checkpoint, tip)).max()
    }

    /// Returns the tip of the longest chain that contains this checkpoint.
    pub fn longest(&self, after: Checkpoint) -> BlockId {
        let ends = self.blocks.iter().filter(|(id, _)| self.leads_to(after, **id));
        ends.max_by_key(|(_, (height, _))| *height).map_or(after.block, |(id, _)| *id)
    }
}

/// A link between two checkpoints on the same chain. Links are ordered by target.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Link {
    /// The later checkpoint.
    pub target: Checkpoint,
    /// The earlier checkpoint, which must be justified.
    pub source: Checkpoint,
}

/// A validator's vote for a link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Vote {
    /// The validator.
    pub validator: Validator,
    /// The link.
    pub link: Link,
}

/// Prints the validator, source and target, as in `v4:1#9618→2#4711`.
impl fmt::Debug for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}:{:?}→{:?}", self.validator, self.link.source, self.link.target)
    }
}

impl Vote {
    /// Whether the two votes violate a slashing condition, as a double vote or a surround vote.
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
