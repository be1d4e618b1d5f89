//! The reference library: each algorithm in one file or folder, with citations of its paper.
//!
//! PROBLEM     A paper proves an algorithm correct. A program must also survive crashes that erase
//!             its memory, retransmit messages, and answer clients that have given up. Most bugs
//!             arise on the way from the paper to the program.
//! IDEA        One file per algorithm, readable from top to bottom, without switches for planted
//!             bugs. Each citation stands next to its rule's code; `papers.toml` explains its key.
//! RULES       Every file or folder imports from `splitbrain-core`, and refers to this library by
//!             its full name. So `splitbrain-builder` can copy it and plant one bug in the copy,
//!             which the judges must notice. All nodes here survive the faults of their workload,
//!             except `primary_backup` and `three_phase_commit`, which are broken by design.
//! CAVEATS     A disk may lose unsynced data. Only `viewstamped` claims to survive damage to synced
//!             data (bit rot). No node that uses its disk claims to survive a wiped one.
//! READ NEXT   in the order of the list: echo.rs → unique_ids.rs → perfect.rs → time.rs → … →
//!             abd.rs → replicated.rs → raft.rs → transactions.rs → proof_of_work.rs →
//!             kademlia.rs → signature.rs → pbft.rs → proof_of_stake.rs → contracts.rs

extern crate self as splitbrain_algorithms;

#[cfg(feature = "all")]
pub mod echo;
#[cfg(feature = "all")]
pub mod unique_ids;

#[cfg(feature = "all")]
pub mod perfect;
#[cfg(feature = "all")]
pub mod time;

#[cfg(feature = "all")]
pub mod broadcast;

#[cfg(feature = "all")]
pub mod crdt;
#[cfg(feature = "all")]
pub mod g_counter;
#[cfg(feature = "all")]
pub mod g_set;
#[cfg(feature = "all")]
pub mod pn_counter;

#[cfg(feature = "all")]
pub mod election;
#[cfg(feature = "all")]
pub mod membership;

#[cfg(feature = "all")]
pub mod partitioned_log;
#[cfg(feature = "all")]
pub mod read_committed;
#[cfg(feature = "all")]
pub mod sequencer;

pub mod abd;
#[cfg(feature = "all")]
pub mod dynamo;
#[cfg(feature = "all")]
pub mod paxos;
#[cfg(feature = "all")]
pub mod two_phase_commit;

#[cfg(feature = "all")]
pub mod alternating_bit;
#[cfg(feature = "all")]
pub mod lease;
#[cfg(feature = "all")]
pub mod locked_store;
pub mod primary_backup;
#[cfg(feature = "all")]
pub mod single_copy;
#[cfg(feature = "all")]
pub mod views;

#[cfg(feature = "all")]
pub mod multi_paxos;
#[cfg(feature = "raft")]
pub mod raft;
#[cfg(feature = "all")]
pub mod replicated;
#[cfg(feature = "all")]
pub mod viewstamped;

#[cfg(feature = "all")]
pub mod transactions;

#[cfg(feature = "all")]
pub mod contracts;
#[cfg(feature = "all")]
pub mod kademlia;
#[cfg(feature = "all")]
pub mod pbft;
#[cfg(feature = "all")]
pub mod proof_of_stake;
#[cfg(feature = "all")]
pub mod proof_of_work;
#[cfg(feature = "all")]
pub mod signature;

mod catalog;

pub use catalog::{CATALOG, Entry, Kind, promises};
