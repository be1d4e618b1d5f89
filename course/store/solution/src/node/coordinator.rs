//<5
//! The two-phase commit coordinator, for transactions that span several shards [gray1978].
//!
//! A coordinator can fail permanently while its transaction holds locks, so it keeps no essential
//! state. It only proposes to commit, and the transaction's first group records the decision in its
//! replicated log. A leader that finds an abandoned lock takes over as the coordinator. It proposes
//! to abort, and then sends the actual decision to the other groups.
//!
//! 1. Groups are prepared one at a time in ascending order, so transactions can wait for locks
//!    without deadlocking.
//! 2. Locks are held until the decision. A transaction therefore takes effect at the moment it is
//!    decided, which is between its request and its response.
//!
//! The participant's side of the protocol is in `locks.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use splitbrain::store::{Op, Response, Value};
use splitbrain::{ErrorCode, RequestId};

use super::call::{Command, Reply, TxnId};
use super::clerk::{Clerk, Purpose};
use super::outbox::{Message, Outbox};
use super::plan::Group;
use super::replica::Replica;

/// How often a coordinator sends `Alive`, and how long other machines wait before taking over.
const ALIVE_TICKS: u32 = 4;
const ABANDONED_TICKS: u32 = 16;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Coordinator {
    pending: BTreeMap<TxnId, Txn>,
    /// The ticks since the last `Alive` message, for each unfinished transaction in the groups that
    /// this machine leads.
    idle_ticks: BTreeMap<TxnId, u32>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Txn {
    phase: Phase,
    groups: Vec<Group>,
    /// The client's request, until it has received a response.
    client: Option<RequestId>,
    /// Each operation with its group and its result.
    ops: Vec<(Group, Op, Value)>,
    age: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// Waiting for the group at this index to prepare. All earlier groups are prepared.
    Preparing(usize),
    Deciding,
    /// The decision has been sent, and `remaining` groups have yet to reply or time out.
    Announcing {
        remaining: usize,
        can_forget: bool,
    },
    Finished,
}

impl Coordinator {
    /// Starts a transaction that spans several shards.
    pub fn begin(&mut self, client: RequestId, ops: Vec<Op>, clerk: &mut Clerk) {
        //|commit // TODO store-commit: collect the transaction's groups in ascending order, and
        //|commit // prepare the first one.
        //<commit
        let with_group = |op: Op| (clerk.plan.group_of(op.key()), op, None);
        let ops: Vec<_> = ops.into_iter().map(with_group).collect();
        let groups: BTreeSet<Group> = ops.iter().map(|(group, ..)| *group).collect();
        let mut txn = Txn { client: Some(client), ops, ..Txn::new(groups.into_iter().collect()) };
        let id = clerk.new_id();
        txn.prepare(id, 0, clerk);
        self.pending.insert(id, txn);
        //>
    }

    /// Handles a reply or a timeout for one of the transaction's calls.
    pub fn on_reply(&mut self, id: TxnId, reply: Reply, clerk: &mut Clerk, outbox: &mut Outbox) {
        let Some(txn) = self.pending.get_mut(&id) else { return };
        //|commit // TODO store-commit: advance to the next `Phase`. If a prepare fails, propose to
        //|commit // abort. Once all groups have acknowledged a commit, send `Forget` to the first
        //|commit // one.
        //<commit
        match (txn.phase, reply) {
            (Phase::Preparing(done), Reply::Ok(Response::TxnOk(results))) => {
                let prepared = txn.ops.iter_mut().filter(|(group, ..)| *group == txn.groups[done]);
                prepared.zip(results).for_each(|((.., slot), result)| *slot = result);
                txn.prepare(id, done + 1, clerk);
            }
            (Phase::Preparing(_), failure) => {
                txn.reply(failure, outbox);
                txn.propose(id, false, clerk);
            }
            (Phase::Deciding, Reply::Ended { committed }) => {
                txn.announce(id, committed, clerk, outbox);
            }
            (Phase::Announcing { remaining, can_forget }, reply) => {
                let can_forget = can_forget && matches!(reply, Reply::Ended { .. });
                txn.phase = match remaining - 1 {
                    0 => Phase::Finished,
                    remaining => Phase::Announcing { remaining, can_forget },
                };
                if txn.phase == Phase::Finished && can_forget {
                    clerk.call(txn.groups[0], Command::Forget(id), Purpose::Background);
                }
            }
            (Phase::Deciding | Phase::Finished, timeout) => {
                txn.reply(timeout, outbox);
                txn.phase = Phase::Finished;
            }
        }
        //>
        if txn.phase == Phase::Finished {
            self.pending.remove(&id);
        }
    }

    pub fn on_alive(&mut self, id: TxnId) {
        //|recovery // TODO store-recovery: reset the transaction's `idle_ticks`.
        //<recovery
        self.idle_ticks.remove(&id);
        //>
    }

    /// Sends heartbeats for this machine's transactions, and takes over abandoned ones.
    pub fn tick(&mut self, replicas: &[Replica], clerk: &mut Clerk, outbox: &mut Outbox) {
        //|recovery // TODO store-recovery: for each of this machine's transactions, send
        //|recovery // `Message::Alive` to the members of all its groups. In the groups that this
        //|recovery // machine leads, count `idle_ticks` for each `unfinished` transaction, and take
        //|recovery // over at `ABANDONED_TICKS`.
        //<recovery
        for (id, txn) in &mut self.pending {
            txn.age += 1;
            if txn.client.is_some() && txn.age % ALIVE_TICKS == 0 {
                let members = txn.groups.iter().flat_map(|group| clerk.plan.members(*group));
                for member in members.collect::<BTreeSet<_>>() {
                    outbox.send(*member, Message::Alive(*id));
                }
            }
        }
        let before = take(&mut self.idle_ticks);
        let led = replicas.iter().filter(|replica| replica.raft.is_leader());
        for (id, groups) in led.flat_map(|replica| replica.raft.state.locks.unfinished()) {
            let idle_ticks = before.get(id).map_or(0, |ticks| ticks + 1);
            if idle_ticks < ABANDONED_TICKS {
                self.idle_ticks.insert(*id, idle_ticks);
            } else if !self.pending.contains_key(id) {
                let mut txn = Txn::new(groups.clone());
                txn.propose(*id, false, clerk);
                self.pending.insert(*id, txn);
            }
        }
        //>
    }
}

impl Txn {
    fn new(groups: Vec<Group>) -> Self {
        Self { phase: Phase::Preparing(0), groups, client: None, ops: Vec::new(), age: 0 }
    }

    /// Prepares the group at index `done`, or proposes to commit if all groups are prepared.
    fn prepare(&mut self, txn: TxnId, done: usize, clerk: &mut Clerk) {
        //|commit // TODO store-commit: send the group its share of the operations, using
        //|commit // `Purpose::Txn`.
        //<commit
        let Some(&next) = self.groups.get(done) else { return self.propose(txn, true, clerk) };
        let ops = self.ops.iter().filter(|(group, ..)| *group == next);
        let (ops, groups) = (ops.map(|(_, op, _)| op.clone()).collect(), self.groups.clone());
        clerk.call(next, Command::Prepare { ops, txn, groups }, Purpose::Txn(txn));
        self.phase = Phase::Preparing(done);
        //>
    }

    /// Asks the first group to decide.
    fn propose(&mut self, txn: TxnId, commit: bool, clerk: &mut Clerk) {
        clerk.call(self.groups[0], Command::End { commit, txn }, Purpose::Txn(txn));
        self.phase = Phase::Deciding;
    }

    /// Announces the decision. The client doesn't have to wait for the other groups, because their
    /// locks prevent anyone from reading the old values.
    fn announce(&mut self, txn: TxnId, commit: bool, clerk: &mut Clerk, outbox: &mut Outbox) {
        //|commit // TODO store-commit: respond to the client, and send the decision to every group
        //|commit // except the first.
        //<commit
        let results = take(&mut self.ops).into_iter().map(|(.., result)| result).collect();
        let done = Reply::Ok(Response::TxnOk(results));
        self.reply(if commit { done } else { Reply::Failed(ErrorCode::TXN_CONFLICT) }, outbox);
        for group in &self.groups[1..] {
            clerk.call(*group, Command::End { commit, txn }, Purpose::Txn(txn));
        }
        self.phase = Phase::Announcing { remaining: self.groups.len() - 1, can_forget: commit };
        //>
    }

    fn reply(&mut self, reply: Reply, outbox: &mut Outbox) {
        if let Some(client) = self.client.take() {
            outbox.reply(client, reply);
        }
    }
}
//>
