//<4
//! The mover: carries out the directory's plan.
//!
//! IDEA        A shard moves by changing the members of its group, so it is served all the time,
//!             and its sessions and locks come along. The directory's leader tells each group where
//!             it belongs, until all have arrived. A machine with a shard that the plan has given
//!             away sends the same command, to learn when it may delete its copy.
//! RULES       The mover keeps nothing on disk: a new leader asks all groups again.
//! READ NEXT   raft/membership.rs

use std::collections::BTreeMap;

use splitbrain::NodeId;

use super::call::{Answer, Command};
use super::clerk::{Clerk, Purpose};
use super::directory::DIRECTORY;
use super::outbox::{Message, Outbox};
use super::plan::{Group, Plan};
use super::replica::Replica;

/// A machine asks for a later plan in its first tick, and then this often.
const GOSSIP_TICKS: u64 = 20;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Mover {
    /// For each group, the version of the last plan that it has carried out.
    arrived: BTreeMap<Group, u64>,
}

impl Mover {
    pub fn tick(&mut self, id: NodeId, replicas: &[Replica], clerk: &mut Clerk) {
        let directory = &replicas[DIRECTORY].raft;
        if directory.is_leader() && directory.state.directory.is_moving {
            self.carry_out_plan(clerk);
        }
        //|balance // TODO store-balance: `assign` each group of which this machine has an old copy.
        //<balance
        for replica in replicas {
            if replica.raft.has_state() && !clerk.plan.members(replica.group).contains(&id) {
                assign(replica.group, clerk);
            }
        }
        //>
    }

    /// One tick of the directory's leader, until the plan is settled.
    fn carry_out_plan(&self, clerk: &mut Clerk) {
        let version = clerk.plan.version;
        //|moves // TODO store-moves: this is right only for a single group.
        //|moves if self.arrived.get(&DIRECTORY) == Some(&version) {
        //|moves     clerk.call(DIRECTORY, Command::Settle(version), Purpose::Nothing);
        //|moves } else {
        //|moves     assign(DIRECTORY, clerk);
        //|moves }
        //<moves
        let has_arrived = |group: &Group| self.arrived.get(group) == Some(&version);
        for group in clerk.plan.groups().filter(|group| !has_arrived(group)) {
            assign(group, clerk);
        }
        if clerk.plan.groups().all(|group| has_arrived(&group)) {
            clerk.call(DIRECTORY, Command::Settle(version), Purpose::Nothing);
        }
        //>
    }

    pub fn on_answer(&mut self, replica: &mut Replica, version: u64, answer: Answer) {
        if let Answer::Moved { at, members } = answer {
            self.arrived.insert(replica.group, version);
            replica.raft.release(at, members);
        }
    }
}

/// Tells a group where the plan wants it, unless such a call is open. It answers when it is there.
fn assign(group: Group, clerk: &mut Clerk) {
    let (version, members) = (clerk.plan.version, clerk.plan.members(group).clone());
    let purpose = Purpose::Move { group, version };
    if !clerk.is_calling(purpose) {
        clerk.call(group, Command::Assign { version, members }, purpose);
    }
}

/// Announces a new plan, and asks for one that this machine may have missed. An old plan costs only
/// time: a machine that does not lead a group executes nothing for it. `decided` is the plan in
/// this machine's copy of the directory, if it has one.
pub fn spread(
    decided: &Plan,
    ticks: u64,
    peers: impl Iterator<Item = NodeId>,
    clerk: &mut Clerk,
    outbox: &mut Outbox,
) {
    let is_new = decided.version > clerk.plan.version;
    clerk.learn(decided);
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
