//! The verdict of a search as JSON.

use serde_json::{Value, json};
use splitbrain_report::needed_traits;

use crate::campaign::Report;

/// The verdict of a search as JSON, with stable names.
pub fn describe(report: &Report) -> Value {
    let failure = report.failure.as_ref().map(|failure| {
        let (recipe, run) = failure.smallest();
        json!({
            "seed": failure.seed,
            "finding": failure.finding,
            "findings": run.verdict.findings,
            "traits": needed_traits(&run.verdict),
            "shrunk": failure.shrunk.as_ref().map(|shrunk| json!({
                "minimal": shrunk.minimal,
                "runs": shrunk.runs,
                "operations": recipe.operations.len(),
                "faults": recipe.faults.len(),
                "nodes": recipe.config.nodes,
            })),
            "digest": format!("{:016x}", run.digest),
        })
    });
    json!({
        "verdict": report.validity(),
        "program": report.program,
        "workload": report.workload,
        "worlds": report.worlds,
        "worlds_wanted": report.wanted,
        "worlds_undecided": report.undecided.0,
        "missing_evidence": report.metrics.evidence_gap(report.worlds),
        "digest": format!("{:016x}", report.digest),
        "failure": failure,
        "metrics": report.metrics,
        "operations_unsent": report.metrics.unsent(),
        "elapsed_ms": u64::try_from(report.elapsed.as_millis()).unwrap_or(u64::MAX),
    })
}
