//! Reference implementations of distributed algorithms, with citations to their papers.
//!
//! A paper proves an algorithm correct, but an implementation must also recover from crashes,
//! retransmit lost messages and handle clients that time out. Most bugs come from that gap. Each
//! algorithm here has its own file or directory and can be read from top to bottom. Citations
//! appear next to the code for each rule, and their keys are listed in `papers.toml`.
//!
//! The code contains no switches for planted bugs. Instead, `splitbrain-builder` copies a module
//! and patches in a bug that the checkers must detect. To make that possible, modules import from
//! `splitbrain-core` and refer to this library by its full name.
//!
//! # Fault tolerance
//!
//! Every node tolerates the faults of its workload, except for `primary_backup` and
//! `three_phase_commit`, which are broken by design. A disk may lose unsynced data. Only
//! `viewstamped` is designed to survive corruption of synced data, and no node that uses its disk
//! is designed to survive having it wiped.
//!
//! # Reading order
//!
//! Start with `echo`, `unique_ids`, `perfect` and `time`, and follow the module list below to
//! `abd`. Then read `replicated`, `raft`, `transactions`, `proof_of_work`, `kademlia`, `signature`,
//! `pbft`, `proof_of_stake` and `contracts`.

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
