//! How an operation on a traced thread can fail.

use std::{fmt, io};

use super::Tid;

pub(crate) type Result<T> = std::result::Result<T, Error>;

#[derive(Debug)]
pub(crate) enum Error {
    /// The memory is not mapped. For a syscall argument, the program gets `EFAULT`.
    BadAddress,
    /// The kernel rejected an operation that should have worked. The machine must stop.
    Failed { operation: &'static str, tid: Tid, cause: io::Error },
}

impl Error {
    pub(super) fn failed(operation: &'static str, tid: Tid, cause: impl Into<io::Error>) -> Self {
        Self::Failed { operation, tid, cause: cause.into() }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BadAddress => write!(f, "the program's memory is not mapped"),
            Self::Failed { operation, tid, cause } => {
                write!(f, "{operation} failed for thread {tid}: {cause}")
            }
        }
    }
}

impl std::error::Error for Error {}

/// For accesses where unmapped memory is expected.
pub(crate) trait IfMapped<T> {
    /// Turns [`Error::BadAddress`] into `None`, and keeps all other errors.
    fn if_mapped(self) -> Result<Option<T>>;
}

impl<T> IfMapped<T> for Result<T> {
    fn if_mapped(self) -> Result<Option<T>> {
        match self {
            Err(Error::BadAddress) => Ok(None),
            other => other.map(Some),
        }
    }
}
