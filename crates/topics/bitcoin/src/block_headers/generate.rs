//! Generates the inputs: real data first, then random data and forgeries.

use std::array;

use splitbrain::task::Draw;
use splitbrain_core::Rng;

use super::case::Case;
use crate::hash::Hash256;
use crate::header::{Header, Params, RawHeader};
use crate::merkle::Proof;
use crate::mining::{Chain, Defect, STEADY};
use crate::u256::U256;
use crate::{mainnet, oracle};

pub(super) fn case(draw: Draw) -> Case {
    let mut generator = Generator { rng: draw.key.rng(), edge_cases: draw.is_varied };
    match (draw.seed % 8, draw.seed / 8) {
        (0, 0) => Case::Decode(mainnet::block_100_000().0),
        (0, _) => generator.decode(),
        (1, 0) => Case::Target(0x1b04_864c),
        (1, _) => generator.target(),
        (2, _) => generator.next_bits(),
        (3, 0) => Case::ChainWork(mainnet::params(), mainnet::first_headers()),
        (3..=5, _) => generator.chain_work(),
        (6, _) => generator.best_chain(),
        (_, round @ ..4) => inclusion(&mainnet::block_100_000().1, narrow(round)),
        _ => generator.proof(),
    }
}

struct Generator {
    rng: Rng,
    edge_cases: bool,
}

impl Generator {
    fn decode(&mut self) -> Case {
        let length = *self.rng.pick(&[80, 80, 80, 80, 0, 79, 81, 160]);
        Case::Decode(RawHeader((0..length).map(|_| self.byte()).collect()))
    }

    fn target(&mut self) -> Case {
        let size = match self.edge_cases {
            true => *self.rng.pick(&[0, 1, 2, 3, 4, 32, 33, 33, 34, 34, 35, 64, 131, 255]),
            false => 3 + self.below(30),
        };
        let random = self.below(1 << 24);
        let mantissas = [random, random, random >> 1, 0, 1, 0xff, 0x101, 0xffff, 0x1_0001];
        Case::Target(size << 24 | self.rng.pick(&mantissas))
    }

    fn next_bits(&mut self) -> Case {
        let (interval, timespan) = *self.rng.pick(&[(4, 2_400), (5, 1_000), (2016, 1_209_600)]);
        let timespan = if self.edge_cases { timespan - self.below(4) } else { timespan };
        let params = Params { interval: interval as usize, timespan, ..mainnet::params() };
        let length = interval * (1 + self.below(3)) + self.rng.pick(&[0, 1, 1, 1, 1, 2]) - 1;
        let (previous, merkle_root) = (self.hash(), self.hash());
        let time = if self.edge_cases { (1 << 31) - self.below(timespan) } else { 1_700_000_000 };
        let mut header = Header { version: 1, previous, merkle_root, time, bits: 0, nonce: 0 };
        let (mut chain, mut spacing) = (Vec::new(), 0);
        for height in 0..length {
            if height % interval == 0 {
                let random = 0x1701_0000 + self.below(0x7f_0000);
                header.bits = *self.rng.pick(&[random, 0x1b04_864c, 0x1c7f_ffff, 0x1d00_ffff]);
                spacing = self.spacing();
            }
            header.time = header.time.saturating_add_signed(spacing) + self.below(20);
            chain.push(header);
        }
        // The function's contract allows any times and any valid targets, not just realistic ones.
        if self.edge_cases && self.below(3) == 0 {
            for header in &mut chain {
                let times = [0, u32::MAX, self.below(u32::MAX), header.time, header.time];
                header.time = *self.rng.pick(&times);
                header.bits = (3 + self.below(26)) << 24 | (1 + self.below(0x7f_ffff));
            }
        }
        Case::NextBits(params, chain)
    }

    fn chain_work(&mut self) -> Case {
        let genesis = self.genesis();
        Case::ChainWork(genesis.params, self.candidate(&genesis))
    }

    fn best_chain(&mut self) -> Case {
        let genesis = self.genesis();
        let mut chains = Vec::from_iter((0..self.below(4)).map(|_| self.candidate(&genesis)));
        let interval = genesis.params.interval;
        let rivals: &[_] = match self.below(4) {
            // The shorter chain has more work.
            0 => &[(interval + 2, STEADY / 4), (3 * interval, STEADY * 4)],
            // The chain with the hardest block has less work.
            1 => &[(interval, STEADY / 2), (3 * interval, STEADY)],
            2 => &[(3 * interval, STEADY); 2],
            _ => &[],
        };
        for &(blocks, spacing) in rivals {
            let mut chain = genesis.clone();
            (0..blocks).for_each(|_| chain.mine(self.hash(), spacing, None));
            chains.push(chain.raw);
        }
        self.rng.shuffle(&mut chains);
        // A chain with a gap has the same tip as the whole one.
        if let Some(whole) = chains.last().filter(|it| self.edge_cases && it.len() > 2) {
            chains.insert(0, [&whole[..1], &whole[2..]].concat());
        }
        Case::BestChain(genesis.params, chains)
    }

    fn genesis(&mut self) -> Chain {
        let defect = (self.below(8) == 0).then(|| *self.rng.pick(&Defect::ALL));
        // With a zero in its last byte, the target has a second encoding.
        let bits = 0x2010_0000 + (self.below(0x2000) << 8);
        let mut chain = Chain::new(3 + self.below(3), bits, self.hash(), defect);
        // The limit only applies to adjustments, so the first target may exceed it.
        if self.edge_cases && self.below(8) == 0 {
            chain.params.max_target = U256::from(1) << 252;
        }
        chain
    }

    /// A chain with at most one thing wrong, apart from its genesis.
    fn candidate(&mut self, genesis: &Chain) -> Vec<RawHeader> {
        let interval = narrow(genesis.params.interval as u64);
        let mut chain = match self.below(16) {
            0 => Chain::new(interval, 0x2010_0000, self.hash(), None),
            1 if self.edge_cases => return Vec::new(),
            _ => genesis.clone(),
        };
        let tip = self.below(3 * interval);
        let heights = [0, 0, 0, 1, tip, interval, self.below(tip + 1)];
        let (bad_height, defect) = (*self.rng.pick(&heights), *self.rng.pick(&Defect::ALL));
        let mut spacing = self.spacing();
        for height in 1..=tip {
            chain.mine(self.hash(), spacing, (height == bad_height).then_some(defect));
            if self.below(3) == 0 {
                spacing = self.spacing();
            }
        }
        chain.raw
    }

    fn proof(&mut self) -> Case {
        let count = *self.rng.pick(&[1, 2, 3, 5, 6, 8, 13, 300]);
        let txids = Vec::from_iter((0..count).map(|_| self.hash()));
        let position = if self.below(3) == 0 { count - 1 } else { self.below(count) };
        let (mut proof, mut root) = Proof::build(&txids, position);
        let mut txid = txids[position as usize];
        match self.below(12) {
            0 => txid = self.hash(),
            1 => root.0[self.below(32) as usize] ^= 1,
            2 => proof.position ^= 1,
            3 => proof.position += 1 << proof.siblings.len(),
            4 => proof.siblings.push(self.hash()),
            5 => proof = Proof::default(),
            6 if self.edge_cases => proof.position |= 1 << 31,
            7 if self.edge_cases => {
                proof.siblings.resize(*self.rng.pick(&[32, 33, 70]), self.hash());
            }
            8 if self.edge_cases => {
                let depth = *self.rng.pick(&[20, 31, 32, 33, 70]);
                proof.siblings.resize(depth, self.hash());
                proof.position = self.below(u32::MAX) >> 32_usize.saturating_sub(depth);
                root = oracle::climb(txid, &proof).0;
            }
            9 if self.edge_cases => root.0.reverse(),
            _ => {}
        }
        Case::IsIncluded { txid, proof, root }
    }

    /// The seconds between two blocks.
    fn spacing(&mut self) -> i32 {
        let shortest = if self.edge_cases { -400 } else { 10 };
        *self.rng.pick(&[shortest, 30, 350, 600, 900, 5_000])
    }

    fn hash(&mut self) -> Hash256 {
        Hash256(array::from_fn(|_| self.byte()))
    }

    fn byte(&mut self) -> u8 {
        self.rng.next_u64().to_le_bytes()[0]
    }

    fn below(&mut self, bound: u32) -> u32 {
        narrow(self.rng.below(bound.into()))
    }
}

fn inclusion(txids: &[Hash256], position: u32) -> Case {
    let (proof, root) = Proof::build(txids, position);
    Case::IsIncluded { txid: txids[position as usize], proof, root }
}

fn narrow(number: u64) -> u32 {
    number.try_into().expect("the number is small")
}
