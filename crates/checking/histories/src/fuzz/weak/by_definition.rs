//! Weak isolation by its definition: try every set of open transactions that may have happened, and
//! build the commit order from its beginning.

use splitbrain_core::End;

use super::Txn;
use crate::weak_isolation::Level;

/// Whether the level holds, by its definition. The transactions that happened must have an order in
/// which each reader reads the newest write that it knows. Any of the transactions of unknown
/// outcome may have happened.
pub(in crate::fuzz) fn holds(txns: &[Txn], level: Level) -> bool {
    let set = |end: End| {
        (0..txns.len()).filter(|at| txns[*at].end == end).fold(0_u32, |set, at| set | 1 << at)
    };
    let open = set(End::Unknown);
    let mut subset = open;
    loop {
        if holds_if(txns, set(End::Ok) | subset, level) {
            return true;
        }
        if subset == 0 {
            return false;
        }
        subset = (subset - 1) & open;
    }
}

/// By reader, in the order of its reads: the key, and the transaction whose write the read shows,
/// if any.
type External = Vec<Vec<(u32, Option<usize>)>>;

fn holds_if(txns: &[Txn], happened: u32, level: Level) -> bool {
    let Some(reads) = external_reads(txns, happened) else { return false };
    let session = |at: usize| {
        let lost = txns[..at].iter().filter(|t| t.process == txns[at].process);
        (txns[at].process, lost.filter(|txn| txn.end == End::Unknown).count())
    };
    let mut direct = vec![0_u32; txns.len()];
    for at in (0..txns.len()).filter(|at| happened >> at & 1 == 1) {
        let earlier = (0..at).filter(|other| happened >> other & 1 == 1);
        direct[at] |= earlier.filter(|o| session(*o) == session(at)).fold(0, |set, o| set | 1 << o);
        direct[at] |= reads[at].iter().filter_map(|read| read.1).fold(0, |set, w| set | 1 << w);
    }
    let mut known = direct.clone();
    for _ in 0..txns.len() {
        for at in 0..txns.len() {
            let of = (0..txns.len()).filter(|other| known[at] >> other & 1 == 1);
            known[at] = of.fold(known[at], |set, other| set | known[other]);
        }
    }
    let mut before = known.clone();
    for (reader, of) in reads.iter().enumerate() {
        for (place, (key, writer)) in of.iter().enumerate() {
            let must_know = match level {
                Level::ReadCommitted => {
                    of[..place].iter().filter_map(|r| r.1).fold(0, |s, w| s | 1 << w)
                }
                Level::ReadAtomic => direct[reader],
                Level::Causal => known[reader],
            };
            let writes = |at: &usize| txns[*at].ops.iter().any(|op| op.writes && op.key == *key);
            let older =
                (0..txns.len()).filter(|at| must_know >> at & 1 == 1 && Some(*at) != *writer);
            for older in older.filter(writes) {
                match writer {
                    None => return false,
                    Some(writer) => before[*writer] |= 1 << older,
                }
            }
        }
    }
    // An order of all transactions exists if a transaction without predecessors can be removed
    // again and again.
    let mut left = happened;
    while left != 0 {
        let Some(next) = (0..txns.len()).find(|at| left >> at & 1 == 1 && before[*at] & left == 0)
        else {
            return false;
        };
        left &= !(1 << next);
    }
    true
}

/// The writer of the value that each external read shows; `None` if a read shows a forbidden value.
fn external_reads(txns: &[Txn], happened: u32) -> Option<External> {
    let mut all = vec![Vec::new(); txns.len()];
    for (at, txn) in txns.iter().enumerate().filter(|(_, txn)| txn.end == End::Ok) {
        for (place, op) in txn.ops.iter().enumerate().filter(|(_, op)| !op.writes) {
            let own = txn.ops[..place].iter().rev().find(|o| o.writes && o.key == op.key);
            if let Some(own) = own {
                if own.value != op.value {
                    return None;
                }
                continue;
            }
            let is_final = |other: usize| {
                let last = txns[other].ops.iter().rev().find(|o| o.writes && o.key == op.key);
                last.is_some_and(|last| last.value == op.value)
            };
            let mut writers = (0..txns.len())
                .filter(|other| *other != at && happened >> other & 1 == 1 && is_final(*other));
            match (op.value, writers.next()) {
                (0, _) => all[at].push((op.key, None)),
                (_, None) => return None,
                (_, writer) => all[at].push((op.key, writer)),
            }
        }
    }
    Some(all)
}
