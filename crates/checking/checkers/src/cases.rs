//! Collects findings of one kind: reports the first few and counts the others.

use std::fmt::Write as _;

use splitbrain_core::{Finding, OperationId, Verdict};

/// The maximum number of findings of one kind in a verdict.
const FINDINGS_MAX: usize = 5;

/// Collects the cases of one kind of finding, worst first.
#[derive(Clone, Debug)]
pub struct Cases {
    id: &'static str,
    findings: Vec<Finding>,
    more: usize,
}

impl Cases {
    /// No cases yet, for the finding with this ID.
    pub const fn new(id: &'static str) -> Self {
        Self { id, findings: Vec::new(), more: 0 }
    }

    /// Adds a case. `sentence` is called only if the case is reported.
    pub fn add(
        &mut self,
        sentence: impl FnOnce() -> String,
        operations: impl IntoIterator<Item = usize>,
    ) {
        if self.findings.len() < FINDINGS_MAX {
            let finding = Finding::new(self.id, sentence());
            self.findings.push(finding.operations(operations.into_iter().map(operation_id)));
        } else {
            self.more += 1;
        }
    }

    /// Adds the findings to the verdict. The last one says how many more there are.
    pub fn into_verdict(mut self, verdict: &mut Verdict) {
        if let (Some(last), 1..) = (self.findings.last_mut(), self.more) {
            let _ = write!(last.sentence, "; and {} more like it", self.more);
        }
        verdict.findings.append(&mut self.findings);
    }
}

/// The id of the operation at `index` of its history.
pub fn operation_id(index: usize) -> OperationId {
    OperationId(u32::try_from(index).unwrap_or(u32::MAX))
}
