//! Finds race conditions by using the application as its own specification: two overlapping
//! requests must leave the same result as running them one after the other.
//!
//! A *step* is one of a client's requests. A *trial* sends the steps up to some *pair* with new
//! IDs, runs that pair on a *schedule*, and notes the *facts*: changed rows, calls to stubs, and
//! what later reads return. The trials with serial schedules are the *references*.
//!
//! This module holds the decisions, and `run/phases/races` carries them out. `step` and `recording`
//! describe the requests, `plan` pairs them, and `shards` divides the pairs among systems.
//! `sharing` and `points` decide how often and where to interrupt a pair. `facts` and `compare`
//! look for a difference, which `explain` turns into a finding. `observed` does the same for
//! requests that overlapped in an ordinary run.
//!
//! `objects` and `limits` let several users want the same last place. `cuts` fails a request's
//! calls, and `retries` and `effects` judge the result. `calendar` and `daily` are about scheduled
//! jobs, and `gaps` lists what none of this could test.

pub(crate) mod calendar;
pub mod compare;
pub(crate) mod cuts;
pub(crate) mod daily;
pub(crate) mod effects;
pub mod explain;
pub mod facts;
pub mod gaps;
pub(crate) mod idle;
pub(crate) mod limits;
mod mask;
pub(crate) mod objects;
pub mod observed;
pub mod plan;
pub mod points;
pub mod recording;
pub(crate) mod retries;
pub mod shards;
pub(crate) mod sharing;
pub mod step;
pub mod tables;
#[cfg(test)]
mod tests;
pub mod trial;
pub mod vary;
