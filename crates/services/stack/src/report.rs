//! Reports: terminal output, the files of a saved run, JSON and JUnit.
//!
//! `summary` adds up the runs of a test into a `verdict`, from which every report is made. `rows`
//! formats a run's events, and `timeline` picks those that explain a failure. A record's secrets
//! are redacted before any part of it is reported.

mod annotations;
mod bug_report;
mod calls;
mod changes;
mod check_output;
mod cluster;
mod code;
mod connections;
mod contrast;
mod costs;
mod deploy;
mod files;
mod json;
mod junit;
mod layout;
mod next;
mod operations;
mod overview;
mod power_cuts;
mod regressions;
mod reused;
mod rows;
pub(crate) mod rules;
mod screen;
mod server_lines;
mod shorten;
mod source;
mod summary;
mod telemetry;
#[cfg(test)]
mod tests;
mod timeline;
mod trace;
mod verdict;

pub(crate) use annotations::annotations;
pub(crate) use bug_report::{embedded_recipe, portable_recipe};
pub use files::{RECIPE, STORY, listing, new_run, save, save_logs, saved_recipe};
pub(crate) use junit::Junit;
pub(crate) use regressions::{Regression, RegressionStatus};
pub(crate) use screen::{
    COLUMNS, Screen, early_timeline, labelled, leftover, replay_label, run_number, timeline_lines,
};
pub(crate) use summary::Summary;
pub(crate) use telemetry::{TelemetryFeed, telemetry};
pub use verdict::Verdict;
pub(crate) use verdict::{Example, Size, display_label};
