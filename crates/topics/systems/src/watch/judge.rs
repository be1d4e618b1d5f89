//! The judge of `watch`.
//!
//! IDEA        The revisions in the answers put all changes into one order, so nothing has to be
//!             searched. Check each answer alone, collect the revisions, and replay them.
//! RULES       1. Events are ordered, unique, without gaps, and complete for each revision. A watch
//!                can resume at any node, unless its revision is compacted [etcdapi].
//!             2. Writes and lists are linearizable. A watch may lag.
//!             3. A lease ends neither early nor late.
//! CAVEATS     Only the first error is reported: once the order is in doubt, the others mislead.
//! READ NEXT   judge/answer.rs → form.rs → revisions.rs → replay.rs → leases.rs → waiting.rs

mod answer;
mod form;
mod leases;
mod replay;
mod revisions;
mod waiting;

use std::collections::BTreeSet;

use splitbrain_core::{Finding, History, Injection, Verdict};

use super::Watch;
use super::api::Request;
use answer::{Run, Sign};

/// The errors that need no clock.
pub(super) fn answers(history: &History<Watch>) -> Verdict {
    let (run, mut verdict) = (Run::of(history), Verdict::NOTHING);
    match undecidable(&run) {
        Some(why) => verdict.undecided.push(why.into()),
        None => verdict.findings.extend(check(&run).err().map(|finding| *finding)),
    }
    verdict
}

/// The errors that a crash or a drifting clock would excuse, and the counts for limits.
pub(super) fn times(history: &History<Watch>, faults: &[Injection]) -> Verdict {
    let (run, mut verdict) = (Run::of(history), Verdict::NOTHING);
    if undecidable(&run).is_none()
        && let Ok(signs) = check(&run)
    {
        waiting::judge(&run, faults, &mut verdict);
        leases::judge(&run, signs, faults, &mut verdict);
        verdict.findings.truncate(1);
    }
    verdict
}

fn undecidable(run: &Run<'_>) -> Option<&'static str> {
    let mut leases = BTreeSet::new();
    let misuse = run.requests().find_map(|request| match request {
        Request::Grant { lease, .. } => {
            (!leases.insert(lease)).then_some("two grants use the same lease ID")
        }
        Request::Write { changes, .. } => {
            let keys: BTreeSet<u64> = changes.iter().map(|(key, _)| *key).collect();
            (keys.len() < changes.len()).then_some("a write contains the same key twice")
        }
        _ => None,
    });
    misuse.or(run.answers.is_empty().then_some("no request succeeded"))
}

/// Returns what the keys have shown of their leases.
fn check<'a>(run: &Run<'a>) -> Result<Vec<Sign<'a>>, Box<Finding>> {
    run.answers.iter().try_for_each(|answer| form::check(run, *answer))?;
    let revisions = revisions::collect(run)?;
    revisions::check_order(run)?;
    replay::replay(run, &revisions)
}
