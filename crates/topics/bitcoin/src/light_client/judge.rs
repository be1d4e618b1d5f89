//! Compares each confirmation count with the honest chain while the request was open.

use std::ops::RangeInclusive;

use splitbrain_checkers::Judge;
use splitbrain_core::{Finding, History, Operation, OperationId, Verdict};
use splitbrain_term::text::plural;

use super::world::{EPOCH_MS, LAST_EPOCH, WORLD};
use super::{LightClient, Request, Response};
use crate::hash::Hash256;

/// Allows for responses that were in flight when the chain changed.
const SLACK_MS: u64 = 100;

impl Judge for LightClient {
    /// Finds `SPV-FORGED` and `SPV-MISSED`.
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        for (index, operation) in (0..).zip(&history.operations) {
            verdict.findings.extend(check(operation).map(|it| it.operations([OperationId(index)])));
        }
        if history.operations.iter().all(|operation| operation.completed.is_none()) {
            verdict.undecided.push("no request completed".into());
        }
        verdict
    }
}

fn check(operation: &Operation<LightClient>) -> Option<Finding> {
    let Request::Confirmations { txid } = operation.request;
    let first = epoch(operation.invoked.at.as_millis().saturating_sub(SLACK_MS));
    let last = epoch(operation.completed?.at.as_millis() + SLACK_MS);
    let Some(&Response::ConfirmationsOk { count }) = operation.response() else {
        let sentence = format!("the wallet did not report a count for {txid:?} in time");
        return Some(Finding::new("SPV-MISSED", sentence));
    };
    let (id, actual) = match allowed_counts(txid, first..=last).into_inner() {
        (_, most) if count > most => ("SPV-FORGED", most),
        (least, _) if count < least => ("SPV-MISSED", least),
        _ => return None,
    };
    let truth = match actual {
        0 if (0..first).any(|epoch| WORLD.honest(epoch).height_of(txid).is_some()) => {
            "its block was replaced by a fork with more work".into()
        }
        0 => "it is not in the valid chain with the most work".into(),
        _ => format!("it has {actual} in the valid chain with the most work"),
    };
    let reported = plural(count as u64, "confirmation");
    Some(Finding::new(id, format!("the wallet reported {reported} for {txid:?}, but {truth}")))
}

fn allowed_counts(txid: Hash256, epochs: RangeInclusive<usize>) -> RangeInclusive<usize> {
    let locate = |epoch| {
        let ledger = WORLD.honest(epoch);
        let height = ledger.height_of(txid)?;
        Some((ledger.blocks[height].hash, ledger.blocks.len() - height))
    };
    let (mut blocks, counts): (Vec<_>, Vec<_>) =
        epochs.map(|epoch| locate(epoch).unwrap_or_default()).unzip();
    blocks.dedup();
    // If the transaction moved, a wallet may have the new headers but only the old proof.
    let least = counts.iter().min().filter(|_| blocks.len() == 1);
    *least.unwrap_or(&0)..=*counts.iter().max().unwrap_or(&0)
}

fn epoch(time_ms: u64) -> usize {
    usize::try_from(time_ms / EPOCH_MS).map_or(LAST_EPOCH, |epoch| epoch.min(LAST_EPOCH))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_is_exact_unless_the_chain_changes() {
        let txid = WORLD.honest(0).blocks[10].txids[0];
        assert_eq!(allowed_counts(txid, 0..=0), 4..=4);
        assert_eq!(allowed_counts(txid, 0..=1), 4..=6);
        // The deep fork moves it to height 11.
        assert_eq!(allowed_counts(txid, 4..=5), 0..=9);
        assert_eq!(allowed_counts(txid, 5..=5), 5..=5);
        assert_eq!(allowed_counts(Hash256::default(), 0..=7), 0..=0);
    }
}
