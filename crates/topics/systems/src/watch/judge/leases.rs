//! A lease ends neither early nor late.
//!
//! PROBLEM     Without a leader, no lease can end, and each new leader may start its time again.
//!             The history does not show elections.
//! IDEA        It shows times without one: the answers follow each other too closely. Only such
//!             steady time counts against a lease.
//! RULES       1. A lease lasts for its time to live from the sending of each grant or renewal
//!                that has succeeded.
//!             2. It is gone after twice as much steady time without a renewal. Each renewal
//!                without an answer adds this time once more.
//!             3. A lease that has ended never returns.
//!             4. No time is judged in which a fault makes a clock drift.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_core::{ClockFault, Fault, Injection, OperationId, Time, Verdict, ms};

use super::answer::{Answer, Checked, Run, Sign};
use crate::watch::api::{Request, Response};

/// Two operations that both fit into this time have no election between them.
const STEADY: Duration = ms(200);
/// Each lease may be late by so much, however short it is.
const LATE_MIN: Duration = ms(400);
/// A lease that is late by so much counts as `overdue-leases`.
const OVERDUE: Duration = ms(100);

/// The answers that show one lease, in their order.
#[derive(Default)]
struct Lease<'a> {
    number: u64,
    /// `None` if no grant can have succeeded.
    ttl: Option<Duration>,
    exists: Vec<Answer<'a>>,
    is_missing: Vec<Answer<'a>>,
    unknown_renewals: u32,
}

pub(super) fn judge<'a>(
    run: &Run<'a>,
    of_keys: Vec<Sign<'a>>,
    faults: &[Injection],
    verdict: &mut Verdict,
) {
    let (steady, mut overdue) = (steady_since(run), 0);
    for lease in collect(run, of_keys).values() {
        let ttl = lease.ttl.unwrap_or_default();
        let checked = lease
            .check_early(ttl, faults)
            .and_then(|()| lease.check_return())
            .and_then(|()| lease.check_late(ttl + ttl.max(LATE_MIN), &steady, faults));
        verdict.findings.extend(checked.err().map(|finding| *finding));
        overdue += u64::from(lease.check_late(ttl + OVERDUE, &steady, faults).is_err());
    }
    verdict.remarks.push(("overdue-leases".into(), overdue.to_string()));
}

fn collect<'a>(run: &Run<'a>, mut signs: Vec<Sign<'a>>) -> BTreeMap<u64, Lease<'a>> {
    signs.extend(run.answers.iter().filter_map(|&answer| {
        let lease = match *answer.request {
            Request::Write { lease, .. } => lease,
            _ => answer.request.renews(),
        };
        Some(Sign { lease: lease?, exists: *answer.response != Response::NoLease, answer })
    }));
    signs.sort_by_key(|sign| sign.answer.completed.order);
    let mut leases = BTreeMap::new();
    for Sign { lease: number, exists, answer } in signs {
        let lease = leases.entry(number).or_insert_with(|| Lease { number, ..Lease::default() });
        if exists { &mut lease.exists } else { &mut lease.is_missing }.push(answer);
    }
    for request in run.requests() {
        if let Request::Grant { lease, ttl_ms } = *request {
            leases.entry(lease).and_modify(|lease| lease.ttl = Some(ms(ttl_ms)));
        }
    }
    for lease in run.unknown.iter().filter_map(|(_, it)| it.request.renews()) {
        leases.entry(lease).and_modify(|lease| lease.unknown_renewals += 1);
    }
    leases
}

impl<'a> Lease<'a> {
    fn check_early(&self, ttl: Duration, faults: &[Injection]) -> Checked {
        let Some(end) = self.end() else { return Ok(()) };
        let in_time = self.renewals().filter(|renewal| !end.precedes(renewal));
        let Some(last) = in_time.max_by_key(|renewal| renewal.invoked.order) else { return Ok(()) };
        let (from, to) = (last.invoked.at, end.completed.at);
        // Even healthy clocks differ a little.
        if to - from >= ttl - ttl / 100 || has_drift(faults, from, to) {
            return Ok(());
        }
        let (number, lived, ttl) = (self.number, (to - from).as_millis(), ttl.as_millis());
        let what = format!(
            "found that lease {number} had expired {lived}ms after {last}, but its TTL is \
                 {ttl}ms"
        );
        Err(end.wrong("LEASE-EARLY", what, Some(last.id)))
    }

    fn check_return(&self) -> Checked {
        let (number, end) = (self.number, self.end());
        for sign in &self.exists {
            let what = match end.filter(|end| end.precedes(sign)) {
                Some(end) => {
                    format!("found lease {number}, but {end} showed that the lease had ended")
                }
                None if self.ttl.is_none() => {
                    format!("found lease {number}, which was never granted")
                }
                None => continue,
            };
            return Err(sign.wrong("LEASE-LATE", what, end.map(|end| end.id)));
        }
        Ok(())
    }

    fn check_late(
        &self,
        allowed: Duration,
        steady: &BTreeMap<OperationId, Time>,
        faults: &[Injection],
    ) -> Checked {
        let allowed = allowed.saturating_mul(self.unknown_renewals + 1);
        for sign in &self.exists {
            let last = self.renewals().rfind(|it| it.id != sign.id && !sign.precedes(it));
            let (Some(last), Some(since)) = (last, steady.get(&sign.id)) else { continue };
            let (from, to) = (last.completed.at, sign.invoked.at);
            if to - from.max(*since) > allowed && !has_drift(faults, from, to) {
                let (number, age) = (self.number, (to - from).as_millis());
                let ttl = self.ttl.unwrap_or_default().as_millis();
                let what = format!(
                    "found lease {number} still active {age}ms after {last}, but its TTL is \
                         {ttl}ms"
                );
                return Err(sign.wrong("LEASE-LATE", what, Some(last.id)));
            }
        }
        Ok(())
    }

    /// The first answer that shows the end. `NoLease` may also mean that the grant comes later.
    fn end(&self) -> Option<&Answer<'a>> {
        let has_begun = |end: &Answer<'a>| self.exists.first().is_some_and(|it| it.precedes(end));
        self.is_missing.iter().find(|end| *end.response != Response::NoLease || has_begun(end))
    }

    fn renewals(&self) -> impl DoubleEndedIterator<Item = &Answer<'a>> {
        self.exists.iter().filter(|answer| answer.request.renews().is_some())
    }
}

/// For each quick operation that needs a majority: since when there has been no election.
fn steady_since(run: &Run<'_>) -> BTreeMap<OperationId, Time> {
    use Response::{Granted, Listed, Renewed, Written};
    let (mut all, mut since, mut last) = (BTreeMap::new(), Time::ZERO, None);
    for Answer { id, response, invoked, completed, .. } in &run.answers {
        let needs_majority =
            matches!(response, Written { .. } | Listed { .. } | Granted { .. } | Renewed);
        if needs_majority && completed.at - invoked.at <= STEADY {
            if last.is_none_or(|last| completed.at - last > STEADY) {
                since = completed.at;
            }
            last = last.max(Some(invoked.at));
            all.insert(*id, since);
        }
    }
    all
}

fn has_drift(faults: &[Injection], from: Time, to: Time) -> bool {
    let mut meanwhile = faults.iter().filter(|it| it.at <= to && from <= it.ends());
    meanwhile.any(|it| matches!(it.fault, Fault::Clock { fault: ClockFault::Drift(_), .. }))
}
