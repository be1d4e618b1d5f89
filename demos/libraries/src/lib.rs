//! A key-value store on each of three libraries. They are used as they are published.
//!
//! READ NEXT   store.rs → omnipaxos.rs → raft_rs.rs → openraft.rs → ../examples/

#[cfg(feature = "omnipaxos")]
pub mod omnipaxos;
#[cfg(feature = "openraft")]
#[rustfmt::skip] // many methods of its traits fit one line
pub mod openraft;
#[cfg(feature = "raft-rs")]
pub mod raft_rs;
pub mod store;

use splitbrain::NodeId;

/// The libraries count their nodes from 1, as the names `n1`, `n2` do.
pub fn number(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// The node with this number.
pub fn node(number: u64) -> NodeId {
    NodeId(u16::try_from(number - 1).expect("a cluster is small"))
}
