//! The errors that one answer shows, without the state of the store.

use std::collections::BTreeSet;

use super::answer::{Answer, Checked, Run};
use crate::watch::api::{EVENTS_MAX, Event, Request, Response};

pub(super) fn check(run: &Run<'_>, answer: Answer<'_>) -> Checked {
    let fits = match (answer.request, answer.response) {
        (Request::Watch { after }, Response::Events { events }) => {
            return check_events(run, answer, *after, events);
        }
        (Request::Watch { after }, Response::TooOld) => return check_too_old(run, answer, *after),
        (Request::Write { changes, .. }, Response::Written { deleted, .. }) => {
            let asked = changes.iter().filter(|it| it.1.is_none() && deleted.contains(&it.0));
            asked.count() == deleted.len()
        }
        (Request::List, Response::Listed { rows, .. }) => {
            rows.iter().map(|row| row.0).collect::<BTreeSet<_>>().len() == rows.len()
        }
        (Request::Compact { revision: asked }, Response::Compacted { revision: told })
        | (Request::Grant { lease: asked, .. }, Response::Granted { lease: told }) => asked == told,
        (Request::Write { lease: Some(_), .. }, Response::NoLease)
        | (Request::Renew { .. }, Response::Renewed | Response::NoLease) => true,
        _ => false,
    };
    if fits {
        return Ok(());
    }
    let what = format!("got {:?}, which is invalid for this request", answer.response);
    Err(answer.wrong("NODE-REPLY-WRONG", what, None))
}

fn check_events(run: &Run<'_>, answer: Answer<'_>, after: u64, events: &[Event]) -> Checked {
    let (mut last, mut seen) = (after, BTreeSet::new());
    for event in events {
        if event.revision <= after || !seen.insert((event.revision, event.key)) {
            let what = format!("got {event:?}, which the client already has");
            return Err(answer.wrong("WATCH-ORDER", what, None));
        }
    }
    if let Some([a, b]) = events.windows(2).find(|pair| pair[0].revision > pair[1].revision) {
        return Err(answer.wrong("WATCH-ORDER", format!("got {a:?} before {b:?}"), None));
    }
    for Event { revision, .. } in events {
        if revision - last > 1 {
            let lost = last + 1;
            let shown = run.answers.iter().find(|it| it.response.revision() == Some(lost));
            let what = format!("received revision {revision} but missed revision {lost}");
            return Err(answer.wrong("WATCH-GAP", what, shown.map(|it| it.id)));
        }
        last = *revision;
    }
    if events.len() > EVENTS_MAX && last - after > 1 {
        let count = events.len();
        let what = format!("got {count} events from several revisions; the limit is {EVENTS_MAX}");
        return Err(answer.wrong("NODE-REPLY-WRONG", what, None));
    }
    Ok(())
}

fn check_too_old(run: &Run<'_>, answer: Answer<'_>, after: u64) -> Checked {
    let mut earlier = run.invocations().filter(|(_, at)| at.order < answer.completed.order);
    if earlier.any(|(it, _)| matches!(*it, Request::Compact { revision } if revision > after)) {
        return Ok(());
    }
    let what = format!("was rejected as too old, but no revision after {after} has been compacted");
    Err(answer.wrong("WATCH-REFUSED", what, None))
}
