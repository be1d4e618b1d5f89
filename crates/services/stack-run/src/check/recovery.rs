//! The built-in check: whatever worked without faults must work again after them.
//!
//! The run polls this check after its last fault. Each kind of call or operation has either
//! recovered, shows a symptom, or offers no evidence. A symptom that lasts until its deadline is a
//! finding, and a kind without evidence is reported as not tested.
//!
//! A call can also stop for a good reason, such as stock running out. The pipeline therefore
//! compares a finding with a fault-free control run.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::recipe::fault::{Expected, Recipe};
use splitbrain_stack_model::time::{MS, SECOND, duration};
use splitbrain_term::text::plural;

use super::failure::{Failure, NO_PROGRESS, Unrecovered};
use super::handover;
use super::series::{self, Attempt, Series, Source};
use crate::record::cluster::Cluster;
use crate::record::{Call, Position, Record};

/// How long to wait for a call that may never be made again.
const GRACE: u64 = 2 * SECOND;
/// The number of failures that a finding needs, unless a call hangs.
const FAILURES_MIN: usize = 3;
/// The number of successes in a row that put an earlier failure to rest.
const SUCCESSES_MIN: usize = 8;
/// A call that ends without a response within this time was cut off, and was not waiting.
const CUT_OFF_MAX: u64 = 200 * MS;
/// The system is under load if each steady request has succeeded within this time.
const LOAD_WINDOW: u64 = 10 * SECOND;
/// A call replaces another if it has succeeded this often within this time.
const SUBSTITUTE_CALLS_MIN: usize = 3;
const SUBSTITUTE_WINDOW: u64 = 6 * SECOND;
/// The HTTP and gRPC statuses that a client gets once a server has forgotten its session or data.
const STATE_LOST: [&str; 6] =
    ["401", "403", "404", "UNAUTHENTICATED", "PERMISSION_DENIED", "NOT_FOUND"];

pub struct Recovery<'a> {
    pub system: &'a System,
    pub recipe: &'a Recipe,
    pub record: &'a Record,
    /// When the last fault ended, and when all machines were ready again.
    pub(crate) healed: u64,
    pub ready: u64,
    /// The timeout for every symptom except failing client requests.
    pub(crate) patience: u64,
    /// Whether the process that made a call is still running.
    pub(crate) is_caller_alive: &'a dyn Fn(CallId) -> bool,
    pub(crate) has_clients: bool,
    /// Extra time for every symptom, because retries back off during a long fault.
    pub(crate) backoff: u64,
    /// Only the record from here on is read, along with the calls that are still in flight.
    pub since: Position,
    pub(crate) in_flight: BTreeSet<CallId>,
}

/// Why there is no evidence of recovery.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Untested {
    StillFailing,
    ClientsEnded,
    LongPoll,
    NotRepeated,
    Replaced,
    NewLeader,
    StateLost,
    ShortLived,
}

impl Untested {
    pub const fn reason(self) -> &'static str {
        match self {
            Self::StillFailing => "it still failed after the faults, and was not retried",
            Self::ClientsEnded => {
                "the clients had exited; make them run in a loop, or set repeat = true"
            }
            Self::LongPoll => "a long poll may wait forever",
            Self::NotRepeated => "not sent again after the faults",
            Self::Replaced => "the program switched to other calls after the faults",
            Self::NewLeader => "another member of the cluster took over",
            Self::StateLost => "the call got only 401, 403 or 404 after the faults",
            Self::ShortLived => "the call is rare, stops or starts to fail even without faults",
        }
    }
}

#[derive(Default)]
pub(crate) struct Assessment {
    pub(crate) should_wait: bool,
    pub failure: Option<Failure>,
    /// Whether the failure is that client requests fail.
    pub is_outage: bool,
    /// Whether a symptom shows only in some requests, so the clients must not slow down.
    pub(crate) needs_load: bool,
    pub untested: Vec<(Untested, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Symptom {
    Errors,
    Rejected,
    Intermittent,
    Stopped,
}

enum Status {
    Fine,
    /// No evidence yet, and how long it is worth waiting for some.
    Unknown(Untested, u64),
    /// A symptom, and the attempts that show it.
    Broken(Symptom, Vec<Attempt>),
}

/// The last attempt that got a response, because one that is still in flight shows no error.
fn best_example(evidence: &[Attempt]) -> Option<&Attempt> {
    evidence.iter().rfind(|it| it.outcome.is_some()).or(evidence.last())
}

impl Recovery<'_> {
    pub(crate) fn assess(&self) -> Assessment {
        let (all, elapsed) = (self.series(), self.record.now - self.ready);
        let (mut assessment, mut broken) = (Assessment::default(), Vec::new());
        // A new version is free to make different calls than the old one.
        let may_differ =
            |it: &Series<'_>| it.source == Source::Service && !self.record.deploy.is_empty();
        for series in all.iter().filter(|it| it.is_work() && !may_differ(it)) {
            let (reason, timeout) = match self.status(series, &all) {
                Status::Fine => continue,
                Status::Unknown(reason, timeout) => (reason, timeout),
                Status::Broken(symptom, evidence)
                    if self.has_new_leader(series, symptom, &evidence, &all) =>
                {
                    (Untested::NewLeader, GRACE)
                }
                Status::Broken(symptom, evidence) => {
                    let is_outage =
                        (symptom, series.source) == (Symptom::Errors, Source::ClientRequest);
                    let timeout = if is_outage { self.system.recovery } else { self.patience };
                    let timeout = timeout + self.backoff;
                    assessment.needs_load |= symptom == Symptom::Intermittent;
                    if elapsed >= timeout && self.is_conclusive(symptom, &evidence, timeout) {
                        assessment.is_outage |= is_outage;
                        broken.push((symptom, series, evidence));
                        continue;
                    }
                    (Untested::StillFailing, timeout)
                }
            };
            assessment.should_wait |= elapsed < timeout;
            assessment.untested.push((reason, series.label()));
        }
        // Of several calls that stopped, the first to do so is closest to the cause.
        broken.shared_sort_by_key(|(symptom, it, _)| {
            (*symptom, it.source, it.attempts.last().map_or(u64::MAX, |it| it.start))
        });
        assessment.failure = broken.first().map(|(symptom, series, evidence)| {
            let stopped = broken[1..].iter().filter(|it| it.0 == Symptom::Stopped).take(2);
            let names = broken.iter().map(|it| it.1.name.clone()).collect();
            let is_error = *symptom == Symptom::Errors;
            let healed_ms = (self.healed - self.record.begin) / MS;
            Failure {
                calls: Vec::from_iter(best_example(evidence).and_then(|it| it.call)),
                host: series.example.filter(|_| series.source == Source::Service).map(|it| it.from),
                notes: stopped.map(|it| self.stopped_since(it.1)).collect(),
                unrecovered: Some(Unrecovered { names, is_error, healed_ms }),
                ..Failure::new(NO_PROGRESS, self.describe(*symptom, series, evidence))
            }
        });
        assessment
    }

    /// The run's series, and an empty one for each expected kind that has not occurred.
    fn series(&self) -> Vec<Series<'_>> {
        let mut all = series::since(self.system, self.record, self.since, &self.in_flight);
        let seen = set_of(all.iter().map(|it| it.name.clone()));
        for (name, expected) in
            self.recipe.expected.iter().filter(|it| it.1.is_steady && !seen.contains(it.0))
        {
            let source =
                if expected.machine.is_some() { Source::Service } else { Source::ClientRequest };
            all.push(Series::new(name.clone(), source, None));
        }
        all
    }

    fn status(&self, series: &Series<'_>, all: &[Series<'_>]) -> Status {
        let is_client = series.source == Source::ClientRequest;
        let expected = match self.recipe.expected.get(&series.name) {
            Some(expected) => expected,
            None if is_client && series.attempts.iter().any(Attempt::is_served) => {
                &Expected::default()
            }
            None if is_client && self.recipe.long_polls.contains(&series.name) => {
                return Status::Unknown(Untested::LongPoll, 0);
            }
            None => return Status::Fine,
        };
        let is_short_lived = self.recipe.short_lived.contains(&series.name);
        let is_good =
            |it: &Attempt| it.has_succeeded() || it.is_served() && !expected.always_succeeded;
        let (good, mut bad): (Vec<_>, Vec<_>) = self.after(series).partition(is_good);
        if !good.is_empty() {
            return self.partial(series, expected.always_succeeded && !is_short_lived, &good, bad);
        }
        let is_waiting = |it: &Attempt| {
            it.outcome.is_none() && it.end.is_none_or(|end| end > it.start + CUT_OFF_MAX)
        };
        if bad.last().is_some_and(is_waiting) && self.may_wait(series) {
            return Status::Unknown(Untested::LongPoll, GRACE);
        }
        let is_rejected = bad.iter().any(Attempt::is_served);
        if !is_rejected {
            bad.extend(self.failed_connections(series, all));
            bad.shared_sort_by_key(|it| it.start);
        }
        let is_state_lost = |it: &Attempt| {
            it.call_in(self.record).is_some_and(|it| STATE_LOST.contains(&it.code()))
        };
        let is_retried = bad.last().is_some_and(|it| self.is_retried(series, expected, it));
        let was_repeated = bad.iter().any(|it| it.start >= self.healed);
        match bad.last() {
            _ if is_short_lived && (is_rejected || !is_retried) => {
                Status::Unknown(Untested::ShortLived, 0)
            }
            Some(last) if is_client && is_state_lost(last) => {
                Status::Unknown(Untested::StateLost, GRACE)
            }
            Some(_) if is_retried && is_rejected => Status::Broken(Symptom::Rejected, bad),
            Some(_) if is_retried => Status::Broken(Symptom::Errors, bad),
            _ => match self.absent(series, expected, all) {
                Status::Unknown(_, timeout) if bad.len() >= FAILURES_MIN => {
                    Status::Unknown(Untested::StillFailing, timeout)
                }
                Status::Unknown(Untested::NotRepeated, timeout) if was_repeated => {
                    Status::Unknown(Untested::StillFailing, timeout)
                }
                status => status,
            },
        }
    }

    /// A kind that works again may still fail on one instance, or on one pooled connection.
    fn partial(
        &self,
        series: &Series<'_>,
        is_reliable: bool,
        good: &[Attempt],
        mut bad: Vec<Attempt>,
    ) -> Status {
        bad.retain(|it| {
            it.has_failed()
                && (it.outcome.is_some() || !self.recipe.long_polls.contains(&series.name))
        });
        let Some(last) = bad.last().filter(|it| self.is_recent(it, GRACE) && self.has_clients)
        else {
            return Status::Fine;
        };
        let instance = |it: &Attempt| {
            let call = it.call_in(self.record)?;
            Some(if series.source == Source::Service { call.from } else { call.to })
        };
        let working = set_of(good.iter().map(instance));
        let elsewhere =
            Vec::from_iter(bad.iter().filter(|it| !working.contains(&instance(it))).copied());
        let counts = series.source == Source::ClientRequest
            || series.source == Source::Service && is_reliable;
        if counts && elsewhere.iter().any(|it| self.is_recent(it, GRACE)) {
            return Status::Broken(Symptom::Errors, elsewhere);
        }
        // Failures before the first success are the tail of the outage.
        let relapses = bad.iter().filter(|it| it.start > good[0].start).count();
        let is_settled = good.iter().filter(|it| it.start > last.start).count()
            >= SUCCESSES_MIN * (1 + relapses);
        if is_reliable && !is_settled && series.source != Source::Service {
            Status::Broken(Symptom::Intermittent, bad)
        } else {
            Status::Fine
        }
    }

    /// A kind that nobody is attempting.
    fn absent(&self, series: &Series<'_>, expected: &Expected, all: &[Series<'_>]) -> Status {
        let requests =
            || all.iter().filter(|it| it.source == Source::ClientRequest && it.is_work());
        match series.source {
            Source::Service | Source::Operation if !expected.is_steady => Status::Fine,
            _ if !self.has_clients => Status::Unknown(Untested::ClientsEnded, 0),
            Source::Service if self.is_replaced(series, expected, all) => {
                Status::Unknown(Untested::Replaced, GRACE)
            }
            // A service has no reason to make its calls unless the clients make theirs.
            Source::Service if self.is_under_load(requests()) => {
                Status::Broken(Symptom::Stopped, Vec::from_iter(series.attempts.last().copied()))
            }
            Source::ClientRequest if requests().all(|it| self.after(it).next().is_none()) => {
                Status::Unknown(Untested::NotRepeated, self.system.recovery)
            }
            _ => Status::Unknown(Untested::NotRepeated, GRACE),
        }
    }

    fn is_under_load<'s>(&self, requests: impl Iterator<Item = &'s Series<'s>>) -> bool {
        let is_steady =
            |it: &&Series<'_>| self.recipe.expected.get(&it.name).is_some_and(|it| it.is_steady);
        let mut steady = Vec::from_iter(requests.filter(is_steady));
        steady.retain(|it| !self.recipe.long_polls.contains(&it.name));
        let window = LOAD_WINDOW.max(self.recipe.list_time());
        let is_recent = |it: &Attempt| self.is_recent(it, window);
        !steady.is_empty()
            && steady.iter().all(|it| it.successes().next_back().is_some_and(is_recent))
    }

    /// Whether the same work is now done in another way, as after a failover.
    fn is_replaced(&self, series: &Series<'_>, expected: &Expected, all: &[Series<'_>]) -> bool {
        all.iter().filter(|it| it.source == Source::Service && it.is_work()).any(|other| {
            let Some(call) = other.example else { return false };
            let is_same_caller =
                Some(&self.system.program(call.from).name) == expected.machine.as_ref();
            let is_new = self.recipe.expected.get(&other.name).is_none_or(|it| !it.is_steady);
            let is_taken_over = series.example.is_some_and(|own| {
                let is_same_write = own.kind.to == call.kind.to && own.may_write();
                own.kind.signature == call.kind.signature && (is_new || is_same_write)
            });
            let is_substitute = if is_same_caller { is_new } else { is_taken_over };
            // A stuck worker often keeps up its periodic maintenance, which is much rarer.
            let recent = self.after(other).filter(|it| self.is_recent(it, SUBSTITUTE_WINDOW));
            is_substitute && recent.filter(Attempt::has_succeeded).count() >= SUBSTITUTE_CALLS_MIN
        })
    }

    /// Whether a symptom only shows that the members of a cluster have changed roles.
    fn has_new_leader(
        &self,
        series: &Series<'_>,
        symptom: Symptom,
        evidence: &[Attempt],
        all: &[Series<'_>],
    ) -> bool {
        let Self { system, record, recipe, .. } = *self;
        let since = self.healed.max(record.now.saturating_sub(LOAD_WINDOW));
        if series.source == Source::ClientRequest {
            let mut latest = evidence.iter().rev().take(FAILURES_MIN).filter_map(|it| it.call);
            return latest.any(|it| handover::went_to_leader(system, record, it, since));
        }
        let caller = recipe.expected.get(&series.name).and_then(|it| it.machine.as_ref());
        let (Symptom::Stopped, Some(caller)) = (symptom, caller) else { return false };
        let cluster = Cluster::find(system, record);
        let is_caller = |host: &HostId| system.program(*host).name == *caller;
        // A peer must keep making calls that it did not make in its old role.
        all.iter().any(|other| {
            let Some(call) = other.example.filter(|it| !is_caller(&it.from)) else { return false };
            other.is_work()
                && handover::peers(cluster.as_ref(), call.from).iter().any(is_caller)
                && recipe.expected.get(&other.name).is_none_or(|it| !it.is_steady)
                && other.successes().filter(|it| it.start >= since).count() >= SUBSTITUTE_CALLS_MIN
        })
    }

    /// The attempts since the faults ended, and earlier ones that are still waiting.
    fn after(&self, series: &Series<'_>) -> impl Iterator<Item = Attempt> {
        series.attempts.iter().copied().filter(|it| match it.end {
            Some(_) => it.start >= self.healed,
            None => it.call.is_some_and(self.is_caller_alive),
        })
    }

    /// The attempts to connect or log in on a kind's link, since anything last got through.
    fn failed_connections(&self, series: &Series<'_>, all: &[Series<'_>]) -> Vec<Attempt> {
        let link = |it: &Series<'_>| it.example.map(|it| (it.kind.from, it.kind.to));
        let same = || all.iter().filter(|it| link(it).is_some() && link(it) == link(series));
        let work = same().filter(|it| it.is_work());
        let served = work.filter_map(|it| Some(it.successes().next_back()?.start)).max();
        let attempts = same().filter(|it| !it.is_work()).flat_map(|it| self.after(it));
        attempts.filter(|it| it.has_failed() && Some(it.start) > served).collect()
    }

    fn may_wait(&self, series: &Series<'_>) -> bool {
        let has_writer_exited = || {
            let writer = series.concurrent(self.system, self.record).last().map(|it| it.from);
            let last_call = self.record.calls.rposition(|it| Some(it.from) == writer);
            !last_call.is_some_and(self.is_caller_alive)
        };
        self.recipe.long_polls.contains(&series.name)
            || series.is_declared_long_poll(self.system)
            || series.is_starved(self.system, self.record) && has_writer_exited()
    }

    /// Whether more attempts can be expected after this one, allowing for backoff.
    fn is_retried(&self, series: &Series<'_>, expected: &Expected, last: &Attempt) -> bool {
        let is_alive = series.source == Source::Service
            || last.call.map_or(self.has_clients, self.is_caller_alive);
        let backoff = if expected.is_steady { self.system.recovery / 2 } else { 0 };
        is_alive && self.is_recent(last, backoff.max(GRACE).max(self.recipe.list_time()))
    }

    fn is_recent(&self, attempt: &Attempt, age: u64) -> bool {
        attempt.end.is_none_or(|it| it + age >= self.record.now)
    }

    fn is_conclusive(&self, symptom: Symptom, evidence: &[Attempt], timeout: u64) -> bool {
        let hangs = |it: &Attempt| it.end.is_none() && it.waited(self.record.now) > timeout / 2;
        symptom == Symptom::Stopped || evidence.len() >= FAILURES_MIN || evidence.iter().any(hangs)
    }

    fn describe(&self, symptom: Symptom, series: &Series<'_>, evidence: &[Attempt]) -> String {
        let when = match self.recipe.control_ms {
            Some(_) => {
                format!("after {} without any fault", duration(self.record.now - self.record.begin))
            }
            None => format!("{} after the faults", duration(self.record.now - self.healed)),
        };
        let last = best_example(evidence).and_then(|it| it.call_in(self.record));
        let (label, attempts) = (series.label(), plural(evidence.len() as u64, "attempt"));
        let got = last.map_or("no response", Call::result_text);
        let what = match (symptom, last) {
            (Symptom::Stopped, _) => {
                let link = series.example.map(|it| it.kind.link(self.system));
                let link = link.map(|it| format!("{it} has not resumed: ")).unwrap_or_default();
                return format!("{when}, {link}{}", self.stopped_since(series));
            }
            (Symptom::Errors, Some(call)) if series.source == Source::ClientRequest => {
                format!("{} still does not serve {label}", self.system.name(call.to))
            }
            (Symptom::Errors, _) => format!("{label} still fails"),
            (Symptom::Rejected, _) => format!("{label} is still rejected"),
            (Symptom::Intermittent, _) => format!("{label} still fails intermittently"),
        };
        let is_reported = last.is_some_and(|it| it.outcome() == Some(Outcome::Success));
        let source = if is_reported { ", according to the client" } else { "" };
        format!("{when}, {what}{source}: the last of {attempts} got {got}")
    }

    fn stopped_since(&self, series: &Series<'_>) -> String {
        let Some(last) = series.attempts.last().and_then(|it| it.call_in(self.record)) else {
            return format!("{} was never sent, although the fault-free run sent it", series.name);
        };
        let (caller, since) =
            (&self.system.program(last.from).name, last.sent.saturating_sub(self.record.begin));
        format!("{caller} has sent no {} since {}", last.kind.signature, duration(since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::baseline::expectations;
    use crate::check::fixture::{assert_says, record, system};

    const PAY: &str = "c app POST /pay";
    const WORK: &str = "worker-1 db UPDATE jobs";

    /// The `usual` calls succeed until the faults end at 1 s. The deadline is then at 31 s for
    /// failing requests, and at 91 s for other symptoms.
    fn assess(system: &System, usual: &[&str], now_ms: u64, later: &str) -> String {
        let usual = String::from_iter(usual.iter().map(|it| format!("{it}: ok*10;")));
        let expected = expectations(system, &series::all(system, &record(system, 1_000, &usual)));
        let recovery = Recovery {
            system,
            recipe: &Recipe { expected, ..Recipe::default() },
            record: &record(system, now_ms, &(usual + later)),
            healed: SECOND,
            ready: SECOND,
            patience: 90 * SECOND,
            is_caller_alive: &|_| true,
            has_clients: true,
            backoff: 0,
            since: Position::default(),
            in_flight: BTreeSet::new(),
        };
        match recovery.assess() {
            Assessment { failure: Some(failure), .. } => failure.finding.sentence,
            Assessment { should_wait: true, .. } => "keep waiting".into(),
            Assessment { untested, .. } => {
                String::from_iter(untested.iter().map(|it| it.0.reason()))
            }
        }
    }

    #[test]
    fn a_request_must_work_again_by_its_deadline() {
        let (outage, unclear) = ("app still does not serve", Untested::StillFailing.reason());
        for (now_ms, results, expected) in [
            (31_000, "@30000 200", ""),
            (31_000, "@30000 500*3", outage),
            (30_999, "@30000 500*3", "keep waiting"),
            (31_000, "@30000 500*2", unclear),
            (31_000, "@15999 open", outage),
            (31_000, "@16000 open", unclear),
            (31_000, "@15790 500*3", outage),
            (31_000, "@15789 500*3", unclear),
            (31_000, "200; c app connect: @30000 refused*3", outage),
            (31_000, "@2000 500", unclear),
            (31_000, "@999 200", Untested::NotRepeated.reason()),
            (30_999, "@999 200", "keep waiting"),
            (91_000, "@90000 409*3", "is still rejected"),
            (90_999, "@90000 409*3", "keep waiting"),
            (91_000, "@90000 404*3", Untested::StateLost.reason()),
            (91_000, "@89000 500*3 200*7", "intermittently"),
            (91_000, "@89000 500*3 200*8", ""),
            (91_000, "@88790 500*3 200", "intermittently"),
            (91_000, "@88789 500*3 200", ""),
            // Each relapse takes another eight successes.
            (91_000, "@89000 500*2 200 500 200*15", "intermittently"),
            (91_000, "@89000 500*2 200 500 200*16", ""),
        ] {
            let actual = assess(&system(""), &[PAY], now_ms, &format!("{PAY}: {results}"));
            assert_says(results, &actual, expected);
        }
    }

    #[test]
    fn a_worker_must_resume_under_load_unless_other_calls_replace_its_own() {
        let (stopped, replaced) = ("worker → db has not resumed", Untested::Replaced.reason());
        for (last_request_ms, calls, expected) in [
            (80_990, "", stopped),
            (80_989, "", Untested::NotRepeated.reason()),
            (90_000, "worker-2 db UPDATE jobs: @90000 ok", ""),
            (90_000, "worker-1 db INSERT spool: @84990 ok*3", replaced),
            (90_000, "worker-1 db INSERT spool: @84989 ok*3", stopped),
            (90_000, "worker-1 db INSERT spool: @90000 ok*2", stopped),
            (90_000, "app db UPDATE jobs: @90000 ok*3", replaced),
            (90_000, "app db INSERT spool: @90000 ok*3", stopped),
            (90_000, &format!("{WORK}: @90000 lost*3 ok"), ""),
            (
                90_000,
                &format!("{WORK}: @90000 lost*3; worker-2 db UPDATE jobs: @90000 ok"),
                "still fails",
            ),
        ] {
            let calls = format!("{PAY}: @{last_request_ms} 200; {calls}");
            assert_says(&calls, &assess(&system(""), &[PAY, WORK], 91_000, &calls), expected);
        }
    }

    const CLUSTER: &str = "machines.b = 'x'\nmachines.d = 'x'\ntest.cluster = ['app', 'b', 'd']";

    #[test]
    fn a_former_leader_may_stop_its_calls() {
        let usual = [PAY, "app b POST /from-app", "d b GET /ping"];
        for (calls, expected) in [
            ("b d POST /from-b: @90000 200*3", Untested::NewLeader.reason()),
            ("b d POST /from-b: @90000 500*3", "has not resumed"),
            ("worker-1 d POST /from-b: @90000 200*3", "has not resumed"),
        ] {
            let calls = format!("{PAY}: @90000 200; d b GET /ping: @90000 200*3; {calls}");
            assert_says(&calls, &assess(&system(CLUSTER), &usual, 91_000, &calls), expected);
        }
    }

    #[test]
    fn a_follower_may_refuse_requests_that_the_leader_then_serves() {
        for (settings, results, expected) in [
            (CLUSTER, "503*3", Untested::NewLeader.reason()),
            (CLUSTER, "409*3", Untested::NewLeader.reason()),
            (CLUSTER, "lost*3", "does not serve"),
            (CLUSTER, "503*3; c d POST /pay: @90600 200", "does not serve"),
            ("machines.b = 'x'", "503*3", "does not serve"),
        ] {
            let calls = format!("{PAY}: @90000 {results}; c b POST /pay: @90300 200");
            assert_says(&calls, &assess(&system(settings), &[PAY], 91_000, &calls), expected);
        }
    }

    #[test]
    fn a_long_poll_may_time_out_but_must_not_be_cut_off() {
        let system = system("test.long-polls = ['POST /pay']");
        for (wait_ms, expected) in [(201, Untested::LongPoll.reason()), (200, "does not serve")] {
            let calls = format!("{PAY}: @30000 +{wait_ms} lost*3");
            assert_says(&calls, &assess(&system, &[PAY], 31_000, &calls), expected);
        }
    }
}
