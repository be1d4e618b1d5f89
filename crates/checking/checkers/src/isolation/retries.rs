//! Retries: a client sends a transaction again after it has failed, with the same values.
//!
//! PROBLEM     If two transactions write the same value to a key, a read does not show whose write
//!             it has seen.
//! IDEA        A failed transaction must have no effect. So in a correct history, the value comes
//!             from the other one, and the failed write can be left out.
//! CAVEATS     If the failed transaction did have an effect, the finding blames its retry, for
//!             example with `duplicate-elements` in place of `G1a`.

use splitbrain_core::{End, OperationId};

use super::ByKey;
use crate::transaction::Transactions;

/// Leaves out the writes of failed transactions that another transaction has repeated. If all of
/// these transactions have failed, the last one stays. `parts` returns the value and the
/// transaction of a write; the writes of each key must be sorted by them.
pub(crate) fn without_failed_attempts<T: Copy>(
    history: &Transactions,
    writes: ByKey<T>,
    parts: fn(&T) -> (u32, u32),
) -> ByKey<T> {
    let is_same_value = |one: &T, other: &T| parts(one).0 == parts(other).0;
    let has_twins = |key| writes.of(key).windows(2).any(|two| is_same_value(&two[0], &two[1]));
    if !(0..writes.keys()).any(has_twins) {
        return writes;
    }
    let has_failed = |write: &T| history.outcome(OperationId(parts(write).1)) == End::Failed;
    let mut kept = Vec::new();
    for key in 0..writes.keys() {
        for same in writes.of(key).chunk_by(is_same_value) {
            let last = same.last().filter(|_| same.iter().all(has_failed)).map(parts);
            let stays = |write: &&T| !has_failed(write) || Some(parts(write)) == last;
            kept.extend(same.iter().filter(stays).map(|write| (key, *write)));
        }
    }
    ByKey::new(history.key_count(), writes.all()[0], &kept)
}
