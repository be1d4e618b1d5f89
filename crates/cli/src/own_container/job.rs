//! A command for splitbrain's own container.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

#[derive(Default)]
pub(crate) struct Job {
    pub(crate) arguments: Vec<OsString>,
    /// A path in the arguments that the command reads.
    pub(crate) input: Option<PathBuf>,
    /// An existing file in the arguments that it overwrites.
    pub(crate) output: Option<PathBuf>,
    pub(crate) reads_stdin: bool,
    /// The user's test command, which the host runs when it is asked to.
    pub(crate) tests: Vec<OsString>,
}

impl Job {
    pub(crate) fn as_typed() -> Self {
        Self { arguments: env::args_os().skip(1).collect(), ..Self::default() }
    }
}
