//! Multi-Paxos and Viewstamped Replication: the rules of their papers for one node.

mod multi_paxos;
mod viewstamped;

use splitbrain_algorithms::raft::{Ask, Owner};
use splitbrain_algorithms::replicated::{self, Entry};
use splitbrain_core::NodeId;

/// Creates a distinct entry for each `key`.
const fn entry(key: u64) -> Entry {
    Entry::Asked(Owner { node: NodeId(0), boot: 1 }, Ask::Read { sequence: key, key })
}

/// Extracts each consensus message and its receiver, skipping other messages.
fn payloads<M: Clone>(messages: Vec<(u16, replicated::Message<M>)>) -> Vec<(u16, M)> {
    let agree = |(to, message)| match message {
        replicated::Message::Agree(message) => Some((to, message)),
        _ => None,
    };
    messages.into_iter().filter_map(agree).collect()
}
