//! Runs `splitbrain sim` on a fix that has passed its drills, to find failures that they miss.

use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};

use crate::commands::grading::foreign::printable;

/// Each run takes a few seconds, and the learner is waiting.
const SHRINK: &str = "--shrink=4";

pub(crate) struct Search<'a> {
    pub(crate) root: &'a Path,
    pub(crate) system: &'a Path,
    pub(crate) stop: &'a AtomicBool,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum SearchResult {
    /// No check failed. The notes name the races that are tolerated or suspected.
    Passed(Vec<String>),
    Failed(Failure),
    Inconclusive(String),
}

#[derive(Default, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    /// The name of the check that failed, or else the finding's ID.
    pub(crate) name: String,
    pub(crate) message: String,
    pub(crate) timeline: Vec<String>,
    /// The directory of the saved run.
    pub(crate) run: Option<String>,
}

impl Search<'_> {
    /// Each stage is a line of arguments for `sim`. `on_stage` gets its index when it starts.
    pub(crate) fn run(&self, stages: &[String], on_stage: &dyn Fn(u64)) -> Result<SearchResult> {
        let mut notes = Vec::new();
        for (index, arguments) in (0..).zip(stages) {
            on_stage(index);
            match self.run_stage(arguments)? {
                SearchResult::Passed(mut more) => {
                    more.retain(|note| !notes.contains(note));
                    notes.append(&mut more);
                }
                result => return Ok(result),
            }
        }
        Ok(SearchResult::Passed(notes))
    }

    fn run_stage(&self, arguments: &str) -> Result<SearchResult> {
        let mut sim = Command::new(std::env::current_exe()?);
        sim.current_dir(self.root).arg("sim").arg(self.system);
        sim.args(arguments.split(' ')).args([SHRINK, "--json"]);
        let json = Mutex::new(String::new());
        let out = &|line: &str| json.lock().map(|mut json| json.push_str(line)).is_ok();
        let lines = Lines { out, errors: &|_| () };
        let ended = process::run(&mut sim, self.stop, Patience::default(), lines)?;
        let report = serde_json::from_str(&json.into_inner()?).unwrap_or_default();
        Ok(interpret(ended.status.and_then(|it| it.code()), &report, &ended.errors))
    }
}

/// Reads the exit code, JSON report and standard error of `sim`.
fn interpret(status: Option<i32>, report: &Value, errors: &str) -> SearchResult {
    let text = |value: &Value| value.as_str().map(printable);
    let lines = |key: &str| report[key].as_array().into_iter().flatten().filter_map(text);
    match (status, report["findings"].as_array().map(Vec::as_slice)) {
        (Some(0), Some([])) => {
            let races = report["races"].as_array().into_iter().flatten();
            let races = races.filter_map(|race| text(&race["message"]));
            let races = races
                .map(|it| format!("Another race, which this medal doesn't ask you to fix: {it}"));
            // The learner can't follow the advice on settings that comes after the semicolon.
            let suspects = lines("not_tested").filter(|gap| gap.starts_with("a possible race"));
            let gaps = suspects
                .filter_map(|gap| Some(format!("The search saw {}", gap.split(';').next()?)));
            SearchResult::Passed(races.chain(gaps).collect())
        }
        (Some(1), Some([finding, ..])) => SearchResult::Failed(Failure {
            name: text(&report["check"]).or_else(|| text(&finding["id"])).unwrap_or_default(),
            message: text(&finding["sentence"]).unwrap_or_default(),
            timeline: lines("story").collect(),
            run: text(&report["run"]),
        }),
        _ => {
            let error = errors.split_once("error: ").map(|it| printable(it.1.trim_end()));
            SearchResult::Inconclusive(Vec::from_iter(lines("undecided").chain(error)).join("\n"))
        }
    }
}

#[cfg(test)]
mod tests {
    use SearchResult::{Failed, Inconclusive, Passed};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pass_mentions_races_but_not_what_a_sample_leaves_out() {
        let report = json!({
            "findings": [],
            "races": [{ "finding": "RACE-DATA", "message": "rows differ", "fails": false }],
            "not_tested": [
                "reset",
                "race trials: run them with 'splitbrain sim --only-races'",
                "some or all overlaps of 3 request pairs; raise max-requests",
                "a possible race in POST /orders; raise max-requests",
            ],
        });
        let notes = [
            "Another race, which this medal doesn't ask you to fix: rows differ",
            "The search saw a possible race in POST /orders",
        ];
        assert_eq!(interpret(Some(0), &report, ""), Passed(notes.map(String::from).into()));
    }

    #[test]
    fn only_a_search_that_reports_a_pass_earns_the_medal() {
        let clean = json!({ "findings": [] });
        let failed = json!({ "findings": [{ "id": "ONCE-LOST" }], "check": "kept" });
        for (status, report, expected) in [
            (Some(0), &clean, Passed(Vec::new())),
            (Some(1), &failed, Failed(Failure { name: "kept".into(), ..Failure::default() })),
            (Some(2), &clean, Inconclusive("why".into())),
            (None, &clean, Inconclusive("why".into())),
            (Some(0), &Value::Null, Inconclusive("why".into())),
        ] {
            assert_eq!(interpret(status, report, "error: why\n"), expected, "{status:?} {report}");
        }
    }
}
