//! The medals of a shift, each with its grade.

use splitbrain_core::Validity;

use super::audit::{Comparison, Grade};
use super::diagnosis;
use super::directory::{DIAGNOSED, MITIGATED, REPAIRED};
use super::journal::Journal;
use super::scenario::Scenario;
use crate::commands::{page_columns, wrap};

pub(super) struct Medal {
    pub(super) name: &'static str,
    pub(super) grade: Grade,
}

impl Medal {
    /// The medals that depend only on what the learner did before the shift ended.
    pub(super) fn live(
        scenario: &Scenario,
        journal: &Journal,
        comparison: &Comparison,
    ) -> Vec<Self> {
        let mut medals = Vec::new();
        if scenario.is_varied() {
            let grade = diagnosis::grade(scenario, journal.diagnosis(), &comparison.own);
            medals.push(Self { name: DIAGNOSED, grade });
        }
        let [mitigation, repair] = comparison.grades();
        medals.push(Self { name: MITIGATED, grade: mitigation });
        medals.push(Self { name: REPAIRED, grade: repair });
        medals
    }

    pub(super) fn render(&self) -> String {
        let mark = match self.grade.validity {
            Validity::Valid => '✓',
            Validity::Invalid => '✗',
            Validity::Unknown => '?',
        };
        let mut label = format!("{mark} {}", self.name);
        let lines = self.grade.reason.lines();
        lines.map(|line| wrap::row(&std::mem::take(&mut label), line, 15, page_columns())).collect()
    }
}
