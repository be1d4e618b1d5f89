//! A miner in a few characters, for scenarios.

use splitbrain_algorithms::proof_of_work::ProofOfWork;

/// The miners of a chain's blocks; `3×8` stands for eight blocks of n3.
pub(crate) fn miners(node: &ProofOfWork) -> String {
    let miners: Vec<u16> = node.miners().map(|miner| miner.0 + 1).collect();
    let runs = miners.chunk_by(|one, other| one == other).map(|run| match run.len() {
        1..=3 => run[0].to_string().repeat(run.len()),
        length => format!("{}×{length} ", run[0]),
    });
    runs.collect::<String>().trim_end().into()
}
