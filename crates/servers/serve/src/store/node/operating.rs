//! The operator: the leader adds and removes servers, step by step, as people have asked.
//!
//! PROBLEM     A new server has no data. If it voted at once, the cluster could commit nothing more
//!             until it has all of it [thesis §4.2.1]. And a leader that removes itself leaves its
//!             clients without one for a while.
//! IDEA        The state machine knows the wish (membership.rs). The leader compares it with the
//!             configuration, and takes one step at a time. If it crashes, the next leader goes on.
//! RULES       1. A new server first learns. It votes when it has nearly the whole log.
//!             2. A replaced server goes in the same step in which the new one begins to vote.
//!             3. A change waits until a majority of the new voters answers.
//!             4. A leader that shall go hands over to another voter first [thesis §4.2.2].
//!             5. A server that is no member any more is told so. It then votes for nobody, and
//!                passes its clients' requests to the leader until it ends.
//! MESSAGES    Removed: to a former member.

use std::collections::BTreeSet;

use splitbrain_algorithms::raft::{Configuration, Index, Mode, Progress, Role};
use splitbrain_core::{Context, NodeId};

use super::super::machine::Command;
use super::super::membership::Addresses;
use super::{Host, Message, Record, Store};

impl Store {
    /// Takes the next step towards the members that people want.
    pub(super) fn operate<H: Host>(&mut self, cx: &mut Context<H>) {
        self.tell_addresses();
        let Some((mut voters, learners)) = self.next_members(H::LIMITS.raft.message_bytes) else {
            return;
        };
        let Role::Leader(leader) = self.raft.role() else { return };
        let (me, peers) = (cx.id(), leader.peers());
        let answers = |node: NodeId| {
            node == me || peers.get(&node).is_some_and(|progress| progress.recently_active)
        };
        if !Configuration::of(voters.iter().copied()).is_quorum(answers) {
            return; // rule 3
        }
        if !voters.contains(&me) {
            let staying = voters.intersection(&self.raft.configuration().voters);
            let stored = |voter: &&NodeId| peers.get(voter).map(|progress| progress.match_index);
            if let Some(next) = staying.filter(|voter| answers(**voter)).max_by_key(stored) {
                let _ = self.raft.transfer(*next, &mut self.out); // rule 4; it leads
                return;
            }
            voters.insert(me); // only the new server can follow it, and must vote for that
        }
        let is_new = voters.difference(&self.raft.configuration().voters).next().is_some();
        if self.raft.change(voters, &learners, &mut self.out) == Ok(true) {
            cx.sometimes(if is_new { "a new server votes" } else { "the members change" });
        }
    }

    /// The voters and learners of the next step; `None` if there is nothing to do.
    fn next_members(&self, nearly: u64) -> Option<(BTreeSet<NodeId>, BTreeSet<NodeId>)> {
        let Role::Leader(leader) = self.raft.role() else { return None };
        let (current, log) = (self.raft.configuration(), self.raft.log());
        if current.is_joint() || self.raft.last_applied() < self.raft.configuration_index() {
            return None; // the last change is not complete yet
        }
        let has_log = |Progress { mode, match_index, .. }: &Progress| {
            *mode == Mode::Replicate
                && *match_index > Index(0)
                && log.bytes_between(*match_index, log.last_index()) <= nearly
        };
        let (mut voters, mut learners) = (current.voters.clone(), BTreeSet::new());
        let (joins, leaves) = self.machine.members.wanted();
        let mut may_leave = true;
        if let Some(node) = joins.filter(|node| !voters.contains(node)) {
            let learns = current.learners.contains(&node);
            may_leave = learns && leader.peers().get(&node).is_some_and(has_log); // rule 1
            let members = if may_leave { &mut voters } else { &mut learners };
            members.insert(node);
        }
        if let Some(node) = leaves.filter(|_| may_leave) {
            voters.remove(&node); // rule 2
        }
        (voters != current.voters || learners != current.learners).then_some((voters, learners))
    }

    /// Writes the addresses of the first members to the log, if they are not there.
    fn tell_addresses(&mut self) {
        let (members, term) = (&self.machine.members, self.raft.current_term());
        let applied = self.raft.log().term_at(self.raft.last_applied());
        if !self.raft.is_leader() || self.told_addresses == term || applied != Some(term) {
            return; // before it has applied the whole log, it does not know what is there
        }
        let is_news = |(node, _): &(&NodeId, _)| {
            members.is_member(**node) && !members.addresses().contains_key(node)
        };
        let news = self.addresses.iter().filter(is_news);
        let news: Addresses = news.map(|(node, address)| (*node, address.clone())).collect();
        if !news.is_empty() {
            // If it is about to hand over, the next leader does it.
            let _ = self.raft.propose([Command::Addresses(news)], &mut self.out);
        }
        self.told_addresses = term;
    }

    /// Takes the addresses of the members from the state. While old entries are applied, the state
    /// has members that are gone, lacks new ones, and may have addresses that are out of date.
    pub(super) fn save_addresses(&mut self, cx: &mut Context<impl Host>) {
        let members = &self.machine.members;
        let is_old =
            self.raft.last_applied() < self.raft.configuration_index().max(self.leader_commit);
        let mut addresses = self.addresses.clone();
        addresses.retain(|node, _| !members.is_former(*node));
        for (node, address) in members.addresses() {
            let is_missing = || {
                !addresses.contains_key(node) && self.raft.configuration().members().contains(node)
            };
            if !is_old || is_missing() {
                addresses.insert(*node, address.clone());
            }
        }
        self.keep_addresses(cx, addresses);
    }

    /// Remembers these addresses, for the next start, too.
    pub(super) fn keep_addresses(&mut self, cx: &mut Context<impl Host>, addresses: Addresses) {
        if addresses != self.addresses {
            cx.disk.append(Record::Addresses(addresses.clone()));
            self.addresses = addresses;
        }
    }

    /// Tells servers that they have been removed (rule 5).
    pub(super) fn dismiss_all(&self, cx: &mut Context<impl Host>, removed: Vec<NodeId>) {
        let Some(leader) = self.raft.leader() else { return };
        for node in removed.into_iter().filter(|node| *node != self.owner.node) {
            cx.send(node, Message::Removed(leader));
        }
    }

    /// Whether a sender is no member any more, and so gets no answer of Raft.
    pub(super) fn dismiss(
        &self,
        cx: &mut Context<impl Host>,
        from: NodeId,
        message: &Message,
    ) -> bool {
        let is_former = self.machine.members.is_former(from);
        if is_former {
            self.dismiss_all(cx, vec![from]);
        }
        let is_for_clients = matches!(message, Message::Ask(..) | Message::Told(..));
        is_former && !is_for_clients
    }

    pub(super) fn on_removed(&mut self, cx: &mut Context<impl Host>, leader: NodeId) {
        if self.removed.is_none() {
            cx.note("it was removed from the cluster");
        }
        self.removed = Some(leader);
    }
}
