//! Stands in for the supervisor on platforms that have none. The preflight check rejects them.

use std::ffi::OsString;
use std::process::ExitCode;

pub(crate) fn main(_: &str, _: &[OsString]) -> ExitCode {
    ExitCode::FAILURE
}

/// CPU pinning does nothing here.
pub struct Core;

impl Core {
    pub const fn take() -> Self {
        Self
    }
}
