//! Reads arbitrary chunks of a trace file. Reading must not panic, and a run that was read must be
//! the same after it was written and read again. The chunks have valid checksums, because a fuzzer
//! does not guess them.

#![no_main]

use libfuzzer_sys::fuzz_target;
use splitbrain_report::trace_file::{MAGIC, TraceFile, write};

const TAGS: [&[u8; 4]; 10] = [
    b"INFO", b"LANE", b"TEXT", b"LABL", b"MESG", b"OPER", b"EVNT", b"BODY", b"DONE", b"NEWS",
];

/// A file with the chunks that the bytes describe: each has a tag, a length and a payload.
fn file(mut bytes: &[u8]) -> Vec<u8> {
    let mut file = MAGIC.to_vec();
    while let [tag, length, rest @ ..] = bytes {
        let (payload, rest) = rest.split_at(rest.len().min(usize::from(*length)));
        let chunk = [&TAGS[usize::from(*tag) % TAGS.len()][..], payload].concat();
        file.extend_from_slice(&(payload.len() as u32).to_le_bytes());
        file.extend_from_slice(&crc(&chunk).to_le_bytes());
        file.extend_from_slice(&chunk);
        bytes = rest;
    }
    file
}

fn crc(bytes: &[u8]) -> u32 {
    let bit = |crc: u32, _| if crc & 1 == 0 { crc >> 1 } else { crc >> 1 ^ 0xedb8_8320 };
    !bytes.iter().fold(!0, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), bit))
}

fuzz_target!(|bytes: &[u8]| {
    let _ = TraceFile::read(bytes);
    let first = TraceFile::read(&file(bytes)).expect("it begins as a trace file does");
    let mut written = Vec::new();
    write(&first.about, &first.trace, &mut written).expect("a vector can be written");
    let second = TraceFile::read(&written).expect("it begins as a trace file does");
    assert_eq!((second.missing, second.trace), (None, first.trace));
});
