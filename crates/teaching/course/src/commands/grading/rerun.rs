//! Runs a recipe again with the learner's present program.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};
use splitbrain_builder::process::{self, Patience, UNHEARD};
use splitbrain_report::Colour;
use splitbrain_run_files::open::Kept;
use splitbrain_search::grade::Without;
use splitbrain_sim::Recipe;

use super::build::Build;
use super::outcome::last_lines;
use super::scratch::Desk;
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::{Lab, paths};
use crate::folder::Folder;

/// A built program of the learner.
pub(crate) struct Rerun<'a> {
    root: &'a Path,
    folder: &'static Folder,
    program: PathBuf,
}

impl<'a> Rerun<'a> {
    /// Builds the program, unless this version was built last.
    pub(crate) fn new(lab: &'a Lab, folder: &'static Folder) -> Result<Self> {
        let (root, snapshot, stop) = (&*lab.root, &lab.snapshot(folder), &AtomicBool::new(false));
        let colour = Colour::Never;
        let build = Build { root, folder, snapshot, colour, foreign: None, stop, tell: &|_| () };
        let program = build.known_program()?.ok().context("your program no longer compiles")?;
        Ok(Self { root, folder, program })
    }

    /// Builds a modified copy of the store.
    pub(crate) fn of_copy(
        lab: &'a Lab,
        folder: &'static Folder,
        snapshot: &Snapshot,
    ) -> Result<Self> {
        let (root, colour, stop) = (&*lab.root, Colour::Never, &AtomicBool::new(false));
        let build = Build { root, folder, snapshot, colour, foreign: None, stop, tell: &|_| () };
        let program = build.copy("store-demo")?.ok().context("failed to compile the demo")?;
        Ok(Self { root, folder, program })
    }

    /// Repeats the failing run, each time without one of its faults, or of its lost or doubled
    /// messages.
    pub(crate) fn what_if(&self, kept: &Kept) -> Result<Vec<Without>> {
        let report = self.on_desk("what-if.json")?;
        let recipe = kept.folder.canonicalize()?.join("recipe.json");
        self.run_with(&[Path::new("what-if"), &recipe, &report])?;
        serde_json::from_str(&fs::read_to_string(&report)?).context("failed to read the report")
    }

    /// Runs a recipe once. The run is not kept among the others, and the next one replaces it.
    pub(crate) fn once(&self, recipe: &Recipe) -> Result<Kept> {
        let run = self.on_desk("run")?;
        self.rerun_in(recipe, &run)?;
        Kept::read(&run)
    }

    /// Runs a recipe once, and writes the run into this folder.
    pub(crate) fn rerun_in(&self, recipe: &Recipe, run: &Path) -> Result<()> {
        let file = self.on_desk("recipe.json")?;
        paths::write(&file, recipe.to_json())?;
        fs::create_dir_all(run).with_context(|| format!("failed to create {}", run.display()))?;
        self.run_with(&[Path::new("rerun"), &file, &run.canonicalize()?])
    }

    /// Runs the program with these arguments. If it fails, the error has its last lines.
    pub(crate) fn run_with(&self, words: &[impl AsRef<OsStr>]) -> Result<()> {
        let mut command = Command::new(&self.program);
        command.current_dir(self.root).args(words);
        let patience = Patience { silence: Some(self.folder.kind.run_timeout), whole: None };
        let ended = process::run(&mut command, &AtomicBool::new(false), patience, UNHEARD)?;
        ensure!(
            ended.status.is_some_and(|status| status.success()),
            "failed to repeat the run:\n{}",
            last_lines(&ended.errors, 3)
        );
        Ok(())
    }

    /// Replays a recipe. The learner's program itself prints the run.
    pub(crate) fn replay(&self, recipe: &Path, events: usize, json: bool) -> Result<u8> {
        let mut command = Command::new(&self.program);
        command.current_dir(self.root).arg("replay").arg(recipe.canonicalize()?);
        command.arg("--events").arg(events.to_string()).args(json.then_some("--json"));
        let code = command.status().context("failed to start your program")?.code();
        Ok(code.and_then(|it| u8::try_from(it).ok()).unwrap_or(splitbrain_runner::COULD_NOT_RUN))
    }

    fn on_desk(&self, ending: &str) -> Result<PathBuf> {
        Ok(Desk::of(self.root)?.programs.join(format!("{}.{ending}", self.folder.name)))
    }
}
