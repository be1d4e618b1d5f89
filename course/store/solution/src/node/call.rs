//! The calls that machines send to groups, and their replies.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::store::{Op, Response};
use splitbrain::{ErrorCode, NodeId};

use super::plan::Group; //<5
use super::raft::{LogId, Members}; //<4

/// A request ID that is unique across all machines and restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId {
    pub caller: NodeId,
    pub boot: u32,
    pub number: u64,
}
//<5

/// Transaction IDs come from the same counter as call IDs.
pub type TxnId = CallId;
//>

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Call {
    pub command: Command,
    pub id: CallId,
    /// The number of the caller's oldest pending call to this group. The saved replies to earlier
    /// calls can be deleted.
    pub oldest: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Executes a transaction whose keys are all in this shard.
    Execute(Vec<Op>),
    //<4
    /// Asks the directory to add a machine to the plan.
    Join(NodeId),
    /// Asks the directory to remove a machine from the plan.
    Leave(NodeId),
    /// Tells the directory that every group has finished moving for this plan version.
    Settle(u64),
    /// Tells a group to move to `members`, unless it has seen a newer plan.
    Assign { version: u64, members: Members },
    //>
    //<5
    /// Computes this shard's part of a transaction and locks its keys.
    Prepare { ops: Vec<Op>, txn: TxnId, groups: Vec<Group> },
    /// Commits or aborts a transaction, unless it has already ended.
    End { commit: bool, txn: TxnId },
    /// Tells a transaction's first group that all other groups have committed it.
    Forget(TxnId),
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Reply {
    Ok(Response),
    Failed(ErrorCode),
    //<4
    /// The command can't complete yet, so the caller should retry.
    Busy,
    /// The command succeeded and has no result.
    Done,
    /// As of the committed entry `at`, the group had exactly its assigned members.
    Moved {
        at: LogId,
        members: Members,
    },
    //>
    //<5
    /// The outcome of a transaction.
    Ended {
        committed: bool,
    },
    //>
}

impl Command {
    /// Returns whether the command is read-only, in which case it needs no log entry.
    pub fn is_read(&self) -> bool {
        matches!(self, Self::Execute(ops) if ops.iter().all(Op::is_read))
    }

    /// Returns a short label for the log visualization.
    pub fn label(&self) -> String {
        let label = |op: &Op| match op {
            Op::Write { key, value } => format!("{key}={}", value.trim_end()),
            _ => format!("{op:?}"),
        };
        match self {
            Self::Execute(ops) => Vec::from_iter(ops.iter().map(label)).join(", "),
            _ => format!("{self:?}"), //<4
        }
    }
}

impl fmt::Debug for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.caller, self.boot, self.number)
    }
}
