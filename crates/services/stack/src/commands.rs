//! The commands for a `system.toml`. They read and write the files, and print the output.

pub mod campaign;
mod early_reports;
pub mod progress;
pub(crate) mod regressions;
pub(crate) mod replay;
pub(crate) mod rules;
pub(crate) mod scenario;
pub mod test;
mod verdicts;
