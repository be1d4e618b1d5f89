//<5
//! The coordinator: two-phase commit for transactions whose keys are in several shards [gray1978].
//!
//! PROBLEM     A coordinator may vanish for ever while its transaction holds locks.
//! IDEA        Then it must know nothing that matters. It only proposes the commit; the first group
//!             of the transaction decides, in its replicated log. A leader that sees an abandoned
//!             lock becomes a coordinator itself, proposes the abort, and spreads what is decided.
//! RULES       1. Groups are prepared one by one, in the order of their numbers. So transactions
//!                can wait for locks, and never in a circle.
//!             2. No lock is released before the decision. So the transaction happens at the
//!                instant of its decision, which is between its request and its answer.
//! READ NEXT   locks.rs

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use splitbrain::store::{Op, Response, Value};
use splitbrain::{ErrorCode, RequestId};

use super::call::{Answer, Command, TxnId};
use super::clerk::{Clerk, Purpose};
use super::outbox::{Message, Outbox};
use super::plan::Group;
use super::replica::Replica;

/// A coordinator says this often that it is alive. After a longer silence, others take over.
const ALIVE_TICKS: u32 = 4;
const ABANDONED_TICKS: u32 = 16;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Coordinator {
    open: BTreeMap<TxnId, Txn>,
    /// For each unfinished transaction in the groups that this machine leads: the ticks since its
    /// coordinator was heard.
    silence: BTreeMap<TxnId, u32>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Txn {
    phase: Phase,
    groups: Vec<Group>,
    /// Whoever still waits for the answer.
    client: Option<RequestId>,
    /// Each operation with its group and its result.
    ops: Vec<(Group, Op, Value)>,
    age: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// So many groups are prepared, and the next one was asked.
    Preparing(usize),
    Deciding,
    /// The decision is on its way. So many groups have not confirmed it, or been given up on.
    Spreading {
        missing: usize,
        may_forget: bool,
    },
    Over,
}

impl Coordinator {
    /// Begins a transaction whose keys are in several shards.
    pub fn begin(&mut self, client: RequestId, ops: Vec<Op>, clerk: &mut Clerk) {
        //|commit // TODO store-commit: find its groups, in the order of their numbers, and prepare
        //|commit // the first.
        //<commit
        let placed = |op: Op| (clerk.plan.group_of(op.key()), op, None);
        let ops: Vec<_> = ops.into_iter().map(placed).collect();
        let groups: BTreeSet<Group> = ops.iter().map(|(group, ..)| *group).collect();
        let mut txn = Txn { client: Some(client), ops, ..Txn::of(groups.into_iter().collect()) };
        let id = clerk.new_id();
        txn.prepare(id, 0, clerk);
        self.open.insert(id, txn);
        //>
    }

    /// The answer of a group to a call of this transaction, or its timeout.
    pub fn on_answer(&mut self, id: TxnId, answer: Answer, clerk: &mut Clerk, outbox: &mut Outbox) {
        let Some(txn) = self.open.get_mut(&id) else { return };
        //|commit // TODO store-commit: go on to the next `Phase`. A failure before the decision
        //|commit // proposes the abort. When all groups have confirmed a commit, the first one may
        //|commit // `Forget` it.
        //<commit
        match (txn.phase, answer) {
            (Phase::Preparing(done), Answer::Ok(Response::TxnOk(results))) => {
                let asked = txn.ops.iter_mut().filter(|(group, ..)| *group == txn.groups[done]);
                asked.zip(results).for_each(|((.., slot), result)| *slot = result);
                txn.prepare(id, done + 1, clerk);
            }
            (Phase::Preparing(_), failure) => {
                txn.reply(failure, outbox);
                txn.propose(id, false, clerk);
            }
            (Phase::Deciding, Answer::Ended { committed }) => {
                txn.spread(id, committed, clerk, outbox);
            }
            (Phase::Spreading { missing, may_forget }, answer) => {
                let may_forget = may_forget && matches!(answer, Answer::Ended { .. });
                txn.phase = match missing - 1 {
                    0 => Phase::Over,
                    missing => Phase::Spreading { missing, may_forget },
                };
                if txn.phase == Phase::Over && may_forget {
                    clerk.call(txn.groups[0], Command::Forget(id), Purpose::Nothing);
                }
            }
            (Phase::Deciding | Phase::Over, timeout) => {
                txn.reply(timeout, outbox);
                txn.phase = Phase::Over;
            }
        }
        //>
        if txn.phase == Phase::Over {
            self.open.remove(&id);
        }
    }

    pub fn on_alive(&mut self, id: TxnId) {
        //|recovery // TODO store-recovery: its silence begins anew.
        //<recovery
        self.silence.remove(&id);
        //>
    }

    /// Says that its own transactions are alive, and takes over those that are abandoned.
    pub fn tick(&mut self, replicas: &[Replica], clerk: &mut Clerk, outbox: &mut Outbox) {
        //|recovery // TODO store-recovery: send `Message::Alive` to the members of all groups of
        //|recovery // each own transaction. In the groups that this machine leads, count the
        //|recovery // silence of each `unfinished` one.
        //<recovery
        for (id, txn) in &mut self.open {
            txn.age += 1;
            if txn.client.is_some() && txn.age % ALIVE_TICKS == 0 {
                let members = txn.groups.iter().flat_map(|group| clerk.plan.members(*group));
                for member in members.collect::<BTreeSet<_>>() {
                    outbox.send(*member, Message::Alive(*id));
                }
            }
        }
        let before = take(&mut self.silence);
        let led = replicas.iter().filter(|replica| replica.raft.is_leader());
        for (id, groups) in led.flat_map(|replica| replica.raft.state.locks.unfinished()) {
            let silence = before.get(id).map_or(0, |ticks| ticks + 1);
            if silence < ABANDONED_TICKS {
                self.silence.insert(*id, silence);
            } else if !self.open.contains_key(id) {
                let mut txn = Txn::of(groups.clone());
                txn.propose(*id, false, clerk);
                self.open.insert(*id, txn);
            }
        }
        //>
    }
}

impl Txn {
    fn of(groups: Vec<Group>) -> Self {
        Self { phase: Phase::Preparing(0), groups, client: None, ops: Vec::new(), age: 0 }
    }

    /// Prepares the next group. After the last one, proposes the commit.
    fn prepare(&mut self, txn: TxnId, done: usize, clerk: &mut Clerk) {
        //|commit // TODO store-commit: call it with its own operations, for `Purpose::Txn`.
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

    /// The client need not wait for the other groups: their locks hide the old values.
    fn spread(&mut self, txn: TxnId, commit: bool, clerk: &mut Clerk, outbox: &mut Outbox) {
        //|commit // TODO store-commit: answer the client, and tell all groups but the first.
        //<commit
        let results = take(&mut self.ops).into_iter().map(|(.., result)| result).collect();
        let done = Answer::Ok(Response::TxnOk(results));
        self.reply(if commit { done } else { Answer::Failed(ErrorCode::TXN_CONFLICT) }, outbox);
        for group in &self.groups[1..] {
            clerk.call(*group, Command::End { commit, txn }, Purpose::Txn(txn));
        }
        self.phase = Phase::Spreading { missing: self.groups.len() - 1, may_forget: commit };
        //>
    }

    fn reply(&mut self, answer: Answer, outbox: &mut Outbox) {
        if let Some(client) = self.client.take() {
            outbox.reply(client, answer);
        }
    }
}
//>
