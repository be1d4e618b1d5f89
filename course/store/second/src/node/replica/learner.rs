//! The learner, which fetches chosen commands and snapshots, and deletes state that has moved away.

use splitbrain::NodeId;

use super::Replica;
use crate::node::acceptor::Record;
use crate::node::command::{Command, Config, Outcome, Tag};
use crate::node::message::{Message, Outbox, Paxos};
use crate::node::state::State;

const RECENT: usize = 24;
const FETCH_TICKS: u32 = 3;

impl Replica {
    /// Applies the command that we accepted for the next slot, now that it has been chosen.
    pub(super) fn confirm(&mut self, out: &mut Outbox) -> Vec<(Tag, Outcome)> {
        if let Some(vote) = self.acceptor.votes.get(&(self.state().applied + 1)) {
            self.remember(vote.slot, vote.command.clone());
        }
        self.write(Record::Confirm, out)
    }

    fn remember(&mut self, slot: u64, command: Command) {
        self.recent.push_back((slot, command));
        if self.recent.len() > RECENT {
            self.recent.pop_front();
        }
    }

    pub(super) fn offer(&self, out: &mut Outbox) {
        self.broadcast(&Paxos::Offer(self.state().applied), out);
    }

    pub(super) fn fetch(&mut self, from: NodeId, out: &mut Outbox) {
        if self.fetch_pause == 0 {
            self.fetch_pause = FETCH_TICKS;
            let applied = self.rank().map(|_| self.state().applied);
            out.send(from, self.state().group, Message::Fetch(applied));
        }
    }

    pub fn on_fetch(&self, from: NodeId, applied: Option<u64>, out: &mut Outbox) {
        let state = self.state();
        let released = self.rank().is_none() && state.settled;
        if released || applied >= Some(state.applied) || !state.config.members.contains(&from) {
            return;
        }
        let message = match self.recent.iter().position(|(slot, _)| Some(slot - 1) == applied) {
            Some(first) => Message::Chosen(self.recent.range(first..).cloned().collect()),
            None => Message::Snapshot(Box::new(state.clone())),
        };
        out.send(from, state.group, message);
    }

    pub fn on_chosen(&mut self, commands: Vec<(u64, Command)>, out: &mut Outbox) {
        let before = self.state().applied;
        for (slot, command) in commands {
            if slot == self.state().applied + 1 && self.rank().is_some() {
                self.remember(slot, command.clone());
                self.write(Record::Learn(command), out);
            }
        }
        if self.state().applied > before {
            self.caught_up(out);
        }
    }

    pub fn on_snapshot(&mut self, state: Box<State>, out: &mut Outbox) {
        if (state.config.epoch, state.applied) > (self.state().config.epoch, self.state().applied) {
            self.recent.clear();
            self.write(Record::Install(state), out);
            self.caught_up(out);
        }
    }

    /// Deletes our copy once an epoch at least as new as ours has settled without this machine.
    pub fn on_settled(&mut self, config: Config, out: &mut Outbox) {
        let state = self.state();
        if (config.epoch, true) > (state.config.epoch, state.settled) {
            let empty = State::new(state.group, state.shards, config);
            self.recent.clear();
            self.write(Record::Release(Box::new(empty)), out);
        }
    }

    fn caught_up(&mut self, out: &mut Outbox) {
        self.fetch_pause = 0;
        if self.is_leader() {
            // What was chosen may differ from our proposals, so this ballot must not commit it.
            self.campaign(out);
        } else {
            self.try_to_lead(out);
        }
    }
}
