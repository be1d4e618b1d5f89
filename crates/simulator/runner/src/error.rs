//! The reason why a command could not run, as a sentence.

use std::{fmt, io};

use splitbrain_explore::{ExploreError, ScenarioError};
use splitbrain_search::SessionError;
use splitbrain_sim::RecipeError;

/// The reason why a command could not run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error(String);

/// The result of a command.
pub type Result<T, E = Error> = std::result::Result<T, E>;

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

macro_rules! caused_by {
    ($($cause:ty),*) => {$(
        impl From<$cause> for Error {
            fn from(cause: $cause) -> Self {
                Self(cause.to_string())
            }
        }
    )*};
}

caused_by!(String, &str, io::Error, serde_json::Error, ExploreError, RecipeError, SessionError);
caused_by!(ScenarioError);

/// Puts a text, such as the name of a file, before the cause of an error.
pub(crate) trait Context<T> {
    fn context(self, text: impl fmt::Display) -> Result<T>;
}

impl<T, E: fmt::Display> Context<T> for Result<T, E> {
    fn context(self, text: impl fmt::Display) -> Result<T> {
        self.map_err(|cause| Error(format!("{text}: {cause}")))
    }
}

/// Returns an error with this text.
macro_rules! bail {
    ($($text:tt)*) => { return Err(format!($($text)*).into()) };
}

pub(crate) use bail;
