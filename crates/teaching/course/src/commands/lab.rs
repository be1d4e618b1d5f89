//! A lab folder: the place where a learner works, with the learner's progress.
//!
//! RULES       The learner's own files are in `exercises/`, `shop/`, `store/`, `kept/` and
//!             `repairs/`; splitbrain can create everything else again. `.splitbrain/state.toml`
//!             marks the folder and may be committed. This module writes nothing outside of it.

pub(super) mod backups;
pub(super) mod diff;
pub(super) mod function_exercises;
pub(super) mod generated_files;
pub(super) mod gitignore;
pub(super) mod instructions;
pub(super) mod manifest;
pub(super) mod paths;
pub(super) mod placeholders;
pub(super) mod postmortem;
pub(super) mod repairs;
pub(super) mod shop_files;
pub(super) mod shop_instructions;
pub(super) mod shop_package;
pub(super) mod snapshot;
pub(super) mod solutions;
pub(super) mod starters;
pub(super) mod trust;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_term::{nearest, write_err};

use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::project::{EXTENSIONS, STORE, Stage, lessons, project};
use crate::shop::{self, SHOP};
use crate::tracks::Track;
use backups::KEPT;
use snapshot::{Links, Snapshot, Version};
use trust::Code;

/// The file that marks a lab folder.
const STATE: &str = ".splitbrain/state.toml";

const NO_LAB: &str = "not in a lab directory; create one with 'splitbrain init', then cd into it";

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
    /// The learner's name, for the report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) author: Option<String>,
    /// The learner's statement on how they used AI assistants, for the report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) assistants: Option<String>,
    /// The repository from which the report's readers install splitbrain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) splitbrain_url: Option<String>,
    /// Where the exported store's demo is published.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) demo_url: Option<String>,
    /// The repository of the learner's own database, relative to the lab.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) database: Option<PathBuf>,
    /// The store extensions that passed when they were last checked.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) extensions: BTreeSet<String>,
    /// The exercises that the learner started from a blank page.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) blank_starts: BTreeSet<String>,
    /// The results of each exercise that was tried.
    pub(crate) exercise: BTreeMap<String, Tried>,
    /// The stages that our version has replaced, in the order in which it did.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) adopted: Vec<Adoption>,
}

/// A stage whose modules were replaced by ours.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Adoption {
    pub(crate) stage: String,
    /// The folder with the files that were replaced.
    pub(crate) kept: String,
    /// The stages that the learner had finished in these modules with their own code.
    pub(crate) solved: Vec<String>,
    /// Whether only the interface was taken. The stage then stays the learner's.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) interface: bool,
}

impl Adoption {
    pub(crate) fn stage(&self) -> Option<&'static Stage> {
        project().stages.iter().find(|stage| stage.name == self.stage)
    }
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
    /// The seed of the cluster in which it appeared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seed: Option<u64>,
    /// The folder of the failing run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) run: Option<String>,
    /// The decisive events of the failing run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) story: Vec<String>,
    /// The earlier step to which this failure belongs, if one has cost the last medal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) broken: Option<String>,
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
    /// Creates a new lab folder. Earlier files of a learner in it stay.
    pub(crate) fn create(folder: &Path) -> Result<Self> {
        generated_files::write_files(folder)?;
        let first = exercises().first().context("there are no exercises")?;
        let state = State { current: first.name.into(), ..State::default() };
        let lab = Self { root: folder.canonicalize()?, state };
        lab.save()?;
        Ok(lab)
    }

    /// Records that the user works in this lab, so that its runs replay without a question.
    pub(crate) fn remember_as_own(&self) {
        Code::lab(&self.root).remember();
    }

    /// The lab folder that contains the current folder, if there is one.
    pub(crate) fn find() -> Result<Option<Self>> {
        Self::folder()?.map(|folder| Self::open(&folder)).transpose()
    }

    fn folder() -> Result<Option<PathBuf>> {
        let here = std::env::current_dir().context("failed to get the current directory")?;
        Ok(Self::at_or_above(&here).map(Path::to_owned))
    }

    /// The lab that contains a path.
    pub(crate) fn at_or_above(path: &Path) -> Option<&Path> {
        path.ancestors().find(|folder| folder.join(STATE).is_file())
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
                if let Err(why) = lab.upgrade() {
                    write_err(&format!("Failed to update this lab directory: {why:#}\n"))?;
                }
                lab.show_work_to_git();
                Ok(lab)
            }
            None => bail!(NO_LAB),
        }
    }

    /// Updates what another version of splitbrain has written.
    pub(crate) fn upgrade(&self) -> Result<()> {
        if !generated_files::is_current(&self.root) {
            self.refresh_solutions()?;
            generated_files::refresh(&self.root)?;
        }
        starters::update(&self.root, &|folder| self.has(folder, Medal::Correct))
    }

    fn refresh_solutions(&self) -> Result<()> {
        let mut names = (1..u32::MAX).map(|it| Path::new(KEPT).join(format!("upgrade-{it}")));
        let backup = names.find(|it| !self.root.join(it).exists()).context("too many backups")?;
        let mut has_changed = false;
        for folder in lessons() {
            has_changed |= solutions::refresh(&self.root, folder, &backup)?;
        }
        if has_changed {
            let backup = backup.display();
            write_err(&format!("Updated solutions/. The previous files are in {backup}.\n"))?;
        }
        Ok(())
    }

    /// The lab in this folder.
    pub(crate) fn open(root: &Path) -> Result<Self> {
        let file = root.join(STATE);
        let text = fs::read_to_string(&file)
            .with_context(|| format!("failed to read {}", file.display()))?;
        let mut state: State = toml::from_str(&text).with_context(|| {
            format!("failed to parse {}; fix or delete the invalid lines", file.display())
        })?;
        if !lessons().any(|folder| folder.name == state.current) {
            state.current = exercises().first().map_or("", |folder| folder.name).into();
        }
        Ok(Self { root: root.to_owned(), state })
    }

    /// Updates `.gitignore`. In a folder that cannot be written to, nobody has changed anything.
    pub(crate) fn show_work_to_git(&self) {
        let _ = gitignore::update(&self.root, &|folder| self.has(folder, Medal::Correct));
    }

    /// Saves the learner's progress.
    pub(crate) fn save(&self) -> Result<()> {
        self.show_work_to_git();
        let file = self.root.join(STATE);
        let text = format!(
            "# Your progress. Generated by splitbrain; commit it if you like.\n{}",
            toml::to_string(&self.state)?
        );
        paths::replace(&file, &text).map(drop)
    }

    /// The file with the main function, relative to the lab folder.
    pub(crate) fn source(folder: &Folder) -> PathBuf {
        paths::source(folder)
    }

    /// The current exercise.
    pub(crate) fn current(&self) -> Result<&'static Folder> {
        find(&self.state.current)
    }

    /// The exercise or step with this name, or else the current one. The name of the project or of
    /// the shop stands for the one at which the learner is.
    pub(crate) fn named(&self, name: Option<&str>) -> Result<&'static Folder> {
        match name {
            Some(STORE) if self.current()?.kind.package != Package::Store => {
                let open = project().steps().find(|step| self.is_open(step));
                open.or_else(|| project().steps().last()).context("the project has no steps")
            }
            Some(SHOP) if self.current()?.kind.package != Package::Shop => {
                let open = shop::exercises().iter().find(|it| self.is_open(it));
                open.or_else(|| shop::exercises().last()).context("the shop has no exercises")
            }
            Some(STORE | SHOP) | None => self.current(),
            Some(name) => find(name),
        }
    }

    /// The earlier step that has cost this one its last medal, or else this one.
    pub(crate) fn failing(&self, folder: &'static Folder) -> &'static Folder {
        self.tried(folder).broken.and_then(|name| find(&name).ok()).unwrap_or(folder)
    }

    /// The results of an exercise.
    pub(crate) fn tried(&self, folder: &Folder) -> Tried {
        self.state.exercise.get(folder.name).cloned().unwrap_or_default()
    }

    /// The version of the learner's program that is on the disk.
    pub(crate) fn version(&self, folder: &Folder) -> Version {
        self.snapshot(folder).version()
    }

    /// The learner's program as it is on the disk.
    pub(crate) fn snapshot(&self, folder: &Folder) -> Snapshot {
        Snapshot::of(&self.root, folder, Links::Follow)
    }

    /// The medals that the present program has won.
    pub(crate) fn held(&self, folder: &Folder) -> BTreeSet<Medal> {
        if !self.has(folder, Medal::Correct) {
            return BTreeSet::new();
        }
        self.held_by(folder, &self.version(folder))
    }

    /// The medals that this version has won.
    pub(crate) fn held_by(&self, folder: &Folder, version: &Version) -> BTreeSet<Medal> {
        let Tried { medals, won_by, .. } = self.tried(folder);
        medals.into_iter().filter(|medal| won_by.get(medal) == Some(version)).collect()
    }

    /// Whether any version of the program has won this medal.
    pub(crate) fn has(&self, folder: &Folder, medal: Medal) -> bool {
        let tried = self.state.exercise.get(folder.name);
        tried.is_some_and(|tried| tried.medals.contains(&medal))
    }

    /// Whether any version of the program has opened the next exercise or step.
    pub(crate) fn is_done(&self, folder: &Folder) -> bool {
        self.has(folder, folder.kind.goal) || folder.leads_to().is_some_and(|it| self.is_done(it))
    }

    /// Whether all steps of a stage are done.
    pub(crate) fn has_finished(&self, stage: &Stage) -> bool {
        stage.steps.iter().all(|step| self.is_done(step))
    }

    /// Whether every earlier stage is finished or adopted.
    pub(crate) fn is_ready_for(&self, stage: &Stage) -> bool {
        let earlier = &project().stages[..stage.number - 1];
        earlier.iter().all(|it| self.has_finished(it) || self.is_ours(it))
    }

    pub(crate) fn has_begun_project(&self) -> bool {
        project().steps().any(|step| self.has(step, Medal::Correct))
    }

    /// Whether the code of a stage is ours: the last adoption of its modules has included it.
    pub(crate) fn is_ours(&self, stage: &Stage) -> bool {
        let adopted = self.state.adopted.iter().rev().filter(|it| !it.interface);
        let mut adopted = adopted.filter_map(Adoption::stage);
        adopted.find(|it| it.shares_a_module(stage)).is_some_and(|it| it.number >= stage.number)
    }

    /// Whether the learner has taken the interface of this stage.
    pub(crate) fn has_interface(&self, stage: &Stage) -> bool {
        self.state.adopted.iter().any(|it| it.interface && it.stage == stage.name)
    }

    /// Whether the learner has neither solved it nor adopted our version.
    pub(crate) fn is_open(&self, folder: &Folder) -> bool {
        !self.is_done(folder) && !folder.stage().is_some_and(|stage| self.is_ours(stage))
    }

    /// The next exercise or step that is not done: after this one, or else from the beginning.
    /// Those of the same track come first.
    pub(crate) fn next(&self, after: &Folder) -> Option<&'static Folder> {
        let later = lessons().skip_while(|folder| folder.name != after.name).skip(1);
        let alike =
            later.chain(lessons()).filter(|it| it.stage().is_some() == after.stage().is_some());
        let near = alike.clone().filter(|it| Track::of(after).has(it.name));
        near.chain(alike).chain(project().steps()).find(|folder| self.is_open(folder))
    }

    /// Records the result of a grading that began with this version.
    pub(crate) fn note(
        &mut self,
        graded: &Graded,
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
        self.show_solution(folder)?;
        self.save()
    }

    /// Credits a new version of a program, which does the same, with the medals of the old one.
    pub(crate) fn carry_medals(&mut self, old: &Version, new: &Version) {
        let versions = self.state.exercise.values_mut().flat_map(|tried| tried.won_by.values_mut());
        for version in versions.filter(|version| *version == old) {
            version.clone_from(new);
        }
    }

    /// Whether the learner may read our solution: of the exercise, or of the stage of a step.
    pub(crate) fn sees_solution(&self, folder: &Folder) -> bool {
        match folder.stage() {
            Some(stage) => self.has_finished(stage) || self.is_ours(stage),
            None => self.is_done(folder),
        }
    }

    /// Writes our solution, if the learner may read it.
    pub(crate) fn show_solution(&self, folder: &Folder) -> Result<()> {
        let place = self.root.join(paths::solution(folder));
        if place.exists() || !self.sees_solution(folder) {
            return Ok(());
        }
        solutions::write(&self.root, folder)
    }
}

/// The exercises and steps with these names. The project and the shop stand for all that
/// they require.
pub(crate) fn find_all(names: &[String]) -> Result<Vec<&'static Folder>> {
    let mut all = Vec::new();
    for name in names {
        if name == STORE {
            all.extend(project().required());
        } else if name == SHOP {
            all.extend(shop::exercises());
        } else {
            all.push(find(name)?);
        }
    }
    Ok(all)
}

/// The exercise or the step with this name.
pub fn find(name: &str) -> Result<&'static Folder> {
    if let Some(folder) = lessons().find(|folder| folder.name == name) {
        return Ok(folder);
    }
    let stage = project().stages.iter().find(|stage| stage.name == name || name == STORE);
    if let Some(step) = stage.and_then(|stage| stage.steps.first()) {
        bail!("{name} has several steps; specify one, such as {}", step.name);
    }
    if let Some(first) = shop::exercises().first().filter(|_| name == SHOP) {
        bail!("the {SHOP} has several exercises; specify one, such as {}", first.name);
    }
    if EXTENSIONS.contains(&name) {
        bail!("{name} is an optional extension; test it with 'splitbrain check {name}'");
    }
    if ["shift", "shifts"].contains(&name) {
        bail!("for on-call shifts, run 'splitbrain watch shift' or 'splitbrain check shift'");
    }
    match nearest_exercise(name) {
        Some(near) => bail!("unknown exercise {name:?}; did you mean {near:?}?"),
        None => bail!("unknown exercise {name:?} (see 'splitbrain progress')"),
    }
}

/// The exercise whose name is most similar to the typed one.
pub(crate) fn nearest_exercise(typed: &str) -> Option<&'static str> {
    nearest(typed, lessons().map(|folder| folder.name).chain([STORE, SHOP, "shift"]))
}
