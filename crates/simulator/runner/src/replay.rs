//! `replay`: a saved run once more, event by event.

use std::path::{Path, PathBuf};

use splitbrain_core::Validity;
use splitbrain_search::runs;
use splitbrain_sim::{Effort, Recipe};

use crate::clusters::cores;
use crate::error::{Result, bail};
use crate::explore::{self, SCHEDULE};
use crate::input_files::read_recipe;
use crate::options::{Given, JSON, Opt, Usage};
use crate::outputs;
use crate::program::Program;

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "replay",
    about: "Replay a saved run, event by event",
    operand: Some((
        "RUN",
        "The run: its number, its directory, a recipe file, or latest [default: latest]",
    )),
    groups: &[&[
        Opt::flag("shrink", "Shrink the run first, unless it is already shrunk"),
        Opt::flag("found", "Replay the original run instead of the shrunk one"),
        Opt::value("events", "N", "Maximum number of events to show [default: 200]"),
        JSON,
        Opt::value("out", "DIR", "Write the run's files to this directory and print nothing")
            .excluding(&["shrink", "events", "json"]),
    ]],
};

/// What the user has asked for.
#[derive(Debug)]
pub struct Replay {
    run: String,
    /// Whether the run is shrunk first.
    pub shrink: bool,
    /// Whether the run is wanted as it was before shrinking.
    pub found: bool,
    /// The maximum number of events to show.
    pub events: usize,
    /// Whether the verdict is wanted as JSON.
    pub json: bool,
    /// The folder that gets the files of the run.
    pub out: Option<PathBuf>,
}

/// The form in which a run was saved.
#[derive(Debug)]
pub enum Saved {
    /// A file with a recipe, and the folder of the run if there is one.
    Recipe(PathBuf, Option<PathBuf>),
    /// A file with the steps of the explorer.
    Schedule(PathBuf),
    /// A folder with events that cannot be repeated, such as those of real processes.
    Events(PathBuf),
}

impl Replay {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        Ok(Self {
            run: given.operand()?.unwrap_or_else(|| runs::LATEST.into()),
            shrink: given.has("shrink"),
            found: given.has("found"),
            events: given.number("events", 0..=usize::MAX)?.unwrap_or(200),
            json: given.has("json"),
            out: given.text("out").map(PathBuf::from),
        })
    }

    /// Finds the run.
    ///
    /// # Errors
    /// When there is no such run, or when it cannot be shown as asked.
    pub fn saved(&self) -> Result<Saved> {
        let found = runs::find(Path::new(runs::RUNS), &self.run)?;
        if let Some(out) = &self.out {
            runs::FILES.iter().try_for_each(|it| outputs::check(&out.join(it), &[&found], None))?;
        }

        if !found.is_dir() {
            return Ok(Saved::Recipe(found, None));
        }
        if found.join(SCHEDULE).exists() {
            if self.json {
                let verdict = found.join("verdict.json");
                bail!(
                    "this run was found by the explorer; for its JSON output, see {}",
                    verdict.display()
                );
            }
            return Ok(Saved::Schedule(found.join(SCHEDULE)));
        }
        let file = found.join(if self.found { "recipe-found.json" } else { "recipe.json" });
        Ok(if file.exists() { Saved::Recipe(file, Some(found)) } else { Saved::Events(found) })
    }

    pub(crate) fn run(&self, program: &Program) -> Result<u8> {
        match self.saved()? {
            Saved::Recipe(file, folder) => {
                self.repeat(&read_recipe(&file)?, folder.as_deref(), program, None)
            }
            Saved::Schedule(file) => explore::replay(&file, self.events, program),
            Saved::Events(folder) => {
                bail!(
                    "{} has no recipe; 'splitbrain replay' shows the recorded events",
                    folder.display()
                )
            }
        }
    }

    /// Runs a recipe, which comes from this folder. A `doubt` says why a pass would prove nothing,
    /// and makes it inconclusive.
    ///
    /// # Errors
    /// When the node cannot run the recipe, or the run cannot be written.
    pub fn repeat(
        &self,
        recipe: &Recipe,
        folder: Option<&Path>,
        program: &Program,
        doubt: Option<String>,
    ) -> Result<u8> {
        let subject = program.subject()?;
        if let Some(out) = &self.out {
            let mut run = runs::rerun(subject, recipe, out)?;
            if doubt.is_some() && run.verdict.validity() == Validity::Valid {
                run.verdict.undecided.extend(doubt);
                runs::write_run(out, recipe, &run)?;
            }
            return Ok(run.verdict.validity().exit_status());
        }
        let shrinking = Effort { runs: 5_000, threads: cores(), alone: true };
        let effort = if self.shrink { shrinking } else { Effort::NONE };
        let session = program.session(self.json);
        let report = session.retell(subject, recipe, effort, self.events, folder, doubt)?;
        Ok(report.validity().exit_status())
    }
}
