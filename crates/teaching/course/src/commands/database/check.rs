//! `splitbrain check` in a database's repository: runs the tests of milestones, and records them.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, ensure};
use serde::Serialize;
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_search::Session;
use splitbrain_term::text::shown;
use splitbrain_term::{Interrupt, clear_status, show_status, write_err, write_out};

use super::failure::Failures;
use super::journal::Bug;
use super::progress::Pass;
use super::simulation::{Outcome, SHRINK_RUNS, Simulation};
use super::sources::Sources;
use super::{Database, Milestone, Progress, Standing, benchmark, build, init, milestones, screens};
use crate::commands::lab::trust::Code;
use crate::commands::page_columns;
use crate::milestones::Test;

const FAILED: u8 = 1;
const INCONCLUSIVE: u8 = 2;

/// Tests milestones, and says what happens meanwhile.
pub(crate) struct Checker<'a> {
    pub(crate) database: &'a Database,
    pub(crate) stop: &'a AtomicBool,
    pub(crate) is_json: bool,
    shows_status: bool,
}

/// The result of one milestone, as `--json` prints it.
#[derive(Serialize)]
struct Checked<'a> {
    milestone: &'a str,
    passed: bool,
    /// The test that did not pass, and what it found.
    test: Option<&'a str>,
    finding: Option<&'a str>,
    message: Option<&'a str>,
}

impl Database {
    /// Whether `check` should take these words as milestones, and not as history files.
    pub fn are_milestones(names: &[PathBuf]) -> bool {
        let is_file =
            |name: &PathBuf| name.is_file() || name.to_string_lossy().contains(['.', '/']);
        !names.iter().any(|name| is_file(name) || name.as_os_str() == "-")
    }

    /// Tests the named milestones, all that have been reached, or else the current one.
    pub fn check(&self, names: &[PathBuf], all: bool, is_json: bool) -> Result<u8> {
        if matches!(names, [name] if name.as_os_str() == benchmark::NAME) {
            return benchmark::run(self, is_json);
        }

        let named = names.iter().map(|name| Milestone::named(&name.to_string_lossy()));
        let mut chosen = named.collect::<Result<Vec<_>>>()?;

        if all {
            chosen = Progress::load(self)?.reached().iter().collect();
        } else if chosen.is_empty() {
            chosen = self.current_milestones()?;
        }

        let interrupt = Interrupt::on_signals()?;
        Checker::new(self, interrupt.flag(), is_json).run(&chosen)
    }

    /// The first milestone that is open. After the last, those that need a new test.
    pub(super) fn current_milestones(&self) -> Result<Vec<&'static Milestone>> {
        let progress = Progress::load(self)?;
        if let Some(next) = progress.next() {
            return Ok(vec![next]);
        }

        let version = Sources::read(self)?.version();
        let is_stale = |it: &&Milestone| progress.standing(it, &version) != Standing::Passes;
        Ok(milestones().iter().filter(is_stale).collect())
    }
}

impl<'a> Checker<'a> {
    pub(crate) fn new(database: &'a Database, stop: &'a AtomicBool, is_json: bool) -> Self {
        Self { database, stop, is_json, shows_status: Session::here(is_json).progress }
    }

    /// Tests the milestones, and says what comes next if they pass.
    pub(crate) fn run(&self, chosen: &[&'static Milestone]) -> Result<u8> {
        let status = self.test(chosen)?;
        if status == 0 {
            let version = Sources::read(self.database)?.version();
            self.print(&screens::what_next(&Progress::load(self.database)?, &version))?;
        }
        Ok(status)
    }

    /// Stops at the first milestone that doesn't pass, and returns the exit status.
    pub(crate) fn test(&self, chosen: &[&'static Milestone]) -> Result<u8> {
        let result = self.build_and_test(chosen);
        self.clear_status();
        result
    }

    fn build_and_test(&self, chosen: &[&'static Milestone]) -> Result<u8> {
        let database = self.database;
        Code::lab(&database.root).remember();
        init::write_briefs(database)?;

        let before = Sources::read(database)?;
        if let Err(messages) = build::for_tests(database, self.stop, &|it| self.show_status(it))? {
            self.print(&messages)?;
            return Ok(COULD_NOT_RUN);
        }

        // The build may update the lock file. Any other change may not be in the executable.
        let code = Sources::read(database)?;
        let is_built = before.handwritten() == code.clone().handwritten();
        ensure!(is_built, "the code changed while it was compiled; run the command again");

        for milestone in chosen {
            let status = self.test_milestone(milestone, &code)?;
            if status != 0 {
                return Ok(status);
            }
        }

        let progress = Progress::load(database)?;
        init::update_system_file(database, &progress)?;
        Ok(0)
    }

    fn test_milestone(&self, milestone: &'static Milestone, code: &Sources) -> Result<u8> {
        self.print(&screens::heading(milestone))?;
        let mut failures = Failures::load(self.database);

        // A bug that is still there most likely shows in the same run.
        for test in &milestone.tests {
            let Some(failure) = failures.of(test) else { continue };
            let outcome = match (&failure.run, failure.seed) {
                (Some(run), _) => self.with_simulation(|simulation| simulation.replay(test, run)),
                (None, 0) => None,
                (None, seed) => Some(self.simulate(test, Some(seed))?),
            };

            if let Some(outcome) = outcome.filter(|outcome| !outcome.verdict.findings.is_empty()) {
                return self.fail(milestone, test, &outcome, code);
            }
        }

        let mut pass = Pass { code: code.version(), ..Pass::default() };
        let mut tests = Vec::from_iter(&milestone.tests);
        tests.sort_by_key(|test| failures.of(test).is_none());

        for test in tests {
            let outcome = self.simulate(test, None)?;
            if !outcome.verdict.has_passed() {
                return self.fail(milestone, test, &outcome, code);
            }

            pass.runs += outcome.verdict.runs;
            pass.faults += outcome.verdict.faults();
            self.print(&screens::passed(test))?;

            if let Some(failure) = failures.remove(test) {
                let bug = Bug::record(self.database, failure, code)?;
                failures.save(self.database)?;
                self.print(&bug.as_ref().map(screens::fixed).unwrap_or_default())?;
            }
        }

        self.print(&screens::milestone_passed(milestone, &pass))?;
        self.update_progress(|progress| _ = progress.passed.insert(milestone.name.clone(), pass))?;

        let (test, finding, message) = Default::default();
        self.print_json(&Checked {
            milestone: &milestone.name,
            passed: true,
            test,
            finding,
            message,
        })?;
        Ok(0)
    }

    fn fail(
        &self,
        milestone: &Milestone,
        test: &Test,
        outcome: &Outcome,
        code: &Sources,
    ) -> Result<u8> {
        let mut failures = Failures::load(self.database);
        let earlier = failures.add(test, outcome, code);
        failures.save(self.database)?;

        // One bug may have hidden another.
        let finding = outcome.verdict.findings.first();
        let is_other_bug = |(id, _): &(String, String)| finding.is_some_and(|new| new.id != *id);
        if let Some(earlier) = earlier.filter(|it| it.finding.as_ref().is_some_and(is_other_bug)) {
            Bug::record(self.database, earlier, code)?;
        }

        self.update_progress(|progress| {
            progress.passed.entry(milestone.name.clone()).and_modify(|pass| pass.code.clear());
        })?;
        self.print(&screens::failed(milestone, test, outcome))?;

        self.print_json(&Checked {
            milestone: &milestone.name,
            passed: false,
            test: Some(&test.name),
            finding: finding.map(|it| it.id.as_str()),
            message: finding.map(|it| it.sentence.as_str()),
        })?;
        Ok(if outcome.verdict.is_inconclusive() { INCONCLUSIVE } else { FAILED })
    }

    fn simulate(&self, test: &Test, seed: Option<u64>) -> Result<Outcome> {
        let seeds = seed.map(|seed| seed..seed.saturating_add(1));
        self.with_simulation(|simulation| simulation.run(test, seeds))
    }

    fn with_simulation<T>(&self, action: impl FnOnce(&Simulation<'_>) -> T) -> T {
        let show = &|text: &str| self.show_status(text);
        let Self { database, stop, .. } = *self;

        action(&Simulation { database, stop, show, shrink_runs: SHRINK_RUNS })
    }

    fn update_progress(&self, change: impl FnOnce(&mut Progress)) -> Result<()> {
        let mut progress = Progress::load(self.database)?;
        change(&mut progress);
        progress.save(self.database)
    }

    fn show_status(&self, text: &str) {
        if self.shows_status {
            show_status(&shown(&format!("  {text}"), page_columns() - 1));
        }
    }

    fn clear_status(&self) {
        if self.shows_status {
            clear_status();
        }
    }

    fn print(&self, text: &str) -> Result<()> {
        self.clear_status();
        Ok(if self.is_json { write_err(text) } else { write_out(text) }?)
    }

    fn print_json(&self, checked: &Checked<'_>) -> Result<()> {
        if self.is_json {
            write_out(&format!("{}\n", serde_json::to_string(checked)?))?;
        }
        Ok(())
    }
}
