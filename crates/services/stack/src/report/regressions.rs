//! The result of a regression test.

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
        let problem = match self.status {
            RegressionStatus::Stale => {
                format!("stale: {message}. If that is intended, delete {file}")
            }
            RegressionStatus::Inconclusive => format!("inconclusive: {message}"),
            _ => return None,
        };
        Some(format!("the regression test {name} is {problem}"))
    }
}

/// Such as `1 failed (double-charge), 2 passed`.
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
    parts.reduce(|all, it| all + ", " + &it)
}
