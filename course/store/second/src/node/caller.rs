//! Finds each group's leader, and retries commands until they get a reply.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::NodeId;

use super::acceptor::Ballot;
use super::command::{Command, Group, Tag};
use super::message::{Message, Outbox};

const RETRY_TICKS: u32 = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Caller {
    /// The highest epoch and ballot that a leader has announced for each group.
    leaders: BTreeMap<Group, (u32, Ballot)>,
    /// The pending calls and their ages in ticks.
    calls: BTreeMap<(Group, Tag), (Command, u32)>,
}

impl Caller {
    pub fn call(&mut self, group: Group, command: Command, out: &mut Outbox) {
        match self.leaders.get(&group) {
            Some((_, (_, leader))) => out.send(*leader, group, Message::Call(command.clone())),
            None => out.broadcast(group, Message::FindLeader),
        }
        self.calls.insert((group, command.tag()), (command, 0));
    }

    pub fn end(&mut self, group: Group, tag: Tag) {
        self.calls.remove(&(group, tag));
    }

    pub fn on_new_leader(&mut self, group: Group, epoch: u32, ballot: Ballot, out: &mut Outbox) {
        if self.leaders.get(&group) < Some(&(epoch, ballot)) {
            self.leaders.insert(group, (epoch, ballot));
            for (_, (command, age)) in self.calls.iter_mut().filter(|((to, _), _)| *to == group) {
                *age = 0;
                out.send(ballot.1, group, Message::Call(command.clone()));
            }
        }
    }

    pub fn on_unknown(&self, leader: NodeId, group: Group, tag: Tag, out: &mut Outbox) {
        if let Some((command, _)) = self.calls.get(&(group, tag)) {
            out.send(leader, group, Message::Call(command.clone()));
        }
    }

    /// Retries overdue calls by tag only, because resending their values would slow a busy leader.
    pub fn tick(&mut self, out: &mut Outbox) {
        let mut silent = BTreeSet::new();
        for ((group, tag), (_, age)) in &mut self.calls {
            *age += 1;
            if *age % RETRY_TICKS == 0 {
                if *age > RETRY_TICKS {
                    silent.insert(*group);
                }
                if let Some((_, (_, leader))) = self.leaders.get(group) {
                    out.send(*leader, *group, Message::Poll(*tag));
                }
            }
        }
        for group in silent {
            out.broadcast(group, Message::FindLeader);
        }
    }
}
