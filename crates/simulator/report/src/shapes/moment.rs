//! Finds the moment of a failed run at which the shapes show most.
//!
//! PROBLEM     When a client notices that a write is lost, the logs are often equal again: the new
//!             leader has replaced the entry everywhere.
//! IDEA        Look for a committed entry that was lost, and go back to the last moment at which
//!             it stood beside its rival. Likewise for a final block. Without such a loss, the
//!             moment is that of the broken rule or of the wrong answer.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{EventId, EventKind, NodeId, Shape, Trace};

use super::log::{Entry, Log};
use super::timeline::{Change, Timeline};
use crate::evidence::{Evidence, Threads};

/// The event after which the shapes are shown.
pub(super) struct Moment {
    pub(super) event: EventId,
    pub(super) loss: Option<Loss>,
}

/// Something committed or final that is lost after a moment.
pub(super) struct Loss {
    /// The name of the shape.
    pub(super) name: String,
    /// The index of the entry, in a log.
    pub(super) index: Option<u64>,
    pub(super) entry: Option<Committed>,
    pub(super) sentence: String,
}

/// A lost entry of a log.
pub(super) struct Committed {
    pub(super) text: String,
    /// The term of its rival, if only this tells the two apart.
    pub(super) rival_term: Option<u64>,
    /// The handler that has committed it, and the event at which it is known to be lost.
    pub(super) commit: EventId,
    pub(super) end: EventId,
}

/// `None` if the run has no shapes.
pub(super) fn find(evidence: &Evidence<'_>, timeline: &Timeline) -> Option<Moment> {
    timeline.changes.first()?;
    let last = EventId(u32::try_from(evidence.trace.events.len().checked_sub(1)?).ok()?);
    if evidence.findings.is_empty() {
        return Some(Moment { event: last, loss: None });
    }
    let end = error(evidence).map_or(last, |error| error.min(last));
    let changes: Vec<&Change> = timeline.changes.iter().filter(|it| it.event <= end).collect();
    let is_named = evidence.findings[0].events.contains(&end);
    let breaking = evidence.trace.events[end.index()]
        .cause
        .filter(|_| is_named)
        .zip(subject(evidence.trace, end));
    let loss = lost_entry(&changes, end, is_named, breaking).or_else(|| lost_block(&changes));
    Some(loss.unwrap_or(Moment { event: end, loss: None }))
}

/// The last event that the worst finding names, or the sending of its last answer.
fn error(evidence: &Evidence<'_>) -> Option<EventId> {
    let (finding, threads) = (evidence.findings.first()?, Threads::new(evidence));
    let answers = finding.operations.iter().filter_map(|id| threads.completed(*id)).map(|end| {
        threads.past(end).find(|id| threads.lane(*id) != threads.lane(end)).unwrap_or(end)
    });
    answers.chain(finding.events.iter().copied()).max()
}

/// The subject of the report that has broken a rule with this event.
fn subject(trace: &Trace, broken: EventId) -> Option<u64> {
    let EventKind::Agree { fact, .. } = trace.events[..broken.index()].last()?.kind else {
        return None;
    };
    trace.text(fact).split(' ').next()?.parse().ok()
}

/// The first commit of an entry.
#[derive(Clone, Copy)]
struct Commit<'a> {
    change: &'a Change,
    index: u64,
    entry: &'a Entry,
}

/// The first committed entry in whose place a node commits another one, or else the first one that
/// no log has at the end, or in whose place a log has a newer one. `breaking` is the handler that
/// has broken a rule, and the subject of this rule. `is_named` tells whether the finding names
/// the event `end`.
fn lost_entry(
    changes: &[&Change],
    end: EventId,
    is_named: bool,
    breaking: Option<(EventId, u64)>,
) -> Option<Moment> {
    let mut commits: BTreeMap<(&str, u64), Commit<'_>> = BTreeMap::new();
    let mut logs: BTreeMap<(&str, NodeId), Log<'_>> = BTreeMap::new();
    // Whether a term is a part of its entry: no log has given a command another term.
    let mut terms_tell = is_named;
    for change in changes.iter().copied() {
        let Some(log) = change.shape.as_ref().and_then(Log::of) else { continue };
        let before = logs.insert((&change.name, change.node), log);
        terms_tell &= !log.entries().any(|(index, new)| {
            before
                .and_then(|log| log.get(index))
                .is_some_and(|old| old.0 != new.0 && old.1 == new.1)
        });
        for (index, entry) in log.entries().filter(|(index, _)| *index <= log.committed) {
            let commit = Commit { change, index, entry };
            let first = *commits.entry((&change.name, index)).or_insert(commit);
            // In Paxos and PBFT, nodes may commit the same command in different ballots or views.
            if first.entry.1 != entry.1
                || first.entry.0 != entry.0 && breaking == Some((change.event, index))
            {
                let had_it = |log: Log<'_>| index <= log.committed && log.get(index).is_some();
                let fate = match before.is_some_and(had_it) {
                    true => format!("{} replaces it later", change.node),
                    false => format!("{} commits another one", change.node),
                };
                return Some(last_seen(changes, first, Some(entry), change.event, &fate));
            }
        }
    }
    let is_lost = |commit: &Commit<'_>| {
        let mut logs = logs.iter().filter(|((name, _), _)| *name == commit.change.name);
        logs.all(|(_, log)| {
            log.first <= commit.index
                && log.get(commit.index).is_none_or(|it| it.1 != commit.entry.1)
        })
    };
    if let Some(lost) = commits.values().copied().find(is_lost) {
        return Some(last_seen(changes, lost, None, end, "later, no log has it"));
    }
    // An entry of an earlier term may wait to be replaced, but one of a later term will replace.
    commits.into_values().find_map(|commit| {
        let logs = logs.iter().filter(|((name, _), _)| *name == commit.change.name);
        let mut entries = logs.filter_map(|((_, node), log)| Some((node, log.get(commit.index)?)));
        let (node, rival) = entries
            .find(|(_, it)| it.0 > commit.entry.0 && (it.1 != commit.entry.1 || terms_tell))?;
        Some(last_seen(changes, commit, Some(rival), end, &format!("{node} has a newer one")))
    })
}

/// The last moment up to `end` at which a log has the entry. Better is a moment at which another
/// log has the rival, and best one at which the entry is also marked as committed.
fn last_seen(
    changes: &[&Change],
    commit: Commit<'_>,
    rival: Option<&Entry>,
    end: EventId,
    fate: &str,
) -> Moment {
    let Commit { change: Change { name, event: committed, node, .. }, index, entry } = commit;
    let mut logs: BTreeMap<NodeId, Log<'_>> = BTreeMap::new();
    let mut best = (0, *committed, *node);
    for change in changes.iter().filter(|it| it.name == *name && it.event <= end) {
        let Some(log) = change.shape.as_ref().and_then(Log::of) else { continue };
        logs.insert(change.node, log);
        let has = |log: &Log<'_>| log.get(index) == Some(entry);
        if change.event >= *committed && logs.values().any(has) {
            let has_rival = rival.is_some() && logs.values().any(|log| log.get(index) == rival);
            let marked = logs.iter().filter(|(_, log)| has(log) && index <= log.committed);
            let marked = marked.map(|(it, _)| *it).min_by_key(|it| it != node);
            let worth = 2 * u8::from(has_rival) + u8::from(marked.is_some());
            best = best.max((worth, change.event, marked.unwrap_or(*node)));
        }
    }
    let sentence = format!("{} has committed entry {index}; {fate}", best.2);
    let rival_term = rival.filter(|rival| rival.1 == entry.1).map(|rival| rival.0);
    let entry = Some(Committed { text: entry.1.clone(), rival_term, commit: *committed, end });
    Moment {
        event: best.1,
        loss: Some(Loss { name: name.clone(), index: Some(index), entry, sentence }),
    }
}

/// The moment before a node last leaves a branch with a block that it took for final.
fn lost_block(changes: &[&Change]) -> Option<Moment> {
    let mut trees: BTreeMap<(&str, NodeId), &Shape> = BTreeMap::new();
    let mut found = None;
    for change in changes {
        let Some(new @ Shape::Tree { blocks, head, .. }) = &change.shape else { continue };
        if let Some(Shape::Tree { blocks: old, settled: Some(settled), .. }) =
            trees.insert((&change.name, change.node), new)
        {
            // Chains without a common block are too far apart to tell.
            let (chain, was_final) = (ancestors(blocks, head), ancestors(old, settled));
            if !chain.contains(&**settled) && !chain.is_disjoint(&was_final) {
                found = Some(change);
            }
        }
    }
    let Change { event, node, name, .. } = found?;
    let sentence = format!("next, {node} drops a block that it considered final");
    let loss = Loss { name: name.clone(), index: None, entry: None, sentence };
    Some(Moment { event: EventId(event.0.saturating_sub(1)), loss: Some(loss) })
}

/// The ids of a block and of the known blocks before it.
fn ancestors<'a>(blocks: &'a [(String, String, String)], id: &'a str) -> BTreeSet<&'a str> {
    let parent = |id: &&str| blocks.iter().rfind(|block| block.0 == *id).map(|block| &*block.1);
    std::iter::successors(Some(id), parent).take(blocks.len() + 1).collect()
}
