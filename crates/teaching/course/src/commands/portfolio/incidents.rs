//! The portfolio's post-mortems, each with the run that failed and the run that passes.
//!
//! Exact runs depend on the installed servers, so `verify` cannot compare them byte for byte. It
//! checks that the published files are unchanged, and that the original code fails the same check.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};
use pulldown_cmark::{Event, Tag};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;

use super::design_notes;
use super::highlight::Highlight;
use super::markdown::{closed, parser, text};
use crate::commands::grading::foreign::{self, Foreign};
use crate::commands::lab::shop_files::Code;
use crate::commands::lab::{Lab, paths, placeholders, postmortem};
use crate::commands::shop::{Dashboard, Runner};
use crate::folder::Folder;

pub(super) const HEADING: &str = "Post-mortems";
const RUNS: [&str; 2] = ["failing", "passing"];

/// What a report claims about a post-mortem.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Postmortem {
    /// The check that the original code fails.
    finding: String,
    /// The hash of the text and of both runs.
    files: String,
    /// Its section of the portfolio.
    #[serde(skip)]
    pub(super) markdown: String,
}

impl Postmortem {
    /// Records the incident before and after the fix, if the learner has written about it.
    pub(super) fn record(
        lab: &Lab,
        folder: &'static Folder,
        stop: &AtomicBool,
    ) -> Result<Option<Self>> {
        if !folder.kind.hides_cause {
            return Ok(None);
        }
        let Some(note) = write_up(&lab.root, &postmortem::file(folder))? else { return Ok(None) };
        let run = |code| Runner::build(lab, folder, code, None, stop)?.incident();
        let name = folder.name;
        let runs = [run(Code::Original)?, run(Code::Current)?];
        let alert = runs[0].alerts.first().with_context(|| {
            format!("{name} did not recur with the original code; run 'splitbrain report' again")
        })?;
        ensure!(
            runs[1].alerts.is_empty(),
            "{name} recurred with your fix; run 'splitbrain replay {name}' to investigate"
        );
        for (run, name) in runs.iter().zip(RUNS) {
            run.save(&lab.root.join(directory(folder, name)))?;
        }
        let markdown = format!(
            "### {}\n\nThis simulated incident from the course began with the report below. I \
             investigated it and [fixed the {} service]({}).\n\n> {}\n\n{note}\n\n{}\n",
            folder.settings.title,
            paths::language(&lab.root, folder).name(),
            paths::main(&lab.root, folder).display(),
            text(&alert.message),
            comparison(folder, &runs)
        );
        Ok(Some(Self { finding: alert.check.clone(), files: hash(&lab.root, folder)?, markdown }))
    }

    pub(super) fn ensure_unchanged(&self, root: &Path, folder: &Folder) -> Result<()> {
        ensure!(
            folder.kind.hides_cause && hash(root, folder)? == self.files,
            "its post-mortem or runs were changed after the report was made"
        );
        Ok(())
    }

    /// Repeats the failing run. Grading repeats the passing one.
    pub(super) fn reproduce(
        &self,
        foreign: &Foreign,
        folder: &'static Folder,
        stop: &AtomicBool,
    ) -> Result<()> {
        let run =
            Runner::build(&foreign.lab, folder, Code::Original, Some(foreign), stop)?.incident()?;
        ensure!(
            run.alerts.iter().any(|it| it.check == self.finding),
            "the failing run in its post-mortem could not be reproduced"
        );
        Ok(())
    }
}

/// Opens a portfolio with an incident that has a post-mortem.
pub(super) fn highlight(root: &Path, folder: &Folder) -> Highlight {
    let [failing, _] = RUNS.map(|run| directory(folder, run));
    Highlight {
        title: format!("A post-mortem: {}", folder.settings.title),
        claim: format!("I found the cause of the simulated incident “{}”.", folder.settings.title),
        details: format!(
            "I fixed the {} service, and wrote a post-mortem.",
            paths::language(root, folder).name()
        ),
        picture: format!("{}/charts.svg", failing.display()),
        description: "Alerts, errors and latency during the incident".into(),
        quote: None,
        section: HEADING.into(),
    }
}

/// A post-mortem as the portfolio shows it, or `None` if it has nothing but placeholders.
pub(super) fn write_up(root: &Path, file: &Path) -> Result<Option<String>> {
    let note = design_notes::whole(root, &file.to_string_lossy())?.unwrap_or_default();
    let note = placeholders::remove(&note, postmortem::TEMPLATE);
    let caveat = postmortem::missing(&note)
        .map(|it| format!("*This post-mortem is a draft. Still to write: {}.*\n\n", text(&it)));
    Ok(placeholders::has_content(&note)
        .then(|| caveat.unwrap_or_default() + &with_minor_headings(&closed(&note), "####")))
}

fn note(root: &Path, folder: &Folder) -> Result<String> {
    Ok(design_notes::whole(root, &postmortem::file(folder).to_string_lossy())?.unwrap_or_default())
}

fn directory(folder: &Folder, run: &str) -> PathBuf {
    Path::new("portfolio").join(folder.name).join(run)
}

fn hash(root: &Path, folder: &Folder) -> Result<String> {
    foreign::file(root, &postmortem::file(folder))?;
    let mut texts = vec![note(root, folder)?];
    for file in
        RUNS.iter().flat_map(|run| Dashboard::FILES.map(|it| directory(folder, run).join(it)))
    {
        texts.push(foreign::text(root, &file)?.replace("\r\n", "\n"));
    }
    Ok(format!("{:016x}", Fingerprint::of(&texts).0))
}

fn comparison(folder: &Folder, runs: &[Dashboard; 2]) -> String {
    let paths = RUNS.map(|it| directory(folder, it).display().to_string());
    let links = |path: &String| {
        ["alerts", "logs", "traces"].map(|it| format!("[{it}]({path}/{it}.txt)")).join(", ")
    };
    let mut table = String::from("| The incident | The same scenario with my fix |\n|---|---|\n");
    for [before, after] in [
        runs.each_ref().map(Dashboard::totals),
        paths.each_ref().map(|path| format!("![Alerts, errors and latency]({path}/charts.svg)")),
        paths.each_ref().map(links),
    ] {
        _ = writeln!(table, "| {before} | {after} |");
    }
    table
}

/// Gives a note's headings this level, such as `####`, and drops those that have no text.
pub(super) fn with_minor_headings(note: &str, level: &str) -> String {
    let headings = parser(note).into_offset_iter();
    let headings = headings.filter(|it| matches!(it.0, Event::Start(Tag::Heading { .. })));
    let headings = Vec::from_iter(headings.map(|it| it.1));
    let start = |index: usize| headings.get(index).map_or(note.len(), |it| it.start);
    let mut result = note[..start(0)].to_owned();
    for (index, heading) in headings.iter().enumerate() {
        let title = note[heading.clone()].lines().next().unwrap_or("").trim_matches(['#', ' ']);
        let body = note[heading.end..start(index + 1)].trim_matches('\n');
        if !body.trim().is_empty() {
            _ = write!(result, "{level} {title}\n\n{body}\n\n");
        }
    }
    result.trim_end().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_left_out_and_make_a_postmortem_a_draft() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let file = Path::new(postmortem::FILE);
        let publish = |cause: &str, fix: &str| {
            paths::write(&root.join(file), format!("## Cause\n{cause}\n## Fix\n{fix}")).unwrap();
            (write_up(&root, file).unwrap(), postmortem::advice(&root, file).is_some())
        };
        assert_eq!(publish("I will write this part later.", "TBD"), (None, true));
        let cause = "#### Cause\n\nA lock queue.";
        let draft = format!("*This post-mortem is a draft. Still to write: Fix.*\n\n{cause}");
        assert_eq!(publish("A lock queue.", "TBD"), (Some(draft), true));
        let finished = format!("{cause}\n\n#### Fix\n\nA timeout.");
        assert_eq!(publish("A lock queue.", "A timeout."), (Some(finished), false));
    }

    #[test]
    fn headings_are_demoted_and_empty_sections_are_dropped() {
        let note = "## Impact\n\n\n## Cause\n\n```\n# a comment\n```\n\nFix\n---\nRetry.";
        let expected = "#### Cause\n\n```\n# a comment\n```\n\n#### Fix\n\nRetry.";
        assert_eq!(with_minor_headings(note, "####"), expected);
    }
}
