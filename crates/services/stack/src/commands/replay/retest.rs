//! Runs a saved recipe against the current code, and prints the result.

use std::io::IsTerminal;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::Result;
use splitbrain_search::Session;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::check::{CHECK, LOST};
use splitbrain_stack_run::output::{write_err, write_out};
use splitbrain_stack_run::run::{Halt, Mode, RunResult, SetupResult};
use splitbrain_stack_run::runner::Runner;
use splitbrain_term::text::span;

use crate::commands::test::halted;
use crate::commands::verdicts::{print, terminal_width};
use crate::evidence::experiments::Lab;
use crate::replay::saved_run::SavedRun;
use crate::replay::{identity, repeat_saved, test_fix};
use crate::report::{self, Summary, Verdict};

pub(super) struct Replay<'a> {
    pub(super) saved: &'a SavedRun,
    pub(super) rows: usize,
    pub(super) session: Session,
    pub(super) stop: &'a AtomicBool,
    pub(super) begin: Instant,
}

impl Replay<'_> {
    /// Runs the setup and then `work`, which returns the exit status.
    pub(super) fn with_runner(
        &self,
        system: &System,
        work: impl FnOnce(&Runner<'_>, &SetupResult) -> Result<u8, Halt>,
    ) -> Result<u8> {
        let mut runner = Runner::new(system, false, self.stop)?;
        let status = runner.set_up().and_then(|setup| work(&runner, &setup));
        status.or_else(|halt| Ok(halted(halt, system, &self.session)?.validity().exit_status()))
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
        let is_watched = !self.session.json && std::io::stdout().is_terminal();
        if let Some(quick) = is_watched.then(|| self.fails_as_before(runner, is_obsolete)).flatten()
        {
            is_shown = self.show(Summary::of_replay(system, quick)).is_ok();
            _ = write_err(
                "  Confirming that the check does not pass later. Press Ctrl-C to stop.\n",
            );
        }
        let execute = &|it: &Recipe, experiment| {
            runner.run(it, Mode { experiment, ..Mode::default() }, &is_obsolete)
        };
        let lab = Lab { system, is_real: false, execute };
        let exact = repeat_saved(lab, &self.saved.recipe)?;
        is_shown &= exact.failure.is_some();
        if exact.failure.is_none() && self.saved.tests_fix() {
            let time = span(self.begin.elapsed());
            _ = write_err(&format!(
                "The saved run has no findings ({time}). Trying similar runs.\n"
            ));
        }
        let identity = identity::compare(system, &self.saved.recipe, &exact);
        let mut verdict = test_fix(system, lab, setup, self.saved, exact)?;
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
