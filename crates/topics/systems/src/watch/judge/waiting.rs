//! A watch waits if its node has nothing for it, and only then.
//!
//! IDEA        A node may lag behind the others, but not behind itself: it has each revision that
//!             it has shown since its last start.

use std::time::Duration;

use splitbrain_core::{Fault, Injection, Target, Time, Verdict, ms};

use super::answer::{Answer, Run};
use crate::watch::api::{Request, Response, WAIT};

/// By how much an answer may miss its moment without being counted.
const MARGIN: Duration = ms(20);

pub(super) fn judge(run: &Run<'_>, faults: &[Injection], verdict: &mut Verdict) {
    let (mut slow, mut hasty) = (0, 0);
    for watch in &run.answers {
        let Request::Watch { after } = *watch.request else { continue };
        let is_empty = matches!(watch.response, Response::Events { events } if events.is_empty());
        let start = last_crash(faults, watch);
        let earlier = run.before(watch.completed).iter();
        let mut own = earlier.filter(|it| it.node == watch.node && Some(it.completed.at) > start);
        let shown = own.find(|it| it.response.revision() > Some(after));
        if let Some(shown) = shown.filter(|_| is_empty) {
            let revision = shown.response.revision().unwrap_or(0);
            let what = format!(
                "got no events, although {} had already seen revision {revision}",
                watch.node
            );
            verdict.findings.push(*watch.wrong("WATCH-SILENT", what, Some(shown.id)));
        }
        let (begun, ended) = (watch.invoked.at, watch.completed.at);
        let due = shown.map_or(begun + WAIT, |it| it.completed.at.clamp(begun, begun + WAIT));
        slow += u64::from(ended > due + MARGIN);
        hasty += u64::from(is_empty && ended + MARGIN < due);
    }
    for (_, lost) in run.unknown.iter().filter(|it| matches!(it.1.request, Request::Watch { .. })) {
        let waited = lost.completed.map(|end| end.at - lost.invoked.at);
        slow += u64::from(waited > Some(WAIT + MARGIN));
    }
    verdict.remarks.push(("slow-watches".into(), slow.to_string()));
    verdict.remarks.push(("hasty-watches".into(), hasty.to_string()));
}

fn last_crash(faults: &[Injection], watch: &Answer<'_>) -> Option<Time> {
    let node = Target::Node(watch.node);
    let is_crash =
        |it: &&Injection| matches!(&it.fault, Fault::Crash { target, .. } if *target == node);
    faults.iter().filter(is_crash).map(|it| it.at).filter(|at| *at <= watch.completed.at).max()
}
