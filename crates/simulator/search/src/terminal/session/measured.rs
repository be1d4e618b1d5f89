//! The part of a session that shows and keeps runs with a deployment.

use std::io;
use std::path::{Path, PathBuf};

use splitbrain_report::{Page, Step, evidence, transcript, write};
use splitbrain_sim::Subject;
use splitbrain_term::text::clock;
use splitbrain_term::write_out;

use super::Session;
use crate::campaign::Report;
use crate::runs::{self, Keep};
use crate::session_error::SessionError;

/// The maximum number of lines for limits below an ordinary verdict.
const LIMITS_MAX: usize = 8;

impl Session {
    /// The verdict as one screen of text. It has a chart if the clusters are under load or miss a
    /// limit, unless a story explains their failure.
    pub fn screen(&self, report: &Report, folder: Option<&Path>) -> String {
        if !report.is_charted() {
            let has_limits = report.shown.is_some() && report.failure.is_none();
            let limits = report.limits(if has_limits { LIMITS_MAX } else { 0 });
            // The harder searchs have no deployments.
            let harder = if report.shown.is_some() { "" } else { &self.harder };
            let session = Self { harder: harder.into(), ..self.clone() };
            return session.render(report, folder, Page::STANDARD) + &write(limits, self.style);
        }
        let step = |command: String, what: &str| Step { command, what: what.into() };
        let picture = folder.map(|folder| runs::short(folder).join(runs::CHART_PICTURE));
        let picture = picture.map(|file| step(file.display().to_string(), "this chart in full"));
        let further = match &report.failure {
            Some(failure) => self.steps(&failure.finding.id, None).pop(),
            None if self.harder.is_empty() => None,
            None => Some(step(self.harder.replace("{}", "--sweep"), "find the capacity")),
        };
        write(report.lines(&Vec::from_iter(picture.into_iter().chain(further))), self.style)
    }

    /// Keeps the run that has failed, or that the chart shows. Returns its folder.
    pub(super) fn keep(
        &self,
        report: &Report,
        subject: &dyn Subject,
    ) -> io::Result<Option<PathBuf>> {
        let passed = match &report.failure {
            None if report.is_charted() => report.traced(subject).map_err(io::Error::other)?,
            _ => None,
        };
        let folder = match (&report.failure, passed.as_ref().zip(report.shown.as_ref())) {
            (Some(failure), _) => self.keep_failure(report, failure)?,
            (None, None) => return Ok(None),
            (None, Some((run, shown))) => {
                let recipe = &shown.recipe;
                let keep = Keep {
                    recipe: Some(&recipe.to_json()),
                    recipe_found: None,
                    verdict: &format!("{:#}\n", report.describe()),
                    history: run.history.as_deref(),
                    evidence: run.trace.as_ref().map(|it| evidence(it, &run.verdict, recipe)),
                };
                runs::keep(&self.runs, &report.program, &keep)?
            }
        };
        // A shrunk run is not the run of the chart.
        let is_shrunk = report.failure.as_ref().is_some_and(|failure| failure.shrunk.is_some());
        if let Some(chart) = report.chart().filter(|_| !is_shrunk) {
            runs::write_chart(&folder, &chart)?;
        }
        Ok(Some(folder))
    }

    /// Prints at most so many of the first events, and the verdict with its chart.
    pub(super) fn retell_charted(
        &self,
        report: &Report,
        subject: &dyn Subject,
        events: usize,
        kept: Option<&Path>,
    ) -> Result<(), SessionError> {
        if let Some((run, shown)) = report.traced(subject)?.zip(report.shown.as_ref())
            && let Some(trace) = &run.trace
        {
            let evidence = evidence(trace, &run.verdict, &shown.recipe);
            write_out(&transcript(&evidence, events, self.style))?;
            let last = trace.events.last().filter(|_| run.history.is_none());
            let cut = last.map(|it| {
                format!("{:>9}  this run is long, so its trace stops at {}\n", "…", clock(it.at))
            });
            write_out(&(cut.unwrap_or_default() + "\n"))?;
        }
        let kept = kept.filter(|folder| folder.join(runs::CHART_PICTURE).exists());
        Ok(write_out(&self.screen(report, kept))?)
    }
}
