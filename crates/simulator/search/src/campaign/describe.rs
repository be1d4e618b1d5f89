//! The verdict of a search as JSON.

use serde_json::{Value, json};
use splitbrain_report::needed_traits;

use crate::campaign::Report;

impl Report {
    /// The verdict as JSON, with stable names.
    pub fn describe(&self) -> Value {
        let failure = self.failure.as_ref().map(|failure| {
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
        let mut value = json!({
            "verdict": self.validity(),
            "program": self.program,
            "workload": self.workload,
            "worlds": self.worlds,
            "worlds_wanted": self.wanted,
            "worlds_undecided": self.undecided.0,
            "missing_evidence": self.metrics.evidence_gap(self.worlds),
            "digest": format!("{:016x}", self.digest),
            "failure": failure,
            "metrics": self.metrics,
            "operations_unsent": self.metrics.unsent(),
            "elapsed_ms": u64::try_from(self.elapsed.as_millis()).unwrap_or(u64::MAX),
            "account": self.account,
        });

        self.describe_deployments(&mut value);
        value
    }
}
