//! Prints and saves each race while the test is still running.
//!
//! A number that was printed stays valid. The unconfirmed trial is replaced by the run that
//! confirms it, and then by the final report. The race that leads the report is also saved as the
//! newest run.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Instant;

use splitbrain_report::Style;
use splitbrain_search::{Session, runs};
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::pair::Suspect;
use splitbrain_stack_run::check::race::Harm;
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::{listed, shown};

use super::progress::StatusLine;
use super::verdicts::{self, terminal_width};
use crate::pipeline::Progress;
use crate::report::{COLUMNS, Screen, Verdict, leftover, run_number};

pub(crate) struct EarlyReports<'a> {
    system: &'a System,
    session: &'a Session,
    status: &'a StatusLine<'a>,
    begin: Instant,
    saved: RefCell<Vec<SavedRace>>,
}

struct SavedRace {
    suspect: Suspect,
    directory: PathBuf,
    is_confirmed: bool,
}

impl<'a> EarlyReports<'a> {
    pub(crate) fn new(
        system: &'a System,
        session: &'a Session,
        status: &'a StatusLine<'a>,
    ) -> Self {
        Self { system, session, status, begin: Instant::now(), saved: RefCell::default() }
    }

    pub(crate) fn update(&self, progress: &Progress<'_>, setup_logs: &LogFiles) {
        match *progress {
            Progress::RaceSeen(run) => self.on_seen(run, setup_logs),
            Progress::RaceConfirmed(run) => self.on_confirmed(run, setup_logs),
            Progress::RaceDismissed(suspect) => self.on_dismissed(suspect),
            _ => {}
        }
    }

    /// The directory in which a verdict's race has already been saved.
    pub(crate) fn directory_of(&self, verdict: &Verdict<'_>) -> Option<PathBuf> {
        let suspect = verdict.result.as_ref()?.recipe.races.suspect()?;
        let saved = self.saved.borrow();
        Some(saved.iter().find(|race| race.suspect.is_same(suspect))?.directory.clone())
    }

    /// Tells the user about the races that Ctrl-C has left unconfirmed.
    pub(crate) fn reminder(&self) -> Option<String> {
        let saved = self.saved.borrow();
        let unconfirmed = saved.iter().filter(|race| !race.is_confirmed);
        let commands = unconfirmed.filter_map(|race| run_number(&race.directory));
        let commands = Vec::from_iter(commands.map(|run| format!("'splitbrain replay {run}'")));
        (!commands.is_empty())
            .then(|| format!("to confirm what was seen, run {}", listed(&commands)))
    }

    fn on_seen(&self, run: &RunResult, setup_logs: &LogFiles) {
        let mut verdict = self.verdict(run);
        verdict.is_unconfirmed = true;
        let directory = self.save(&verdict, setup_logs);
        let Some((_, failure)) = verdict.failure() else { return };
        // With `--json`, standard error holds the report, which the calling program may show.
        if self.session.json {
            return;
        }
        let text = if failure.harm() == Some(Harm::Leftover) {
            shown(&format!("? unconfirmed: {}", leftover(failure)), COLUMNS)
        } else {
            self.screen(&verdict, directory.as_deref()).text()
        };
        self.status.print(&text);
    }

    fn on_confirmed(&self, run: &RunResult, setup_logs: &LogFiles) {
        let verdict = self.verdict(run);
        let directory = self.save(&verdict, setup_logs);
        let Some((_, failure)) = verdict.failure() else { return };
        let screen = self.screen(&verdict, directory.as_deref());
        let run = screen.run.map(|number| format!(" in run {number}")).unwrap_or_default();
        let heading = format!("confirmed {}{run}: {}", failure.id(), failure.finding.sentence);
        let mut lines = vec![shown(&heading, COLUMNS)];
        if !self.session.json {
            lines.extend(screen.quote());
            lines.push(String::new());
        }
        self.status.print(&lines.join("\n"));
    }

    fn on_dismissed(&self, suspect: &Suspect) {
        let mut saved = self.saved.borrow_mut();
        for race in saved.extract_if(.., |race| race.suspect.is_same(suspect)) {
            runs::discard(&self.session.runs, &race.directory);
            let run = run_number(&race.directory).unwrap_or_default();
            self.status
                .print(&format!("dismissed run {run}: a fresh system does not have this race\n"));
        }
    }

    fn verdict(&self, run: &RunResult) -> Verdict<'a> {
        let mut verdict = Verdict::of_race(self.system, false, run.clone());
        verdict.time = self.begin.elapsed();
        verdict
    }

    fn screen<'v>(&self, verdict: &'v Verdict<'v>, directory: Option<&'v Path>) -> Screen<'v> {
        let style = if self.session.progress { self.session.style } else { Style::PLAIN };
        let columns = terminal_width().unwrap_or(COLUMNS);
        Screen { run: directory.and_then(run_number), style, columns, ..Screen::plain(verdict) }
    }

    fn save(&self, verdict: &Verdict<'_>, setup_logs: &LogFiles) -> Option<PathBuf> {
        let suspect = verdict.result.as_ref()?.recipe.races.suspect()?.clone();
        let directory =
            verdicts::save_in(self.directory_of(verdict), verdict, setup_logs, self.session)?;
        let mut saved = self.saved.borrow_mut();
        saved.retain(|race| !race.suspect.is_same(&suspect));
        let is_confirmed = !verdict.is_unconfirmed;
        saved.push(SavedRace { suspect, directory: directory.clone(), is_confirmed });
        Some(directory)
    }
}
