//! Counts votes to determine which checkpoints are justified and finalized [casper §2].

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_algorithms::signature::Signed;

use super::{BlockId, Checkpoint, Link, Stakes, Tree, Validator, Vote};

/// The votes that a node has seen, and the checkpoints that they justify and finalize.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Finality {
    votes: BTreeMap<Link, BTreeMap<Validator, Signed<Vote>>>,
    /// The supermajority links that begin at a justified checkpoint.
    links: BTreeSet<Link>,
    /// The highest justified checkpoint that extends the finalized one.
    justified: Checkpoint,
    finalized: Checkpoint,
    /// For each validator that has violated rule 4, a pair of votes that proves it.
    evidence: BTreeMap<Validator, [Signed<Vote>; 2]>,
}

impl Default for Finality {
    fn default() -> Self {
        Self {
            votes: BTreeMap::new(),
            links: BTreeSet::new(),
            justified: Checkpoint::ROOT,
            finalized: Checkpoint::ROOT,
            evidence: BTreeMap::new(),
        }
    }
}

impl Finality {
    /// The highest justified checkpoint that extends the finalized one.
    pub const fn justified(&self) -> Checkpoint {
        self.justified
    }

    /// The highest finalized checkpoint.
    pub const fn finalized(&self) -> Checkpoint {
        self.finalized
    }

    /// Returns the slashing evidence against each validator that has violated rule 4.
    pub const fn evidence(&self) -> &BTreeMap<Validator, [Signed<Vote>; 2]> {
        &self.evidence
    }

    /// The stake that has voted for this link.
    pub(super) fn support(&self, link: Link, stakes: &Stakes) -> u64 {
        self.votes.get(&link).map_or(0, |votes| stakes.sum(votes.keys()))
    }

    /// Returns the link to vote for, which targets the last checkpoint at or before `tip` (rule 2).
    pub fn link_to(&self, tip: BlockId, tree: &Tree) -> Link {
        Link { source: self.justified, target: tree.last_checkpoint(tip) }
    }

    /// Records a vote whose signature has been verified, and returns whether it was new.
    pub fn keep(&mut self, signed: Signed<Vote>) -> bool {
        let vote = *signed.unverified();
        let mut earlier = self.votes.values().filter_map(|votes| votes.get(&vote.validator));
        if let Some(other) = earlier.find(|other| vote.contradicts(other.unverified())) {
            self.evidence.entry(vote.validator).or_insert([*other, signed]);
        }
        self.votes.entry(vote.link).or_default().insert(vote.validator, signed).is_none()
    }

    /// Applies and returns the next supermajority link, which justifies its target and may finalize
    /// its source (rules 2 and 3).
    pub fn advance(&mut self, tree: &Tree, stakes: &Stakes) -> Option<Link> {
        let after = Checkpoint { height: self.finalized.height + 1, block: BlockId::GENESIS };
        let mut new = self.votes.range(Link { target: after, source: Checkpoint::ROOT }..);
        let next = new.find(|(link, votes)| {
            let has_won = stakes.are_enough(votes.keys());
            has_won
                && !self.links.contains(link)
                && self.is_justified(link.source)
                && link.source.height < link.target.height
                && tree.leads_to(link.source, link.target.block)
                && tree.leads_to(link.target, link.target.block)
        });
        let link = *next?.0;
        self.links.insert(link);
        let Link { source, target } = link;
        let is_final = source.height + 1 == target.height;
        if is_final && source.height > self.finalized.height {
            // If a third of the stake is Byzantine, conflicting checkpoints can both be finalized.
            // In that case, keep the first one [casper §4.1].
            if tree.leads_to(self.finalized, source.block) {
                self.finalized = source;
            }
        }
        if target.height > self.justified.height && tree.leads_to(self.finalized, target.block) {
            self.justified = target;
        }
        Some(link)
    }

    /// Whether another checkpoint is justified at the height of this link's target.
    pub fn has_rival(&self, link: Link) -> bool {
        let is_rival =
            |other: &Link| other.target.height == link.target.height && other.target != link.target;
        self.links.iter().any(is_rival)
    }

    fn is_justified(&self, checkpoint: Checkpoint) -> bool {
        checkpoint == Checkpoint::ROOT || self.links.iter().any(|link| link.target == checkpoint)
    }
}
