//! The messages that a Byzantine validator sends.
//!
//! It can sign anything with its own key, but cannot produce a valid signature for another node.

use splitbrain_algorithms::signature::Signed;
use splitbrain_core::NodeId;

use super::{Block, BlockId, Checkpoint, Link, Message, ProofOfStake, Vote};

impl ProofOfStake {
    /// Returns the messages that a Byzantine node may send instead of `message`.
    pub(super) fn byzantine_messages(&self, message: &Message) -> Vec<Message> {
        match message {
            Message::Blocks { blocks } => match &blocks[..] {
                [block] => self.false_blocks(block.unverified()),
                _ => vec![Message::Blocks { blocks: Vec::new() }],
            },
            Message::Votes { votes } => self.false_votes(votes),
            Message::Pay { .. } | Message::Ask { .. } => Vec::new(),
        }
    }

    /// Returns five bad blocks: an empty rival for the same slot, a fork, a double spend, a block
    /// for a future slot, and a block with a forged signature.
    fn false_blocks(&self, block: &Block) -> Vec<Message> {
        let Block { parent, slot, .. } = *block;
        let before = self.tree.get(parent).map(Signed::unverified);
        let spent = before.map_or(Vec::new(), |before| before.payments.clone());
        let earlier = before.map_or(BlockId::GENESIS, |before| before.parent);
        let node_in = |slot: u64| self.stakes.node(self.stakes.proposer(slot));
        let later = (slot + 100..slot + 200).find(|later| node_in(*later) == node_in(slot));
        let next = node_in(slot + 1).unwrap_or(NodeId(0));
        let signed = [
            self.key.sign(Block { parent, slot, payments: Vec::new(), votes: Vec::new() }),
            self.key.sign(Block { parent: earlier, ..block.clone() }),
            self.key.sign(Block { payments: spent, ..block.clone() }),
            self.key.sign(Block { slot: later.unwrap_or(slot), ..block.clone() }),
            Signed::forged(next, Block { slot: slot + 1, ..block.clone() }),
        ];
        signed.map(|block| Message::Blocks { blocks: vec![block] }).into()
    }

    /// Returns votes for another fork, surround votes, votes from an unjustified source, or forged
    /// votes from every validator.
    fn false_votes(&self, votes: &[Signed<Vote>]) -> Vec<Message> {
        let Some(Vote { link, .. }) = votes.first().map(|vote| *vote.unverified()) else {
            return Vec::new();
        };
        let sign = |link: Link| {
            let sign = |vote: &Signed<Vote>| self.key.sign(Vote { link, ..*vote.unverified() });
            Message::Votes { votes: votes.iter().map(sign).collect() }
        };
        let direct_link = |target: Checkpoint| {
            let source = self.tree.checkpoint(target.block, target.height.saturating_sub(1));
            Link { source, target }
        };
        let forge = |validator| {
            let node = self.stakes.node(validator).unwrap_or(NodeId(0));
            Signed::forged(node, Vote { validator, link: direct_link(link.target) })
        };
        let other_chain = self.tree.beside(self.tip()).map(|target| sign(direct_link(target)));
        let others = [
            sign(Link { source: Checkpoint::ROOT, ..link }),
            sign(direct_link(link.target)),
            Message::Votes { votes: self.stakes.all().map(forge).collect() },
        ];
        // Prefer to vote for a second fork whenever there is one.
        other_chain.map_or(others.into(), |votes| vec![votes])
    }
}
