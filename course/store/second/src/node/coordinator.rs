//! Drives the transactions and plans of a group that this machine leads.
//!
//! Work proceeds in rounds. Each round calls several groups in parallel and logs the result in the
//! coordinator's own group. Rounds are derived from the replicated state, so a new leader can
//! simply restart them.

use std::collections::BTreeMap;

use super::caller::Caller;
use super::command::{Command, Group, Outcome, Tag, shard_of, split};
use super::message::Outbox;
use super::state::{State, Txn};

/// The groups that were called, and their replies so far.
type Round = BTreeMap<Group, Option<Outcome>>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Coordinator {
    rounds: BTreeMap<Tag, Round>,
}

impl Coordinator {
    pub fn on_reply(&mut self, group: Group, tag: Tag, outcome: Outcome) {
        if let Some(round) = self.rounds.get_mut(&tag) {
            round.insert(group, Some(outcome));
        }
    }

    /// Starts the rounds that `state` requires and cancels the rest. Followers pass `None`.
    pub fn drive(&mut self, state: Option<&State>, caller: &mut Caller, out: &mut Outbox) {
        let mut old = std::mem::take(&mut self.rounds);
        let mut run = |tag, commands: &dyn Fn() -> Vec<(Group, Command)>| {
            let round = old.remove(&tag).unwrap_or_else(|| begin(commands(), caller, out));
            self.rounds.insert(tag, round.clone());
            round
        };
        if let Some(state) = state {
            let mut conclusions = Vec::new();
            for txn in &state.txns {
                if txn.commit.is_none() {
                    let votes = run(Tag::Prepare(txn.id), &|| phase(state, txn));
                    let outcome = tally(txn, &votes, state.shards);
                    conclusions
                        .extend(outcome.map(|outcome| Command::Decide { txn: txn.id, outcome }));
                } else if complete(&run(Tag::Finish(txn.id), &|| phase(state, txn))) {
                    conclusions.push(Command::Forget(txn.id));
                }
            }
            let plan = state.directory.plan;
            if !state.directory.moving.is_empty()
                && complete(&run(Tag::Move(plan), &|| moves(state)))
            {
                conclusions.push(Command::Moved(plan));
            }
            for command in conclusions {
                run(command.tag(), &|| vec![(state.group, command.clone())]);
            }
        }
        for (tag, round) in old {
            round.into_keys().for_each(|group| caller.end(group, tag));
        }
    }
}

fn begin(commands: Vec<(Group, Command)>, caller: &mut Caller, out: &mut Outbox) -> Round {
    let mut round = Round::new();
    for (group, command) in commands {
        caller.call(group, command, out);
        round.insert(group, None);
    }
    round
}

fn complete(round: &Round) -> bool {
    round.values().all(Option::is_some)
}

/// Returns the participants' commands for the transaction's current phase.
fn phase(state: &State, txn: &Txn) -> Vec<(Group, Command)> {
    let floor = state.txns.first().unwrap_or(txn).id.number;
    let command = |ops| match txn.commit {
        None => Command::Prepare { txn: txn.id, floor, ops },
        Some(commit) => Command::Finish { txn: txn.id, commit },
    };
    split(&txn.ops, state.shards).into_iter().map(|(group, ops)| (group, command(ops))).collect()
}

fn moves(state: &State) -> Vec<(Group, Command)> {
    let directory = &state.directory;
    directory.moving.iter().map(|group| (*group, Command::Move(directory.config(*group)))).collect()
}

/// Returns the first error, or all results in request order, or `None` if votes are still missing.
fn tally(txn: &Txn, votes: &Round, shards: Group) -> Option<Outcome> {
    let mut parts = BTreeMap::new();
    for (group, vote) in votes {
        match vote {
            Some(Ok(results)) => parts.insert(*group, results.iter()),
            Some(Err(code)) => return Some(Err(*code)),
            None => continue,
        };
    }
    let results = txn.ops.iter().map(|op| parts.get_mut(&shard_of(op, shards))?.next().cloned());
    results.collect::<Option<_>>().map(Ok)
}
