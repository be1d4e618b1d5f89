//! Implements both sides of Maelstrom's protocol, to test programs written in any language.
//!
//! A node is a process that reads messages from stdin and writes them to stdout, one JSON object
//! per line [maelstrom doc/protocol.md]. The [`host`] acts as the network between these processes.
//! A [`guest`] wraps one of our nodes as such a process, so that Maelstrom itself can run it. A
//! program that reads the time from its messages ([`lockstep`]) can also run in the simulator,
//! which makes its runs reproducible.
//!
//! A program's output is never trusted. It is limited in size, validated, and escaped before it is
//! displayed.
//!
//! Read `protocol.rs` first, then `host.rs`, `effect.rs`, `service.rs`, `guest.rs` and
//! `lockstep.rs`. See `docs/reference/differences.md` for a comparison with Maelstrom.

#![expect(
    clippy::disallowed_methods,
    reason = "this crate is a border to the real world: processes, clocks, threads"
)]

mod answer;
pub mod effect;
pub mod guest;
pub mod host;
pub mod lockstep;
pub mod protocol;
pub mod router;
pub mod service;

pub use answer::read as read_answer;
pub use host::{
    Concurrency, Distribution, HostError, Log, Metrics, Phase, Refusals, Report, TestOptions,
    TestRun, test,
};
pub use lockstep::Lockstep;
pub use splitbrain_term::Interrupt;
