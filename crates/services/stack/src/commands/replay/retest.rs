//! Runs a saved recipe against the current code, and prints the result.

use std::cell::Cell;
use std::io::IsTerminal;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::Result;
use splitbrain_search::Session;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::check::{CHECK, LOST};
use splitbrain_stack_run::output::{write_err, write_out};
use splitbrain_stack_run::run::{Halt, Mode, Monitor, RunResult, SetupResult, TrialNews};
use splitbrain_stack_run::runner::Runner;
use splitbrain_term::text::{plural, span};

use crate::commands::progress::Heartbeat;
use crate::commands::test::halted;
use crate::commands::verdicts::{print, terminal_width};
use crate::evidence::experiments::Lab;
use crate::replay::saved_run::SavedRun;
use crate::replay::{identity, repeat_saved, repeats_saved_run, test_fix};
use crate::report::{self, Summary, Verdict};

pub(super) struct Replay<'a> {
    pub(super) saved: &'a SavedRun,
    pub(super) rows: usize,
    pub(super) session: Session,
    pub(super) stop: &'a AtomicBool,
    pub(super) begin: Instant,
}

/// Shows how far the similar runs have got.
struct Follower<'a> {
    heartbeat: &'a Heartbeat,
    is_obsolete: &'a dyn Fn() -> bool,
    /// The runs and the race trials that have finished.
    counts: Cell<[u64; 2]>,
}

impl Follower<'_> {
    fn count(&self, more_runs: u64, more_trials: u64) {
        let [runs, trials] = self.counts.get();
        let (runs, trials) = (runs + more_runs, trials + more_trials);
        self.counts.set([runs, trials]);

        let trials =
            if trials > 0 { format!(", {}", plural(trials, "race trial")) } else { String::new() };
        if runs > 0 {
            self.heartbeat.set(&format!("trying similar runs: {}{trials}", plural(runs, "run")));
        }
    }
}

impl Monitor for Follower<'_> {
    fn is_cancelled(&self) -> bool {
        (self.is_obsolete)()
    }

    fn on_trials(&self, news: TrialNews) {
        self.count(0, matches!(news, TrialNews::TrialFinished).into());
    }
}

impl Replay<'_> {
    /// Runs the setup and then `work`, which returns the exit status.
    pub(super) fn with_runner(
        &self,
        system: &System,
        work: impl FnOnce(&Runner<'_>, &SetupResult) -> Result<u8, Halt>,
    ) -> Result<u8> {
        let mut runner = Runner::new(system, false, self.stop)?;
        let status = self.set_up(&mut runner).and_then(|setup| work(&runner, &setup));
        status.or_else(|halt| Ok(halted(halt, system, &self.session)?.validity().exit_status()))
    }

    pub(super) fn set_up(&self, runner: &mut Runner<'_>) -> Result<SetupResult, Halt> {
        let _heartbeat = Heartbeat::since(self.begin, "running the setup");
        runner.set_up()
    }

    /// If an edit has outdated a costly setup, says at once what happens on its old data.
    pub(super) fn preview(&self, system: &System) -> Result<()> {
        let _heartbeat = Heartbeat::since(self.begin, "running the saved failure");
        let mut runner = Runner::new(system, false, self.stop)?;
        if self.saved.has_passed() || !runner.set_up_as_before() {
            return Ok(());
        }

        let Ok(result) = runner.run(&self.saved.recipe, Mode::default(), &|| false) else {
            return Ok(());
        };
        let outcome = match &result.failure {
            Some(failure) => format!("fails with {}", failure.id()),
            None if repeats_saved_run(&result) => "has no findings".into(),
            None => return Ok(()),
        };

        let time = span(self.begin.elapsed());
        Ok(write_err(&format!(
            "The saved run {outcome} ({time}), on the data from before your edit.\n"
        ))?)
    }

    pub(super) fn retest(
        &self,
        runner: &Runner<'_>,
        setup: &SetupResult,
        is_obsolete: &dyn Fn() -> bool,
    ) -> Result<u8, Halt> {
        let (system, mut is_shown) = (runner.system, false);
        if self.saved.has_passed() {
            _ = write_err(
                "note: this run passed when it was saved. To test a fix, replay the number from the\n\
                 failure's report.\n",
            );
        }
        let heartbeat = Heartbeat::since(self.begin, "running the saved failure");
        let is_watched = !self.session.json && std::io::stdout().is_terminal();
        if let Some(quick) = is_watched.then(|| self.fails_as_before(runner, is_obsolete)).flatten()
        {
            is_shown = self.show(Summary::of_replay(system, quick)).is_ok();
            _ = write_err(
                "  Confirming that the check does not pass later. Press Ctrl-C to stop.\n",
            );
        }
        let monitor = Follower { heartbeat: &heartbeat, is_obsolete, counts: Cell::default() };
        let execute = &|it: &Recipe, experiment| {
            let result = runner.run(it, Mode { experiment, ..Mode::default() }, &monitor);
            monitor.count(1, 0);
            result
        };
        let lab = Lab { system, is_real: false, execute };
        let exact = repeat_saved(lab, &self.saved.recipe)?;
        is_shown &= exact.failure.is_some();
        if exact.failure.is_none() && self.saved.tests_fix() {
            let time = span(self.begin.elapsed());
            let outcome =
                if repeats_saved_run(&exact) { "has no findings" } else { "proves nothing" };
            _ = write_err(&format!("The saved run {outcome} ({time}). Trying similar runs.\n"));
        }
        let identity = identity::compare(system, &self.saved.recipe, &exact);
        let mut verdict = test_fix(system, lab, setup, self.saved, exact)?;
        drop(heartbeat);
        // Race trials have a result even if they are cancelled.
        if is_obsolete() {
            return Err(Halt::Cancelled);
        }
        if !is_shown {
            verdict.warnings.extend(identity);
            return self.show(verdict);
        }
        if let Some((label, sentence)) = identity {
            write_out(&format!("  {label:<10}  {sentence}\n")).map_err(Halt::because)?;
        }
        Ok(verdict.validity().exit_status())
    }

    /// A failing check is retried for minutes. This returns a run without those retries, provided
    /// that the check says the same as it did in the saved run.
    pub(super) fn fails_as_before(
        &self,
        runner: &Runner<'_>,
        is_obsolete: &dyn Fn() -> bool,
    ) -> Option<RunResult> {
        let SavedRun { recipe, verdict, .. } = self.saved;
        let finding =
            Some(&verdict["findings"][0]).filter(|it| it["id"] == CHECK || it["id"] == LOST)?;
        let check = runner
            .system
            .checks
            .position(|it| verdict["check"] == it.name && it.within.is_none())?;
        let mode = Mode { check: Some(check), is_quick: true, ..Mode::default() };
        let result =
            runner.run(recipe, mode, &is_obsolete).ok().filter(|it| it.failure.is_some())?;
        finding["sentence"].as_str()?.starts_with(&result.redacted_message()).then_some(result)
    }

    pub(super) fn show(&self, mut verdict: Verdict<'_>) -> Result<u8, Halt> {
        if let Some(result) =
            verdict.result.as_ref().filter(|_| !self.session.json && self.rows > 0)
        {
            let listing = report::listing(verdict.system, result, self.rows, terminal_width());
            write_out(&(listing + "\n")).map_err(Halt::because)?;
        }
        verdict.time = self.begin.elapsed();
        print(&verdict, None, &self.session).map_err(Halt::because)
    }
}
