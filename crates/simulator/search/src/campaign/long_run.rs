//! Ends a passing search with one long fault-free run.
//!
//! If this run passes, it is left out of the report's metrics and digest. It would outweigh dozens
//! of ordinary runs, and `--runs N` would no longer reproduce the digest of a search with N runs.

use splitbrain_core::Validity;
use splitbrain_sim::{
    Detail, LONG_RUN_SEED, RUNAWAY, RecipeError, Subject, Variety, has_long_run, run,
};

use super::chunks::Chunk;
use super::{Draw, Plan};

/// Performs the run and adds any failure to `total`. If the run is inconclusive, returns why.
pub(super) fn finish(
    subject: &dyn Subject,
    plan: &Plan,
    draw: Draw<'_>,
    total: &mut Chunk,
) -> Result<Option<&'static str>, RecipeError> {
    let has_passed = total.failed.is_none() && total.undecided < total.worlds;
    if !has_passed || plan.variety != Variety::Mixed || !has_long_run(subject) {
        return Ok(None);
    }
    let run = run(subject, &draw(LONG_RUN_SEED), Detail::Verdict)?;
    Ok(match run.verdict.validity() {
        Validity::Valid => None,
        Validity::Unknown => Some("its history could not be checked"),
        // A correct node that gossips its whole state can exceed the limits in a run this long.
        Validity::Invalid if run.verdict.findings.iter().all(|it| it.id == RUNAWAY) => {
            Some("the nodes sent too much data")
        }
        Validity::Invalid => {
            total.add(LONG_RUN_SEED, run);
            None
        }
    })
}
