//! The rules of logs: copies match the leader's, a commit needs a majority and the leader's own
//! term, and what is committed stays [raft §5.3, §5.4].

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::NodeId;
use splitbrain_core::consensus::{At, Status};
use splitbrain_term::text::listed;

use super::log::{Entry, Log};
use super::{Breach, Step};

#[derive(Default)]
pub(super) struct Entries {
    /// For each node and term, the last entry of this term that the node may have had.
    held: BTreeMap<(NodeId, u64), usize>,
    snapshots: BTreeMap<NodeId, usize>,
    /// For each term, the entry before its first one, in the first log that has shown it.
    begins: BTreeMap<u64, (Entry, NodeId)>,
    leaders: BTreeMap<u64, NodeId>,
    committed: BTreeMap<usize, Commit>,
    /// For each leader, the lowest index that its last change of the members may have.
    changes: BTreeMap<NodeId, usize>,
    states: BTreeMap<usize, (u64, NodeId, At)>,
    /// For each node whose state has not been compared since: how it has got it, and when.
    adopted: BTreeMap<NodeId, (&'static str, At)>,
}

#[derive(Clone, Copy)]
struct Commit {
    /// The term of the entry, and that in which it was committed, at the latest.
    term: u64,
    in_term: u64,
    by: NodeId,
    at: At,
}

impl Entries {
    /// Notes a status that may excuse others.
    pub(super) fn note(&mut self, node: NodeId, new: &Status) {
        for (before, (index, term)) in new.rows() {
            let held = self.held.entry((node, term)).or_default();
            *held = index.max(*held);
            if before.1 != term {
                self.begins.entry(term).or_insert((before, node));
            }
        }
        let snapshot = self.snapshots.entry(node).or_default();
        *snapshot = new.snapshot.0.max(*snapshot);
        if new.leads {
            self.leaders.entry(new.term).or_insert(node);
        }
    }

    /// Two logs with the same entry are the same up to it.
    pub(super) fn check_log(&self, step: Step<'_>) -> Option<Breach> {
        let node = step.node;
        let words = step.new.rows().find_map(|(before, (last, term))| {
            let begin = self.begins.get(&term).filter(|it| before.1 != term && it.0 != before);
            if let Some(((index, its), other)) = begin {
                return Some(format!(
                    "the logs disagree on where term {term} starts: after entry {} (term {}) on \
                     {node}, but after entry {index} (term {its}) on {other}",
                    before.0, before.1
                ));
            }
            let leader = self.leaders.get(&term).filter(|it| !self.has_held(**it, (last, term)))?;
            Some(format!(
                "{node} has entry {last} from term {term}, but that term's leader, {leader}, \
                 never had it"
            ))
        });
        Some(step.breach("RAFT-LOG", words?, &[]))
    }

    /// [thesis §4.1] [ongaro2015] One change at a time, and none before a commit in the term.
    pub(super) fn check_members(&mut self, step: Step<'_>) -> Option<Breach> {
        let Step { node, old, new, .. } = step;
        if !step.has_led() {
            self.changes.remove(&node);
            return None;
        }
        let gone = old.members.iter().filter(|it| !new.members.contains(it)).count();
        let changed = gone + new.members.iter().filter(|it| !old.members.contains(it)).count();
        let earlier = (changed > 0).then(|| self.changes.insert(node, old.last().0 + 1))?;
        let why = match earlier {
            _ if changed > 1 => {
                "by more than one node at a time, so two majorities may not overlap"
            }
            Some(index) if new.commit < index => "although its previous change was not committed",
            _ if new.term_at(new.commit).is_some_and(|term| term != new.term) => {
                "before committing an entry in its own term"
            }
            _ => return None,
        };
        let words =
            format!("{node} changed membership from {:?} to {:?} {why}", old.members, new.members);
        Some(step.breach("RAFT-MEMBERS", words, &[]))
    }

    /// Checks a commit beyond all earlier ones. A follower may have other members than its leader.
    pub(super) fn check_commit(
        &self,
        step: Step<'_>,
        memberships: &BTreeSet<Vec<NodeId>>,
    ) -> Option<Breach> {
        let Step { node, old, new, .. } = step;
        let (index, last) = (new.commit, new.last().0);
        let breach = |words| Some(step.breach("RAFT-COMMIT", words, &[]));
        if index > last {
            return breach(format!("{node} committed entry {index}, but its log ends at {last}"));
        }
        let known = self.committed.last_key_value().map_or(0, |(index, _)| *index);
        let term = new.term_at(index).filter(|_| index > known && !new.members.is_empty())?;
        let has_it = |it: &&NodeId| self.has_held(**it, (index, term));
        let is_enough = |all: &Vec<NodeId>| 2 * all.iter().filter(has_it).count() > all.len();
        let is_copied = match step.has_led() {
            true => is_enough(&new.members) || is_enough(&old.members),
            false => memberships.iter().any(is_enough),
        };
        let copies = Vec::from_iter(new.members.iter().filter(has_it).map(NodeId::to_string));
        if !is_copied {
            let role = if new.leads { "the leader" } else { "the follower" };
            return breach(format!(
                "{role} {node} committed entry {index} of term {term} without a majority of the \
                 {} members: it was persisted only on {}",
                new.members.len(),
                listed(&copies)
            ));
        }
        // What all members have, every later leader has.
        if step.has_led() && term < new.term && copies.len() < new.members.len() {
            return breach(format!(
                "{node}, the leader of term {}, committed entry {index} of the older term {term} \
                 by counting replicas",
                new.term
            ));
        }
        None
    }

    /// Notes the commits of a node, and compares it with those of all.
    pub(super) fn check_committed(&mut self, step: Step<'_>) -> Option<Breach> {
        const ID: &str = "RAFT-LOST-ENTRY";
        let Step { node, at, old, new, .. } = step;
        let first = if step.crash.is_some() { 0 } else { old.commit };
        for index in (first + 1).max(new.snapshot.0)..=new.commit {
            let Some(term) = new.term_at(index) else { break };
            let own = Commit { term, in_term: new.term, by: node, at };
            let Commit { term: its, by, at: then, .. } =
                *self.committed.entry(index).or_insert(own);
            if its != term {
                let words = format!("{by} and {node} committed different entries at index {index}");
                return Some(step.breach(ID, words, &[then]));
            }
        }
        let earlier = self.committed.iter().rev().filter(|_| new.leads && !step.has_led());
        let (index, commit) = earlier.take(256).find(|(_, it)| it.in_term < new.term)?;
        let words = || {
            format!("{node} is leader in term {}, but is missing committed entry {index}", new.term)
        };
        (!new.has((*index, commit.term))).then(|| step.breach(ID, words(), &[commit.at]))
    }

    /// The same entries give the same state.
    pub(super) fn check_state(&mut self, step: Step<'_>) -> Option<Breach> {
        let Step { node, at, old, new, .. } = step;
        if step.crash.is_some() {
            self.adopted.insert(node, ("restarted", at));
        } else if new.snapshot.0 > old.last().0 || new.snapshot.0 > 0 && !old.has(new.snapshot) {
            self.adopted.insert(node, ("installed a snapshot", at));
        }
        let (index, hash) = new.state.filter(|state| state.0 > 0)?;
        let (its, other, then) = *self.states.entry(index).or_insert((hash, node, at));
        if its == hash {
            if then != at {
                self.adopted.remove(&node);
            }
            return None;
        }
        let suspect = [node, other].into_iter().find_map(|it| Some((it, *self.adopted.get(&it)?)));
        let why = suspect.map(|(it, (how, _))| format!(", after {it} {how}")).unwrap_or_default();
        let words = match other == node {
            true => format!(
                "{node} reapplied the log up to index {index}, but reached a different state{why}"
            ),
            false => format!(
                "{other} and {node} applied the same log up to index {index}, but their states \
                 differ{why}"
            ),
        };
        Some(step.breach("RAFT-STATE", words, &[suspect.map_or(then, |it| it.1.1), then]))
    }

    fn has_held(&self, node: NodeId, (index, term): Entry) -> bool {
        let held = self.held.get(&(node, term)).max(self.snapshots.get(&node));
        held.is_some_and(|last| *last >= index)
    }
}
