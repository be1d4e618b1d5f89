//! Explains why a mutex or a lock is not linearizable: two clients held it at the same time.

use super::Spec;
use crate::linearizability::{Failure, Named};

/// Whether a call acquires or releases the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Acquire,
    Release,
    Other,
}

/// Reports that two clients held the lock: at least two more acquires had succeeded than releases
/// had begun.
pub(super) fn two_holders<S: Spec>(
    failure: &Failure<'_, S>,
    step: impl Fn(&S::Call) -> Step,
) -> Option<Named> {
    let end = failure.entries[failure.at].returned?;
    let is = |entry: &usize, wanted: Step| step(&failure.entries[*entry].call) == wanted;
    let all = || 0..failure.entries.len();
    let had_returned =
        |entry: &usize| failure.entries[*entry].returned.is_some_and(|returned| returned <= end);
    let acquires: Vec<usize> =
        all().filter(|entry| is(entry, Step::Acquire) && had_returned(entry)).collect();
    let begun = |entry: &usize| failure.entries[*entry].invoked <= end;
    let releases = all().filter(|entry| is(entry, Step::Release) && begun(entry)).count();
    if !is(&failure.at, Step::Acquire) || acquires.len() < releases + 2 {
        return None;
    }
    let others = acquires.into_iter().filter(|entry| *entry != failure.at);
    let other = others.max_by_key(|entry| (failure.held.contains(entry), *entry))?;
    let sentence = format!(
        "{} and {} both succeeded without a release in between",
        failure.operation(failure.at).what,
        failure.operation(other).what
    );
    let shown = failure.held.iter().copied().chain([other, failure.at]).collect();
    Some(Named { id: "LOCK-TWO-HOLDERS", sentence, shown, more: Vec::new() })
}
