//! Replication before there is a log: each server stores whichever sales reach it.

use splitbrain_core::NodeId;

use super::{Role, Server, is_majority, other_servers};
use crate::ticket_shop::Cx;
use crate::ticket_shop::ledger::Entry;
use crate::ticket_shop::protocol::{Message, Remedy};

impl Server {
    /// The reading of the clock by which a new entry is sorted.
    pub(super) fn stamp(&mut self, cx: &mut Cx) -> u64 {
        if self.has(Remedy::Leader) || !self.has(Remedy::Copy) {
            return 0;
        }
        if !self.has(Remedy::LamportClock) {
            return cx.wall().as_millis();
        }

        self.counter += 1;
        self.counter
    }

    pub(super) fn insert(&mut self, cx: &mut Cx, entry: Entry) {
        self.saved.ledger.push(entry);
        if self.has(Remedy::Copy) && !self.has(Remedy::Leader) {
            self.saved.ledger.sort_unstable();
        }
        self.save(cx);
    }

    /// Sends a new entry to the other servers.
    pub(super) fn copy(&mut self, cx: &mut Cx, entry: Entry) {
        if !self.has(Remedy::Majority) {
            return self.send_copies(cx, &[entry]);
        }

        self.holders.insert(entry.id, [].into());
        self.send_copies(cx, &[entry]);
        self.restart_heartbeat(cx);
        self.on_stored(cx, cx.id(), self.saved.term, &[entry.id]);
    }

    /// A heartbeat repeats the sales that are still unconfirmed, and no others.
    pub(super) fn repeat_copies(&self, cx: &mut Cx) {
        let entries = self.saved.ledger.iter().filter(|it| self.holders.contains_key(&it.id));
        self.send_copies(cx, &Vec::from_iter(entries.copied()));
    }

    pub(super) fn on_copy(&mut self, cx: &mut Cx, from: NodeId, term: u64, entries: Vec<Entry>) {
        if self.has(Remedy::Leader) && !self.follows(cx, from, term) {
            return;
        }

        let ids = Vec::from_iter(entries.iter().map(|entry| entry.id));
        for entry in entries {
            if !self.saved.ledger.contains(&entry) {
                self.advance_clock(entry.stamp);
                self.insert(cx, entry);
            }
        }

        if self.has(Remedy::Majority) && !ids.is_empty() {
            cx.send(from, Message::Stored { term, ids });
        }
    }

    pub(super) fn on_stored(&mut self, cx: &mut Cx, from: NodeId, term: u64, ids: &[u64]) {
        if self.role != Role::Leader || term != self.saved.term {
            return;
        }

        for id in ids {
            let Some(holders) = self.holders.get_mut(id) else { continue };
            holders.insert(from);
            if is_majority(cx, holders.len()) {
                self.holders.remove(id);
            }
        }
        self.respond(cx);
    }

    /// Whatever this server does next must sort after the sale that has just arrived [lamport1978].
    fn advance_clock(&mut self, theirs: u64) {
        if self.has(Remedy::LamportClock) && !self.has(Remedy::Leader) {
            let mine = self.counter;
            let counter = mine.max(theirs);

            self.counter = counter;
        }
    }

    fn send_copies(&self, cx: &mut Cx, entries: &[Entry]) {
        for server in other_servers(cx) {
            cx.send(server, Message::Copy { term: self.saved.term, entries: entries.to_vec() });
        }
    }
}
