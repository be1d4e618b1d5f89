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

pub mod compare;
pub mod explain;
pub mod facts;
mod mask;
pub mod observed;
pub mod plan;
pub mod points;
pub mod recording;
pub mod shards;
pub(crate) mod sharing;
pub mod step;
pub mod tables;
#[cfg(test)]
mod tests;
pub mod trial;
pub mod vary;
