//! Adds to the result the run that has cost a medal, and keeps that run.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;
use splitbrain_core::{Finding, Trace, Validity, Verdict};
use splitbrain_explore::Counterexample;
use splitbrain_report::{Counts, Evidence, Story, evidence};

use super::missed::Missed;
use super::screen::{self, Failed};
use super::{GradeError, Grading, Tried};
use crate::campaign::Report;
use crate::grade::{Graded, Runs};
use crate::runs::{self, Keep};
use crate::terminal::session::{Session, counts_of};

/// The maximum number of decisive events in the story.
const STORY_LINES: usize = 5;

impl<'a> Grading<'a> {
    /// Tells of the cluster that has failed, or of the worst one for a limit that is missed.
    pub(super) fn tell_clusters(
        &self,
        Tried { clusters, report, readings }: &Tried<'a>,
        graded: &mut Graded,
    ) -> Result<(), GradeError> {
        let (subject, plan) = self.campaign(clusters);
        let missed = Missed::limit(report, readings);
        let missed = missed.map(|it| Missed::of((it, clusters), &subject, &plan, report));
        let Some(missed) = missed.transpose()?.flatten() else {
            self.tell_report(report, graded);
            return Ok(());
        };
        graded.finding = report.failure.as_ref().map(|failure| failure.finding.id.to_string());
        graded.seed = Some(missed.seed);
        graded.story = missed.story();
        graded.screen = screen::missed(self.grader, report, (&missed, readings), graded);
        if let Some(kept) = self.session().and_then(|session| missed.keep(&session, report)) {
            note_kept(kept, graded);
        }
        Ok(())
    }

    fn session(&self) -> Option<Session> {
        Some(Session { runs: self.node.runs?.into(), ..Session::silent(self.grader.style) })
    }

    fn tell_report(&self, report: &Report, graded: &mut Graded) {
        let Some(failure) = &report.failure else { return };
        let kept = self.session().map(|session| session.keep_failure(report, failure));
        let (recipe, run) = failure.smallest();
        let nothing = Trace::default();
        let trace = run.trace.as_ref().unwrap_or(&nothing);
        graded.seed = Some(failure.seed);
        let failed = Failed {
            verdict: &run.verdict,
            evidence: evidence(trace, &run.verdict, recipe),
            counts: counts_of(report),
            elapsed: report.elapsed,
        };
        self.tell(&failed, kept, graded);
    }

    pub(super) fn tell_explored(&self, asked: &Runs, found: &Counterexample, graded: &mut Graded) {
        let kept =
            self.node.runs.map(|runs| keep_explored(runs, &self.grader.exercise.name, found));
        let verdict = Verdict { findings: vec![found.finding.clone()], ..Verdict::default() };
        let (operations, faults) = (found.trace.operations.len() as u64, found.faults.len() as u64);
        let failed = Failed {
            verdict: &verdict,
            evidence: explored_evidence(found),
            counts: Counts {
                operations: (operations, operations),
                faults: (faults, faults),
                nodes: (u64::from(asked.nodes), u64::from(asked.nodes)),
                ..Counts::default()
            },
            elapsed: Duration::ZERO,
        };
        self.tell(&failed, kept, graded);
    }

    /// Describes a failure. `kept` is the folder of its run, or the reason why there is none.
    fn tell(&self, failed: &Failed<'_>, kept: Option<io::Result<PathBuf>>, graded: &mut Graded) {
        graded.finding = failed.verdict.findings.first().map(|finding| finding.id.to_string());
        let story = Story::tell(&failed.evidence, STORY_LINES);
        graded.story = story
            .lines
            .iter()
            .map(|line| match &line.source {
                Some(source) => format!("{}  ({source})", line.sentence),
                None => line.sentence.clone(),
            })
            .collect();
        graded.screen = screen::failed(self.grader, failed, graded);
        if let Some(kept) = kept {
            note_kept(kept, graded);
        }
    }
}

/// Adds the folder of a run to the result, or the reason why there is none.
fn note_kept(kept: io::Result<PathBuf>, graded: &mut Graded) {
    match kept {
        Ok(folder) => graded.run = Some(folder.display().to_string()),
        Err(why) => graded.screen += &runs::not_kept(&why),
    }
}

/// Keeps a run that the explorer has found.
fn keep_explored(runs: &Path, exercise: &str, found: &Counterexample) -> io::Result<PathBuf> {
    let verdict = json!({
        "verdict": Validity::Invalid,
        "program": exercise,
        "finding": found.finding,
        "steps": found.steps,
    });
    let keep = Keep {
        verdict: &format!("{verdict:#}\n"),
        history: found.history.as_deref(),
        evidence: Some(explored_evidence(found)),
        ..Keep::default()
    };
    runs::keep(runs, exercise, &keep)
}

fn explored_evidence(found: &Counterexample) -> Evidence<'_> {
    let findings: &[Finding] = std::slice::from_ref(&found.finding);
    Evidence {
        trace: &found.trace,
        operations: &found.trace.operations,
        findings,
        faults: &found.faults,
    }
}
