//! Compares the light client's grader and proof parser with the `bitcoin` crate.

#![cfg(feature = "bitcoin")]

use bitcoin::consensus::encode::{deserialize, serialize, serialize_hex};
use bitcoin::hashes::Hash as _;
use bitcoin::hex::DisplayHex as _;
use bitcoin::merkle_tree::calculate_root;
use bitcoin::{CompactTarget, MerkleBlock, Network, Target, Txid, block};
use splitbrain_bitcoin::oracle::Oracle;
use splitbrain_bitcoin::{
    Hash256, Header, Params, Proof, RawHeader, U256, Verifier, mainnet, pasted,
};

#[test]
fn headers_have_the_same_fields_and_hash() {
    let real = mainnet::first_headers().into_iter().chain([mainnet::block_100_000().0]);
    for raw in real.chain((0..500).map(random_header)) {
        let (ours, theirs) = (Oracle::decode(&raw).unwrap(), their_header(&raw));
        assert_eq!(ours.version.cast_signed(), theirs.version.to_consensus());
        assert_eq!(ours.previous.0, theirs.prev_blockhash.to_byte_array());
        assert_eq!(ours.merkle_root.0, theirs.merkle_root.to_byte_array());
        assert_eq!(ours.bits, theirs.bits.to_consensus());
        assert_eq!((ours.time, ours.nonce), (theirs.time, theirs.nonce));
        assert_eq!(Hash256::of(&raw).to_string(), theirs.block_hash().to_string());
    }
}

/// Unlike Bitcoin Core, the crate does not detect overflow, or a sign bit with a size below 3.
#[test]
fn targets_and_their_work_are_the_same() {
    for seed in 0..5_000 {
        let size = seed % 33;
        let mantissa = random(seed) >> (8 + seed % 23 + u32::from(size < 3));
        let bits = size << 24 | mantissa;
        let theirs = Target::from_compact(CompactTarget::from_consensus(bits));
        let Some(ours) = Oracle::target(bits) else {
            assert_eq!(theirs, Target::ZERO, "{bits:#x}");
            continue;
        };
        assert_eq!(ours, U256::from_le_bytes(theirs.to_le_bytes()), "{bits:#x}");
        assert_eq!(ours.to_compact(), theirs.to_compact_lossy().to_consensus(), "{bits:#x}");
        // The crate defines the work for a target of 1 as the maximum, instead of 2²⁵⁵.
        if ours != U256::from(1) {
            assert_eq!(ours.work(), U256::from_le_bytes(theirs.to_work().to_le_bytes()));
        }
    }
}

#[test]
fn difficulty_adjustments_are_the_same() {
    let header = Oracle::decode(&mainnet::block_100_000().0).unwrap();
    let adjust = |bits, elapsed: u32| {
        let mut chain = vec![Header { bits, ..header }; 2016];
        chain[2015].time += elapsed;
        let ours = Oracle::next_bits(&mainnet::params(), &chain);
        let bits = CompactTarget::from_consensus(bits);
        let theirs = CompactTarget::from_next_work_required(bits, elapsed.into(), Network::Bitcoin);
        assert_eq!(ours, theirs.to_consensus());
        ours
    };
    // Blocks 32,256 and 68,544, from Bitcoin Core's src/test/pow_tests.cpp.
    assert_eq!(adjust(0x1d00_ffff, 1_262_152_739 - 1_261_130_161), 0x1d00_d86a);
    assert_eq!(adjust(0x1c05_a3f4, 1_279_297_671 - 1_279_008_237), 0x1c01_68fd);
    for seed in 0..1_000 {
        adjust((0x17 + seed % 6) << 24 | random(seed) >> 9, random(!seed) % 6_000_000);
    }
}

#[test]
fn the_same_chains_have_enough_work() {
    let check = |chain: &[RawHeader]| {
        let headers = || chain.iter().map(their_header);
        let is_valid = headers().all(|header| header.validate_pow(header.target()).is_ok());
        let work = headers().map(|header| header.work()).reduce(|a, b| a + b).unwrap();
        let params = Params { genesis: Hash256::of(&chain[0]), ..mainnet::params() };
        let theirs = is_valid.then(|| U256::from_le_bytes(work.to_le_bytes()));
        assert_eq!(Oracle::chain_work(&params, chain), theirs);
        is_valid
    };
    assert!(check(&mainnet::first_headers()) && check(&[mainnet::block_100_000().0]));
    let valid = (0..1_000).filter(|&seed| {
        let bits = CompactTarget::from_consensus(0x2040_0000 | random(seed) >> 10);
        let first = block::Header { bits, ..their_header(&random_header(seed)) };
        let second = block::Header { prev_blockhash: first.block_hash(), ..first };
        check(&[first, second].map(|header| RawHeader(serialize(&header))))
    });
    assert!((50..500).contains(&valid.count()));
}

#[test]
fn merkle_roots_and_proofs_are_the_same() {
    let (header, real) = mainnet::block_100_000();
    assert_eq!(merkle_block(&real, 1).header, their_header(&header));
    let generated = (1..20).chain([257]).map(|count| Vec::from_iter((0..count).map(random_hash)));
    for txids in generated.chain([real.into()]) {
        for step in [1, 3, 100] {
            let theirs = merkle_block(&txids, step);
            let root = Hash256(theirs.header.merkle_root.to_byte_array());
            let ours = pasted::parse(serialize_hex(&theirs).as_bytes()).unwrap().transactions;
            assert_eq!(ours.len(), txids.len().div_ceil(step));
            for (txid, proof) in ours {
                assert!(Oracle::is_included(txid, &proof, root));
                assert_eq!(Proof::build(&txids, proof.position), (proof, root));
            }
        }
    }
}

#[test]
fn a_flipped_bit_in_a_proof_has_the_same_effect() {
    let original = serialize(&merkle_block(&Vec::from_iter((0..11).map(random_hash)), 7));
    for bit in 0..8 * original.len() {
        let mut bytes = original.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let theirs = deserialize::<MerkleBlock>(&bytes).ok().and_then(|block| {
            let mut positions = Vec::new();
            block.extract_matches(&mut Vec::new(), &mut positions).ok().and(Some(positions))
        });
        let ours = pasted::parse(bytes.to_lower_hex_string().as_bytes()).map(|mut claim| {
            let root = Oracle::decode(&claim.header).unwrap().merkle_root;
            claim.transactions.retain(|(txid, proof)| Oracle::is_included(*txid, proof, root));
            Vec::from_iter(claim.transactions.iter().map(|(_, proof)| proof.position))
        });
        assert_eq!(ours.unwrap_or_default(), theirs.unwrap_or_default(), "bit {bit}");
    }
}

/// The crate's proof for the last transaction, and every `step`th before it.
fn merkle_block(txids: &[Hash256], step: usize) -> MerkleBlock {
    let txids = Vec::from_iter(txids.iter().map(|txid| Txid::from_byte_array(txid.0)));
    let merkle_root = calculate_root(txids.iter().copied()).unwrap().to_raw_hash().into();
    let header = block::Header { merkle_root, ..their_header(&mainnet::block_100_000().0) };
    let is_matched = |txid: &Txid| txids.iter().rev().step_by(step).any(|other| other == txid);
    MerkleBlock::from_header_txids_with_predicate(&header, &txids, is_matched)
}

fn their_header(raw: &RawHeader) -> block::Header {
    deserialize(raw).unwrap()
}

fn random_header(seed: u32) -> RawHeader {
    RawHeader((0..3).flat_map(|part| random_hash(3 * seed + part).0).take(80).collect())
}

fn random_hash(seed: u32) -> Hash256 {
    Hash256::of(&seed.to_le_bytes())
}

fn random(seed: u32) -> u32 {
    u32::from_le_bytes(*random_hash(seed).0.first_chunk().unwrap())
}
