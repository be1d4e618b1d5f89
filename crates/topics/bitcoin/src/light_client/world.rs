//! The honest chain in each epoch, and the chains that liars offer instead.
//!
//! A liar's chain is invalid, has less work than the honest one, or ties with it and arrives
//! second. So there is always exactly one right answer. All chains are mined once per process.

use std::sync::LazyLock;

use splitbrain_core::Rng;

use super::message::Message;
use crate::hash::Hash256;
use crate::merkle::Proof;
use crate::mining::{Chain, Defect, STEADY};

/// The time between changes to the honest chain.
pub(super) const EPOCH_MS: u64 = 4_000;
pub(super) const LAST_EPOCH: usize = 7;

pub(super) static WORLD: LazyLock<World> = LazyLock::new(World::mine);

pub(super) struct World {
    honest: [Ledger; LAST_EPOCH + 1],
    /// A valid chain that is the longest of all, but has the least work.
    pub(super) cheap: Ledger,
    /// For each epoch, invalid chains that claim more work than the honest one.
    pub(super) invalid: Vec<Vec<Ledger>>,
    /// For each epoch, a valid chain with exactly as much work as the honest one.
    pub(super) tied: Vec<Ledger>,
    /// For each epoch, the honest chain without its newest block.
    pub(super) partial: Vec<Ledger>,
}

/// A chain with its transactions.
#[derive(Clone)]
pub(super) struct Ledger {
    pub(super) chain: Chain,
    pub(super) blocks: Vec<Block>,
}

#[derive(Clone)]
pub(super) struct Block {
    pub(super) hash: Hash256,
    pub(super) txids: Vec<Hash256>,
}

#[derive(Clone, Copy, Debug)]
enum Branch {
    Original,
    ShallowFork,
    DeepFork,
    Forged,
}

impl World {
    pub(super) fn honest(&self, epoch: usize) -> &Ledger {
        &self.honest[epoch.min(LAST_EPOCH)]
    }

    fn mine() -> Self {
        let original = Ledger::genesis().grow(Branch::Original, 16, STEADY);
        let shallow = original.prefix(14).grow(Branch::ShallowFork, 5, STEADY);
        // Fast blocks raise the difficulty, so this fork wins while it is still shorter.
        let deep = original.prefix(9).grow(Branch::DeepFork, 3, STEADY / 3);
        let deep = deep.grow(Branch::DeepFork, 6, STEADY);
        let cheap = original.prefix(2).grow(Branch::Forged, 24, STEADY * 6);
        let honest = [
            original.prefix(14),
            original.prefix(16),
            original,
            shallow.prefix(18),
            shallow,
            deep.prefix(16),
            deep.prefix(17),
            deep,
        ];
        let tied = honest.iter().map(Ledger::replace_tip).collect();
        let partial = (0..=LAST_EPOCH).map(|epoch| {
            let (old, new) = (&honest[epoch.saturating_sub(1)], &honest[epoch]);
            // Part of a fork could give a count that is neither the old nor the new one.
            let is_fork = !new.chain.raw.starts_with(&old.chain.raw);
            if is_fork { old.clone() } else { new.prefix(new.blocks.len() - 1) }
        });
        let invalid = honest.iter().map(Ledger::forgeries).collect();
        Self { tied, partial: partial.collect(), invalid, honest, cheap }
    }
}

impl Ledger {
    pub(super) fn height_of(&self, txid: Hash256) -> Option<usize> {
        self.blocks.iter().position(|block| block.txids.contains(&txid))
    }

    pub(super) fn tip(&self) -> Hash256 {
        self.blocks[self.blocks.len() - 1].hash
    }

    pub(super) fn headers_after(&self, locator: &[Hash256]) -> Message {
        let height = |hash: &Hash256| self.blocks.iter().position(|block| block.hash == *hash);
        let shared = locator.iter().find_map(height).unwrap_or(0);
        Message::Headers { headers: self.chain.raw[shared + 1..].into() }
    }

    pub(super) fn prove(&self, txid: Hash256) -> Message {
        let found = self.blocks.iter().find_map(|Block { hash, txids }| {
            let (position, _) = (0..).zip(txids).find(|(_, other)| **other == txid)?;
            Some(Message::Found { txid, block: *hash, proof: Proof::build(txids, position).0 })
        });
        found.unwrap_or(Message::NotFound { txid })
    }

    fn genesis() -> Self {
        let txid = payment(Branch::Original, 0);
        let chain = Chain::new(4, 0x2010_0000, txid, None);
        Self { blocks: vec![Block { hash: chain.params.genesis, txids: vec![txid] }], chain }
    }

    fn prefix(&self, length: usize) -> Self {
        Self { chain: self.chain.prefix(length), blocks: self.blocks[..length].into() }
    }

    fn replace_tip(&self) -> Self {
        self.prefix(self.blocks.len() - 1).grow(Branch::Forged, 1, STEADY)
    }

    /// Puts each defect at the start, in the middle and at the end of a forged branch.
    fn forgeries(&self) -> Vec<Self> {
        let fork = self.prefix(self.blocks.len() - 2).grow(Branch::Forged, 1, STEADY);
        let forge = |defect| {
            [(self, 2), (&fork, 2), (self, 0)].map(|(base, more)| {
                let forged = base.clone().append(Branch::Forged, STEADY, Some(defect));
                forged.grow(Branch::Forged, more, STEADY)
            })
        };
        // A header that skips its parent would be a valid fork from its grandparent.
        Defect::ALL.into_iter().filter(|it| *it != Defect::SkipsParent).flat_map(forge).collect()
    }

    fn grow(self, branch: Branch, blocks: usize, seconds: i32) -> Self {
        (0..blocks).fold(self, |ledger, _| ledger.append(branch, seconds, None))
    }

    fn append(mut self, branch: Branch, seconds: i32, defect: Option<Defect>) -> Self {
        let height = self.blocks.len();
        let filler = |index| Hash256::of(format!("{branch:?} {height} {index}").as_bytes());
        let mut txids = Vec::from_iter((0..height % 5).map(filler));
        txids.insert(height % 3 % (txids.len() + 1), payment(branch, height));
        // An honest fork confirms every other abandoned payment again, in a later block.
        let extra = match branch {
            Branch::Forged => payment(Branch::Forged, 0),
            _ => payment(Branch::Original, (height - 1) / 2 * 2),
        };
        txids.extend(self.height_of(extra).is_none().then_some(extra));
        self.chain.mine(Proof::build(&txids, 0).1, seconds, defect);
        self.blocks.push(Block { hash: Hash256::of(&self.chain.raw[height]), txids });
        self
    }
}

/// Picks from few payments, so that clients ask about the same one before and after a fork.
pub(super) fn random_payment(rng: &mut Rng) -> Hash256 {
    let (branch, heights): (_, &[usize]) = match rng.below(8) {
        0 => (Branch::Forged, &[0]),
        1 => (Branch::ShallowFork, &[14, 17, 18]),
        2 => (Branch::DeepFork, &[9, 15, 17]),
        _ => (Branch::Original, &[0, 4, 8, 10, 13, 14, 15, 16]),
    };
    payment(branch, *rng.pick(heights))
}

fn payment(branch: Branch, height: usize) -> Hash256 {
    Hash256::of(format!("{branch:?} {height}").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracle::validate;

    #[test]
    fn the_honest_chain_always_has_the_most_work() {
        let work = |ledger: &Ledger| validate(&ledger.chain.params, &ledger.chain.raw);
        let valid = [&WORLD.cheap].into_iter().chain(&WORLD.honest);
        assert!(valid.map(|ledger| work(ledger).unwrap()).is_sorted_by(|a, b| a < b));
        assert!(WORLD.tied.iter().map(work).eq(WORLD.honest.iter().map(work)));
        assert!(WORLD.invalid.iter().flatten().all(|ledger| work(ledger).is_err()));
    }

    #[test]
    fn length_is_misleading() {
        let lengths = WORLD.honest.each_ref().map(|ledger| ledger.blocks.len());
        assert!(!lengths.is_sorted());
        assert!(lengths.iter().all(|length| *length < WORLD.cheap.blocks.len()));
    }
}
