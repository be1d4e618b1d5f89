//! Causal consistency, by each of its three usual definitions.
//!
//! PROBLEM     A client that has seen an answer should also have seen the question. The definitions
//!             of causal consistency differ in what they require beyond that.
//! IDEA        If each value is written only once, each definition holds exactly if the history
//!             contains none of a few bad patterns [bouajjani2017 §5]. These patterns can be found
//!             in polynomial time. They are patterns in the causal order: see causality.rs.
//! RULES       All three definitions forbid a cycle in the causal order (`CAUSAL-CYCLE`) and a read
//!             of a value that nobody wrote (`READ-THIN-AIR`). They forbid a read of the initial
//!             state if a write of the key is causally before the read (`CAUSAL-STALE-INITIAL`),
//!             and a read of a value that was replaced causally before the read (`CAUSAL-STALE`).
//!             *Causal consistency* (CC) requires no more than that.
//!             *Causal convergence* (CCv) also requires one order of all writes that explains every
//!             read. Then replicas that keep the newest value agree in the end. A violation is
//!             `CAUSAL-DIVERGED`.
//!             *Causal memory* (CM) also requires, for each session, one order that explains all
//!             its reads, one after the other [ahamad1995 §2]. A violation is `CAUSAL-MEMORY`.
//! CAVEATS     CM and CCv do not imply one another. CC alone allows a session to read two
//!             concurrent writes in turn, again and again.
//! READ NEXT   saturation.rs → commit_order.rs → pram.rs

use splitbrain_core::{Finding, Verdict};

use super::causality::{Clocks, clocks, topological};
use super::commit_order::{Commit, commit_order};
use super::proof::{self, Step, Why, causal_steps, shortest};
use super::readings::Readings;
use super::saturation::{Observer, Saturated, Saturation};
use super::sessions::{INITIAL, Sessions};
use crate::budget::Budget;
use crate::cases::operation_id;

/// Judges CC: `CAUSAL-CYCLE`, `CAUSAL-STALE`, `CAUSAL-STALE-INITIAL`.
pub(crate) fn consistency(readings: &Readings<'_>, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    if let Some((_, clocks)) = order(readings, budget, &mut verdict) {
        verdict.findings.extend(stale(readings, &clocks));
    }
    verdict
}

/// Judges CCv: the findings of CC, and `CAUSAL-DIVERGED`.
pub(crate) fn convergence(readings: &Readings<'_>, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    let Some((order, clocks)) = order(readings, budget, &mut verdict) else { return verdict };
    verdict.findings.extend(stale(readings, &clocks));
    if !verdict.findings.is_empty() {
        return verdict;
    }
    drop(clocks);
    if let Commit::Cycle(steps) = commit_order(&readings.sessions, &order) {
        let sentence = format!(
            "no single order of the writes explains all reads: {}",
            proof::chain(readings, &newer(&steps))
        );
        verdict.findings.push(finding("CAUSAL-DIVERGED", sentence, readings, &steps));
    }
    verdict
}

/// Judges CM: the findings of CC, and `CAUSAL-MEMORY`.
pub(crate) fn memory(readings: &Readings<'_>, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    let Some((order, causal)) = order(readings, budget, &mut verdict) else { return verdict };
    verdict.findings.extend(stale(readings, &causal));
    if !verdict.findings.is_empty() {
        return verdict;
    }
    each_session(readings, budget, "CAUSAL-MEMORY", &order, |session| {
        (Observer::OneOfAll(session), causal.clone())
    })
}

/// For each session, searches for an order of the writes that explains the reads of the session in
/// their sequence. The first session without such an order is the finding `id`. `view` returns the
/// reads that count for a session, and the clocks to begin with.
pub(crate) fn each_session(
    readings: &Readings<'_>,
    budget: Budget,
    id: &'static str,
    order: &[u32],
    view: impl Fn(u32) -> (Observer, Clocks),
) -> Verdict {
    let mut verdict = Verdict::default();
    let sessions = &readings.sessions;
    let mut left = budget.states;
    for session in (0..).take(sessions.count()) {
        let (observer, clocks) = view(session);
        let mut saturation = Saturation::new(sessions, observer, clocks, order, left);
        let (saturated, states) = saturation.run();
        left = states;
        match saturated {
            Saturated::Consistent => (),
            Saturated::OutOfBudget => {
                verdict.undecided.push(out_of_budget(budget));
                return verdict;
            }
            Saturated::Cycle(steps) => {
                let reader = &readings.accesses[sessions.operation(sessions.of(session).start)];
                let sentence = format!(
                    "no order of the writes explains the sequence of reads by {}: {}",
                    reader.process,
                    proof::chain(readings, &steps)
                );
                verdict.findings.push(finding(id, sentence, readings, &steps));
                return verdict;
            }
        }
    }
    verdict
}

/// Returns the causal order and its clocks. If there are none, adds the reason to the verdict.
pub(crate) fn order(
    readings: &Readings<'_>,
    budget: Budget,
    verdict: &mut Verdict,
) -> Option<(Vec<u32>, Clocks)> {
    let sessions = &readings.sessions;
    let order = topological(sessions);
    if order.len() < sessions.len() {
        verdict.findings.push(circular(readings, &order));
        return None;
    }
    // Room for the clocks of the causal order, and for those of the session that is being judged.
    if Clocks::bytes(sessions) * 2 > budget.memory_bytes {
        verdict.undecided.push(too_many_clocks(sessions, budget));
        return None;
    }
    let clocks = clocks(sessions, &order);
    Some((order, clocks))
}

/// The finding for a cycle in the causal order: the shortest cycle through an operation that is
/// missing from `order`.
fn circular(readings: &Readings<'_>, order: &[u32]) -> Finding {
    let sessions = &readings.sessions;
    let mut in_order = vec![false; sessions.len()];
    order.iter().for_each(|node| in_order[*node as usize] = true);
    let missing = sessions.nodes().filter(|node| !in_order[*node as usize]);
    let cycle = |node| shortest(sessions, node, node, causal_steps(sessions));
    let steps = missing.filter_map(cycle).min_by_key(Vec::len).unwrap_or_default();
    let sentence =
        format!("these operations form a causal cycle: {}", proof::chain(readings, &steps));
    finding("CAUSAL-CYCLE", sentence, readings, &steps)
}

/// Finds the first read in the history that returned a value which had been replaced causally
/// before the read.
fn stale(readings: &Readings<'_>, clocks: &Clocks) -> Option<Finding> {
    let sessions = &readings.sessions;
    let (read, newer) = sessions
        .nodes()
        .filter_map(|node| Some((node, replaced(sessions, clocks, node)?)))
        .min_by_key(|(node, _)| sessions.operation(*node))?;
    let mut steps = shortest(sessions, newer, read, causal_steps(sessions))?;
    steps.push(Step { from: read, to: newer, why: Why::Replaced });
    let reader = readings.words(read);
    let reached = proof::chain(readings, &steps[..steps.len() - 1]);
    let writer = writer(sessions, read, newer)?;
    if writer == INITIAL {
        let sentence = format!(
            "{reader}, though it must have seen {}, because {reached}",
            readings.words(newer)
        );
        return Some(finding("CAUSAL-STALE-INITIAL", sentence, readings, &steps));
    }
    let replacing = shortest(sessions, writer, newer, causal_steps(sessions))?;
    let sentence = format!(
        "{reader} is stale: {}; the reader must have seen the newer write, because {reached}",
        proof::chain(readings, &replacing)
    );
    let shown: Vec<Step> = steps.iter().chain(&replacing).copied().collect();
    let shown = proof::operations(readings, &shown).into_iter().map(operation_id);
    let finding = Finding::new("CAUSAL-STALE", sentence).operations(shown);
    Some(finding.proof(proof::cycle(readings, &steps)))
}

/// Returns the writer of the value that the node read, for the key that `newer` writes.
fn writer(sessions: &Sessions, node: u32, newer: u32) -> Option<u32> {
    let read = sessions.reads(node).iter().find(|read| sessions.writes(newer).contains(&read.key));
    read.map(|read| read.writer)
}

/// Returns a write that is causally before the node and after the write that the node read.
fn replaced(sessions: &Sessions, clocks: &Clocks, node: u32) -> Option<u32> {
    sessions.reads(node).iter().find_map(|read| {
        let mut known = sessions.latest(read.key, |session| clocks.known(node, session));
        known.find(|newer| {
            *newer != read.writer
                && (read.writer == INITIAL || clocks.is_before(sessions, read.writer, *newer))
        })
    })
}

/// The steps that show which of two writes is newer.
fn newer(steps: &[Step]) -> Vec<Step> {
    let is_newer = |step: &&Step| matches!(step.why, Why::Older { .. });
    steps.iter().filter(is_newer).copied().collect()
}

/// The remark that the clocks need more memory than there is.
pub(crate) fn too_many_clocks(sessions: &Sessions, budget: Budget) -> String {
    format!(
        "the vector clocks for {} operations in {} sessions exceed the memory limit of {} bytes",
        sessions.len(),
        sessions.count(),
        budget.memory_bytes
    )
}

pub(crate) fn out_of_budget(budget: Budget) -> String {
    format!("inconclusive after {} states", budget.states)
}

/// A finding with its cycle as proof.
pub(crate) fn finding(
    id: &'static str,
    sentence: String,
    readings: &Readings<'_>,
    steps: &[Step],
) -> Finding {
    let operations = proof::operations(readings, steps).into_iter().map(operation_id);
    Finding::new(id, sentence).operations(operations).proof(proof::cycle(readings, steps))
}
