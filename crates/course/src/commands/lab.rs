//! A lab folder: the place where a learner works, with the learner's progress.
//!
//! RULES       The learner's own files are in `exercises/`; splitbrain can create everything else
//!             again. `.splitbrain/state.toml` marks the folder and may be committed. This module
//!             writes nothing outside of the folder.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use splitbrain_lab::exercise::{Grades, Medal, Standing};
use splitbrain_lab::write_err;
use splitbrain_runner::nearest;

use super::files;
use super::version::Version;
use crate::{Folder, exercises};

/// The file that marks a lab folder.
const STATE: &str = ".splitbrain/state.toml";

const NO_LAB: &str = "this folder is not in a lab folder: make one with 'splitbrain init', and \
                      work inside it";

/// A lab folder.
#[derive(Clone)]
pub(crate) struct Lab {
    pub(crate) root: PathBuf,
    pub(crate) state: State,
}

/// The progress of a learner.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct State {
    /// The name of the current exercise.
    pub(crate) current: String,
    /// The results of each exercise that was tried.
    pub(crate) exercise: BTreeMap<String, Tried>,
}

/// The results of an exercise that was tried.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Tried {
    /// The medals that any version of the program has won.
    pub(crate) medals: BTreeSet<Medal>,
    /// The last finding or exceeded limit, if there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) finding: Option<String>,
    /// The seed of the world in which it appeared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seed: Option<u64>,
    /// The folder of the failing run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) run: Option<String>,
    /// The decisive events of the failing run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) story: Vec<String>,
    /// The number of hints that were given for it.
    pub(crate) hints: usize,
    /// The version that has won each medal last, if that is known.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    won_by: BTreeMap<Medal, Version>,
}

/// Whether grading may take medals away.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Record {
    /// The medals of other versions stay, so that an experiment locks no exercise again.
    Experiment,
    /// Only the medals of the current program count.
    Verify,
}

impl Lab {
    /// The lab folder that contains the current folder, if there is one.
    pub(crate) fn find() -> Result<Option<Self>> {
        Self::folder()?.map(|folder| Self::open(&folder)).transpose()
    }

    fn folder() -> Result<Option<PathBuf>> {
        let here = std::env::current_dir().context("the current folder has no name")?;
        let lab = here.ancestors().find(|folder| folder.join(STATE).is_file());
        Ok(lab.map(Path::to_owned))
    }

    /// The lab folder that contains the current folder. Nothing in it is read or changed: it may
    /// belong to another person.
    pub(crate) fn folder_here() -> Result<PathBuf> {
        Self::folder()?.context(NO_LAB)
    }

    /// The same, but an error if there is none.
    pub(crate) fn here() -> Result<Self> {
        match Self::find()? {
            Some(lab) => {
                // A folder that cannot be written to is still good enough for a verdict.
                if let Err(why) = files::refresh(&lab.root) {
                    write_err(&format!("This lab folder was not brought up to date: {why:#}\n"))?;
                }
                Ok(lab)
            }
            None => bail!(NO_LAB),
        }
    }

    /// The lab in this folder.
    pub(crate) fn open(root: &Path) -> Result<Self> {
        let file = root.join(STATE);
        let text = fs::read_to_string(&file)
            .with_context(|| format!("{} cannot be read", file.display()))?;
        let mut state: State = toml::from_str(&text).with_context(|| {
            format!("{}: correct the wrong lines, or delete them", file.display())
        })?;
        if !exercises().iter().any(|folder| folder.name == state.current) {
            state.current = exercises().first().map_or("", |folder| folder.name).into();
        }
        Ok(Self { root: root.to_owned(), state })
    }

    /// Whether the exercises need nothing but splitbrain's library.
    pub(crate) fn is_plain(&self) -> Result<bool> {
        files::is_plain(&self.root)
    }

    /// Saves the learner's progress.
    pub(crate) fn save(&self) -> Result<()> {
        let file = self.root.join(STATE);
        let text = format!(
            "# How far you are. Made by splitbrain; commit it if you like.\n{}",
            toml::to_string(&self.state)?
        );
        if let Some(folder) = file.parent() {
            fs::create_dir_all(folder)?;
        }
        // The new file replaces the old one in one step, so that a full disk costs nobody their
        // medals.
        let new = file.with_extension("new");
        fs::write(&new, text)
            .and_then(|()| fs::rename(&new, &file))
            .with_context(|| format!("{} cannot be written", file.display()))
    }

    /// The file that a learner edits, relative to the lab folder.
    pub(crate) fn source(folder: &Folder) -> PathBuf {
        files::source(folder)
    }

    /// The current exercise.
    pub(crate) fn current(&self) -> Result<&'static Folder> {
        find(&self.state.current)
    }

    /// The results of an exercise.
    pub(crate) fn tried(&self, folder: &Folder) -> Tried {
        self.state.exercise.get(folder.name).cloned().unwrap_or_default()
    }

    /// The version of the learner's program that is on the disk.
    pub(crate) fn version(&self, folder: &Folder) -> Version {
        Version::of(&self.root.join(Self::source(folder)).with_file_name(""))
    }

    /// The medals that the present program has won.
    pub(crate) fn held(&self, folder: &Folder) -> BTreeSet<Medal> {
        let Some(tried) = self.state.exercise.get(folder.name) else { return BTreeSet::new() };
        let present = self.version(folder);
        tried.medals.iter().copied().filter(|it| tried.won_by.get(it) == Some(&present)).collect()
    }

    /// Whether any version of the program has won this medal.
    pub(crate) fn has(&self, folder: &Folder, medal: Medal) -> bool {
        let tried = self.state.exercise.get(folder.name);
        tried.is_some_and(|tried| tried.medals.contains(&medal))
    }

    /// The next exercise that is not solved: after this one, or else from the beginning.
    pub(crate) fn next(&self, after: &Folder) -> Option<&'static Folder> {
        let all = exercises();
        let at = all.iter().position(|folder| folder.name == after.name).map_or(0, |at| at + 1);
        let open = |folder: &&Folder| !self.has(folder, Medal::Correct);
        all[at..].iter().find(open).or_else(|| all[..at].iter().find(open))
    }

    /// Records the result of a grading that began with this version.
    pub(crate) fn note(
        &mut self,
        graded: &Grades,
        version: &Version,
        record: Record,
    ) -> Result<()> {
        let folder = find(&graded.exercise)?;
        // After a save in between, nobody knows which version the compiler has read.
        let is_known = self.version(folder) == *version;
        let tried = self.state.exercise.entry(graded.exercise.clone()).or_default();
        let mut is_missed = false;
        for medal in Medal::ALL {
            is_missed |= graded.standing(medal) == Standing::Missed;
            if is_known && graded.standing(medal) == Standing::Won {
                tried.won_by.insert(medal, version.clone());
            } else if is_missed && tried.won_by.get(&medal) == Some(version) {
                tried.won_by.remove(&medal); // the exercise has become stricter
            }
            match (graded.standing(medal), record) {
                (Standing::Won, _) => _ = tried.medals.insert(medal),
                (Standing::Missed | Standing::Open, Record::Experiment) => {}
                (Standing::Missed | Standing::Open, Record::Verify) => {
                    tried.medals.remove(&medal);
                    tried.won_by.remove(&medal);
                }
            }
        }
        let problem = graded.problem();
        // If another run fails, this may be another mistake with the same finding.
        if (&tried.finding, tried.seed, &tried.story) != (&problem, graded.seed, &graded.story) {
            tried.hints = 0;
        }
        tried.finding = problem;
        tried.seed = graded.seed;
        tried.run.clone_from(&graded.run);
        tried.story.clone_from(&graded.story);
        if tried.medals.contains(&Medal::Correct) {
            self.show_solution(folder)?;
        }
        self.save()
    }

    /// The file with our solution, for learners who have solved the exercise.
    pub(crate) fn solution(folder: &Folder) -> PathBuf {
        Path::new("solutions").join(format!("{}.rs", folder.name.replace('-', "_")))
    }

    fn show_solution(&self, folder: &Folder) -> Result<()> {
        let file = self.root.join(Self::solution(folder));
        if !file.exists() {
            if let Some(parent) = file.parent() {
                fs::create_dir_all(parent)?;
            }
            fs::write(&file, folder.solution)
                .with_context(|| format!("{} cannot be written", file.display()))?;
        }
        Ok(())
    }
}

/// The exercise with this name.
pub fn find(name: &str) -> Result<&'static Folder> {
    if let Some(folder) = exercises().iter().find(|folder| folder.name == name) {
        return Ok(folder);
    }
    match nearest_exercise(name) {
        Some(near) => bail!("no exercise {name:?}; did you mean {near:?}?"),
        None => bail!("no exercise {name:?} ('splitbrain list' shows all)"),
    }
}

/// The exercise whose name is most similar to the typed one.
pub(crate) fn nearest_exercise(typed: &str) -> Option<&'static str> {
    nearest(typed, exercises().iter().map(|folder| folder.name))
}
