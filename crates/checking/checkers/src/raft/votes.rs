//! The rules of elections: one vote in a term, only for a log that is as new, and a majority for
//! each leader [raft §5.2, §5.4.1].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use splitbrain_core::consensus::{At, Status};
use splitbrain_core::{NodeId, Time};
use splitbrain_term::text::listed;

use super::log::Log;
use super::{Breach, Step};

pub(super) const VOTE: &str = "RAFT-VOTE";
pub(super) const TWO_LEADERS: &str = "RAFT-TWO-LEADERS";

#[derive(Default)]
pub(super) struct Votes {
    /// Each vote that may have been cast: the term, the candidate and the voter.
    reported: BTreeSet<(u64, NodeId, NodeId)>,
    /// The terms that a node has left between two statuses, perhaps after a vote.
    unseen: Vec<(NodeId, Range<u64>)>,
    /// The end of each candidate's log, by term and candidate.
    logs: BTreeMap<(u64, NodeId), (u64, usize)>,
    /// The terms in which somebody may have led.
    led: BTreeSet<u64>,
    /// The first synced vote, by term and voter.
    synced: BTreeMap<(u64, NodeId), (NodeId, At)>,
    leaders: BTreeMap<u64, (NodeId, At)>,
}

impl Votes {
    /// Notes a status that may excuse others.
    pub(super) fn note(&mut self, node: NodeId, old: Option<&Status>, new: &Status) {
        let open = old.map_or(0, |old| old.term + u64::from(old.vote.is_some()));
        if open < new.term {
            self.unseen.push((node, open..new.term));
        }
        self.reported.extend(new.vote.map(|vote| (new.term, vote, node)));
        if new.vote == Some(node) {
            // After a crash has undone its vote, it may stand in this term again.
            let end = self.logs.entry((new.term, node)).or_default();
            *end = new.last_before(new.term).max(*end);
        }
        self.led.extend(new.leads.then_some(new.term));
    }

    pub(super) fn check_vote(&mut self, step: Step<'_>, restart: Option<Time>) -> Option<Breach> {
        let Step { node, at, old, new, .. } = step;
        let (term, vote) = (new.term, new.vote?);
        if (old.term, old.vote) == (term, new.vote) {
            return None;
        }
        let (first, then) = *self.synced.entry((term, node)).or_insert((vote, at));
        if first != vote {
            let how = match restart.is_some_and(|restart| restart > then.0) {
                true => "and restarted in between".into(),
                false => format!("for {first} and for {vote}"),
            };
            let words = format!("{node} voted twice in term {term}, {how}");
            return Some(step.breach(VOTE, words, &[then, step.old_at]));
        }
        // After the vote, the new leader may have sent older entries, too.
        let its = *self.logs.get(&(term, vote)).filter(|_| !self.led.contains(&term))?;
        let own = old.last_before(term).min(new.last_before(term));
        (its < own && step.crash.is_none()).then(|| {
            let words = format!(
                "{node} voted for {vote} in term {term}, although the candidate's last entry \
                 (index {}, term {}) is behind its own (index {}, term {})",
                its.1, its.0, own.1, own.0
            );
            step.breach(VOTE, words, &[])
        })
    }

    pub(super) fn check_majority(&self, step: Step<'_>) -> Option<Breach> {
        let Step { node, old, new, .. } = step;
        let term = Some(new.term).filter(|_| new.leads && !step.has_led())?;
        let has_voted = |it: &&NodeId| self.reported.contains(&(term, node, **it));
        let may_have_voted = |it: &&NodeId| {
            has_voted(it)
                || self.unseen.iter().any(|(by, terms)| by == *it && terms.contains(&term))
        };
        let is_enough = |all: &[NodeId]| 2 * all.iter().filter(may_have_voted).count() > all.len();
        if new.members.is_empty() || is_enough(&new.members) || is_enough(&old.members) {
            return None;
        }
        let voters = Vec::from_iter(new.members.iter().filter(has_voted).map(NodeId::to_string));
        let voters =
            if voters.is_empty() { "none".into() } else { format!("only {}", listed(&voters)) };
        let words = format!(
            "{node} is leader in term {term} without a majority of the {} members: {voters} \
             persisted a vote for it",
            new.members.len()
        );
        Some(step.breach(VOTE, words, &[]))
    }

    pub(super) fn check_leader(&mut self, step: Step<'_>) -> Option<Breach> {
        let term = Some(step.new.term).filter(|_| step.new.leads)?;
        let (first, then) = *self.leaders.entry(term).or_insert((step.node, step.at));
        let words = || format!("two leaders in term {term}");
        (first != step.node).then(|| step.breach(TWO_LEADERS, words(), &[then]))
    }
}
