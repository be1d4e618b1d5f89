//! Runs the programs of a `system.toml` once, records their calls, and checks the record.
//!
//! All traffic between the programs passes through this crate. A `backend` only starts programs and
//! moves bytes, in simulated or real time. With the simulated one, the same recipe always gives the
//! same record.
//!
//! To follow a run, read `backend`, `record`, `run`, `check` and `races`. `builtin` has the clients
//! and stubs that run inside splitbrain, and `runner` sets a system up for many runs. All text
//! leaves through `output`. Nothing here is a public API.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]
#![expect(
    clippy::disallowed_methods,
    reason = "this crate is a border to the real world: processes, sockets, clocks, threads"
)]

pub mod backend;
pub mod builtin;
pub mod check;
pub mod output;
pub mod races;
pub mod record;
pub mod run;
pub mod runner;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
