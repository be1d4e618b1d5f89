//! The error of a session.

use std::io;

use splitbrain_sim::RecipeError;

/// The reason why a session failed. The exit status is then 3.
#[derive(Debug)]
pub enum SessionError {
    /// The program cannot run in these clusters. Nothing was run.
    Recipe(RecipeError),
    /// A file or the terminal could not be written.
    Io(io::Error),
}

impl std::fmt::Display for SessionError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Recipe(error) => write!(f, "failed to run: {error}"),
            Self::Io(error) => write!(f, "failed to write: {error}"),
        }
    }
}

impl std::error::Error for SessionError {}

impl From<RecipeError> for SessionError {
    fn from(error: RecipeError) -> Self {
        Self::Recipe(error)
    }
}

impl From<io::Error> for SessionError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}
