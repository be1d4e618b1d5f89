//! The commands that a group executes, and their results. Every command is safe to retry.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::store::{Op, Value, storage::checksum};
use splitbrain::{ErrorCode, NodeId};

/// Groups `0..shards` hold the shards, and the next group holds the directory.
pub type Group = u16;
pub type Outcome = Result<Vec<Value>, ErrorCode>;
/// A gateway's boot number, and a request's sequence number within that boot.
pub type Serial = (u32, u64);

/// The members of a group in one epoch. The first is the preferred leader.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Config {
    pub epoch: u32,
    pub members: Vec<NodeId>,
}

/// Identifies a client request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Ticket {
    pub gateway: NodeId,
    pub serial: Serial,
}

/// Identifies a cross-shard transaction. Older transactions sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TxnId {
    pub timestamp: u64,
    pub home: Group,
    pub number: u64,
}

/// A `floor` means that the sender has finished with all lower sequence numbers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    Noop,
    Run {
        ticket: Ticket,
        floor: Serial,
        timestamp: u64,
        ops: Vec<Op>,
    },
    Prepare {
        txn: TxnId,
        floor: u64,
        ops: Vec<Op>,
    },
    Decide {
        txn: TxnId,
        outcome: Outcome,
    },
    Finish {
        txn: TxnId,
        commit: bool,
    },
    Forget(TxnId),
    Join(Ticket, NodeId),
    Leave(Ticket, NodeId),
    /// Ends the current epoch. It only gets a reply when it is retried in the new epoch.
    Move(Config),
    /// Tells the directory that all moves in this plan are complete.
    Moved(u32),
}

/// Matches a command with its reply and its retries.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Tag {
    Noop,
    Client(Ticket),
    Prepare(TxnId),
    Decide(TxnId),
    Finish(TxnId),
    Forget(TxnId),
    Move(u32),
    Moved(u32),
}

impl Command {
    pub fn tag(&self) -> Tag {
        match self {
            Self::Noop => Tag::Noop,
            Self::Run { ticket, .. } | Self::Join(ticket, _) | Self::Leave(ticket, _) => {
                Tag::Client(*ticket)
            }
            Self::Prepare { txn, .. } => Tag::Prepare(*txn),
            Self::Decide { txn, .. } => Tag::Decide(*txn),
            Self::Finish { txn, .. } => Tag::Finish(*txn),
            Self::Forget(txn) => Tag::Forget(*txn),
            Self::Move(config) => Tag::Move(config.epoch),
            Self::Moved(plan) => Tag::Moved(*plan),
        }
    }
}

pub fn shard_of(op: &Op, shards: Group) -> Group {
    // A CRC is linear, so similar keys need more mixing.
    let mixed = u64::from(checksum(op.key().as_bytes())).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    Group::try_from((mixed >> 32) % u64::from(shards)).expect("it is less than `shards`")
}

/// Groups operations by shard, preserving their order.
pub fn split(ops: &[Op], shards: Group) -> BTreeMap<Group, Vec<Op>> {
    let mut parts = BTreeMap::<Group, Vec<Op>>::new();
    for op in ops {
        parts.entry(shard_of(op, shards)).or_default().push(op.clone());
    }
    parts
}
