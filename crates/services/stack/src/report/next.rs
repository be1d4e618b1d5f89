//! The commands that a report suggests after a failure, in its text and in its JSON.

use serde::Serialize;
use splitbrain_stack_run::check::Failure;

use super::verdict::Verdict;

/// The field names are part of the JSON output.
#[derive(Serialize)]
pub(super) struct Step {
    pub(super) command: String,
    pub(super) purpose: String,
}

impl Step {
    pub(super) fn new(arguments: &str, purpose: &str) -> Self {
        Self { command: format!("splitbrain {arguments}"), purpose: purpose.into() }
    }
}

pub(super) fn listing(run: &str) -> Step {
    Step::new(&format!("replay {run}"), "list all calls and logs")
}

/// The commands that a screen has no room for, or only mentions.
pub(super) fn further_steps(verdict: &Verdict<'_>, failure: &Failure, run: &str) -> Vec<Step> {
    let mut steps = Vec::new();
    if failure.race.as_ref().is_some_and(|race| race.script.is_some()) {
        let arguments = format!("convert {run} --to python");
        steps.push(Step::new(&arguments, "print a script that shows it without splitbrain"));
    }

    steps.push(Step::new(&format!("convert {run} --to markdown"), "print a bug report"));
    if !verdict.is_real {
        steps.push(Step::new(&format!("replay {run} --accept REASON"), "allow this finding"));
    }
    steps
}

/// `run` is the number of the saved run.
pub(super) fn steps(verdict: &Verdict<'_>, failure: &Failure, run: Option<&str>) -> Vec<Step> {
    let mut steps = Vec::new();
    if let Some(run) = run {
        // A race's report has no room for another line.
        let purpose = match failure.race {
            _ if verdict.is_real => "list all calls and logs".into(),
            _ if verdict.is_unconfirmed => "confirm it, or test a fix".into(),
            Some(_) => format!("test a fix; 'view {run}' shows both sides"),
            None => "test a fix, or pause it with --at STEP".into(),
        };
        steps.push(Step::new(&format!("replay {run}"), &purpose));

        if failure.race.is_none() {
            steps.push(Step::new(&format!("view {run}"), "inspect the requests in a browser"));
        }
    }

    steps.push(match &failure.race {
        Some(race) => {
            Step::new(&format!("view {}", race.pattern.lesson), "read the lesson on this pattern")
        }
        None => Step::new(&format!("explain {}", failure.id()), "common causes and the usual fix"),
    });
    steps
}
