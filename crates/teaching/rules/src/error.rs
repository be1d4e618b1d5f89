//! Why a rule is rejected, and why one stops while it runs.

use std::fmt;
use std::ops::Range;

/// A range of bytes in the reader's text.
pub(crate) type Place = Range<usize>;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a text is not a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// Whether Rust or only this crate rejects the text.
    pub kind: ErrorKind,
    /// The bytes of the text to underline.
    pub place: Range<usize>,
    /// What is wrong and what to try, with code in backticks.
    pub message: String,
}

/// The classes of [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// rustc rejects the text too.
    Invalid,
    /// The text may be valid Rust, but is outside the subset.
    Unsupported,
    /// The text is too long, too deeply nested or too costly.
    TooLarge,
}

/// A panic that the rule would also cause in a debug build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Panic {
    /// The bytes of the expression that panicked.
    pub place: Range<usize>,
    /// Rust's own words, such as "attempt to subtract with overflow".
    pub message: String,
}

impl Error {
    pub(crate) fn invalid(place: Place, message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Invalid, place, message: message.into() }
    }

    pub(crate) fn unsupported(place: Place, message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Unsupported, place, message: message.into() }
    }

    pub(crate) fn too_large(place: Place, message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::TooLarge, place, message: message.into() }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}
