//<4
//! The mover, which migrates shards according to the directory's plan.
//!
//! A shard moves by changing its group's members (see `raft/membership.rs`), so it stays available
//! and keeps its sessions and locks. The directory's leader sends `Assign` to each group until they
//! have all moved. A machine that still holds a reassigned shard sends the same command to find out
//! when it can delete its copy.
//!
//! The mover has no persistent state. A new leader simply asks every group again.

use std::collections::BTreeMap;

use splitbrain::NodeId;

use super::call::{Command, Reply};
use super::clerk::{Clerk, Purpose};
use super::directory::DIRECTORY;
use super::outbox::{Message, Outbox};
use super::plan::{Group, Plan};
use super::replica::Replica;

/// How often a machine asks its peers for a newer plan, starting on its first tick.
const GOSSIP_TICKS: u64 = 20;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Mover {
    /// The latest plan version for which each group has finished moving.
    arrived: BTreeMap<Group, u64>,
}

impl Mover {
    pub fn tick(&mut self, id: NodeId, replicas: &[Replica], clerk: &mut Clerk) {
        let directory = &replicas[DIRECTORY].raft;
        if directory.is_leader() && directory.state.directory.is_moving {
            self.execute_plan(clerk);
        }
        //|balance // TODO store-balance: call `assign` for each group that this machine still
        //|balance // stores but no longer belongs to in the plan.
        //<balance
        for replica in replicas {
            if replica.raft.has_state() && !clerk.plan.members(replica.group).contains(&id) {
                assign(replica.group, clerk);
            }
        }
        //>
    }

    /// Runs on the directory's leader on every tick until the plan is settled.
    fn execute_plan(&self, clerk: &mut Clerk) {
        let version = clerk.plan.version;
        //|moves // TODO store-moves: this only handles one group. Assign all of them, and settle
        //|moves // the plan once they have all moved.
        //|moves if self.arrived.get(&DIRECTORY) == Some(&version) {
        //|moves     clerk.call(DIRECTORY, Command::Settle(version), Purpose::Background);
        //|moves } else {
        //|moves     assign(DIRECTORY, clerk);
        //|moves }
        //<moves
        let has_arrived = |group: &Group| self.arrived.get(group) == Some(&version);
        for group in clerk.plan.groups().filter(|group| !has_arrived(group)) {
            assign(group, clerk);
        }
        if clerk.plan.groups().all(|group| has_arrived(&group)) {
            clerk.call(DIRECTORY, Command::Settle(version), Purpose::Background);
        }
        //>
    }

    pub fn on_reply(&mut self, replica: &mut Replica, version: u64, reply: Reply) {
        if let Reply::Moved { at, members } = reply {
            self.arrived.insert(replica.group, version);
            replica.raft.release(at, members);
        }
    }
}

/// Sends a group its planned members, unless that call is already pending. The call completes when
/// the group has moved.
fn assign(group: Group, clerk: &mut Clerk) {
    let (version, members) = (clerk.plan.version, clerk.plan.members(group).clone());
    let purpose = Purpose::Move { group, version };
    if !clerk.is_pending(purpose) {
        clerk.call(group, Command::Assign { version, members }, purpose);
    }
}

/// Announces a new plan, and periodically asks for any that this machine has missed.
///
/// A stale plan only causes delays, because only a group's leader accepts its calls. `decided` is
/// the plan in this machine's replica of the directory, if it has one.
pub fn gossip_plan(
    decided: &Plan,
    ticks: u64,
    peers: impl Iterator<Item = NodeId>,
    clerk: &mut Clerk,
    outbox: &mut Outbox,
) {
    let is_new = decided.version > clerk.plan.version;
    clerk.update_plan(decided);
    //|members // TODO store-members: send `Message::Plan` or `Message::PlanAfter` to the peers.
    //<members
    if is_new {
        peers.for_each(|peer| outbox.send(peer, Message::Plan(decided.clone())));
    } else if ticks % GOSSIP_TICKS == 1 {
        peers.for_each(|peer| outbox.send(peer, Message::PlanAfter(clerk.plan.version)));
    }
    //>
}
//>
