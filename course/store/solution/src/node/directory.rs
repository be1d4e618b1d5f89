//<4
//! The directory: decides on the plan. It is part of one shard, so it is replicated like any data,
//! and moves like any data.
//!
//! RULES       1. There is no new plan until all groups have carried out the last one.
//!             2. A machine that has left never joins again. So a late copy of a request cannot
//!                undo a later request.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::store::Response;
use splitbrain::{ErrorCode, NodeId, story};

use super::call::Answer;
use super::plan::{Group, Plan};

/// The group whose shard has the directory.
pub const DIRECTORY: Group = 0;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Directory {
    pub plan: Plan,
    /// Whether some group may not be where the plan wants it.
    pub is_moving: bool,
    left: BTreeSet<NodeId>,
}

impl Directory {
    pub fn new(plan: Plan) -> Self {
        Self { plan, ..Self::default() }
    }

    /// Answers `JoinOk` when the plan has the machine, and `Busy` if it must wait.
    pub fn join(&mut self, node: NodeId) -> Answer {
        //|directory // TODO store-directory: see the rules at the top of this file.
        //|directory Answer::Failed(ErrorCode::NOT_SUPPORTED)
        //<directory
        if self.left.contains(&node) {
            return Answer::Failed(ErrorCode::NOT_SUPPORTED);
        }
        if !self.plan.machines.contains(&node) {
            if self.is_moving {
                return Answer::Busy;
            }
            self.plan.add(node);
            self.is_moving = true;
        }
        Answer::Ok(Response::JoinOk)
        //>
    }

    /// Answers `LeaveOk` when all groups have moved away from the machine, and until then `Busy`.
    pub fn leave(&mut self, node: NodeId) -> Answer {
        //|directory // TODO store-directory: the call is repeated until the answer is another one
        //|directory // than `Busy`.
        //|directory Answer::Failed(ErrorCode::NOT_SUPPORTED)
        //<directory
        if self.plan.machines == [node] {
            return Answer::Failed(ErrorCode::NOT_SUPPORTED);
        }
        if !self.is_moving && self.plan.machines.contains(&node) {
            story::decided(|| format!("begins the moves for leave {node}"));
            self.plan.remove(node);
            self.left.insert(node);
            self.is_moving = true;
        }
        if self.is_moving {
            return Answer::Busy;
        }
        story::decided(|| format!("agrees to leave {node}"));
        Answer::Ok(Response::LeaveOk)
        //>
    }

    /// All groups have carried out the plan with this version, which may be an old one.
    pub fn settle(&mut self, version: u64) -> Answer {
        //|directory // TODO store-directory: is anything still moving?
        //<directory
        self.is_moving &= version != self.plan.version;
        //>
        Answer::Done
    }
}
//>
