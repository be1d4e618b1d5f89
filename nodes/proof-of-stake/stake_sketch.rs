//! Compact validator summaries for scenario diagrams.

use splitbrain_algorithms::proof_of_stake::ProofOfStake;

/// Formats a validator's last finalized checkpoint and the share of stake that it can prove has
/// misbehaved.
pub(crate) fn finality(validator: &ProofOfStake) -> String {
    let (guilty, total) = validator.evidence();
    format!("{}: {guilty}/{total}", validator.last_final())
}
