//! The store project: a single package that the learner builds in stages and steps.
//!
//! Each step is a [`Folder`], like an exercise, so every command accepts it. All steps share one
//! program, and the steps of a stage share their instructions. Markers in the reference solution
//! say which step adds which lines. Removing those lines gives the stage's interface.
//!
//! The project is defined in `course/store/`, starting with `project.toml`.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use serde::Deserialize;
use splitbrain_builder::at_step;

pub use crate::folder::Files;
use crate::folder::{Folder, exercises, header};
use crate::kind::{Kind, Package};
use crate::layout::{Layout, SOLUTIONS};
use crate::{Bug, Settings};

/// The name of the project, of its folder and of its program.
pub const STORE: &str = "store";

/// The optional extensions of the store. They have tests, but are not steps.
pub(crate) const EXTENSIONS: [&str; 3] = ["store-expiry", "store-watch", "store-idempotency"];

/// The project.
#[derive(Debug)]
#[non_exhaustive]
pub struct Project {
    /// What is built.
    pub title: String,
    /// The overview for the learner.
    pub readme: &'static str,
    /// The stages, in their order.
    pub stages: Vec<Stage>,
}

/// Some steps with one text. Our version can replace the learner's.
#[derive(Debug)]
#[non_exhaustive]
pub struct Stage {
    /// Its position, from 1.
    pub number: usize,
    /// Its name: `one-group`.
    pub name: String,
    /// Its title for people.
    pub title: String,
    /// What the learner has built at its end, for reports.
    pub built: String,
    /// What the program deserves to be called from its end on.
    pub(crate) result: Option<String>,
    /// The modules of `src/` that our version replaces.
    pub modules: Vec<String>,
    /// Its text. A stage without steps needs none.
    pub text: &'static str,
    /// Its steps, in their order. They have no skeleton and no solution of their own.
    pub steps: Vec<Folder>,
}

/// The content of `project.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Plan {
    format: u32,
    title: String,
    stage: Vec<Planned>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Planned {
    name: String,
    title: String,
    built: String,
    result: Option<String>,
    modules: Vec<String>,
    steps: Vec<String>,
}

/// The project.
///
/// # Panics
/// If it is incomplete or invalid. The tests of this crate check that it is neither.
pub fn project() -> &'static Project {
    static READ: OnceLock<Project> = OnceLock::new();
    READ.get_or_init(|| Project::read().unwrap_or_else(|why| panic!("course/{STORE}: {why}")))
}

impl Project {
    /// The steps of all stages, in their order.
    pub fn steps(&self) -> impl Iterator<Item = &Folder> + Clone {
        self.stages.iter().flat_map(|stage| &stage.steps)
    }

    /// The steps that every design must pass.
    pub fn required(&self) -> impl Iterator<Item = &Folder> + Clone {
        self.stages.iter().flat_map(Stage::required)
    }

    /// The files with which a learner begins.
    pub fn skeleton(&self) -> Files {
        below("skeleton").map(|(path, text)| (path.into(), text.into())).collect()
    }

    /// Our version at the end of the stage with this number.
    ///
    /// # Panics
    /// If a mark is wrong. The tests of this crate check that none is.
    pub fn solution(&self, stage: usize) -> Files {
        self.version(stage, self.steps_through(stage))
    }

    /// The number of steps up to the end of this stage.
    pub(crate) fn steps_through(&self, stage: usize) -> usize {
        self.stages[..stage].iter().map(|stage| stage.steps.len()).sum()
    }

    /// The interface of a stage, in which so many steps of the whole project are solved.
    ///
    /// # Panics
    /// If a mark is wrong. The tests of this crate check that none is.
    pub fn version(&self, stage: usize, solved: usize) -> Files {
        let is_solved = |mark: &str| {
            let is_it = |step: &Folder| step.name.strip_prefix("store-") == Some(mark);
            self.steps().position(is_it).map(|at| at < solved)
        };
        let unmarked = |(path, text): (&str, &str)| {
            let text = at_step(text, stage, &is_solved);
            (path.into(), text.unwrap_or_else(|why| panic!("{path}: {why}")))
        };
        below("solution").map(unmarked).filter(|(_, text)| !text.is_empty()).collect()
    }

    fn read() -> Result<Self, String> {
        let plan: Plan = toml::from_str(text("project.toml")?).map_err(|why| why.to_string())?;
        if plan.format != 1 {
            return Err(format!("unsupported format version {} (expected 1)", plan.format));
        }
        let stages = (1..).zip(plan.stage).map(Stage::read).collect::<Result<_, _>>()?;
        Ok(Self { title: plan.title, readme: text("README.md")?, stages })
    }
}

impl Stage {
    /// Whether a file of the package belongs to a module of this stage.
    pub fn owns(&self, file: &Path) -> bool {
        self.paths().any(|path| file.starts_with(path))
    }

    /// The file and the folder that each of its modules may have in the package.
    pub fn paths(&self) -> impl Iterator<Item = String> {
        self.modules.iter().flat_map(|name| [format!("src/{name}.rs"), format!("src/{name}")])
    }

    /// Our version of its modules, as they are at its end.
    pub fn ours(&self) -> Files {
        let mut files = project().solution(self.number);
        files.retain(|file, _| self.owns(file.as_ref()));
        files
    }

    /// The types and the empty functions of its modules, with those of the earlier stages.
    pub fn interface(&self) -> Files {
        let mut files = project().version(self.number, 0);
        files.retain(|file, _| self.owns(file.as_ref()));
        files
    }

    /// The stage whose interface these files are built on, among those that share a module with
    /// this one. Returns `None` for the learner's own design.
    pub(crate) fn base_of(&self, files: &Files) -> Option<&'static Self> {
        let stages = project().stages.iter().filter(|other| other.shares_a_module(self));
        let scores = stages.map(|stage| (stage, stage.similarity(files)));

        let (base, score) = scores.max_by_key(|(_, score)| *score)?;
        (score > 0).then_some(base)
    }

    /// Positive if the files have more than two thirds of its interface's lines of code.
    fn similarity(&self, files: &Files) -> i64 {
        let mut score = 0;
        for (path, text) in self.interface() {
            let own = Vec::from_iter(files.get(&path).into_iter().flat_map(|text| text.lines()));
            for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
                score += if own.contains(&line) { 1 } else { -2 };
            }
        }
        score
    }

    /// Its steps that every design must pass.
    pub fn required(&self) -> impl Iterator<Item = &Folder> + Clone {
        self.steps.iter().filter(|step| !step.is_optional())
    }

    /// The picture in its text, as SVG.
    pub fn figure(&self) -> &'static str {
        text(&format!("stages/{}.svg", self.name)).unwrap_or_default()
    }

    /// Whether both stages change the same module.
    pub fn shares_a_module(&self, other: &Self) -> bool {
        self.modules.iter().any(|module| other.modules.contains(module))
    }

    fn read((number, planned): (usize, Planned)) -> Result<Self, String> {
        let Planned { name, title, built, result, modules, steps } = planned;
        let text = text(&format!("stages/{name}.md"));
        let text = if steps.is_empty() { text.unwrap_or_default() } else { text? };
        let steps = steps.into_iter().map(|step| read_step(step.leak(), &name, text));
        let steps = steps.collect::<Result<_, _>>()?;
        Ok(Self { number, name, title, built, result, modules, text, steps })
    }
}

fn read_step(name: &'static str, stage: &str, readme: &'static str) -> Result<Folder, String> {
    let file = format!("steps/{name}.toml");
    let settings = Settings::parse(text(&file)?).map_err(|why| format!("{file}: {why}"))?;
    let exercise = settings.exercise(name).map_err(|why| format!("{file}: {why}"))?;
    let wrong = below("wrong").filter(|(_, patch)| header(patch, "step") == Ok(name));
    let bugs = wrong.map(|(file, patch)| bug(file, patch).map_err(|why| format!("{file}: {why}")));
    let bugs = bugs.collect::<Result<Vec<_>, _>>()?.leak();
    let kind = if !settings.trials.is_empty() {
        Kind::SERVER_STEP
    } else if exercise.is_function() {
        Kind::FUNCTION_STEP
    } else {
        Kind::STEP
    };
    Ok(Folder {
        name,
        kind,
        layout: layout(name, stage),
        settings,
        exercise,
        readme,
        skeleton: "",
        solution: "",
        measured: None,
        bugs,
    })
}

fn layout(step: &'static str, stage: &str) -> Layout {
    let solution = Path::new(SOLUTIONS).join(STORE).join(stage);
    Layout {
        home: STORE.into(),
        source: Path::new(STORE).join("src/main.rs"),
        package: STORE,
        program: STORE,
        instructions: stage_instructions(stage),
        heading: step,
        todo: format!("TODO {step}"),
        solution_home: solution.clone(),
        solution,
        bug_list: None,
    }
}

/// The page in a lab that describes all steps of a stage.
pub(crate) fn stage_instructions(stage: &str) -> PathBuf {
    Path::new(STORE).join("stages").join(format!("{stage}.md"))
}

/// A wrong program, as a learner sees it among the typical mistakes.
fn bug(file: &'static str, patch: &'static str) -> Result<Bug, String> {
    let mistake =
        format!("Takes {} to mean: {}", header(patch, "sentence")?, header(patch, "reading")?);
    let (_, by) = header(patch, "misses")?
        .split_once(" by ")
        .ok_or("the `misses` header must have the form `MEDAL by FINDING`")?;
    let breaks = by.split_whitespace().collect::<Vec<_>>().leak();
    Ok(Bug { name: file.trim_end_matches(".patch"), mistake: mistake.leak(), breaks })
}

/// The contents of a file in `course/store`.
pub(crate) fn text(file: &str) -> Result<&'static str, String> {
    splitbrain_sources::text(&format!("course/{STORE}/{file}")).ok_or(format!("{file} is missing"))
}

/// The `DESIGN.md` of the `skeleton` or the `solution`.
pub(crate) fn design_note(directory: &str) -> &'static str {
    text(&format!("{directory}/DESIGN.md")).expect("the file is embedded")
}

/// The files below a folder of the project, by their paths in it.
fn below(folder: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    splitbrain_sources::files_in(&format!("course/{STORE}/{folder}/"))
}

/// The exercises, and then the steps of the project.
pub(crate) fn lessons() -> impl Iterator<Item = &'static Folder> + Clone {
    exercises().iter().chain(crate::shop::all()).chain(project().steps())
}

/// Separates the steps of the store from the exercises, keeping their order.
pub(crate) fn steps_and_exercises<'a>(all: &[&'a Folder]) -> (Vec<&'a Folder>, Vec<&'a Folder>) {
    all.iter().partition(|folder| folder.kind.package == Package::Store)
}

impl Folder {
    /// The stage of the project, if this is one of its steps.
    pub fn stage(&self) -> Option<&'static Stage> {
        let mut stages = project().stages.iter();
        stages.find(|stage| stage.steps.iter().any(|step| step.name == self.name))
    }

    /// The steps whose work this one builds on. An exercise has none.
    pub(crate) fn earlier_steps(&self) -> impl Iterator<Item = &'static Self> + Clone + use<> {
        let position = project().steps().position(|step| step.name == self.name);
        project().steps().take(position.unwrap_or(0))
    }

    /// The required step to which this optional one leads.
    pub(crate) fn leads_to(&self) -> Option<&'static Self> {
        let mut later = project().steps().skip_while(|step| step.name != self.name);
        later.find(|step| !step.is_optional()).filter(|_| self.is_optional())
    }
}
