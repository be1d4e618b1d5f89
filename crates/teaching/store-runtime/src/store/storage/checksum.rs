//! The CRC-32C checksum, which the standard library does not provide.

/// Castagnoli's polynomial, with its bits reversed.
const POLYNOMIAL: u32 = 0x82F6_3B78;

/// The remainder of each byte.
static REMAINDERS: [u32; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        let (mut rest, mut bit) = (byte, 0);
        while bit < 8 {
            rest = (rest >> 1) ^ ((rest & 1) * POLYNOMIAL);
            bit += 1;
        }
        table[byte as usize] = rest;
        byte += 1;
    }
    table
};

/// Computes a CRC-32C checksum, which detects any single-bit error. Returns 0 for empty input.
///
/// ```
/// # use splitbrain_store_runtime::store::storage::checksum;
/// assert_eq!(checksum(b"123456789"), 0xE306_9283);
/// ```
pub const fn checksum(mut bytes: &[u8]) -> u32 {
    let mut sum = u32::MAX;
    // Without optimisation, a pattern is much faster than an iterator.
    while let [byte, rest @ ..] = bytes {
        sum = REMAINDERS[(sum & 0xFF) as usize ^ *byte as usize] ^ (sum >> 8);
        bytes = rest;
    }
    !sum
}
