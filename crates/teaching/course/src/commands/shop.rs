//! Builds and grades the shop exercises in a lab.
//!
//! The learner's service is tested like a production service, with `splitbrain sim` and a
//! `system.toml`. Its costs are measured in the fault-free run. If simulation is unavailable, the
//! same seeds run in real time, and the medals say so.
//!
//! Start with `shop_files`, and then read `build`, `grade`, `test`, `screen` and `incident`.
//! Incidents and shifts share `search`.

mod build;
mod grade;
mod incident;
mod screen;
mod search;
mod system_test;

pub(super) use build::{install_packages, missing_shift_tool};
pub(super) use incident::{Dashboard, Monitor, Runner};
pub use incident::{IncidentReplay, is_incident, replay_incident};
pub(super) use search::{Failure, Search, SearchResult};
