//! What the answers say about each revision. They must agree with one another, and with real time.

use std::collections::BTreeMap;

use super::answer::{Answer, Changes, Checked, Run};
use crate::watch::api::{Response, words};

/// The answers that name one revision.
#[derive(Default)]
pub(super) struct Revision<'a> {
    /// Its changes, and who tells them: its write, or else the first watch.
    pub(super) made: Option<(Changes, Answer<'a>)>,
    /// The lists, and the writes that have changed nothing.
    pub(super) reads: Vec<Answer<'a>>,
}

pub(super) fn collect<'a>(run: &Run<'a>) -> Checked<BTreeMap<u64, Revision<'a>>> {
    let mut all = BTreeMap::<u64, Revision<'a>>::new();
    for &answer in &run.answers {
        if let Response::Written { revision, .. } | Response::Listed { revision, .. } =
            *answer.response
        {
            let (known, changes) = (all.entry(revision).or_default(), answer.changes());
            if changes.is_empty() {
                known.reads.push(answer);
            } else if revision == 0 {
                let what = "got revision 0, but the first change must create revision 1";
                return Err(answer.wrong("WATCH-STATE", what, None));
            } else if let Some((_, other)) = known.made.replace((changes, answer)) {
                let what = format!("created revision {revision}, but so did {other}");
                return Err(answer.wrong("WATCH-STATE", what, Some(other.id)));
            }
        }
    }
    for &answer in &run.answers {
        let Response::Events { events } = answer.response else { continue };
        for events in events.chunk_by(|a, b| a.revision == b.revision) {
            let told = (events.iter().map(|event| (event.key, event.value)).collect(), answer);
            match &mut all.entry(events[0].revision).or_default().made {
                Some(known) => compare(events[0].revision, known, &told)?,
                none => *none = Some(told),
            }
        }
    }
    Ok(all)
}

fn compare(revision: u64, known: &(Changes, Answer<'_>), told: &(Changes, Answer<'_>)) -> Checked {
    if known.0 == told.0 {
        return Ok(());
    }
    for ((part, watch), (whole, other)) in [(told, known), (known, told)] {
        let is_part = part.iter().all(|(key, value)| whole.get(key) == Some(value));
        if is_part && matches!(watch.response, Response::Events { .. }) {
            let (part, whole) = (words(part.clone()), words(whole.clone()));
            let what = format!("got only part of revision {revision}: {part} instead of {whole}");
            return Err(watch.wrong("WATCH-TORN", what, Some(other.id)));
        }
    }
    let (got, other) = (words(told.0.clone()), words(known.0.clone()));
    let what = format!("got {got} as revision {revision}, but {} saw {other}", known.1);
    Err(told.1.wrong("WATCH-STATE", what, Some(known.1.id)))
}

/// A write or a list comes after each revision that was shown before it began.
pub(super) fn check_order(run: &Run<'_>) -> Checked {
    // For each number of answers: the newest revision in so many, and who has shown it.
    let mut newest = vec![(0, None)];
    for (at, answer) in run.answers.iter().enumerate() {
        let revision = answer.response.revision().unwrap_or(0);
        newest.push(if revision > newest[at].0 { (revision, Some(answer.id)) } else { newest[at] });
    }
    for answer in &run.answers {
        let (shown, by) = newest[run.before(answer.invoked).len()];
        if let Response::Written { revision, .. } | Response::Listed { revision, .. } =
            *answer.response
            && (revision < shown || revision == shown && !answer.changes().is_empty())
        {
            let what = format!(
                "got revision {revision}, but the store had already reached revision {shown} \
                 before the request"
            );
            return Err(answer.wrong("WATCH-STALE", what, by));
        }
    }
    Ok(())
}
