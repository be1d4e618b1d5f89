//! The judge of Raft's own rules, from the statuses that replicas report [raft fig. 3].
//!
//! IDEA        A broken rule is a *cause*. Two leaders or a lost entry are the *harm*, which may
//!             follow much later, or never. A harm is told with the first cause of its group.
//! RULES       1. Only a status that is on the disk can accuse a node.
//!             2. Any status excuses others, because a crash may have kept it, and its messages
//!                may have left.
//!             3. A node may do many things between two statuses. So a rule accuses it only if no
//!                order of correct steps leads from one to the next.
//! READ NEXT   raft/log.rs → memory.rs → votes.rs → entries.rs

mod entries;
mod log;
mod memory;
#[cfg(test)]
mod tests;
mod votes;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::consensus::{At, Observer, Status};
use splitbrain_core::{Finding, NodeId, SharedSort, Time, ms};
use splitbrain_term::text::listed;

use log::Log;

/// How long a run goes on after a cause, so that its harm can show.
const AFTER_A_CAUSE_MS: u64 = 1_500;
/// A leader is steady when it has led for so long.
const STEADY_MS: u64 = 1_000;

/// A judge for one run.
pub fn observer() -> Box<dyn Observer> {
    Box::<Groups>::default()
}

#[derive(Default)]
struct Groups {
    groups: BTreeMap<usize, Group>,
    /// For each node, the statuses that wait for their sync.
    waiting: BTreeMap<NodeId, (At, Vec<Status>)>,
    ends_at: Option<Time>,
}

#[derive(Default)]
struct Group {
    replicas: BTreeMap<NodeId, Replica>,
    votes: votes::Votes,
    entries: entries::Entries,
    /// Each list of members that a replica has had.
    memberships: BTreeSet<Vec<NodeId>>,
    causes: Vec<Breach>,
    harm: Option<Breach>,
    /// The last change of a status that has found a steady leader.
    steady_at: Option<Time>,
}

#[derive(Default)]
struct Replica {
    /// Its last status that is on the disk.
    synced: Option<(Status, At)>,
    /// The statuses of which crashes may have kept a part since then, and the first such crash.
    doubtful: Vec<Status>,
    crash: Option<At>,
    restarted_at: Option<Time>,
    leads_since: Option<Time>,
}

/// A broken rule. Its words begin with who has broken it.
#[derive(Clone)]
struct Breach {
    id: &'static str,
    term: u64,
    words: String,
    moments: Vec<At>,
}

/// A status that has reached the disk, with the one before it.
#[derive(Clone, Copy)]
struct Step<'a> {
    node: NodeId,
    at: At,
    old: &'a Status,
    old_at: At,
    new: &'a Status,
    /// The crash between the two, if there was one.
    crash: Option<At>,
}

impl Observer for Groups {
    fn on_reports(&mut self, node: NodeId, at: At, statuses: Vec<Status>) {
        for status in &statuses {
            let group = self.groups.entry(status.group).or_default();
            let old = group.replicas.entry(node).or_default().synced.as_ref().map(|it| &it.0);
            group.votes.note(node, old, status);
            group.entries.note(node, status);
            if !group.memberships.contains(&status.members) {
                group.memberships.insert(status.members.clone());
            }
        }
        if !statuses.is_empty() {
            self.waiting.insert(node, (at, statuses));
        }
    }

    fn on_synced(&mut self, node: NodeId) {
        let Some((at, statuses)) = self.waiting.remove(&node) else { return };
        for status in statuses {
            let group = self.groups.entry(status.group).or_default();
            group.check(node, at, status);
            if group.harm.is_some() {
                self.ends_at = Some(at.0);
            } else if !group.causes.is_empty() {
                self.ends_at.get_or_insert(at.0 + ms(AFTER_A_CAUSE_MS));
            }
        }
    }

    fn on_crash(&mut self, node: NodeId, at: At) {
        for status in self.waiting.remove(&node).into_iter().flat_map(|it| it.1) {
            let group = self.groups.entry(status.group).or_default();
            group.replicas.entry(node).or_default().doubtful.push(status);
        }
        for replica in self.groups.values_mut().filter_map(|it| it.replicas.get_mut(&node)) {
            replica.crash.get_or_insert(at);
        }
    }

    fn has_seen_enough(&self, now: Time) -> bool {
        self.ends_at.is_some_and(|end| now >= end)
    }

    fn findings(&self, now: Time, needs_leader: bool) -> Vec<Finding> {
        let harms = self.groups.iter().filter_map(|(name, it)| Some((name, it.harm()?)));
        let causes = self.groups.iter().filter_map(|(name, it)| Some((name, it.causes.first()?)));
        let mut causes = Vec::from_iter(causes.map(|(name, cause)| (name, cause.clone())));
        causes.shared_sort_by_key(|(name, cause)| (cause.moments.last().map(|it| it.0), **name));
        let finding = |(name, Breach { id, words, moments, .. }): (&usize, Breach)| {
            let mut events = Vec::from_iter(moments.iter().filter_map(|it| it.1));
            events.sort_unstable();
            events.dedup();
            Finding::new(id, self.named(*name, &words)).events(events)
        };
        let mut all = Vec::from_iter(harms.chain(causes).map(finding));
        if needs_leader && all.is_empty() {
            let unled = self.groups.iter().find_map(|(name, it)| Some((name, it.unsteady(now)?)));
            let unled = unled.map(|(name, words)| self.named(*name, &words));
            let silent = "no node reports a Status, so the leader is unknown".to_owned();
            let sentence = unled.or(self.groups.is_empty().then_some(silent));
            all.extend(sentence.map(|sentence| Finding::new("RAFT-NO-LEADER", sentence)));
        }
        all
    }

    fn standstill(&self) -> Option<String> {
        let stuck = self.groups.iter().find_map(|(name, it)| Some((name, it.standstill()?)));
        stuck.map(|(name, words)| self.named(*name, &words))
    }
}

impl Groups {
    fn named(&self, group: usize, words: &str) -> String {
        if self.groups.len() > 1 { format!("in group {group}, {words}") } else { words.into() }
    }
}

impl Group {
    fn check(&mut self, node: NodeId, at: At, new: Status) {
        let since = self.leader().and_then(|it| it.2.leads_since);
        self.steady_at =
            since.filter(|it| at.0 >= *it + ms(STEADY_MS)).and(Some(at.0)).or(self.steady_at);
        let replica = self.replicas.entry(node).or_default();
        let (crash, doubtful) = (replica.crash.take(), std::mem::take(&mut replica.doubtful));
        let (old, old_at) = replica.synced.take().unwrap_or((Status::default(), at));
        replica.restarted_at = crash.map(|_| at.0).or(replica.restarted_at);
        let goes_on = replica.leads_since.filter(|_| old.term == new.term);
        replica.leads_since = new.leads.then_some(goes_on.unwrap_or(at.0));
        let restarted_at = replica.restarted_at;
        let step = Step { node, at, old: &old, old_at, new: &new, crash };
        self.causes.extend(memory::check(step, &doubtful));
        self.causes.extend(self.votes.check_vote(step, restarted_at));
        self.causes.extend(self.votes.check_majority(step));
        self.causes.extend(self.entries.check_log(step));
        self.causes.extend(self.entries.check_members(step));
        self.causes.extend(self.entries.check_commit(step, &self.memberships));
        let harm = self.votes.check_leader(step).or(self.entries.check_committed(step));
        self.causes.extend(self.entries.check_state(step).filter(|_| harm.is_none()));
        self.harm = self.harm.take().or(harm);
        self.replicas.entry(node).or_default().synced = Some((new, at));
    }

    /// The harm, with its cause.
    fn harm(&self) -> Option<Breach> {
        let mut harm = self.harm.clone()?;
        let is_its = |it: &&Breach| it.id == votes::VOTE && it.term == harm.term;
        let own = self.causes.iter().find(is_its).filter(|_| harm.id == votes::TWO_LEADERS);
        if let Some(cause) = own.or(self.causes.first()) {
            let words = cause.words.replace(&format!(" twice in term {}", harm.term), " twice");
            harm.words = format!("{}: {words}", harm.words);
            harm.moments.extend(&cause.moments);
        }
        Some(harm)
    }

    /// The replicas that run.
    fn running(&self) -> impl Iterator<Item = (NodeId, &Status, &Replica)> + Clone {
        let up = self.replicas.iter().filter(|(_, it)| it.crash.is_none());
        up.filter_map(|(node, it)| Some((*node, &it.synced.as_ref()?.0, it)))
    }

    fn leader(&self) -> Option<(NodeId, &Status, &Replica)> {
        self.running().filter(|it| it.1.leads).max_by_key(|it| it.1.term)
    }

    /// What a group lacks that should have had one leader for a while.
    fn unsteady(&self, now: Time) -> Option<String> {
        // A few lost heartbeats can begin an election at any time.
        if self.steady_at.is_some_and(|at| now < at + ms(2 * STEADY_MS)) {
            return None;
        }
        let Some((node, status, replica)) = self.leader() else { return self.standstill() };
        let term = status.term;
        if let Some(since) = replica.leads_since.filter(|it| now < *it + ms(STEADY_MS)) {
            return Some(format!(
                "elections continued after all faults ended: {node} has only been leader since \
                 {since}, in term {term}"
            ));
        }
        let (other, its, _) = self.running().find(|it| it.1.term != term)?;
        Some(format!("{node} is leader in term {term}, but {other} is stuck in term {}", its.term))
    }

    fn standstill(&self) -> Option<String> {
        let Some((node, leader, _)) = self.leader() else {
            let voter = |(node, it, _): (NodeId, &Status, _)| match it.vote {
                Some(vote) if vote == node => format!("{node} is a candidate in term {}", it.term),
                Some(vote) => format!("{node} voted for {vote} in term {}", it.term),
                None => format!("{node} has not voted in term {}", it.term),
            };
            let members = self.running().filter(|it| it.1.members.contains(&it.0));
            let all = Vec::from_iter(members.map(voter));
            return Some(format!("no leader: {}", listed(&all))).filter(|_| !all.is_empty());
        };
        let (commit, last) = (leader.commit, leader.last().0);
        let followers = self.running().filter(|it| it.0 != node && leader.members.contains(&it.0));
        let (current, behind): (Vec<_>, Vec<_>) = followers.partition(|it| it.1.has(leader.last()));
        let has_majority = 2 * (current.len() + 1) > leader.members.len();
        let behind = behind.iter().map(|(follower, status, _)| {
            format!("follower {follower} is stuck at entry {}", status.last().0)
        });
        let behind = listed(&Vec::from_iter(behind));
        let progress = format!("has committed only {commit} of its {last} entries");
        (commit < last).then(|| match (has_majority, behind.is_empty()) {
            (true, _) => {
                format!("leader {node} is stuck: it {progress}, although a majority has them all")
            }
            (false, false) => format!("{behind}, so leader {node} {progress}"),
            (false, true) => {
                format!("leader {node} {progress}, because too many followers are down")
            }
        })
    }
}

impl Step<'_> {
    fn breach(&self, id: &'static str, words: String, earlier: &[At]) -> Breach {
        Breach { id, term: self.new.term, words, moments: [earlier, &[self.at]].concat() }
    }

    /// Whether the node has led in this term all the time.
    const fn has_led(&self) -> bool {
        self.old.leads && self.new.leads && self.old.term == self.new.term && self.crash.is_none()
    }
}
