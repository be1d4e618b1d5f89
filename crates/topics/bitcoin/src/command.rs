//! The `verify` command, which checks a pasted proof with the learner's functions.

use std::fmt::Write as _;
use std::io::{self, IsTerminal as _, Read as _};
use std::process::ExitCode;

use splitbrain_term::{write_err, write_out};

use crate::hash::Hash256;
use crate::mainnet;
use crate::pasted::{self, Claim, MAX_BYTES};
use crate::verifier::Verifier;

const USAGE: &str = "\
Paste one of these on standard input, then press Enter and Ctrl-D:
  - the hex from /tx/TXID/merkleblock-proof or from gettxoutproof
  - a hex header, a transaction ID and the JSON from /tx/TXID/merkle-proof
";
const CAVEAT: &str = "
One header does not prove that the block is in the chain with the most work,
or that its target is the required one. Anyone who does the work above can
forge it, so compare the block hash with a source that you trust. The proof
also does not show whom the transaction pays, or that it is valid or unspent.
The root and inner hashes of the tree pass too, so compute the ID from the
transaction itself.
";

/// Exits with 0 if the proof is valid, 1 if it is not, and 2 if it cannot be read.
pub(crate) fn main(verify: fn(&Claim, &mut String) -> Result<(), String>) -> ExitCode {
    let claim = match read_claim() {
        Ok(claim) => claim,
        Err(error) => {
            _ = write_err(&format!("error: {error}\n\n{USAGE}"));
            return ExitCode::from(2);
        }
    };
    let mut report = String::new();
    let (ending, status) = match verify(&claim, &mut report) {
        Ok(()) => (CAVEAT.into(), 0),
        Err(reason) => (format!("✗ {reason}\n"), 1),
    };
    ExitCode::from(write_out(&(report + &ending)).map_or(2, |()| status))
}

/// Appends each check that passes to the report, and returns the first that fails.
pub(crate) fn verify<V: Verifier>(claim: &Claim, report: &mut String) -> Result<(), String> {
    let header = V::decode(&claim.header).ok_or("Your `decode` rejects this 80-byte header.")?;
    let target = V::target(header.bits).ok_or("The header's bits are not a valid target.")?;
    let hash = Hash256::of(&claim.header);
    _ = writeln!(report, "previous  {}\nroot      {}", header.previous, header.merkle_root);
    _ = writeln!(report, "block     {hash}\ntarget    {target}\n");
    if target > mainnet::params().max_target {
        return Err("The target is easier than Bitcoin's main chain allows.".into());
    } else if hash.to_number() > target {
        return Err("The block hash is above its target.".into());
    }
    let exponent = target.work().bit_len() - 1;
    _ = writeln!(
        report,
        "✓ The block hash meets its target, which takes about 2^{exponent} hashes."
    );
    for (txid, proof) in &claim.transactions {
        if !V::is_included(*txid, proof, header.merkle_root) {
            return Err(format!("The proof does not connect this block to transaction\n  {txid}"));
        }
        _ = writeln!(report, "✓ The block's Merkle tree contains\n  {txid}");
    }
    Ok(())
}

fn read_claim() -> Result<Claim, String> {
    if io::stdin().is_terminal() {
        _ = write_err(USAGE);
    }
    let mut input = Vec::new();
    let read = io::stdin().take(MAX_BYTES as u64 + 1).read_to_end(&mut input);
    read.map_err(|error| format!("cannot read standard input: {error}"))?;
    pasted::parse(&input)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::merkle::Proof;
    use crate::oracle::Oracle;

    /// A real `gettxoutproof` result, from the `bitcoin` crate's documentation of `MerkleBlock`.
    const HEX: &str = "01000000ba8b9cda965dd8e536670f9ddec10e53aab14b20bacad27b9137190000000000\
        190760b278fe7b8565fda3b968b918d5fd997f993b23674c0af3b6fde300b38f33a5914ce6ed5b1b01e32f57\
        0200000002252bf9d75c4f481ebb6278d708257d1f12beb6dd30301d26c623f789b2ba6fc0e2d32adb5f8ca8\
        20731dff234a84e78ec30bce4ec69dbd562d0b2b8266bf4e5a0105";

    #[track_caller]
    fn check(input: impl AsRef<[u8]>, expected: Result<&str, &str>) {
        let mut report = String::new();
        let claim = pasted::parse(input.as_ref());
        match (claim.and_then(|claim| verify::<Oracle>(&claim, &mut report)), expected) {
            (Ok(()), Ok(words)) => assert!(report.contains(words), "{report}"),
            (Err(error), Err(words)) => assert!(error.contains(words), "{error}"),
            (result, _) => panic!("{result:?}\n{report}"),
        }
    }

    #[test]
    fn a_json_proof_is_accepted_in_any_order() {
        let (header, txids) = mainnet::block_100_000();
        let (header, txid) = (hex::encode(header.0), txids[2].to_string());
        let json = serde_json::json!({ "merkle": Proof::build(&txids, 2).0.siblings, "pos": 2 });
        check(format!("{header}{txid}{json}"), Ok(&txid));
        check(format!("{txid}\r\n{json:#}\r\n\"{header}\""), Ok(&txid));
        check(format!("{{\"id\":1,\"result\":{json}}} {header} {txid}"), Ok(&txid));
        check(format!("{header} {} {json}", txids[1]), Err("does not connect"));
        check(format!("{header} {json}"), Err("found 160 digits"));
        check(format!("{header} {txid} {{}}"), Err("missing field `merkle`"));
        check(format!("{header} {txid}"), Err("no Merkle proof"));
    }

    #[test]
    fn encoding_case_and_whitespace_make_no_difference() {
        for bom in ["", "\u{feff}"] {
            let text = format!("{bom} {}\r\n\t{}\n", &HEX[..77], HEX[77..].to_uppercase());
            check(&text, Ok("5a4ebf66822b"));
            for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
                let expected =
                    if bom.is_empty() { Err("save it as UTF-8") } else { Ok("5a4ebf66822b") };
                check(Vec::from_iter(text.encode_utf16().flat_map(bytes)), expected);
            }
        }
    }

    #[test]
    fn forged_and_damaged_proofs_are_rejected() {
        check(HEX.replace("01e32f57", "02e32f57"), Err("above its target"));
        check(HEX.replace("e6ed5b1b", "ffff7f20"), Err("easier than"));
        check(HEX.replace("252bf9", "252bf8"), Err("does not connect"));
        check(HEX.replace("5a0105", "5a0101"), Err("no transaction"));
        check(HEX.replace(&HEX[170..234], &HEX[234..298]), Err("repeats"));
        check(format!("{HEX}00"), Err("extra data"));
        check("\u{1b}[2J", Err("found '\\u{1b}'"));
        check(vec![b' '; MAX_BYTES + 1], Err("larger than 256 KiB"));
        (0..HEX.len()).for_each(|end| check(&HEX[..end], Err("")));
    }
}
