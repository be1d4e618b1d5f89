//! Tests the learner's code: the trigger recurs in drills, and then `sim` searches for failures.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Result, ensure};
use splitbrain_core::Validity;

use super::audit::{Grade, Problem};
use super::cause::{Cause, embedded};
use super::checklist::{Checklist, NumberedDrill};
use super::code::Code;
use super::directory::Shift;
use super::outage::Outage;
use super::progress_line::Progress;
use super::workspace::{Trial, Workspace};
use crate::commands::shop::{Failure, Search, SearchResult};
use crate::shop::Language;

const EVIDENCE: &str = "evidence/drill";
const PROBLEMS_SHOWN: usize = 3;

/// The grade's details start with the checklist. `only` selects a single drill.
pub(super) fn grade(
    shift: &Shift,
    workspace: &Workspace<'_>,
    code: &Code,
    only: Option<usize>,
) -> Result<Grade> {
    _ = std::fs::remove_dir_all(shift.directory.join(EVIDENCE));
    let mut checklist = Checklist::new(&workspace.scenario);
    let count = checklist.drills.len();
    let is_listed = only.is_none_or(|number| (1..=count).contains(&number));
    ensure!(is_listed, "this shift has drills 1 to {count}");
    if only.is_none() && *code == workspace.scenario.starter()? {
        let unchanged = Grade::new(false, "you have not changed the code yet".into());
        return Ok(Grade { details: checklist.render(), ..unchanged });
    }
    if let Some(error) = workspace.build_error(code)? {
        workspace.check_interrupt()?;
        let reason = match workspace.scenario.language {
            Language::Rust => "your code doesn't compile",
            Language::JavaScript => "your code has a syntax error",
        };
        return Ok(Grade { details: error + "\n", ..Grade::new(false, reason.into()) });
    }

    let mut grade = match (run_drills(shift, workspace, code, only, &mut checklist)?, only) {
        (Some(failure), _) => failure,
        (None, Some(number)) => Grade::new(true, format!("your code passed drill {number}")),
        (None, None) => {
            let grade = search(workspace, code)?;
            checklist.search = grade.validity;
            grade
        }
    };
    let separator = if grade.details.is_empty() { "" } else { "\n" };
    grade.details.insert_str(0, &(checklist.render() + separator));
    Ok(grade)
}

/// Returns the first failure. The later drills still run, to complete the checklist.
fn run_drills(
    shift: &Shift,
    workspace: &Workspace<'_>,
    code: &Code,
    only: Option<usize>,
    checklist: &mut Checklist<'_>,
) -> Result<Option<Grade>> {
    let mut first_failure = None;
    for drill in &checklist.drills {
        if only.is_some_and(|number| number != drill.number) {
            continue;
        }
        let name = format!("drill {} of {}", drill.number, checklist.drills.len());
        let evidence = first_failure.is_none().then(|| shift.directory.join(EVIDENCE));
        let result = run_drill(workspace, code, drill, &name, evidence.as_deref());
        workspace.check_interrupt()?;
        let problems = match result {
            Ok(problems) => problems,
            Err(why) => {
                let unfinished = Grade::inconclusive(&format!("{name} gave no result"));
                let unfinished = Grade { details: format!("{why:#}\n"), ..unfinished };
                return Ok(first_failure.or(Some(unfinished)));
            }
        };
        if first_failure.is_none() && !problems.is_empty() {
            let failure = Grade::new(false, format!("your code failed {name}"));
            first_failure = Some(Grade { details: explain(shift, drill, &problems), ..failure });
        }
        checklist.results.insert(drill.number, problems);
    }
    Ok(first_failure)
}

/// Unless the code passes, this saves the drill's logs and traces in `evidence`.
fn run_drill(
    workspace: &Workspace<'_>,
    code: &Code,
    drill: &NumberedDrill<'_>,
    name: &str,
    evidence: Option<&Path>,
) -> Result<Vec<Problem>> {
    let progress = &Progress::new(&format!("Testing your code in {name}"));
    let trial = Trial::Drill { cause: drill.cause.number, number: drill.own_number };
    let outage = Outage::launch(workspace, trial, &drill.drill.faults, code.clone(), progress)?;
    let (audit, monitor) = outage.finish(progress)?;
    let totals = audit.totals();
    let has_passed = audit.problems.is_empty() && totals.is_ok();
    if let Some(directory) = evidence.filter(|_| !has_passed) {
        monitor.dashboard().save(directory)?;
    }
    if audit.problems.is_empty() {
        totals.map_err(anyhow::Error::msg)?;
    }
    Ok(audit.problems)
}

fn explain(shift: &Shift, drill: &NumberedDrill<'_>, problems: &[Problem]) -> String {
    let mut text = format!("Drill {}: {}\n", drill.number, drill.drill.description);
    let mut seen = BTreeSet::new();
    let distinct = problems.iter().filter(|problem| seen.insert(&problem.text));
    for problem in distinct.take(PROBLEMS_SHOWN) {
        _ = writeln!(text, "  {}", problem.text);
    }
    _ = writeln!(text, "Logs and traces: {}/", shift.home().join(EVIDENCE).display());
    _ = writeln!(text, "To repeat only this: {} --drill {}", shift.command("check"), drill.number);
    text
}

fn search(workspace: &Workspace<'_>, code: &Code) -> Result<Grade> {
    let mut details = String::new();
    for cause in &workspace.scenario.causes {
        let grade = search_for(cause, workspace, code)?;
        if grade.validity != Validity::Valid {
            return Ok(grade);
        }
        details += &grade.details;
    }
    let passed = Grade::new(true, "passed the drills, and the checks in a sampled search".into());
    Ok(Grade { details, ..passed })
}

fn search_for(cause: &Cause, workspace: &Workspace<'_>, code: &Code) -> Result<Grade> {
    let progress = Progress::new("Searching for other ways to fail");
    let parts =
        [embedded("search.toml")?, embedded(&format!("causes/{}/search.toml", cause.name))?];
    let system = workspace.prepare(&parts.join("\n"), Trial::Search, code)?;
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
            ..Grade::new(true, String::new())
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
