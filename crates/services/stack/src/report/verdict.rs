//! The result of a test, from which all reports are made.

use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;
use serde_json::Value;
use splitbrain_core::Validity;
use splitbrain_stack_model::config::{Accepted, System};
use splitbrain_stack_run::check::race::DAILY_JOB;
use splitbrain_stack_run::check::requests::Request;
use splitbrain_stack_run::check::{Failure, cause, lost_connections, series};
use splitbrain_stack_run::run::RunResult;

use super::deploy::DeployTotals;
use super::regressions::Regression;
use super::reused::Reused;
use crate::evidence::findings::{Findings, title};
use crate::evidence::obligations::{Obligations, Subject};
use crate::search::Coverage;
use crate::suggest::Suggestion;

pub struct Verdict<'a> {
    pub(crate) system: &'a System,
    pub(crate) is_real: bool,
    pub(crate) runs: u64,
    pub(crate) time: Duration,
    /// The run to show and save. After a failure, it is the smallest one that fails.
    pub(crate) result: Option<RunResult>,
    /// Its size before shrinking.
    pub(crate) original_size: Option<Size>,
    /// Whether that run has differed when it was repeated.
    pub(crate) differs: bool,
    pub(crate) obligations: Obligations,
    /// Whether the search ran to its end.
    pub(crate) is_complete: bool,
    /// The further findings of the failing run, before it was shrunk.
    pub(crate) also_failed: Vec<Failure>,
    /// The clients' requests in the fault-free run.
    pub(crate) requests: Vec<Request>,
    pub(crate) rows: Vec<(&'static str, String)>,
    /// How many of them follow the first row.
    pub(super) listed_requests: usize,
    /// Whether to shorten the printed verdict to one screen.
    pub(crate) is_brief: bool,
    pub(crate) reused: Reused,
    /// Like `rows`, but also shown after a failure. The labels are part of the JSON.
    pub(crate) warnings: Vec<(&'static str, String)>,
    /// The costs of the fault-free run.
    pub(crate) costs: Value,
    pub(crate) not_tested: Vec<String>,
    pub(crate) coverage: Coverage,
    pub(super) has_race_trials: bool,
    /// Whether it only shows a race that does not fail the test.
    pub(super) is_warning: bool,
    /// Whether it shows a race that no fresh run has confirmed yet.
    pub(crate) is_unconfirmed: bool,
    pub(crate) suggestions: Vec<Suggestion>,
    pub(crate) deploy: DeployTotals,
    pub(crate) findings: Findings<'a>,
    /// With `--keep-going`, a verdict for each finding after the first.
    pub(crate) others: Option<Vec<Self>>,
    /// The remaining races, each with the directory of its saved run.
    pub(crate) races: Vec<(Self, Option<PathBuf>)>,
    pub(super) regressions: Vec<Regression>,
    /// In a replay, why the saved run no longer tests what it once did.
    pub(crate) stale: Option<String>,
}

/// The smallest run that shows a finding.
pub(crate) struct Example {
    pub(crate) result: RunResult,
    pub(crate) original_size: Size,
    pub(crate) differs: bool,
    pub(crate) others: Vec<Failure>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Size {
    pub(crate) faults: u64,
    pub(crate) requests: u64,
}

impl Size {
    pub(crate) fn of(system: &System, result: &RunResult) -> Self {
        let requests = series::requests(system, &result.record).count() as u64;
        Self { faults: result.fired.len() as u64, requests }
    }
}

/// How a warning's label is shown. The JSON keeps the original labels for compatibility.
pub(crate) fn display_label(label: &str) -> &str {
    match label {
        "remark" => "warning",
        "not judged" => "not checked",
        label => label,
    }
}

impl<'a> Verdict<'a> {
    /// The label of the warnings about Ctrl-C.
    pub(crate) const INTERRUPTED: &'static str = "interrupted";

    pub(super) fn new(system: &'a System, is_real: bool) -> Self {
        Self {
            system,
            is_real,
            runs: 0,
            time: Duration::ZERO,
            result: None,
            original_size: None,
            differs: false,
            obligations: Obligations::default(),
            is_complete: false,
            also_failed: Vec::new(),
            requests: Vec::new(),
            rows: Vec::new(),
            listed_requests: 0,
            is_brief: false,
            reused: Reused::default(),
            warnings: Vec::new(),
            costs: Value::Null,
            not_tested: Vec::new(),
            coverage: Coverage::default(),
            findings: Findings::default(),
            has_race_trials: false,
            is_warning: false,
            is_unconfirmed: false,
            others: None,
            races: Vec::new(),
            regressions: Vec::new(),
            stale: None,
            suggestions: Vec::new(),
            deploy: DeployTotals::default(),
        }
    }

    /// The verdict after an error, if the Compose file is not fully simulated.
    pub(crate) fn of_differences(system: &'a System, error: &str) -> Self {
        let mut verdict = Self::new(system, false);
        verdict.obligations.doubt(Subject::Test, error.into());
        verdict.obligations.require_same_meaning(&system.differences);
        verdict
    }

    pub(crate) fn set_findings(
        &mut self,
        findings: Findings<'a>,
        examples: Vec<Example>,
        kept_going: bool,
    ) {
        let show = |verdict: &mut Self, example: Example| {
            (verdict.original_size, verdict.differs) =
                (Some(example.original_size), example.differs);
            verdict.also_failed = example.others;
            verdict.attach(example.result);
        };
        let mut examples = examples.into_iter();
        if let Some(first) = examples.next() {
            show(self, first);
        }
        let others = examples.map(|example| {
            let mut verdict = Self { runs: self.runs, ..Self::new(self.system, self.is_real) };
            show(&mut verdict, example);
            verdict
        });
        self.others = kept_going.then(|| others.collect());
        for Accepted { name, kind, at, reason, .. } in &self.system.accepted {
            if findings.groups.iter().any(|it| it.accepted.is_some_and(|it| it.name == *name)) {
                self.warnings.push(("accepted", format!("{name} ({}): {reason}", kind.id)));
                let gap = |it| format!("further faults like those already accepted at {it}");
                let is_request =
                    |at: &String| findings.groups.iter().any(|it| it.request.as_ref() == Some(at));
                self.not_tested.extend(at.iter().filter(|it| !is_request(it)).map(gap));
            } else if self.validity() == Validity::Valid
                && self.reused.is_empty()
                && (self.has_race_trials || !kind.id.starts_with("RACE-") && kind.id != DAILY_JOB)
            {
                let text = format!("{name} did not occur; remove it if the bug is fixed");
                self.warnings.push(("accepted", text));
            }
        }
        if kept_going || self.original_size.is_none() {
            let muted = findings.muted.iter().map(title);
            self.not_tested.extend(muted.map(|it| format!("other causes of {it}")));
        }
        self.findings = findings;
    }

    pub(crate) fn set_regressions(&mut self, tests: Vec<Regression>) {
        for test in &tests {
            if let Some(why) = test.doubt() {
                self.obligations.require(Subject::Regression(test.name.clone()), why);
            }
        }
        self.regressions = tests;
    }

    pub(crate) fn set_races(&mut self, races: Vec<RunResult>) {
        for result in races {
            let race = Self::of_race(self.system, self.is_real, result);
            self.races.push((Self { runs: self.runs, ..race }, None));
        }
    }

    pub(crate) fn of_race(system: &'a System, is_real: bool, result: RunResult) -> Self {
        let mut verdict = Self::new(system, is_real);
        verdict.is_warning = result.failure.iter().any(|it| !it.fails_test(system));
        verdict.attach(result);
        verdict
    }

    /// This verdict's failure, followed by the others that the test found.
    pub(crate) fn failures(&self) -> impl Iterator<Item = &Failure> {
        [self]
            .into_iter()
            .chain(self.others.iter().flatten())
            .filter_map(|it| Some(it.failure()?.1))
            .chain(&self.also_failed)
    }

    /// Sets the run to show, explains its failure, and redacts its secrets.
    pub(crate) fn attach(&mut self, mut result: RunResult) {
        result.record.hide_secrets();
        result.record.hides_steps |= self.is_real;
        if let Some(failure) = &mut result.failure {
            let record = &result.record;
            if let Some(race) = &mut failure.race {
                let texts =
                    race.differences.iter_mut().flat_map(|it| [&mut it.actual, &mut it.serial]);
                texts.for_each(|it| record.secrets.hide(it));
                failure.notes.extend(
                    failure.calls.iter().filter_map(|it| cause::of_error(self.system, record, *it)),
                );
            } else {
                failure.notes.splice(0..0, cause::of_failure(self.system, record, failure));
                let notes = lost_connections::notes(self.system, record, &result.recipe, failure);
                failure.notes.splice(0..0, notes);
            }
            failure.notes.extend(self.system.differences.note());
            failure.finding.sentence.extend(failure.count.as_ref().map(|it| format!(" ({it})")));
            for text in failure.notes.iter_mut().chain([&mut failure.finding.sentence]) {
                result.record.secrets.hide(text);
            }
            self.obligations.violate(failure.check);
        }
        self.result = Some(result);
    }

    pub(crate) fn failure(&self) -> Option<(&RunResult, &Failure)> {
        let result = self.result.as_ref()?;
        Some((result, result.failure.as_ref()?))
    }

    pub(crate) fn validity(&self) -> Validity {
        self.obligations.validity()
    }
}
