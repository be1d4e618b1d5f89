//! Parses a header and Merkle proof pasted from a block explorer.
//!
//! The input is either the hex from `gettxoutproof`, or a hex header, a transaction ID and the JSON
//! proof of Electrum and Esplora, in any order. Parsing does not verify the proof.

mod merkle_block;

use serde::Deserialize;
use serde_json::Value;

use crate::hash::Hash256;
use crate::header::RawHeader;
use crate::merkle::Proof;

/// The maximum input size. A proof for one transaction needs about a kilobyte.
pub const MAX_BYTES: usize = 256 * 1024;

const HEADER_DIGITS: usize = 160;
const TXID_DIGITS: usize = 64;

/// A claim that some transactions are in a block.
#[derive(PartialEq, Eq, Debug)]
pub struct Claim {
    /// The block's 80-byte header.
    pub header: RawHeader,
    /// At least one transaction ID, with its proof.
    pub transactions: Vec<(Hash256, Proof)>,
}

#[derive(Deserialize)]
struct JsonProof {
    merkle: Vec<Hash256>,
    pos: u32,
}

/// Parses UTF-8 or UTF-16 input. The hex may be quoted, wrapped and in either case.
///
/// # Errors
/// If the input is too large, incomplete or in another format.
pub fn parse(input: &[u8]) -> Result<Claim, String> {
    if input.len() > MAX_BYTES {
        return Err(format!("the input is larger than {} KiB", MAX_BYTES / 1024));
    }

    let text = splitbrain_text_file::decode_lossy(input);
    if text.contains('\0') {
        return Err("the input contains NUL bytes; save it as UTF-8".into());
    }

    // Web pages and concatenated files leave invisible characters between the parts.
    let text = text.replace(['\u{feff}', '\u{200b}'], "").replace('\u{a0}', " ");
    let Some(start) = text.find('{') else {
        let hex = hex_words(&text)?.concat();
        if [0, TXID_DIGITS, HEADER_DIGITS, HEADER_DIGITS + TXID_DIGITS].contains(&hex.len()) {
            return Err("the input contains no Merkle proof".into());
        }
        let bytes = hex::decode(&hex).map_err(|_| "the number of hex digits is odd")?;
        return merkle_block::parse(&bytes);
    };
    let (before, rest) = text.split_at(start);
    let (json, after) = rest.split_at(rest.rfind('}').map_or(rest.len(), |end| end + 1));
    let proof = json_proof(json).map_err(|error| format!("invalid JSON proof: {error}"))?;
    let (header, txid) = header_and_txid(&[hex_words(before)?, hex_words(after)?].concat())?;
    Ok(Claim { header, transactions: vec![(txid, proof)] })
}

fn hex_words(text: &str) -> Result<Vec<&str>, String> {
    let is_separator = |c: char| c.is_whitespace() || "\"',".contains(c);
    match text.chars().find(|c| !is_separator(*c) && !c.is_ascii_hexdigit()) {
        Some(other) => Err(format!("expected a hex digit, but found {other:?}")),
        None => Ok(text.split(is_separator).filter(|word| !word.is_empty()).collect()),
    }
}

fn json_proof(json: &str) -> serde_json::Result<Proof> {
    // A line break from a narrow terminal may fall inside a hash.
    let value: Value = serde_json::from_str(&json.replace(['\r', '\n'], ""))?;
    let JsonProof { merkle, pos } = JsonProof::deserialize(value.get("result").unwrap_or(&value))?;
    Ok(Proof { position: pos, siblings: merkle })
}

fn header_and_txid(words: &[&str]) -> Result<(RawHeader, Hash256), String> {
    let hex = words.concat();
    if hex.len() != HEADER_DIGITS + TXID_DIGITS {
        return Err(format!(
            "a JSON proof needs a header ({HEADER_DIGITS} hex digits) and a transaction ID \
             ({TXID_DIGITS}), but found {} digits",
            hex.len()
        ));
    }
    let (header, txid) = match words {
        [first, .., last] if first.len() == TXID_DIGITS && last.len() != TXID_DIGITS => {
            (&hex[TXID_DIGITS..], *first)
        }
        _ => hex.split_at(HEADER_DIGITS),
    };
    Ok((RawHeader(hex::decode(header).expect("the digits were checked")), txid.parse()?))
}
