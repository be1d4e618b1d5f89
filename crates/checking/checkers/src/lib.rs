//! Checkers that decide whether a cluster's responses were correct.
//!
//! A checker sees the [`History`](splitbrain_core::History) of client requests and responses, and
//! does not depend on the engine that produced it. Each workload has one checker, which is a plain
//! function. For each violation, it reports a finding, a minimal set of operations that
//! demonstrates it, and an explanation.
//!
//! Checkers never guess. A history is invalid only if no unobserved events could explain it, and
//! the verdict is "unknown" if the checker cannot decide. Every search terminates, with a budget
//! measured in configurations instead of seconds.
//!
//! `docs/reference/differences.md` explains how these checkers differ from Maelstrom's. The hidden
//! modules are public for `splitbrain-histories`, which reads other tools' histories and tests the
//! checkers.
//!
//! Start with `judge.rs` and the simple checkers in `set_full.rs`, `counter.rs` and `bank.rs`. For
//! linearizability, read `lin_kv.rs` and `linearizability.rs`. For transactions, read
//! `transaction.rs`, `isolation.rs`, `list_append.rs` and `rw_register.rs`.

pub mod anomaly;
pub mod bank;
mod budget;
mod cache;
pub mod cases;
mod chat;
pub mod consistency;
mod contracts;
pub mod counter;
pub mod cycle;
pub mod details;
pub mod dht;
pub mod echo;
mod explain;
pub mod graph;
pub mod history_file;
#[cfg(feature = "transactions")]
pub mod isolation;
mod judge;
#[cfg(feature = "transactions")]
pub mod kafka;
pub mod ledger;
pub mod lin_kv;
pub mod linearizability;
#[cfg(feature = "transactions")]
pub mod list_append;
#[cfg(feature = "transactions")]
pub mod memory;
#[cfg(feature = "transactions")]
pub mod raft;
#[cfg(feature = "transactions")]
pub mod rw_register;
mod sequential;
mod service;
pub mod set_full;
mod sharded_kv;
pub mod show;
pub mod spec;
#[cfg(feature = "transactions")]
mod store;
pub mod table;
#[cfg(feature = "transactions")]
pub mod transaction;
#[cfg(feature = "transactions")]
mod txn;
pub mod unique_ids;
#[cfg(feature = "transactions")]
pub mod weak_isolation;

pub use budget::Budget;
pub use counter::COUNTED_TWICE;
pub use explain::{explain, ids};
pub use history_file::{FileError, Header, Limits, Reader, read, read_header, write};
pub use judge::Judge;
#[cfg(feature = "transactions")]
pub use list_append::judge as judge_list_append;
#[cfg(feature = "transactions")]
pub use rw_register::judge as judge_rw_register;
