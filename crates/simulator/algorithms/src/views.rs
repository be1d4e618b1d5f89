//! Replication with a view service, which keeps a store available with as few as one replica.
//!
//! When a silent primary is replaced, it may only be partitioned and still be serving clients, as
//! in `primary_backup.rs`. No node can tell on its own whether it is still the primary. Here, a
//! single service decides the membership and publishes it as numbered, ordered lists called
//! *views*. Members reject messages from other views, so it no longer matters whether a silent node
//! is really dead. A removed node can do no harm, and rejoins as a new member.
//!
//! # Limitations
//!
//! The view service is a single node, n1, which stores no client data. While it is down, members
//! cannot be replaced. In production, it would be replicated with Raft or Paxos. It handles little
//! traffic, so it can afford the cost of consensus.
//!
//! Read `service.rs`, `replica.rs`, `chain.rs` and `primary.rs` next.

pub mod chain;
pub mod primary;
pub mod replica;
pub mod service;

pub use chain::Chain;
pub use primary::Primary;
