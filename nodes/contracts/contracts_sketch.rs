//! Compact replica summaries for scenario diagrams.

use splitbrain_algorithms::contracts::Replica;
use splitbrain_core::workload::contracts::Contracts;

/// Formats the balances of the two escrows and the thief.
pub(crate) fn balances(replica: &Replica) -> String {
    let coins = |account| replica.state().accounts.coins(account).to_string();
    [Contracts::OLD_ESCROW, Contracts::ESCROW, Contracts::THIEF].map(coins).join(" ")
}
