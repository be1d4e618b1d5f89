//! Tests a stack of unmodified programs, as described by a `system.toml`.
//!
//! The bugs in a web service hide between two calls, such as after the commit and before the
//! response. A fault at a random time almost never lands there. So all traffic between the programs
//! passes through this crate and is decoded into calls, such as HTTP requests and SQL statements. A
//! fault-free run shows which calls exist, and later runs target them with faults.
//!
//! A backend only starts programs and moves bytes, in simulated or real time. With the simulated
//! one, the same recipe always gives the same record.
//!
//! To follow a test from start to finish, read `config`, `fault`, `backend`, `protocol`, `record`,
//! `run`, `check`, `races`, `search`, `experiments`, `obligations`, `report` and `pipeline`.
//! Nothing here is a public API.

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
mod cluster;
mod collect;
mod command;
mod config;
mod dotenv;
mod experiments;
mod fault;
mod findings;
mod hooks;
mod http;
mod ids;
mod init;
mod injection;
mod job_trail;
mod logs;
mod mail;
mod obligations;
mod observers;
mod options;
mod pair;
mod patterns;
mod pipeline;
mod progress;
mod protocol;
mod races;
mod record;
mod regressions;
mod replay;
mod replay_command;
mod report;
mod rollbacks;
mod row_changes;
mod run;
mod runner;
mod saved_run;
mod scenario;
mod search;
mod secrets;
mod segment;
mod setup_cache;
mod side_effect;
mod snapshot;
mod source;
mod suggest;
#[cfg(test)]
mod testing;
mod time;

pub use builtin::smtp_replies;
pub use command::test;
pub use config::config_error;
pub use fault::{Fault, FaultKind};
pub use init::{
    ClientOptions, ClientSource, client_from_openapi, draft_from, init, init_client, targets_in_har,
};
pub use injection::parse_injection;
pub use options::{Budget, Options, Races};
pub use protocol::decode_any;
pub use replay_command::{ReplayAction, ReplayOptions, replay};
pub use row_changes::decode_row_changes;
pub use scenario::run_scenario;
