//! How the building and grading of a program goes on, and how it ends.

use std::ops::Range;
use std::time::Duration;

use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_term::text::shown;

/// The result of grading a program.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    /// The program was graded.
    Graded(Box<Graded>),
    /// The program does not compile.
    Refused(Refused),
    /// The program could not be graded; the text gives the reason.
    Failed(String),
    /// The user stopped it.
    Stopped,
}

/// The errors of the compiler.
#[derive(Clone, Debug)]
pub(crate) struct Refused {
    /// Each error, complete, as the compiler shows it.
    pub(crate) errors: Vec<String>,
    /// The errors that point to a place in the user's own code.
    pub(crate) diagnostics: Vec<Diagnostic>,
}

/// A compiler error, in a form that a program can act on.
#[derive(Clone, Debug)]
pub(crate) struct Diagnostic {
    /// An error code such as `E0425`, or the name of a lint.
    pub(crate) code: String,
    pub(crate) message: String,
    pub(crate) file: String,
    pub(crate) bytes: Range<usize>,
}

/// The progress of a job.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    Building,
    /// The libraries for exercises are compiled for the first time: the number of finished
    /// packages, the number of all packages, and the time so far.
    Preparing(u32, u32, Duration),
    /// The number of finished clusters, and of all clusters.
    Running(u64, u64),
    /// A cluster has failed, and its run is being shrunk.
    Shrinking,
    /// Every run of a small cluster is tried: the number of states so far, and the maximum.
    Exploring(u64, u64),
}

/// How the text of [`Outcome::Failed`] starts if a test ran, but was inconclusive.
pub(crate) const NO_VERDICT: &str = "the test has no verdict";
pub(crate) const ENDLESS: &str = "timed out after 15 minutes\n";

impl Outcome {
    pub(crate) fn grades(&self) -> Option<&Graded> {
        match self {
            Self::Graded(graded) => Some(graded),
            Self::Refused(_) | Self::Failed(_) | Self::Stopped => None,
        }
    }

    pub(crate) fn wins(&self, medal: Medal) -> bool {
        self.grades().is_some_and(|graded| graded.standing(medal) == Standing::Won)
    }
}

/// The last lines of a text, safe to print.
pub(crate) fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let from = lines.len().saturating_sub(count);
    lines[from..].iter().map(|line| format!("  {}\n", shown(line, 160))).collect()
}
