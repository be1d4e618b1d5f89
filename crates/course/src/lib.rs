//! The course: exercises from the first node to the algorithms that everyone relies on.
//!
//! PROBLEM     A course goes out of date. A text describes code that has changed, a test lets a
//!             wrong answer through, a hint answers a question that nobody has.
//! IDEA        An exercise is a folder: a text, a skeleton, a solution, planted bugs, hints, and
//!             the requirements on a node as data. The gate, a test, builds all of it, and checks
//!             that each part keeps these rules.
//! RULES       1. A skeleton compiles without a warning, and fails with its declared finding.
//!             2. A solution wins all three medals, and so does a second one, if there is one.
//!             3. Each planted bug is detected within 200 worlds, by a finding or a limit that it
//!                declares.
//!             4. Each declared finding has three hints: a question, a pointer, and the code to
//!                write.
//!             5. A text has at most 1,500 words.
//!             6. A solution does the same on every machine: `measured.toml` records its behaviour
//!                and its costs.
//!             7. The skeleton is made from marks in the solution.
//! FILES       `course/<name>/`: `exercise.toml`, `README.md`, `solution.rs`, `second.rs` (another
//!             design) or `second.patch`, `bugs/<bug>.patch`, `measured.toml`, `unnoticed.toml`
//!             (what `splitbrain dev mutate` can change in the solution without losing a medal),
//!             `wrong/` (programs of learners who misread a sentence: see `course/WRONG.md`)
//!             `course/NODE.md`: the functions that a node can use, for all exercises
//! READ NEXT   settings.rs → terms.rs → measured.rs → project.rs → ../tests/gate.rs
//!             commands.rs: the commands of a learner

#[doc(hidden)] // for the program `splitbrain`
pub mod commands;
mod measured;
#[doc(hidden)] // for the gate
pub mod project;
mod settings;
mod terms;
mod tracks;
mod trials;

use std::sync::OnceLock;

use splitbrain_builder::unmarked;
use splitbrain_lab::exercise::{Assignment, Exercise, Measure, Medal, Terms, Thousandths};
use splitbrain_sim::measures::Amount;

pub use measured::Reference;
#[doc(hidden)] // for the gate
pub use measured::recorded;
pub use settings::{Hint, Settings, SettingsError};

/// An exercise from `course/`, or a step of the project.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Folder {
    /// Its name: `broadcast`.
    pub name: &'static str,
    /// The description of the exercise: title, minutes, hints.
    pub settings: Settings,
    /// The requirements on a node.
    pub exercise: Exercise,
    /// The text of the exercise.
    pub readme: &'static str,
    /// The code that a learner begins with.
    pub skeleton: &'static str,
    /// A node that wins all medals.
    pub solution: &'static str,
    /// The digest and the costs of the solution, if they were measured.
    pub measured: Option<Reference>,
    /// Typical mistakes in this exercise.
    pub bugs: &'static [Bug],
}

/// A planted bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bug {
    /// Its name: `no-retry`.
    pub name: &'static str,
    /// The mistake, in one line.
    pub mistake: &'static str,
    /// The findings or exceeded limits that reveal the bug; at least one of them must appear.
    pub breaks: &'static [&'static str],
}

/// The functions that a node can use, on one page: for each lab folder.
pub const NODE: &str = include_str!("../../../course/NODE.md");

/// Makes sure that the page's example compiles.
#[cfg(doctest)]
#[doc = include_str!("../../../course/NODE.md")]
struct Page;

/// All exercises, in the order of the course.
///
/// # Panics
/// If an exercise is incomplete or invalid. The tests of this crate check that none is.
pub fn exercises() -> &'static [Folder] {
    static ALL: OnceLock<Vec<Folder>> = OnceLock::new();
    ALL.get_or_init(|| {
        let name =
            |path: &'static str| path.strip_prefix("course/")?.strip_suffix("/exercise.toml");
        let names = splitbrain_sources::files().filter_map(|(path, _)| name(path));
        let read = |name| Folder::read(name).unwrap_or_else(|why| panic!("course/{name}: {why}"));
        let mut all: Vec<Folder> = names.map(read).collect();
        all.sort_by_key(|folder| folder.settings.order);
        all
    })
}

/// The exercises, and then the steps of the project.
pub(crate) fn lessons() -> impl Iterator<Item = &'static Folder> + Clone {
    exercises().iter().chain(project::project().steps())
}

/// The value of a header of a patch.
fn header(patch: &'static str, key: &str) -> Result<&'static str, String> {
    let mut lines = patch.lines().map_while(|line| line.strip_prefix("# "));
    let value = lines.find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
    value.map(str::trim).ok_or(format!("the header `# {key}: ...` is missing"))
}

impl Bug {
    fn read(name: &'static str, patch: &'static str) -> Result<Self, String> {
        let breaks: Vec<&str> = header(patch, "breaks")?.split_whitespace().collect();
        Ok(Self { name, mistake: header(patch, "mistake")?, breaks: breaks.leak() })
    }
}

impl Folder {
    fn read(name: &'static str) -> Result<Self, SettingsError> {
        let text = |file: &str| {
            let text = splitbrain_sources::text(&format!("course/{name}/{file}"));
            text.ok_or_else(|| SettingsError(format!("{file} is missing")))
        };
        let settings = Settings::parse(text("exercise.toml")?)?;
        let bugs = format!("course/{name}/bugs/");
        let bugs = splitbrain_sources::files().filter_map(|(path, text)| {
            let bug = path.strip_prefix(&bugs)?.strip_suffix(".patch")?;
            Some(Bug::read(bug, text).map_err(|why| SettingsError(format!("{path}: {why}"))))
        });
        let both = unmarked(text("solution.rs")?);
        let both = both.map_err(|why| SettingsError(format!("solution.rs: {why}")))?;
        Ok(Self {
            name,
            exercise: settings.exercise(name).map_err(SettingsError)?,
            settings,
            readme: text("README.md")?,
            skeleton: both.skeleton.leak(),
            solution: both.solution.leak(),
            // A new exercise has no `measured.toml` until the gate has written one.
            measured: Reference::parse(text("measured.toml").unwrap_or_default())?,
            bugs: bugs.collect::<Result<Vec<Bug>, _>>()?.leak(),
        })
    }

    /// The cost of the solution for this measure.
    pub fn costs(&self, measure: Measure) -> Option<Thousandths> {
        self.measured.as_ref()?.costs.get(&measure).copied()
    }

    /// The value of the solution for the limit with this name.
    pub(crate) fn named_cost(&self, limit: &str) -> Option<Amount> {
        let file = format!("course/{}/measured.toml", self.name);
        measured::named(splitbrain_sources::text(&file)?, limit)
    }

    /// The given nodes, the deployments and the named limits.
    pub fn terms(&self) -> Terms {
        self.settings.terms().expect("they were checked when the settings were read")
    }

    /// What the program of a learner is told: the exercise, which may have other seeds than its
    /// own, and the terms.
    pub fn assignment(&self, exercise: &Exercise) -> Assignment {
        Assignment::new(exercise.clone(), self.terms())
    }

    /// What the learner has built, for people who do not know the course.
    pub(crate) fn built(&self) -> &str {
        self.settings.built.as_deref().unwrap_or(&self.settings.title)
    }

    /// Whether the learner writes a function, and not a node.
    pub(crate) fn is_function(&self) -> bool {
        self.exercise.workload == splitbrain_lab::task::FUNCTION
    }

    /// Whether it is graded with real servers, whose runs cannot be repeated.
    #[doc(hidden)] // for the gate
    pub fn is_real(&self) -> bool {
        !self.settings.trials.is_empty()
    }

    /// The stage of the project, if this is one of its steps.
    #[doc(hidden)] // for the gate
    pub fn stage(&self) -> Option<&'static project::Stage> {
        let mut stages = project::project().stages.iter();
        stages.find(|stage| stage.steps.iter().any(|step| step.name == self.name))
    }

    pub(crate) fn is_step(&self) -> bool {
        self.stage().is_some()
    }

    /// The medal with which it counts as done. Later steps rely on the limits of a step.
    pub(crate) fn goal(&self) -> Medal {
        if self.is_step() { Medal::Efficient } else { Medal::Correct }
    }

    /// Whether the program needs the library's feature `transactions`.
    pub(crate) fn needs_transactions(&self) -> bool {
        let workload = &self.exercise.workload;
        self.is_step() || workload.starts_with("txn-") || workload == "kafka"
    }

    /// The three hints for a finding, if there are any.
    pub fn hints(&self, finding: &str) -> Option<&Hint> {
        self.settings.hints.iter().find(|hint| hint.on == finding)
    }

    /// The findings and limits that the skeleton and the planted bugs declare, each once.
    pub fn declared(&self) -> Vec<&str> {
        let bugs = self.bugs.iter().flat_map(|bug| bug.breaks.iter().copied());
        let mut all: Vec<&str> = bugs.chain([self.settings.skeleton.as_str()]).collect();
        all.sort_unstable();
        all.dedup();
        all
    }
}
