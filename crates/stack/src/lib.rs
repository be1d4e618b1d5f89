//! Tests a stack of unmodified programs, as described by a `system.toml`.
//!
//! PROBLEM     The bugs in a web service hide between two calls: after the commit and before the
//!             response. A fault at a random time almost never lands there.
//! IDEA        All traffic between the programs passes through this crate and is decoded into
//!             calls: HTTP requests, SQL statements and Redis commands. A fault-free run shows
//!             which calls exist, and later runs target them with faults.
//!             A backend only starts programs and moves bytes, in simulated or real time.
//! RULES       With the simulated backend, the same recipe gives the same record.
//! CAVEATS     Nothing here is a public API.
//! READ NEXT   config.rs → fault.rs → backend.rs → protocol.rs → record.rs → run.rs → check.rs →
//!             search.rs → findings.rs → report.rs → pipeline.rs → command.rs → campaign.rs

#![doc(hidden)]
#![expect(
    clippy::disallowed_methods,
    reason = "this crate is a border to the real world: processes, sockets, clocks, threads"
)]

mod backend;
mod behavior;
mod builtin;
pub mod campaign;
mod check;
mod command;
mod config;
mod dotenv;
mod fault;
mod findings;
mod http;
mod ids;
mod init;
mod job_trail;
mod logs;
mod options;
mod patterns;
mod pipeline;
mod progress;
mod protocol;
mod record;
mod report;
mod run;
mod runner;
mod scenario;
mod search;
mod secrets;
mod snapshot;
mod suggest;
#[cfg(test)]
mod testing;
mod time;

pub use command::{replay, replay_report, test};
pub use config::config_error;
pub use fault::{Fault, FaultKind};
pub use init::{draft_from, init};
pub use options::{Budget, Options};
pub use protocol::decode_any;
pub use scenario::run_scenario;
