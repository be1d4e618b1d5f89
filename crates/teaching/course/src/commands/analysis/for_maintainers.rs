//! Turns a confirmed finding into the files that a library's maintainers need. Nothing is sent.

use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use splitbrain_runner::read_text;

use super::draft::Draft;
use super::experiments::{Experiments, Finding, SYSTEM};
use super::reproduction::{self, Failure, Reproduction, SCRIPT};
use super::sources::{BUG_REPORT, FOR_MAINTAINERS};
use crate::commands::lab::paths;

const DRAFT: &str = "issue.md";
/// Where a new draft goes if the learner has edited the previous one.
const NEW_DRAFT: &str = "issue.new.md";
/// The last draft as it was generated.
const UNEDITED_DRAFT: &str = ".splitbrain/issue.md";

/// Writes a reproduction, runs it, and writes a draft report that says how that went.
pub(super) fn write(experiments: &Experiments<'_>, finding: &Finding) -> Result<()> {
    let Experiments { directory, settings, print, .. } = experiments;
    let bug_report = &read_text(&directory.join(BUG_REPORT))?;

    let reproduction = &reproduce(experiments, finding, bug_report)?;
    print(&match reproduction {
        Reproduction::Confirmed(_) => {
            format!("✓ {FOR_MAINTAINERS}/{SCRIPT} reproduces it without splitbrain.\n")
        }
        Reproduction::Inconclusive(output) => format!(
            "? {FOR_MAINTAINERS}/{SCRIPT} shows a failure, but could not confirm its cause:\n{}\n",
            textwrap::indent(output, "    ")
        ),
        Reproduction::Unconfirmed(output) => format!(
            "? {FOR_MAINTAINERS}/{SCRIPT} did not reproduce it without splitbrain:\n{}\n",
            textwrap::indent(output, "    ")
        ),
        Reproduction::NotRun => format!(
            "? These faults take minutes on real servers. To try them without splitbrain, run:\n    python3 {FOR_MAINTAINERS}/{SCRIPT}\n"
        ),
        Reproduction::Unsupported(reason) => {
            // A longer reason ends with a setting to copy.
            let end = if reason.contains('\n') { "" } else { "." };
            format!(
                "? There is no script to reproduce it without splitbrain, because {reason}{end}\n"
            )
        }
    })?;

    let draft = Draft { settings, bug_report, needs_faults: finding.needs_faults, reproduction };
    let name = save_draft(directory, &draft.markdown())?;
    print(&format!(
        "✓ Drafted {FOR_MAINTAINERS}/{name}. Go through its checklist before you send it.\n"
    ))
}

fn reproduce(
    experiments: &Experiments<'_>,
    finding: &Finding,
    bug_report: &str,
) -> Result<Reproduction> {
    let Experiments { directory, settings, stop, print, .. } = experiments;
    let failure = Failure {
        finding: &finding.id,
        check: finding.check.as_deref(),
        recipe: &recipe(bug_report).context("the bug report has no recipe")?,
        has_workaround: settings.fixed.is_none(),
    };

    let script = reproduction::script(&read_text(&directory.join(SYSTEM))?, &failure)
        .and_then(|text| reproduction::ensure_no_outside_servers(directory, stop).map(|()| text));
    let script = match script {
        Ok(script) => script,
        Err(reason) => {
            ensure!(!stop.load(Ordering::Relaxed), "interrupted");

            // A script for an earlier finding would now be misleading.
            _ = fs::remove_file(directory.join(FOR_MAINTAINERS).join(SCRIPT));
            return Ok(Reproduction::Unsupported(reason.to_string()));
        }
    };

    reproduction::write(directory, &script)?;
    if !reproduction::is_quick(failure.recipe) {
        return Ok(Reproduction::NotRun);
    }

    // Outside the simulator, the programs could change the learner's files.
    print("  Reproducing it on real servers (up to 5 minutes)...\n")?;
    let copy = experiments.copy()?;
    reproduction::write(&copy, &script)?;
    reproduction::run(directory, &copy, stop)
}

fn recipe(bug_report: &str) -> Option<Value> {
    let (_, block) = bug_report.rsplit_once("```json splitbrain-recipe")?;
    serde_json::from_str(block.lines().nth(1)?).ok()
}

/// Saves a draft without losing the learner's edits, and returns the name of its file.
fn save_draft(directory: &Path, text: &str) -> Result<&'static str> {
    let (drafts, unedited) = (directory.join(FOR_MAINTAINERS), directory.join(UNEDITED_DRAFT));
    let current = fs::read(drafts.join(DRAFT)).ok();

    if current.is_some() && current != fs::read(&unedited).ok() {
        // The learner may have worked on that one too.
        let new_draft = drafts.join(NEW_DRAFT);
        if fs::read_to_string(&new_draft).is_ok_and(|old| old != text) {
            let mut names =
                (1..u32::MAX).map(|number| drafts.join(format!("issue.old-{number}.md")));
            let unused = names.find(|name| !name.exists());
            fs::rename(&new_draft, unused.expect("there are more names than files"))?;
        }

        paths::write(&new_draft, text)?;
        return Ok(NEW_DRAFT);
    }

    paths::write(&drafts.join(DRAFT), text)?;
    paths::write(&unedited, text)?;
    Ok(DRAFT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_draft_only_replaces_an_unedited_one() {
        let directory = tempfile::tempdir().unwrap();
        let draft = directory.path().join(FOR_MAINTAINERS).join(DRAFT);

        save_draft(directory.path(), "first").unwrap();
        save_draft(directory.path(), "second").unwrap();
        assert_eq!(fs::read_to_string(&draft).unwrap(), "second");

        fs::write(&draft, "mine").unwrap();
        assert_eq!(save_draft(directory.path(), "third").unwrap(), NEW_DRAFT);
        assert_eq!(fs::read_to_string(&draft).unwrap(), "mine");
    }
}
