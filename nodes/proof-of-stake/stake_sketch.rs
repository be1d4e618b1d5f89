//! A validator in a few characters, for scenarios.

use splitbrain_algorithms::proof_of_stake::ProofOfStake;

/// Its last final checkpoint, and the share of the stake against which it has evidence.
pub(crate) fn finality(validator: &ProofOfStake) -> String {
    let (guilty, total) = validator.evidence();
    format!("{}: {guilty}/{total}", validator.last_final())
}
