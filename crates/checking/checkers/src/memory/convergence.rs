//! Eventual consistency, as far as a history can show it: in the end all clients read the same.
//!
//! PROBLEM     Replicas may differ for a while. For how long? "Eventually" can never be refuted,
//!             unless the clients wait until everything has settled and read once more.
//! IDEA        Look only at the reads of the last phase. They were sent after every fault was
//!             healed, after every acknowledged write of the key had ended, and after some time to
//!             settle. They must agree [terry1995 §1].
//! RULES       `EVENTUAL-DIVERGED`: two reads of a key in the last phase returned different values.
//!             A write of unknown outcome may arrive even in the last phase, at one replica sooner
//!             than at another. Reads that returned its value are left out.
//! CAVEATS     Reads that agree are not necessarily right: all replicas may have lost the same
//!             write.

use std::collections::BTreeMap;

use splitbrain_core::{End, Finding, Verdict};

use super::access::{Access, Names};
use crate::cases::operation_id;

/// The facts about one key.
#[derive(Default)]
struct Key {
    /// When the last acknowledged write ended.
    settled: u32,
    /// Values of writes with an unknown outcome. They may arrive at any time.
    open: Vec<u64>,
    /// The reads of the last phase, by their place in the history.
    reads: Vec<usize>,
}

/// Judges eventual consistency: `EVENTUAL-DIVERGED`.
pub(crate) fn eventual(accesses: &[Access], names: &dyn Names) -> Verdict {
    let mut keys: BTreeMap<u64, Key> = BTreeMap::new();
    for (at, access) in accesses.iter().enumerate() {
        let key = keys.entry(access.key).or_default();
        match (access.call.written(), access.end) {
            (Some(_), End::Ok) => {
                key.settled = key.settled.max(access.completed.unwrap_or(u32::MAX));
            }
            (Some(value), End::Unknown) => key.open.push(value),
            (None, End::Ok) if access.last => key.reads.push(at),
            _ => (),
        }
    }
    let mut verdict = Verdict::default();
    let mut compared = false;
    for (number, key) in &keys {
        let value = |at: &usize| accesses[*at].call.observed().flatten();
        let counts = |at: &usize| {
            let arrives = value(at).is_some_and(|value| key.open.contains(&value));
            let tells = accesses[*at].call.observed().is_some();
            let settled = accesses[*at].invoked > key.settled;
            tells && settled && !arrives
        };
        let mut reads = key.reads.iter().filter(|at| counts(at));
        let Some(first) = reads.next() else { continue };
        for other in reads {
            compared = true;
            if value(first) != value(other) && verdict.findings.is_empty() {
                let sentence = format!(
                    "after the system settled, replicas still differ on {}: {}, and {}",
                    names.key(*number),
                    accesses[*first].words(names),
                    accesses[*other].words(names)
                );
                let shown = [*first, *other].map(operation_id);
                verdict
                    .findings
                    .push(Finding::new("EVENTUAL-DIVERGED", sentence).operations(shown));
            }
        }
    }
    if !compared {
        verdict.undecided.push("no key was read twice after the system settled".into());
    }
    verdict
}
