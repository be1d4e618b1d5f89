//! Tests a stack of unmodified programs, as described by a `system.toml`.
//!
//! The bugs in a web service hide between two calls, such as after the commit and before the
//! response. A fault at a random time almost never lands there. So all traffic between the programs
//! is intercepted and decoded into calls, such as HTTP requests and SQL statements. A
//! fault-free run shows which calls exist, and later runs target them with faults.
//!
//! This crate decides which runs to make and what they prove. `splitbrain-stack-run` makes each
//! one, and `splitbrain-stack-model` has the types that both share. To follow a test from start to
//! finish, read `pipeline`, `search`, `evidence` and `report`. Nothing here is a public API.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]
#![expect(
    clippy::disallowed_methods,
    reason = "this crate is a border to the real world: processes, sockets, clocks, threads"
)]

mod changes;
pub mod commands;
mod evidence;
mod jobs;
mod options;
mod pipeline;
mod replay;
pub mod report;
mod search;
mod suggest;
#[cfg(test)]
mod testing;

pub use commands::campaign;
pub use commands::replay::{ReplayAction, ReplayOptions, replay};
pub use commands::rules::invite_rules;
pub use commands::scenario::run_scenario;
pub use commands::test::{test, with_junit};
pub use options::injection::{parse_injection, parse_scenarios};
pub use options::{Budget, Options, RacePart, Races};
pub use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};
pub use splitbrain_stack_run::output::redacted_error;
