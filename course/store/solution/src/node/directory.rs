//<4
//! The directory, which decides where each group belongs.
//!
//! It is stored in one of the shards, so it is replicated and migrated like any other data.
//!
//! 1. The plan can't change until every group has finished moving for the current one.
//! 2. A machine that has left can never rejoin, so a delayed duplicate can't undo a later request.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::store::Response;
use splitbrain::{ErrorCode, NodeId, story};

use super::call::Reply;
use super::plan::{Group, Plan};

/// The group that stores the directory.
pub const DIRECTORY: Group = 0;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Directory {
    pub plan: Plan,
    /// Whether any group may still be moving to its planned members.
    pub is_moving: bool,
    left: BTreeSet<NodeId>,
}

impl Directory {
    pub fn new(plan: Plan) -> Self {
        Self { plan, ..Self::default() }
    }

    /// Returns `JoinOk` once the machine is in the plan, or `Busy` if it has to wait for a move.
    pub fn join(&mut self, node: NodeId) -> Reply {
        //|directory // TODO store-directory: add the machine to the plan, following the rules at
        //|directory // the top of this file.
        //|directory Reply::Failed(ErrorCode::NOT_SUPPORTED)
        //<directory
        if self.left.contains(&node) {
            return Reply::Failed(ErrorCode::NOT_SUPPORTED);
        }
        if !self.plan.machines.contains(&node) {
            if self.is_moving {
                return Reply::Busy;
            }
            self.plan.add(node);
            self.is_moving = true;
        }
        Reply::Ok(Response::JoinOk)
        //>
    }

    /// Returns `LeaveOk` once every group has moved off the machine, and `Busy` until then.
    pub fn leave(&mut self, node: NodeId) -> Reply {
        //|directory // TODO store-directory: remove the machine from the plan. The clerk retries
        //|directory // this call for as long as you return `Busy`.
        //|directory Reply::Failed(ErrorCode::NOT_SUPPORTED)
        //<directory
        if self.plan.machines == [node] {
            return Reply::Failed(ErrorCode::NOT_SUPPORTED);
        }
        if !self.is_moving && self.plan.machines.contains(&node) {
            story::decided(|| format!("starts moving shards for leave {node}"));
            self.plan.remove(node);
            self.left.insert(node);
            self.is_moving = true;
        }
        if self.is_moving {
            return Reply::Busy;
        }
        story::decided(|| format!("completes leave {node}"));
        Reply::Ok(Response::LeaveOk)
        //>
    }

    /// Records that every group has finished moving for plan `version`, which may be outdated.
    pub fn settle(&mut self, version: u64) -> Reply {
        //|directory // TODO store-directory: clear `is_moving` if this is the current plan.
        //<directory
        self.is_moving &= version != self.plan.version;
        //>
        Reply::Done
    }
}
//>
