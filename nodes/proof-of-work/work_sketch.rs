//! Compact miner summaries for scenario diagrams.

use splitbrain_algorithms::proof_of_work::ProofOfWork;

/// Lists the miner of each block in the chain. `3×8` means eight consecutive blocks mined by n3.
pub(crate) fn miners(node: &ProofOfWork) -> String {
    let miners: Vec<u16> = node.miners().map(|miner| miner.0 + 1).collect();
    let runs = miners.chunk_by(|one, other| one == other).map(|run| match run.len() {
        1..=3 => run[0].to_string().repeat(run.len()),
        length => format!("{}×{length} ", run[0]),
    });
    runs.collect::<String>().trim_end().into()
}
