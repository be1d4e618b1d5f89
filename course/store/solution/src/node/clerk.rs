//! The clerk, which sends calls to groups and retries them on behalf of the other components.
//!
//! A call or its reply can be lost, and a group's leader can change at any time. The clerk first
//! tries the last known leader. If there is no reply, it retries with the same ID at each member in
//! turn. The group uses that ID to execute the call at most once (see `sessions.rs`).
//!
//! A call may still be executed after the clerk gives up, so the error in that case is `TIMEOUT`.

use std::collections::BTreeMap;

use splitbrain::{NodeId, RequestId};

//|5 use super::call::{Call, CallId, Command, Reply};
use super::call::{Call, CallId, Command, Reply, TxnId}; //<5
use super::outbox::{Message, Outbox};
use super::plan::{Group, Plan};

const RETRY_TICKS: u32 = 4;
const CALL_TIMEOUT_TICKS: u32 = 60;

/// Why a call was made, which determines where its reply goes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Purpose {
    Client(RequestId),
    Move { group: Group, version: u64 }, //<4
    Background,                          //<4
    Txn(TxnId),                          //<5
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Clerk {
    /// The latest plan that this machine knows about.
    pub plan: Plan,
    leaders: BTreeMap<Group, NodeId>,
    last_id: CallId,
    pending: BTreeMap<CallId, PendingCall>,
    /// The calls that are ready to be sent.
    due: Vec<CallId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingCall {
    group: Group,
    command: Command,
    purpose: Purpose,
    recipient: NodeId,
    /// Whether the next retry should go to another member.
    should_rotate: bool,
    /// How many times the call has moved on to another member.
    tries: usize,
    /// The ticks since the call started. It is retried when this reaches `retry_at`.
    age: u32,
    retry_at: u32,
}

impl Clerk {
    pub fn new(caller: NodeId, boot: u32, plan: Plan) -> Self {
        let last_id = CallId { caller, boot, number: 0 };
        Self { plan, leaders: BTreeMap::new(), last_id, pending: BTreeMap::new(), due: Vec::new() }
    }

    pub fn new_id(&mut self) -> CallId {
        self.last_id.number += 1;
        self.last_id
    }

    /// Starts a call. `purpose` is handed back when the call gets a reply or times out.
    pub fn call(&mut self, group: Group, command: Command, purpose: Purpose) {
        let id = self.new_id();
        //|forward // TODO store-forward: send the call to the last known leader, or to the first
        //|forward // member if there is none.
        //|forward let recipient = id.caller;
        //<forward
        let recipient = self.leaders.get(&group).copied().unwrap_or(self.plan.members(group)[0]);
        //>
        let call = PendingCall {
            group,
            command,
            purpose,
            recipient,
            should_rotate: true,
            tries: 0,
            age: 0,
            retry_at: 0,
        };
        self.pending.insert(id, call);
        self.due.push(id);
    }

    /// Sends each call that is due to its `recipient`.
    pub fn send(&mut self, outbox: &mut Outbox) {
        while let Some(id) = self.due.pop() {
            let Some(call) = self.pending.get_mut(&id) else { continue };
            (call.retry_at, call.should_rotate) = (call.age + RETRY_TICKS, true);
            let (group, recipient, command) = (call.group, call.recipient, call.command.clone());
            let oldest = self.pending.iter().find(|(_, other)| other.group == group);
            let oldest = oldest.map_or(id.number, |(id, _)| id.number);
            outbox.send(recipient, Message::Call(group, Call { command, id, oldest }));
        }
    }

    /// Handles a reply, and returns the call's purpose if the call is now complete.
    //|4 pub fn on_reply(&mut self, from: NodeId, id: CallId, _: &Reply) -> Option<Purpose> {
    //<4
    pub fn on_reply(&mut self, from: NodeId, id: CallId, reply: &Reply) -> Option<Purpose> {
        //>
        let call = self.pending.get_mut(&id)?;
        self.leaders.insert(call.group, from);
        //<4
        if *reply == Reply::Busy {
            (call.recipient, call.should_rotate, call.retry_at) = (from, false, call.age + 1);
            return None;
        }
        //>
        self.pending.remove(&id).map(|call| call.purpose)
    }

    /// Handles a possibly delayed redirect. `from` is not the leader, but may know which machine
    /// is.
    pub fn on_redirect(&mut self, from: NodeId, id: CallId, leader: Option<NodeId>) {
        //|forward // TODO store-forward: resend the call to `leader` now. If the leader is unknown,
        //|forward // retry on the next tick.
        //<forward
        let Some(call) = self.pending.get_mut(&id).filter(|call| call.recipient == from) else {
            return;
        };
        match leader {
            Some(leader) => {
                call.recipient = leader;
                self.due.push(id);
            }
            None => call.retry_at = call.age + 1,
        }
        //>
    }

    /// Retries calls that have had no reply, and returns the purposes of those that timed out.
    pub fn tick(&mut self) -> Vec<Purpose> {
        //|forward // TODO store-forward: increment each pending call's `age`. At `retry_at`, add it
        //|forward // to `due`, choosing the next member if `should_rotate` is set. At
        //|forward // `CALL_TIMEOUT_TICKS`, remove it.
        //|forward Vec::new()
        //<forward
        let mut timed_out = Vec::new();
        self.pending.retain(|id, call| {
            call.age += 1;
            if call.age >= CALL_TIMEOUT_TICKS {
                timed_out.push(call.purpose);
                return false;
            }
            if call.age == call.retry_at {
                if call.should_rotate {
                    let members = self.plan.members(call.group);
                    call.tries += 1;
                    call.recipient = members[call.tries % members.len()];
                }
                self.due.push(*id);
            }
            true
        });
        timed_out
        //>
    }
    //<4

    pub fn update_plan(&mut self, plan: &Plan) {
        if plan.version > self.plan.version {
            self.leaders.retain(|group, leader| plan.members(*group).contains(leader));
            self.plan = plan.clone();
        }
    }

    pub fn is_pending(&self, purpose: Purpose) -> bool {
        self.pending.values().any(|call| call.purpose == purpose)
    }
    //>
}
