//! Replication with one log, as in Raft: followers make their ledgers match the leader's.

use splitbrain_core::NodeId;

use super::{Role, Server, is_majority, other_servers};
use crate::ticket_shop::Cx;
use crate::ticket_shop::ledger::{Entry, Wish};
use crate::ticket_shop::protocol::{Message, Position};

impl Server {
    pub(super) fn take_over_log(&mut self, cx: &mut Cx) {
        let length = self.saved.ledger.len();
        self.assumed = other_servers(cx).into_iter().map(|server| (server, length)).collect();
        self.matched = other_servers(cx).into_iter().map(|server| (server, 0)).collect();

        // [raft §8] Entries of earlier terms only commit along with one of this term.
        if self.commit < length {
            let (customer, term) = (cx.id(), self.saved.term);
            self.insert(cx, Entry { stamp: 0, wish: Wish::Look, id: 0, customer, term });
        }
    }

    pub(super) fn replicate_log(&mut self, cx: &mut Cx) {
        for server in other_servers(cx) {
            self.send_entries(cx, server);
        }
        self.advance_commit(cx);
    }

    /// [raft §5.3] A follower only accepts entries if it has the one before them.
    pub(super) fn on_append(
        &mut self,
        cx: &mut Cx,
        leader: NodeId,
        previous: Position,
        commit: usize,
        entries: Vec<Entry>,
    ) {
        let term = self.saved.term;
        let (_, mut index) = previous;
        if self.position_at(index) != Some(previous) {
            let index = self.saved.ledger.len().min(index.saturating_sub(1));
            return cx.send(leader, Message::Missing { term, index });
        }

        let has_entries = !entries.is_empty();
        for entry in entries {
            index += 1;
            if self.position_at(index) != Some((entry.term, index)) {
                self.saved.ledger.truncate(index - 1);
                self.saved.ledger.push(entry);
            }
        }
        self.commit = self.commit.max(commit.min(index)).min(self.saved.ledger.len());

        // The leader repeats entries until it hears of them, so a heartbeat needs no response.
        if has_entries {
            self.save(cx);
            cx.send(leader, Message::Matched { term, index });
        }
    }

    pub(super) fn on_matched(&mut self, cx: &mut Cx, from: NodeId, term: u64, index: usize) {
        if self.leads_in(term) && index >= self.matched[&from] {
            self.matched.insert(from, index);
            self.assumed.insert(from, index);
            self.advance_commit(cx);
        }
    }

    pub(super) fn on_missing(&mut self, cx: &mut Cx, from: NodeId, term: u64, index: usize) {
        if self.leads_in(term) && index < self.assumed[&from] {
            self.assumed.insert(from, index);
            self.send_entries(cx, from);
        }
    }

    pub(super) fn last_position(&self) -> Position {
        let ledger = &self.saved.ledger;
        (ledger.last().map_or(0, |entry| entry.term), ledger.len())
    }

    fn send_entries(&self, cx: &mut Cx, to: NodeId) {
        let index = self.assumed[&to];
        let previous = self.position_at(index).expect("a leader's log never shrinks");
        let entries = self.saved.ledger[index..].to_vec();

        let (term, commit) = (self.saved.term, self.commit);
        cx.send(to, Message::Append { term, previous, commit, entries });
    }

    /// [raft §5.4.2] A leader only counts the copies of an entry from its own term.
    fn advance_commit(&mut self, cx: &mut Cx) {
        for index in self.commit + 1..=self.saved.ledger.len() {
            let copies = 1 + self.matched.values().filter(|last| **last >= index).count();
            let is_own = self.saved.ledger[index - 1].term == self.saved.term;

            if is_own && is_majority(cx, copies) {
                self.commit = index;
            }
        }
        self.respond(cx);
    }

    fn position_at(&self, index: usize) -> Option<Position> {
        match index.checked_sub(1) {
            Some(offset) => Some((self.saved.ledger.get(offset)?.term, index)),
            None => Some((0, 0)),
        }
    }

    fn leads_in(&self, term: u64) -> bool {
        self.role == Role::Leader && term == self.saved.term
    }
}
