//! The way of a committed entry that is lost later.
//!
//! PROBLEM     The rule breaks when a node commits another entry, long after the mistake.
//! IDEA        A committed entry survives because a majority has it, nobody drops it, and each new
//!             leader hears from one of these nodes. The shapes of the logs tell which of the three
//!             has failed, whatever the protocol.

use std::collections::BTreeMap;

use splitbrain_core::{EventId, EventKind};
use splitbrain_term::text::listed;

use super::{Bearing, StoryBuilder, joined};
use crate::evidence::Flight;
use crate::shapes::{Holds, LostEntry, last_cut};

impl<'a> StoryBuilder<'a> {
    /// Adds the steps in which a lost entry was committed, dropped, overlooked and replaced.
    pub(super) fn add_lost_entry(&mut self) {
        let Some(entry) = LostEntry::find(self.evidence) else { return };
        // The steps below say more than the messages that have completed the two commits.
        for (bearing, line) in self.lines.iter_mut().filter(|(bearing, _)| *bearing > Bearing::Flow)
        {
            *bearing = match self.threads.kind(line.event) {
                EventKind::Note { .. } => Bearing::Suspect, // a lie that was believed
                EventKind::Crash { .. } | EventKind::Start => *bearing,
                _ => Bearing::Obstacle,
            };
        }
        let election = self.election_without(&entry);
        let is_dropped = self.add_drop(&entry, election.map_or(entry.end, |(role, _)| role));
        self.add_commit(&entry, is_dropped);
        match election {
            Some((role, handler)) => self.add_election(&entry, role, handler, is_dropped),
            None => self.add_rival(&entry),
        }
    }

    /// Adds the last cut of the log of a node that panics: its code may still rely on the entries.
    pub(super) fn add_cut(&mut self, panic: EventId) {
        let Some((cut, index)) = last_cut(self.threads.trace, panic) else { return };
        let name = self.threads.name_at(cut);
        self.add(Bearing::Flow, cut, &format!("{name} truncates its log at entry {index}"), None);
    }

    /// Adds the commit. It is the mistake if no majority has the entry, and nobody has dropped it.
    fn add_commit(&mut self, entry: &LostEntry, is_dropped: bool) {
        let (name, index, commit) = (self.threads.name_at(entry.commit), entry.index, entry.commit);
        let (copies, logs) = (entry.copies(commit), entry.logs());
        let is_right = copies * 2 > logs || is_dropped;
        let bearing = if is_right { Bearing::Obstacle } else { Bearing::Suspect };
        let sentence = format!("{name} commits entry {index}, held by {copies} of {logs} nodes");
        self.add(bearing, commit, &sentence, None);
        let input = joined([self.sentence(commit), self.changes.body(commit, "")], ": ");
        self.detail(input.map(|input| format!("when {input}")));
    }

    /// Adds the first handler before `end` that takes the entry out of a log for good. Returns
    /// whether there is one.
    fn add_drop(&mut self, entry: &LostEntry, end: EventId) -> bool {
        // A node may lose in a crash what it has never confirmed.
        let is_harmless = |event: EventId| {
            self.threads.kind(event) == EventKind::Start
                && !entry.has(self.threads.lane(event), entry.commit)
        };
        let drops = entry.steps.iter().filter(|step| {
            step.event <= end
                && step.before == Holds::Entry
                && !entry.has(step.lane, end)
                && !is_harmless(step.event)
        });
        let Some(step) = drops.min_by_key(|step| step.event) else { return false };
        let does = if step.after == Holds::Nothing { "drops" } else { "replaces" };
        let what = format!("{does} entry {} of its log", entry.index);
        self.add_step(Bearing::Suspect, step.event, &what);
        true
    }

    /// Adds the handler in which the node that contradicts the commit has got its own entry.
    fn add_rival(&mut self, entry: &LostEntry) {
        let lane = self.threads.lane(entry.end);
        if let Some(step) =
            entry.steps.iter().rfind(|it| it.lane == lane && it.after == Holds::Another)
        {
            let what = format!("gets another entry {}", entry.index);
            self.add_step(Bearing::Error, step.event, &what);
            self.add_handler(Bearing::Flow, entry.end);
        }
    }

    /// The role and the handler with which a node begins to lead without the entry: the first one
    /// after the commit, or else the leader at that time, if it has not made the commit.
    fn election_without(&self, entry: &LostEntry) -> Option<(EventId, EventId)> {
        let threads = self.threads;
        let leads = |id: &EventId| self.begins_to_lead(*id);
        let lacks = |id: &EventId| !entry.has(threads.lane(*id), *id);
        let earlier = (0..entry.commit.0)
            .map(EventId)
            .rfind(leads)
            .filter(|id| !entry.has(threads.lane(*id), entry.commit));
        let role =
            (entry.commit.0..entry.end.0).map(EventId).filter(leads).find(lacks).or(earlier)?;
        Some((role, self.handler_of_role(role)?))
    }

    /// Adds the election, and the vote of a node that has the entry.
    fn add_election(
        &mut self,
        entry: &LostEntry,
        role: EventId,
        handler: EventId,
        is_dropped: bool,
    ) {
        let threads = self.threads;
        let (leader, index, votes) = (threads.name_at(role), entry.index, self.votes(handler));
        let names: Vec<String> = votes.keys().map(|it| threads.name(*it)).collect();
        let bearing = if is_dropped { Bearing::Flow } else { Bearing::Error };
        self.add(bearing, role, &format!("{leader} leads without entry {index}"), None);
        if let Some(last) = threads.flight(handler).filter(|_| !self.citations.has_decided(handler))
        {
            let body =
                self.changes.body(handler, "").map_or_else(String::new, |it| format!(": {it}"));
            self.detail([format!("after {} from {}{body}", threads.label(last), listed(&names))]);
        }
        if let Some(vote) =
            votes.values().filter(|it| entry.has(it.from, it.send)).max_by_key(|it| it.arrival())
        {
            let (name, label) = (threads.name(vote.from), threads.label(vote));
            let sentence = format!("{name} sends {label} to {leader}");
            self.add(Bearing::Error, vote.send, &sentence, vote.source);
            let grounds = self.author(vote.send).and_then(|it| self.decided(it));
            let body = self.changes.body(vote.send, "").unwrap_or(label);
            self.detail([
                grounds.unwrap_or_else(|| format!("{name} has entry {index} and sends {body}"))
            ]);
            return;
        }
        // A voter that takes the entry afterwards has broken its promise.
        let broken = entry.steps.iter().find(|step| {
            step.after == Holds::Entry
                && step.event <= entry.commit
                && votes.get(&step.lane).is_some_and(|vote| vote.send < step.event)
        });
        if let Some(step) = broken {
            let label = threads.label(votes[&step.lane]);
            let what = format!("accepts entry {index} after sending its {label} to {leader}");
            self.add_step(Bearing::Error, step.event, &what);
        }
    }

    /// For each sender, the last message of the kind of this one that has changed its receiver
    /// since it took its role.
    fn votes(&self, last: EventId) -> BTreeMap<u16, &'a Flight> {
        let threads = self.threads;
        let kind = threads.flight(last).map(|it| threads.label(it));
        let own =
            (0..=last.0).rev().map(EventId).filter(|id| threads.lane(*id) == threads.lane(last));
        let mut votes = BTreeMap::new();
        for id in own.take_while(|id| {
            !matches!(threads.kind(*id), EventKind::Role { .. } | EventKind::Start)
        }) {
            let flight =
                threads.flight(id).filter(|_| id == last || !self.changes.of(id).is_empty());
            if let Some(flight) = flight.filter(|it| Some(threads.label(it)) == kind) {
                votes.entry(flight.from).or_insert(flight);
            }
        }
        votes
    }

    /// Adds a handler with what it does to the log, unless the node says that in its own words.
    fn add_step(&mut self, bearing: Bearing, handler: EventId, what: &str) {
        let name = self.threads.name_at(handler);
        let what = (!self.citations.has_decided(handler)).then(|| format!("{name} {what}"));
        self.add_remarked(bearing, handler, what);
    }
}
