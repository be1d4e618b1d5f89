//! The result of a regression test.

use std::collections::BTreeMap;

use serde::Serialize;

/// The field names are part of the JSON output.
#[derive(Serialize)]
pub(crate) struct Regression {
    pub(crate) name: String,
    pub(crate) file: String,
    pub(crate) status: RegressionStatus,
    pub(crate) finding: Option<String>,
    /// Why it did not pass.
    pub(crate) message: String,
    /// Such as `an earlier splitbrain`, unless this program saved it.
    pub(crate) saved_by: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum RegressionStatus {
    Failed,
    Stale,
    Inconclusive,
    /// It failed with a finding that is listed under `[accepted]`.
    Accepted,
    Passed,
}

impl Regression {
    /// Why it makes the whole test inconclusive, if it does.
    pub(super) fn doubt(&self) -> Option<String> {
        let Self { name, file, message, .. } = self;
        let problem = match (self.status, &self.saved_by) {
            (RegressionStatus::Stale, None) => {
                format!("stale: {message}. If that is intended, delete {file}")
            }
            (RegressionStatus::Stale, Some(program)) => format!(
                "stale: {message}. It was saved by {program}, which may have named calls \
                 differently. Keep a new run, or delete {file}"
            ),
            (RegressionStatus::Inconclusive, _) => format!("inconclusive: {message}"),
            _ => return None,
        };
        Some(format!("the regression test {name} is {problem}"))
    }
}

/// Such as `1 failed (double-charge), 2 passed; 1 saved by an earlier splitbrain`.
pub(super) fn overview(tests: &[Regression]) -> Option<String> {
    let labels = [
        (RegressionStatus::Failed, "failed"),
        (RegressionStatus::Stale, "stale"),
        (RegressionStatus::Inconclusive, "inconclusive"),
        (RegressionStatus::Accepted, "accepted"),
        (RegressionStatus::Passed, "passed"),
    ];
    let parts = labels.into_iter().filter_map(|(status, label)| {
        let names =
            Vec::from_iter(tests.iter().filter(|it| it.status == status).map(|it| &*it.name));
        match (names.len(), status) {
            (0, _) => None,
            (count, RegressionStatus::Passed) => Some(format!("{count} {label}")),
            (count, _) => Some(format!("{count} {label} ({})", names.join(", "))),
        }
    });
    let mut overview = parts.reduce(|all, it| all + ", " + &it)?;

    let mut counts = BTreeMap::<&str, usize>::new();
    for program in tests.iter().filter_map(|test| test.saved_by.as_deref()) {
        *counts.entry(program).or_default() += 1;
    }
    for (program, count) in counts {
        overview += &format!("; {count} saved by {program}");
    }
    Some(overview)
}
