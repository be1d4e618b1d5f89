//! The built-in checks on a deploy step: client requests must not fail, and a migration must not
//! block other queries for long.

use std::collections::BTreeSet;
use std::ops::Range;

use splitbrain_stack_model::config::{DeployStep, Role, System};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::{CallClass, Outcome};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_term::text::{plural, shown};

use super::blocking::{self, Blockage};
use super::failure::{DEPLOY_BLOCKED, DEPLOY_ERRORS, DEPLOY_FAILED, Failure, Unrecovered};
use super::series::{self, Source};
use crate::record::{Call, Entry, EntryKind, ExitCause, Record, StepReport};

/// How long a caller may take to notice that an instance has closed its connection.
const CLOSE_DELAY: u64 = 100 * MS;
/// A worker's errors count once there are this many in a row, over this time.
const ERRORS_MIN: usize = 3;
const ERRORS_DURATION: u64 = 3_000 * MS;

/// A change of one instance's version.
pub(crate) struct Replacement {
    pub host: HostId,
    pub previous: usize,
    pub version: usize,
    pub(crate) downtime: Range<u64>,
}

/// A step, up to the end of the record.
pub(crate) struct StepRun<'a> {
    pub system: &'a System,
    pub recipe: &'a Recipe,
    pub record: &'a Record,
    pub step: &'a DeployStep,
    pub start: u64,
    pub(crate) replacements: &'a [Replacement],
    /// The requests that are known to hang.
    pub(crate) hung: &'a [CallId],
}

/// The number of a caller's requests that were served between two of its calls.
fn calls_between(record: &Record, first: &Call, last: CallId) -> usize {
    let between = record.calls.raw[..last.0].iter().rev().take_while(|it| it.sent > first.sent);
    between.filter(|it| it.from == first.from && it.is_served()).count()
}

/// SQLSTATE class 42 includes unknown tables and columns.
fn is_schema_error(call: &Call) -> bool {
    !call.kind.signature.is_http() && call.code().starts_with("42")
}

impl StepRun<'_> {
    /// Blocked queries are listed before failed requests, because they may be the cause.
    pub(crate) fn assess(&self) -> (StepReport, Vec<Failure>) {
        let Self { system, recipe, record, step, start, .. } = *self;
        let ended = || {
            record
                .calls
                .iter_enumerated()
                .filter(|it| it.1.ended > Some(start) || self.hung.contains(&it.0))
        };
        let requests = Vec::from_iter(ended().filter(|(_, call)| {
            system.role(call.from) == Role::Client && (!call.is_housekeeping() || call.is_error())
        }));
        let cut_off = Vec::from_iter(ended().map(|it| it.1).filter(|it| self.is_cut_off(it)));
        let is_interrupted = |id: &CallId| {
            let request = &record.calls[*id];
            let is_dependency = |call: &&Call| {
                system.role(call.from) == Role::Machine
                    && (Some(request.sent)..=request.ended).contains(&call.ended)
            };
            let is_its_retry = |call: &&Call| {
                !recipe.ends_with_clients
                    && request.outcome() == Some(Outcome::Rejected)
                    && (call.from, &call.text) == (request.from, &request.text)
                    && call.sent < request.sent
                    && calls_between(record, call, *id) == 0
            };
            self.is_cut_off(request)
                || cut_off.iter().any(|it| is_dependency(it) || is_its_retry(it))
        };
        let failed = requests.iter().filter(|it| self.has_failed(it.1)).map(|it| it.0);
        let (interrupted, failed): (Vec<_>, Vec<_>) = failed.partition(is_interrupted);
        let blockage = blocking::longest(system, recipe, record, step);
        let report = StepReport {
            step: step.name.clone(),
            requests: requests.len() as u64,
            failed: failed.len() as u64,
            interrupted: interrupted.len() as u64,
            blocked_queries: blockage.as_ref().map_or(0, |it| it.queries.len() as u64),
            blocked_ms: blockage.as_ref().map_or(0, |it| it.length / MS),
            not_tested: BTreeSet::new(),
        };
        let blocked = blockage.filter(|it| it.length > step.max_blocked);
        let mut failures = Vec::from_iter(blocked.map(|it| self.blocked(&it, &report)));
        failures.extend((report.failed > step.max_failed).then(|| self.errors(&failed, &report)));
        if !recipe.ends_with_clients {
            failures.extend(self.crash().into_iter().chain(self.background_errors()));
        }
        failures.retain(|it| !recipe.muted.contains(&it.kind(system)));
        (report, failures)
    }

    /// A service that exited with an error, unless it was starting or had lost a dependency.
    pub(crate) fn crash(&self) -> Option<Failure> {
        let Self { system, record, step, start, .. } = *self;
        record.entries.iter().rev().take_while(|it| it.at > start).find_map(
            |Entry { at, host, kind }| {
                let EntryKind::Exited(ExitCause::Crashed(status)) = kind else { return None };
                let last = record.calls.iter().rfind(|it| it.from == *host && it.sent <= *at);
                let is_restarting = |it: &Replacement| {
                    (it.host == *host || last.is_some_and(|call| call.to == it.host))
                        && it.downtime.contains(at)
                };
                let is_excused = status == "status 0"
                    || self.replacements.iter().any(is_restarting)
                    || last.is_some_and(|it| self.is_cut_off(it));
                let message = format!(
                    "{} exited with {status} in the deploy step {}",
                    system.name(*host),
                    step.name
                );
                (!is_excused).then(|| Failure::new(DEPLOY_FAILED, message).at(*host))
            },
        )
    }

    /// A call of a worker that has been getting a new error for a while.
    fn background_errors(&self) -> Option<Failure> {
        let Self { system, recipe, record, step, start, .. } = *self;
        let all = series::all(system, record);
        all.iter().filter(|it| it.source == Source::Service && it.is_work()).find_map(|series| {
            let is_new_error = |id: &CallId| {
                let call = &record.calls[*id];
                call.sent > start
                    && call.is_error()
                    && !self.is_usual(call)
                    && system.role(record.calls[record.root(*id)].from) == Role::Machine
            };
            let ended = series.attempts.iter().rev().filter(|it| it.end.is_some());
            let errors = Vec::from_iter(ended.filter_map(|it| it.call).take_while(is_new_error));
            let (first, last) = (&record.calls[*errors.last()?], &record.calls[errors[0]]);
            let is_lasting = errors.len() >= ERRORS_MIN && last.sent > first.sent + ERRORS_DURATION;
            let message = format!(
                "{} keeps failing in the deploy step {}: {}",
                series.name,
                step.name,
                last.result_text()
            );
            (is_lasting && !recipe.short_lived.contains(&series.name)).then(|| Failure {
                calls: vec![errors[0]],
                unrecovered: Some(self.needs_control(last)),
                ..Failure::new(DEPLOY_ERRORS, message).at(last.from)
            })
        })
    }

    /// Whether this kind of call also gets this code without the deploy.
    fn is_usual(&self, call: &Call) -> bool {
        self.recipe
            .expected
            .get(&call.kind.name(self.system))
            .is_some_and(|it| it.codes.contains(call.code()))
    }

    /// A token can expire without any deploy, so a rejection is compared with a control run.
    fn needs_control(&self, call: &Call) -> Unrecovered {
        let healed_ms = (self.record.now - self.record.begin) / MS;
        Unrecovered { names: vec![call.kind.name(self.system)], is_error: false, healed_ms }
    }

    fn has_failed(&self, request: &Call) -> bool {
        let name = || request.kind.name(self.system);
        match request.outcome() {
            Some(Outcome::Failed) => true,
            // A scenario has no fault-free run that would show which rejections are usual.
            Some(outcome) if self.recipe.ends_with_clients => {
                outcome == Outcome::Rejected && is_schema_error(request)
            }
            Some(outcome) => {
                // Unlike a request list, other clients follow a route that has moved.
                let is_followed = self.system.program(request.from).builtin.is_none()
                    && !matches!(request.code(), "302" | "303");
                (outcome == Outcome::Rejected || request.is_redirect() && !is_followed)
                    && !self.is_usual(request)
            }
            None => request.class != CallClass::Opaque && !self.recipe.long_polls.contains(&name()),
        }
    }

    /// Whether a call lost its connection because its server was being replaced. That depends on
    /// the load balancer and the number of instances, not on the change that is being deployed.
    fn is_cut_off(&self, call: &Call) -> bool {
        (call.outcome().is_none() || call.kind.signature.verb == "connect" && call.is_error())
            && self.replacements.iter().any(|Replacement { host, downtime, .. }| {
                *host == call.to
                    && call.ended >= Some(downtime.start)
                    && call.sent <= downtime.end + CLOSE_DELAY
            })
    }

    fn errors(&self, failed: &[CallId], report: &StepReport) -> Failure {
        let calls = &self.record.calls;
        let first = &calls[failed[0]];
        let end = failed.iter().filter_map(|it| calls[*it].ended).max().unwrap_or(first.sent);
        let message = format!(
            "{} of {} failed over {} in the deploy step {}. First, {} got {} from {}{}",
            report.failed,
            plural(report.requests, "request"),
            duration(end - first.sent),
            report.step,
            first.kind.signature,
            Some(first.code()).filter(|it| !it.is_empty()).unwrap_or("no response"),
            self.system.name(first.to),
            self.version_of(first)
                .map(|it| format!(", which was running {it}"))
                .unwrap_or_default(),
        );
        let migrations = [self.step.migration, self.step.down_migration];
        let change = calls.rposition(|it| {
            migrations.contains(&Some(it.from))
                && Some(it.sent) < first.ended
                && blocking::changes_schema(it)
        });
        let unrecovered = first.is_served().then(|| self.needs_control(first));
        let calls = change.into_iter().chain([failed[0]]).collect();
        Failure { calls, unrecovered, ..Failure::new(DEPLOY_ERRORS, message) }
    }

    /// The version that handled a request, if this step replaced its server.
    fn version_of(&self, request: &Call) -> Option<String> {
        let mut own = self.replacements.iter().filter(|it| it.host == request.to);
        let latest = own.clone().rfind(|it| it.downtime.start <= request.sent);
        let version = latest.map(|it| it.version).or_else(|| Some(own.next()?.previous))?;
        let is_rollback = latest.is_some_and(|it| it.version < it.previous);
        let label = self.system.program(request.to).version_label(version);
        Some(label + if is_rollback { " after the rollback" } else { "" })
    }

    fn blocked(&self, blockage: &Blockage, report: &StepReport) -> Failure {
        let Self { system, record, step, .. } = *self;
        let statement = &record.calls[blockage.statement];
        let message = format!(
            "{} blocked {} for up to {} (max-blocked is {}), and {} failed",
            system.name(statement.from),
            report.queries(),
            duration(blockage.length),
            duration(step.max_blocked),
            plural(report.failed, "request"),
        );
        let note = match blockage.holder {
            Some(holder) => format!(
                "the migration waited {} for a transaction from {}, and later queries queued \
                 behind it. Set a lock timeout in the migration, and retry it",
                duration(statement.ended.unwrap_or(record.now) - statement.sent),
                system.name(record.calls[holder].from),
            ),
            None => format!(
                "the migration held its locks until the end of the transaction that ran {}",
                shown(&statement.text, 80)
            ),
        };
        let query = blockage.queries[0];
        let calls =
            blockage.holder.into_iter().chain([blockage.statement, record.root(query), query]);
        Failure {
            calls: calls.collect(),
            notes: vec![note],
            ..Failure::new(DEPLOY_BLOCKED, message)
        }
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::recipe::fault::Expected;

    use super::*;
    use crate::check::fixture::{host, record, system};

    #[test]
    fn a_step_fails_if_it_exceeds_its_limits() {
        let system = &system("deploy.v2 = { migrate = 'x {db}', max-failed = 1 }");
        let reliable = Expected { always_succeeded: true, ..Expected::default() };
        let usual = |code: &str| Expected { codes: [code.into()].into(), ..Expected::default() };
        let recipe = &Recipe {
            expected: [
                ("c → app: POST /pay".into(), reliable),
                ("c → app: GET /maybe".into(), usual("404")),
                ("c → db: INSERT t".into(), usual("23505")),
            ]
            .into(),
            long_polls: ["c → app: GET /events".into()].into(),
            ..Recipe::fault_free("".into(), 0)
        };
        for (calls, expected) in [
            ("c app POST /pay: 500*2 200", DEPLOY_ERRORS),
            ("c app POST /pay: 500 200", ""),
            ("c app POST /pay: 404*2 200", DEPLOY_ERRORS),
            ("c app GET /maybe: 409*2 200", DEPLOY_ERRORS),
            ("c app POST /pay: UNIMPLEMENTED*2", DEPLOY_ERRORS),
            ("c app POST /pay: 500 @1500 lost 409", ""),
            ("worker-1 db UPDATE t: 1054*40", DEPLOY_ERRORS),
            ("worker-1 db UPDATE t: 1054*40 ok", ""),
            ("c app GET /maybe: 404*2 200", ""),
            ("c app POST /pay: lost*2 200", DEPLOY_ERRORS),
            ("c app GET /events: lost*2 200", ""),
            ("c db INSERT t: 42703*2 ok", DEPLOY_ERRORS),
            ("c db INSERT t: 23505*2 ok", ""),
            // The app restarts between 1 s and 2 s, which explains only a lost connection.
            ("c app POST /pay: 500 @989 lost", DEPLOY_ERRORS),
            ("c app POST /pay: 500 @990 lost", ""),
            ("c app POST /pay: 500 @2101 lost", DEPLOY_ERRORS),
            ("c app POST /pay: 500 @2100 lost", ""),
            ("c app POST /pay: @1500 500*2", DEPLOY_ERRORS),
            ("c app connect: @1500 refused*2", ""),
            ("c worker-1 GET /: @1500 500*2; worker-1 app GET /: @1500 lost*2", ""),
            ("migrate-v2 db ALTER t: +1001 ok; app db SELECT t: +1001 ok", DEPLOY_BLOCKED),
            ("migrate-v2 db ALTER t: +1000 ok; app db SELECT t: +1000 ok", ""),
        ] {
            let (record, step) = (&record(system, 3_000, calls), &system.deploy[0]);
            let (host, downtime) = (host(system, "app"), 1_000 * MS..2_000 * MS);
            let replacements = &[Replacement { host, previous: 0, version: 0, downtime }];
            let (_, failures) =
                StepRun { system, recipe, record, step, start: 0, replacements, hung: &[] }
                    .assess();
            assert_eq!(String::from_iter(failures.iter().map(Failure::id)), expected, "{calls}");
        }
    }
}
