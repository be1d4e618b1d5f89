//! Uses the application as its own specification: whatever disturbs a visit, its data, side effects
//! and later reads must settle on those of some undisturbed history.
//!
//! A *step* is one of a client's requests. A *trial* sends the steps up to some *pair* with new
//! IDs, runs that pair on a *schedule*, and notes the *facts*: changed rows, calls to stubs, and
//! what later reads return. The trials with undisturbed schedules are the *references*.
//!
//! This module holds the decisions, and `run/phases/races` carries them out. `step` describes the
//! requests, `plan` pairs them, and `shards` divides the pairs among systems.
//! `sharing`, `points` and `cuts` decide where to interrupt a pair. `facts`, `mask` and `compare`
//! look for a difference, `bookkeeping`, `file_use` and `exceptions` excuse some, and `explain`
//! turns the rest into findings, which `harm` ranks. `observed` does the same for requests that
//! overlapped in an ordinary run.
//!
//! `objects` and `limits` let several users want the same last place. `calendar` and `daily` are
//! about scheduled jobs. `gaps` and `unfinished` list what none of this could test. `script` lets
//! someone without splitbrain see a race.

pub mod bookkeeping;
pub(crate) mod calendar;
pub mod compare;
pub(crate) mod cuts;
pub(crate) mod daily;
pub(crate) mod effects;
mod exceptions;
pub mod explain;
pub mod facts;
pub(crate) mod file_use;
pub mod gaps;
mod harm;
pub(crate) mod idle;
pub(crate) mod limits;
mod mask;
pub(crate) mod objects;
pub mod observed;
pub mod outline;
pub mod plan;
pub mod points;
pub mod script;
pub mod shards;
pub(crate) mod sharing;
pub mod step;
pub mod tables;
#[cfg(test)]
mod tests;
pub mod trial;
pub(crate) mod unfinished;
pub mod vary;
