//! A few headers and transaction IDs from Bitcoin's main chain.
//!
//! They come from `test/headers/firstEleven.txt` and `test/test_txVerify.py` in
//! <https://github.com/ethereum/btcrelay>.

use crate::hash::Hash256;
use crate::header::{Params, RawHeader};
use crate::u256::U256;

const FIRST_HEADERS: [&str; 4] = [
    "0100000000000000000000000000000000000000000000000000000000000000000000003ba3edfd7a7b12b27ac72c3e67768f617fc81bc3888a51323a9fb8aa4b1e5e4a29ab5f49ffff001d1dac2b7c",
    "010000006fe28c0ab6f1b372c1a6a246ae63f74f931e8365e15a089c68d6190000000000982051fd1e4ba744bbbe680e1fee14677ba1a3c3540bf7b1cdb606e857233e0e61bc6649ffff001d01e36299",
    "010000004860eb18bf1b1620e37e9490fc8a427514416fd75159ab86688e9a8300000000d5fdcc541e25de1c7a5addedf24858b8bb665c9f36ef744ee42c316022c90f9bb0bc6649ffff001d08d2bd61",
    "01000000bddd99ccfda39da1b108ce1a5d70038d0a967bacb68b6b63065f626a0000000044f672226090d85db9a9f2fbfe5f0f9609b387af7be5b7fbb7a1767c831c9e995dbe6649ffff001d05e0ed6d",
];
const HEADER_100_000: &str = "0100000050120119172a610421a6c3011dd330d9df07b63616c2cc1f1cd00200000000006657a9252aacd5c0b2940996ecff952228c3067cc38d4885efb5a4ac4247e9f337221b4d4c86041b0f2b5710";
const TXIDS_100_000: [&str; 4] = [
    "8c14f0db3df150123e6f3dbbf30f8b955a8249b62ac1d1ff16284aefa3d06d87",
    "fff2525b8931402dd09222c50775608f75787bd2b87e56995a7bdd30f79702c4",
    "6359f0868171b1d194cbee1af2f16ea598ae8fad666d9b012c8ed2b79a236ec4",
    "e9a66845e05d5abc0ad04ec80f774a7e585c6e8db975962d069a522137b80c1d",
];

/// Bitcoin's parameters.
pub fn params() -> Params {
    Params {
        genesis: Hash256::of(&header(FIRST_HEADERS[0])),
        interval: 2016,
        timespan: 14 * 24 * 60 * 60,
        max_target: U256::from(0xffff) << 208,
    }
}

/// The headers at heights 0 to 3.
pub fn first_headers() -> Vec<RawHeader> {
    FIRST_HEADERS.map(header).into()
}

/// The header and transaction IDs of block 100,000.
pub fn block_100_000() -> (RawHeader, [Hash256; 4]) {
    (header(HEADER_100_000), TXIDS_100_000.map(|txid| txid.parse().expect("it is a hash")))
}

fn header(hex: &str) -> RawHeader {
    RawHeader(hex::decode(hex).expect("it is hex"))
}
