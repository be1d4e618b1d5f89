//! The errors of a trial that are about the learner's program, and not about this machine.

use std::fmt;

pub(super) const ANSWER: &str = "SERVER-ANSWER";
pub(super) const DOWN: &str = "SERVER-DOWN";
pub(super) const SILENT: &str = "SERVER-SILENT";

/// A finding, and the lines that show it.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) id: String,
    pub(super) sentence: String,
    pub(super) details: Vec<String>,
    /// The folder of a run of `splitbrain chaos`.
    pub(super) run: Option<String>,
}

/// The reason why a run has tested nothing.
#[derive(Debug)]
pub(super) struct Undecided(pub(super) String);

impl Failure {
    pub(super) fn new(id: &str, sentence: String) -> Self {
        Self { id: id.into(), sentence, details: Vec::new(), run: None }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.id, self.sentence)
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the test was inconclusive: {}", self.0)
    }
}

impl std::error::Error for Failure {}
impl std::error::Error for Undecided {}
