//! The learner's own database: an ordinary Cargo package that is tested from outside.
//!
//! The package knows nothing of splitbrain. Each test of a milestone is a `system.toml` with fixed
//! scenarios, which `splitbrain sim` runs like any other.
//!
//! Read `crate::milestones`, `system_file` and `check` first.

mod benchmark;
mod build;
mod check;
mod failure;
mod init;
mod interview;
mod journal;
mod notes;
mod progress;
mod screens;
mod simulation;
mod sources;
mod system_file;
mod watch;

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail};

use super::lab::Lab;
use super::lab::trust::{Code, Consent};
use super::say;
pub(crate) use crate::milestones::{Milestone, milestones};
pub(crate) use benchmark::{Benchmark, FILE as BENCHMARK_FILE, Row};
pub(crate) use check::Checker;
pub use init::init_database;
pub(crate) use journal::{Bug, DIFF, REPORT};
pub(crate) use progress::{Progress, Standing};
pub(crate) use sources::{Sources, ignored_paths};

/// A repository in which `splitbrain init --database` has run.
#[derive(Clone, Debug)]
pub struct Database {
    pub(crate) root: PathBuf,
}

impl Database {
    /// The repository that contains the current directory.
    pub fn here() -> Option<Self> {
        std::env::current_dir().ok()?.ancestors().find_map(Self::at)
    }

    pub(crate) fn at(root: &Path) -> Option<Self> {
        let root = root.canonicalize().ok()?;
        root.join(progress::FILE).is_file().then_some(Self { root })
    }

    /// The repository that belongs to a lab, if it is still there.
    pub(crate) fn of(lab: &Lab) -> Option<Self> {
        Self::at(&lab.root.join(lab.state.database.as_ref()?))
    }

    /// Lists the milestones.
    pub fn list(&self) -> Result<u8> {
        let progress = Progress::load(self)?;
        init::write_briefs(self)?;

        say(&screens::overview(&progress, &sources::Sources::read(self)?.version()))?;
        Ok(0)
    }

    /// Shows the next hint for the last failure.
    pub fn hint(&self) -> Result<u8> {
        say(&failure::next_hint(self)?)?;
        Ok(0)
    }

    /// Asks before it builds a repository that the user has not worked in.
    pub fn approve(&self, consent: Consent) -> Result<()> {
        if Code::lab(&self.root).is_known() {
            return Ok(());
        }

        let risk = "this compiles a database that you have not worked on\n  \
                    Its build has no sandbox, so it can access your files and the network:";
        let remedy = "run 'splitbrain check' there once";
        consent.ask_with_remedy(risk, &[self.root.display().to_string()], remedy)
    }

    /// Builds the current code, if this `system.toml` tests a learner's database.
    pub fn build_for(system: &Path, consent: Consent) -> Result<()> {
        let Ok(system) = system.canonicalize() else { return Ok(()) };
        let Some(database) = system.ancestors().find_map(Self::at) else { return Ok(()) };
        if !splitbrain_runner::read_text(&system)?.contains(build::SERVER) {
            return Ok(());
        }

        database.approve(consent)?;
        match build::for_tests(&database, &AtomicBool::new(false), &|_| ())? {
            Ok(()) => Ok(()),
            Err(messages) => bail!("failed to compile your database:\n{}", messages.trim_end()),
        }
    }

    /// Whether `check` has just built the programs that this file needs.
    pub fn is_milestone_test(system: &Path) -> bool {
        system.to_string_lossy().starts_with(system_file::TEST_PREFIX)
    }
}
