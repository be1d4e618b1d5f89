//! Tests the learner's code: the trigger recurs in drills, and then `sim` searches for failures.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;

use super::audit::Grade;
use super::cause::{Drill, embedded};
use super::code::Code;
use super::directory::Shift;
use super::outage::Outage;
use super::progress::Progress;
use super::workspace::Workspace;
use crate::commands::shop::{Failure, Search, SearchResult};

const EVIDENCE: &str = "evidence/drill";
const PROBLEMS_SHOWN: usize = 3;

pub(super) fn grade(shift: &Shift, workspace: &Workspace<'_>, code: &Code) -> Result<Grade> {
    _ = std::fs::remove_dir_all(shift.directory.join(EVIDENCE));
    if *code == Code::starter() {
        return Ok(Grade::new(false, "you have not changed the code yet".into()));
    }
    if let Some(error) = workspace.syntax_error(code)? {
        workspace.check_interrupt()?;
        let details = error + "\n";
        return Ok(Grade { details, ..Grade::new(false, "your code has a syntax error".into()) });
    }
    for (number, drill) in (1..).zip(&workspace.cause.drills) {
        let failure = run_drill(shift, workspace, code, number, drill).unwrap_or_else(|why| {
            let details = format!("{why:#}\n");
            Some(Grade { details, ..Grade::inconclusive("the shop did not run with your code") })
        });
        workspace.check_interrupt()?;
        if let Some(failure) = failure {
            return Ok(failure);
        }
    }
    search(workspace, code)
}

/// Returns `None` if the code passes.
fn run_drill(
    shift: &Shift,
    workspace: &Workspace<'_>,
    code: &Code,
    number: usize,
    drill: &Drill,
) -> Result<Option<Grade>> {
    let name = format!("drill {number} of {}", workspace.cause.drills.len());
    let progress = &Progress::new(&format!("Testing your code in {name}"));
    let outage = Outage::launch(workspace, number, &drill.faults, code.clone(), progress)?;
    let (audit, monitor) = outage.finish(progress)?;
    let mut grade = match audit.totals() {
        _ if !audit.problems.is_empty() => Grade::new(false, format!("your code failed {name}")),
        Err(why) => Grade::inconclusive(&format!("in {name}, {why}")),
        Ok(_) => return Ok(None),
    };
    monitor.dashboard().save(&shift.directory.join(EVIDENCE))?;
    _ = writeln!(grade.details, "The drill: {}", drill.description);
    let mut seen = BTreeSet::new();
    for problem in audit.problems.iter().filter(|it| seen.insert(*it)).take(PROBLEMS_SHOWN) {
        _ = writeln!(grade.details, "  {problem}");
    }
    _ = writeln!(grade.details, "Logs and traces: {}/", shift.home().join(EVIDENCE).display());
    Ok(Some(grade))
}

fn search(workspace: &Workspace<'_>, code: &Code) -> Result<Grade> {
    let (cause, progress) = (&workspace.cause, Progress::new("Searching for other ways to fail"));
    let parts =
        [embedded("search.toml")?, embedded(&format!("causes/{}/search.toml", cause.name))?];
    let system = workspace.prepare(&parts.join("\n"), 0, code)?;
    let on_stage = &|index: u64| {
        progress.show(&format!("stage {} of {}", index + 1, cause.search.len()));
    };
    let search = Search { root: workspace.root, system: &system, stop: workspace.stop };
    let result = search.run(&cause.search, on_stage)?;
    workspace.check_interrupt()?;
    if let Some(why) = workspace.tampering() {
        return Ok(Grade::inconclusive(&why));
    }
    Ok(match result {
        SearchResult::Passed(notes) => Grade {
            details: notes.into_iter().map(|note| note + "\n").collect(),
            ..Grade::new(true, "passed the drills, and the checks in a sampled search".into())
        },
        SearchResult::Failed(failure) => Grade {
            details: describe(&failure),
            ..Grade::new(false, "passed the drills, but the search found a failure".into())
        },
        SearchResult::Inconclusive(why) => Grade {
            details: why + "\n",
            ..Grade::inconclusive("the search could not test your code")
        },
    })
}

fn describe(Failure { message, timeline, run, .. }: &Failure) -> String {
    let mut text = format!("{message}\n{}\n", timeline.join("\n"));
    if let Some(run) = run.as_ref().and_then(|it| Path::new(it).file_name()) {
        _ = writeln!(text, "Every request in that run: splitbrain view {}", run.display());
    }
    text
}
