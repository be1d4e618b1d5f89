//! Checksummed records, of which all files consist.
//!
//! A record is a checksum, a length and that many bytes. The checksum is the CRC-32 of the other
//! two. Because it includes the length, a run of zeros is not a valid record.

use crate::codec::Codec;

const NUMBER_BYTES: usize = size_of::<u64>();
const HEADER_BYTES: usize = 2 * NUMBER_BYTES;
const CRC_POLYNOMIAL: u32 = 0xedb8_8320;

static CRC_TABLE: [u32; 256] = crc_table();

pub fn encode(value: &impl Codec) -> Vec<u8> {
    let mut record = vec![0; HEADER_BYTES];
    value.encode(&mut record);

    let length = (record.len() - HEADER_BYTES) as u64;
    record[NUMBER_BYTES..HEADER_BYTES].copy_from_slice(&length.to_be_bytes());

    let checksum = crc(&record[NUMBER_BYTES..]);
    record[..NUMBER_BYTES].copy_from_slice(&checksum.to_be_bytes());

    record
}

/// Consumes one record, or returns `None` if it is missing, torn or damaged.
pub fn read<T: Codec>(input: &mut &[u8]) -> Option<T> {
    let checksum = u64::decode(input)?;
    let after_checksum = *input;

    let length = u64::decode(input)? as usize;
    let mut payload = input.split_off(..length)?;

    if crc(&after_checksum[..NUMBER_BYTES + length]) != checksum {
        return None;
    }

    T::decode(&mut payload)
}

fn crc(bytes: &[u8]) -> u64 {
    let mut crc = u32::MAX;

    for &byte in bytes {
        crc = CRC_TABLE[(crc as u8 ^ byte) as usize] ^ (crc >> 8);
    }

    u64::from(!crc)
}

const fn crc_table() -> [u32; 256] {
    let mut table = [0; 256];
    let mut byte = 0;

    while byte < table.len() {
        let mut crc = byte as u32;
        let mut bit = 0;

        while bit < 8 {
            crc = (crc >> 1) ^ ((crc & 1) * CRC_POLYNOMIAL);
            bit += 1;
        }

        table[byte] = crc;
        byte += 1;
    }

    table
}
