//! An exercise, as its folder in `course/` describes it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::OnceLock;

use splitbrain_builder::unmarked;
use splitbrain_search::grade::Exercise;
use splitbrain_sim::measures::Amount;

use crate::kind::Kind;
use crate::layout::{self, BUG_LIST, Layout, SOLUTIONS};
use crate::measured::Measured;
use crate::{Hint, Settings, SettingsError};

/// The texts of files, by their paths in the package: `src/node/raft.rs`.
pub type Files = BTreeMap<String, String>;

/// An exercise from `course/`, or a step of the project.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Folder {
    /// Its name: `broadcast`.
    pub name: &'static str,
    /// How it is built, graded and described.
    pub kind: Kind,
    /// Where its files are in a lab.
    pub(crate) layout: Layout,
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
    pub(crate) measured: Option<Measured>,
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

/// All exercises but those on the shop, in the order of the course.
///
/// # Panics
/// If an exercise is incomplete or invalid. The tests of this crate check that none is.
pub fn exercises() -> &'static [Folder] {
    static ALL: OnceLock<Vec<Folder>> = OnceLock::new();
    ALL.get_or_init(|| {
        let name =
            |path: &'static str| path.strip_prefix("course/")?.strip_suffix("/exercise.toml");
        let names = splitbrain_sources::paths().filter_map(name);
        let names = names.filter(|name| !name.contains('/'));
        let read = |name| Folder::read(name).unwrap_or_else(|why| panic!("course/{name}: {why}"));
        let mut all: Vec<Folder> = names.map(read).collect();
        all.sort_by_key(|folder| folder.settings.order);
        all
    })
}

/// The value of a header of a patch.
pub(crate) fn header(patch: &'static str, key: &str) -> Result<&'static str, String> {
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
        let bugs = splitbrain_sources::files_in(&bugs).filter_map(|(file, text)| {
            let bug = Bug::read(file.strip_suffix(".patch")?, text);
            Some(bug.map_err(|why| SettingsError(format!("{bugs}{file}: {why}"))))
        });
        let both = unmarked(text("solution.rs")?);
        let both = both.map_err(|why| SettingsError(format!("solution.rs: {why}")))?;
        let exercise = settings.exercise(name).map_err(SettingsError)?;
        Ok(Self {
            name,
            kind: if exercise.is_function() { Kind::FUNCTION } else { Kind::NODE },
            layout: layout(name),
            exercise,
            settings,
            readme: text("README.md")?,
            skeleton: both.skeleton.leak(),
            solution: both.solution.leak(),
            // A new exercise has no `measured.toml` until the gate has written one.
            measured: Measured::parse(text("measured.toml").unwrap_or_default())?,
            bugs: bugs.collect::<Result<Vec<Bug>, _>>()?.leak(),
        })
    }

    /// The value of the solution for the limit with this name.
    pub(crate) fn cost(&self, limit: &str) -> Option<Amount> {
        self.measured.as_ref()?.value(limit)
    }

    /// What the learner has built, for people who do not know the course.
    pub(crate) fn built(&self) -> &str {
        self.settings.built.as_deref().unwrap_or(&self.settings.title)
    }

    /// Whether `splitbrain view` draws its failures in a figure of its lesson.
    pub(crate) fn has_figure(&self) -> bool {
        splitbrain_sources::text(&format!("course/{}/figure.txt", self.name)).is_some()
    }

    /// Whether it only introduces the tools, and so says nothing about the learner.
    pub(crate) const fn is_warm_up(&self) -> bool {
        self.settings.minutes < 10
    }

    /// Whether it is a step that only leads up to a later one. No other medal depends on it, and no
    /// report claims it.
    pub const fn is_optional(&self) -> bool {
        self.settings.optional
    }

    /// Whether the program needs the library's feature `transactions`.
    pub(crate) fn needs_transactions(&self) -> bool {
        self.kind.needs_transactions || self.settings.transactions
    }

    /// The three hints for a finding, if there are any.
    pub fn hints(&self, finding: &str) -> Option<&Hint> {
        self.settings.hints.iter().find(|hint| hint.on == finding)
    }

    /// The findings and limits that the skeleton and the planted bugs declare, each once.
    pub fn declared(&self) -> Vec<&str> {
        declared(&self.settings, self.bugs)
    }
}

fn layout(name: &'static str) -> Layout {
    let home = Path::new("exercises").join(name);
    let file = layout::file_name(name);
    Layout {
        source: home.join(&file),
        package: "",
        program: name,
        instructions: home.join("README.md"),
        heading: "Your task",
        todo: "TODO".into(),
        solution: Path::new(SOLUTIONS).join(file),
        solution_home: SOLUTIONS.into(),
        bug_list: Some(home.join(BUG_LIST)),
        home,
    }
}

pub(crate) fn declared<'a>(settings: &'a Settings, bugs: &[Bug]) -> Vec<&'a str> {
    let broken = bugs.iter().flat_map(|bug| bug.breaks.iter().copied());
    Vec::from_iter(BTreeSet::from_iter(broken.chain([settings.skeleton.as_str()])))
}
