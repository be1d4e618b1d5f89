//! The clerk: calls groups for the other parts of its machine.
//!
//! PROBLEM     A call or its answer may be lost, and the leader of a group may change at any time.
//! IDEA        Ask the last known leader. Without an answer, repeat the call under the same name,
//!             at one member after another. The group executes it only once: see sessions.rs.
//! RULES       A call that is given up may still be executed. So its error is `TIMEOUT`.

use std::collections::BTreeMap;

use splitbrain::{NodeId, RequestId};

//|5 use super::call::{Answer, Call, CallId, Command};
use super::call::{Answer, Call, CallId, Command, TxnId}; //<5
use super::outbox::{Message, Outbox};
use super::plan::{Group, Plan};

const RETRY_TICKS: u32 = 4;
const GIVE_UP_TICKS: u32 = 60;

/// Who waits for the answer to a call.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Purpose {
    Client(RequestId),
    Move { group: Group, version: u64 }, //<4
    Nothing,                             //<4
    Txn(TxnId),                          //<5
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Clerk {
    /// Where the groups are, as far as this machine knows.
    pub plan: Plan,
    leaders: BTreeMap<Group, NodeId>,
    last: CallId,
    open: BTreeMap<CallId, Open>,
    /// The calls that must be sent now.
    due: Vec<CallId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Open {
    group: Group,
    command: Command,
    purpose: Purpose,
    asked: NodeId,
    /// Whether to try another member next.
    is_lost: bool,
    /// How often it has gone on to another member.
    tries: usize,
    /// In ticks. At the age `retry_at`, it is sent again.
    age: u32,
    retry_at: u32,
}

impl Clerk {
    pub fn new(caller: NodeId, boot: u32, plan: Plan) -> Self {
        let last = CallId { caller, boot, number: 0 };
        Self { plan, leaders: BTreeMap::new(), last, open: BTreeMap::new(), due: Vec::new() }
    }

    pub fn new_id(&mut self) -> CallId {
        self.last.number += 1;
        self.last
    }

    /// Begins a call. Its answer, or its timeout, is for this purpose.
    pub fn call(&mut self, group: Group, command: Command, purpose: Purpose) {
        let id = self.new_id();
        //|forward // TODO store-forward: ask the last known leader, or else the first member.
        //|forward let asked = id.caller;
        //<forward
        let asked = self.leaders.get(&group).copied().unwrap_or(self.plan.members(group)[0]);
        //>
        let open =
            Open { group, command, purpose, asked, is_lost: true, tries: 0, age: 0, retry_at: 0 };
        self.open.insert(id, open);
        self.due.push(id);
    }

    /// Sends the calls that are due, each to the machine in its `asked`.
    pub fn send(&mut self, outbox: &mut Outbox) {
        while let Some(id) = self.due.pop() {
            let Some(open) = self.open.get_mut(&id) else { continue };
            (open.retry_at, open.is_lost) = (open.age + RETRY_TICKS, true);
            let (group, asked, command) = (open.group, open.asked, open.command.clone());
            let oldest = self.open.iter().find(|(_, other)| other.group == group);
            let oldest = oldest.map_or(id.number, |(id, _)| id.number);
            outbox.send(asked, Message::Call(group, Call { command, id, oldest }));
        }
    }

    /// Returns who has waited for this answer, if it ends a call.
    //|4 pub fn on_answer(&mut self, from: NodeId, id: CallId, _: &Answer) -> Option<Purpose> {
    //<4
    pub fn on_answer(&mut self, from: NodeId, id: CallId, answer: &Answer) -> Option<Purpose> {
        //>
        let open = self.open.get_mut(&id)?;
        self.leaders.insert(open.group, from);
        //<4
        if *answer == Answer::Busy {
            (open.asked, open.is_lost, open.retry_at) = (from, false, open.age + 1);
            return None;
        }
        //>
        self.open.remove(&id).map(|open| open.purpose)
    }

    /// The machine `from` does not lead. It may know who does. The message may be late.
    pub fn on_redirect(&mut self, from: NodeId, id: CallId, leader: Option<NodeId>) {
        //|forward // TODO store-forward: ask that leader now. Without one, try again in the next
        //|forward // tick.
        //<forward
        let Some(open) = self.open.get_mut(&id).filter(|open| open.asked == from) else { return };
        match leader {
            Some(leader) => {
                open.asked = leader;
                self.due.push(id);
            }
            None => open.retry_at = open.age + 1,
        }
        //>
    }

    /// Repeats the calls without an answer. Returns who has waited for those that are given up.
    pub fn tick(&mut self) -> Vec<Purpose> {
        //|forward // TODO store-forward: let each open call age. At `retry_at` it is due again, at
        //|forward // the next member if it `is_lost`. At `GIVE_UP_TICKS` it ends.
        //|forward Vec::new()
        //<forward
        let mut given_up = Vec::new();
        self.open.retain(|id, open| {
            open.age += 1;
            if open.age >= GIVE_UP_TICKS {
                given_up.push(open.purpose);
                return false;
            }
            if open.age == open.retry_at {
                if open.is_lost {
                    let members = self.plan.members(open.group);
                    open.tries += 1;
                    open.asked = members[open.tries % members.len()];
                }
                self.due.push(*id);
            }
            true
        });
        given_up
        //>
    }
    //<4

    pub fn learn(&mut self, plan: &Plan) {
        if plan.version > self.plan.version {
            self.leaders.retain(|group, leader| plan.members(*group).contains(leader));
            self.plan = plan.clone();
        }
    }

    pub fn is_calling(&self, purpose: Purpose) -> bool {
        self.open.values().any(|open| open.purpose == purpose)
    }
    //>
}
