//! What a replica must not forget: its term, its vote, and the entries that nobody has replaced.

use splitbrain_core::consensus::Status;

use super::log::{Log, span};
use super::{Breach, Step};

/// `doubtful` are the statuses that were on their way to the disk at a crash.
pub(super) fn check(step: Step<'_>, doubtful: &[Status]) -> Option<Breach> {
    let Step { node, old, new, crash, .. } = step;
    let (term, is_same_term) = (old.term, old.term == new.term);
    let lost_vote = old.vote.filter(|_| is_same_term && new.vote.is_none());
    let words = match (crash, lost_vote) {
        (Some(_), _) if new.term < term => {
            format!(
                "{node} restarted in term {}, although it had already reached term {term}",
                new.term
            )
        }
        (None, _) if new.term < term => {
            format!("{node} went back from term {term} to term {}", new.term)
        }
        (Some(_), Some(vote)) => {
            format!("{node} voted for {vote} in term {term}, but lost that vote in a restart")
        }
        (None, Some(vote)) => format!("{node} forgot its vote for {vote} during term {term}"),
        (Some(_), None) => {
            let is_kept = |entry: &_| doubtful.iter().all(|status| status.has(*entry));
            let entries = (old.snapshot.0..=old.last().0).rev();
            let mut entries = entries.filter_map(|index| Some((index, old.term_at(index)?)));
            let lost = entries.find(is_kept).filter(|entry| !new.has(*entry))?.0;
            let lost = span(new.last().0 + 1, lost);
            format!("{node} lost {lost} when it crashed and restarted")
        }
        (None, None) => {
            let (kept, had) = (new.last(), old.last());
            if !is_same_term || kept.0 >= had.0 || !old.has(kept) {
                return None;
            }
            let by =
                if new.snapshot == old.snapshot { "" } else { " in favor of an older snapshot" };
            format!(
                "{node} dropped {}{by}, although there was no conflict",
                span(kept.0 + 1, had.0)
            )
        }
    };
    Some(step.breach("RAFT-FORGOT", words, &[step.old_at, crash.unwrap_or(step.old_at)]))
}
