//! What a machine asks of a group, and what the group answers.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::store::{Op, Response};
use splitbrain::{ErrorCode, NodeId};

use super::plan::Group; //<5
use super::raft::{LogId, Members}; //<4

/// A name that no other call has, not even after a restart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId {
    pub caller: NodeId,
    pub boot: u32,
    pub number: u64,
}
//<5

/// Transactions take their names from the same counter.
pub type TxnId = CallId;
//>

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Call {
    pub command: Command,
    pub id: CallId,
    /// The caller waits for no earlier call to this group, so their answers can be forgotten.
    pub oldest: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    /// A transaction whose keys are all in this shard.
    Execute(Vec<Op>),
    //<4
    /// To the directory: make a plan with this machine.
    Join(NodeId),
    /// To the directory: make a plan without this machine.
    Leave(NodeId),
    /// To the directory: all groups are where the plan with this version wants them.
    Settle(u64),
    /// Move to these machines, unless a later plan has said otherwise.
    Assign { version: u64, members: Members },
    //>
    //<5
    /// Compute this shard's part of a transaction, and lock its keys.
    Prepare { ops: Vec<Op>, txn: TxnId, groups: Vec<Group> },
    /// Commit or abort the transaction, unless that has happened.
    End { commit: bool, txn: TxnId },
    /// To its first group: all others have committed the transaction.
    Forget(TxnId),
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Answer {
    Ok(Response),
    Failed(ErrorCode),
    //<4
    /// Not yet: call again.
    Busy,
    /// The command needs no other answer.
    Done,
    /// At this committed entry, the group had these members, and wanted no others.
    Moved {
        at: LogId,
        members: Members,
    },
    //>
    //<5
    /// The fate of a transaction.
    Ended {
        committed: bool,
    },
    //>
}

impl Command {
    /// Whether it changes nothing, and so needs no entry in the log.
    pub fn is_read(&self) -> bool {
        matches!(self, Self::Execute(ops) if ops.iter().all(Op::is_read))
    }

    /// A few letters for a drawing of the log.
    pub fn words(&self) -> String {
        let words = |op: &Op| match op {
            Op::Write { key, value } => format!("{key}={}", value.trim_end()),
            _ => format!("{op:?}"),
        };
        match self {
            Self::Execute(ops) => Vec::from_iter(ops.iter().map(words)).join(", "),
            _ => format!("{self:?}"), //<4
        }
    }
}

impl fmt::Debug for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.caller, self.boot, self.number)
    }
}
