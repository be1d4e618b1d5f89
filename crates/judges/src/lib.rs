//! Judges of histories. A judge sees the requests of clients and their responses, but not the
//! engine that ran the cluster.
//!
//! PROBLEM     A cluster answered a thousand requests while its network failed. Was every answer
//!             correct?
//! IDEA        Judge the [`History`](splitbrain_core::History) alone. Each workload has one judge,
//!             a plain function. It names each error, the fewest operations that show the error,
//!             and the reason.
//! RULES       A judge never guesses. If it calls a history invalid, the history is invalid
//!             whatever happened unobserved. If it cannot decide, it answers "unknown". A judge
//!             always terminates: the budget of a search is a number of configurations, never a
//!             number of seconds.
//! CAVEATS     docs/reference/differences.md lists where a judge differs from Maelstrom's, and why.
//!             `splitbrain-check` reads the histories of other tools, and tests these judges. For
//!             it, the hidden modules are public.
//! READ NEXT   judge.rs → set_full.rs → counter.rs → bank.rs → ledger.rs → dht.rs →
//!             contracts.rs → chat.rs → lin_kv.rs → linearizability.rs → memory.rs →
//!             transaction.rs → isolation.rs → list_append.rs → rw_register.rs

pub mod anomaly;
pub mod bank;
mod budget;
mod cache;
#[doc(hidden)]
pub mod cases;
mod chat;
pub mod consistency;
mod contracts;
#[doc(hidden)]
pub mod counter;
#[doc(hidden)]
pub mod cycle;
#[doc(hidden)]
pub mod details;
pub mod dht;
#[doc(hidden)]
pub mod echo;
mod explain;
#[doc(hidden)]
pub mod graph;
#[doc(hidden)]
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
#[doc(hidden)]
pub mod raft;
#[cfg(feature = "transactions")]
pub mod rw_register;
mod sequential;
mod service;
#[doc(hidden)]
pub mod set_full;
mod sharded_kv;
pub mod show;
pub mod spec;
#[cfg(feature = "transactions")]
mod store;
#[doc(hidden)]
pub mod table;
#[cfg(feature = "transactions")]
pub mod transaction;
#[cfg(feature = "transactions")]
mod txn;
#[doc(hidden)]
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
