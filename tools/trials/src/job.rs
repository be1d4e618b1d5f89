//! What the driver and the programs of the nodes tell each other.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// A trial of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The node.
    pub node: Built,
    /// The node without its patch, if the program contains it.
    pub original: Option<Built>,
    /// The trial.
    pub trial: Trial,
}

/// A node in a program.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Built {
    /// Its name.
    pub name: String,
    /// The number that switches its patch on; 0 if no switch is needed.
    pub switch: usize,
    /// Its settings, as JSON.
    pub settings: String,
    /// The findings that show its bug.
    pub breaks: Vec<String>,
}

/// What is tried.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the text of each variant explains its fields")]
pub enum Trial {
    /// The node serves this workload, as its description says.
    Workload(String),
    /// A correct node passes this number of clusters of each variety.
    Lives { seeds: u64 },
    /// A correct node passes the recipe in this file.
    Passes(PathBuf),
    /// A correct node has none of these findings in the recipe of a planted bug.
    Lacks { recipe: PathBuf, findings: Vec<String> },
    /// The default test finds the bug, or misses it if it is known as unnoticed. The screens of the
    /// verdict go into the folder `reports`. The seed `known` is tried first.
    Dies { is_unnoticed: bool, budget: u64, known: Option<u64>, reports: Option<PathBuf> },
    /// A comparison with the node without the bug says that it is worse in this measure.
    Worse(String),
    /// The recipe in this file shows the bug.
    Replays(PathBuf),
    /// No judge notices the bug, but it changes the run of the recipe in this file.
    Differs(PathBuf),
    /// Writes the shrunk recipe of the first failing cluster from this seed on.
    Save { file: PathBuf, seed: u64 },
    /// Writes a recipe for [`Differs`](Self::Differs).
    SaveDifference(PathBuf),
    /// Nothing more can be removed from a failure that was shrunk.
    Shrinks,
    /// Tells whether the story of the recipe in this file shows the patched handler.
    Story(PathBuf),
    /// The explorer takes the node. A complete search finds the bug, if the node has one, and
    /// nothing otherwise.
    Explores { is_complete: bool },
    /// The scenario shows what its file says. With `update`, the file gets what is seen.
    Plays { scenario: PathBuf, update: bool },
    /// The scenario in this file shows the bug.
    FailsIn(PathBuf),
}

/// The result of a job: what was seen, or why the trial has failed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Outcome {
    /// The name of the node.
    pub node: String,
    /// The name of the trial.
    pub trial: String,
    /// The result.
    pub result: Result<String, String>,
}

impl Trial {
    /// A word for the trial.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Workload(_) => "workload",
            Self::Lives { .. } => "lives",
            Self::Passes(_) | Self::Lacks { .. } => "passes",
            Self::Dies { .. } => "dies",
            Self::Worse(_) => "worse",
            Self::Replays(_) | Self::Differs(_) => "recipe",
            Self::Save { .. } | Self::SaveDifference(_) => "saved",
            Self::Shrinks => "shrinks",
            Self::Story(_) => "story",
            Self::Explores { is_complete: true } => "explorer",
            Self::Explores { is_complete: false } => "explorable",
            Self::Plays { .. } | Self::FailsIn(_) => "scenario",
        }
    }
}
