//! Validates the fault-free run, and notes what has to work again after faults.
//!
//! A system that does nothing passes every check, so the run has to show real work. A problem stops
//! the test, and must therefore rule out a correct system. Anything that a correct system might
//! also do is only a warning.

use std::collections::BTreeMap;

use splitbrain_core::evidence::Counts;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::recipe::fault::{Expected, Recipe};
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_term::text::plural;

use super::series::{self, Attempt, LONG_WAIT, Series, Source};
use super::{cause, deploy_coverage, rejections};
use crate::record::cluster::Cluster;
use crate::record::lists::ListProgress;
use crate::record::{Call, Position, Record};

/// If fewer than one in this many requests succeed, nothing was tested.
const SUCCESS_ONE_IN: usize = 10;
/// This many failures in a row, up to the end of the run, mean that something has broken down.
const STREAK: usize = 8;
/// Fewer failures than this say nothing about how a call usually fares.
const FAILURES_MIN: usize = 3;
/// A steady call keeps occurring for over a third of the run, and into its last third.
const STEADY_PARTS: u64 = 3;
const WARNINGS_MAX: usize = 3;

#[derive(Default)]
pub struct Validation {
    /// Why the test cannot continue, followed by the likely causes.
    pub problems: Vec<String>,
    pub warnings: Vec<String>,
    /// Whether some requests never got a response.
    pub hangs: bool,
    /// Whether there are problems that a later start of the clients might avoid.
    pub may_be_starting: bool,
}

pub fn validate(system: &System, record: &Record) -> Validation {
    let (mut problems, mut warnings) = (Vec::new(), Vec::new());
    let mut all = series::all(system, record);
    for series in &mut all {
        if series.is_long_poll(system, record) {
            series.attempts.retain(|it| it.outcome.is_some());
        }
    }
    all.retain(Series::is_work);
    let visible = || all.iter().filter(|it| it.source != Source::Service && !it.is_opaque());
    let hang = visible().find_map(|it| hang(record, it));
    let hangs = hang.is_some();
    let problem = hang
        .or_else(|| visible().find_map(|it| errors(record, it)))
        .or_else(|| too_few_successes(record, &all))
        .or_else(|| visible().find_map(|it| locked_out(record, it)));
    if let Some((text, attempt)) = problem {
        problems.push(format!("with no faults injected, {text}"));
        problems.extend(attempt.call.into_iter().flat_map(|it| cause::of_call(system, record, it)));
        let failed = attempt.call_in(record).filter(|it| !it.is_served());
        problems.extend(failed.and_then(|it| cause::denied(system, record, it.to)));
        if may_be_starting(system, record) {
            problems.push(
                "if a machine listens before it can serve requests, set `ready` on it".into(),
            );
        }
    } else {
        warnings.extend(all.iter().filter_map(|it| some_errors(system, record, it)));
        warnings.truncate(WARNINGS_MAX);
    }
    if problems.is_empty() {
        problems.extend(unfinished_list(system, record));
    }
    let idle = idle_clients(system, record);
    if !idle.problems.is_empty() {
        problems = idle.problems;
    }
    if let Some(why) = record.unreadable_responses.first() {
        problems = vec![why.clone()];
    }
    warnings.extend(idle.warnings);
    problems.iter_mut().chain(&mut warnings).for_each(|it| record.secrets.hide(it));
    let may_be_starting = !problems.is_empty() && may_be_starting(system, record);
    Validation { problems, warnings, hangs, may_be_starting }
}

/// Whether the clients may have started before the servers could handle their requests. A cluster
/// without a leader may also reject requests, or serve only reads.
fn may_be_starting(system: &System, record: &Record) -> bool {
    let all = series::all(system, record);
    if Cluster::find(system, record).is_some() {
        let work = Vec::from_iter(all.into_iter().filter(Series::is_work));
        let is_idle = work.iter().all(|it| it.source == Source::Service);
        return is_idle || too_few_successes(record, &work).is_some();
    }
    let is_unavailable = |it: &Call| it.outcome().is_none() || it.code() == "503";
    let mut requests = series::requests(system, record).peekable();
    requests.peek().is_some() && requests.all(is_unavailable)
}

/// A description, and an attempt that shows it.
type Problem = (String, Attempt);

fn hang(record: &Record, series: &Series<'_>) -> Option<Problem> {
    let tail = series.unserved_tail();
    let hung = Vec::from_iter(tail.iter().filter(|it| it.outcome.is_none()));
    let longest = hung.iter().map(|it| it.waited(record.now)).max()?;
    // An occasional timeout may happen to come last.
    let earlier = &series.attempts[..series.attempts.len() - tail.len()];
    let is_overcome = |it: &Attempt| {
        hung.len() == 1
            || it.end.is_some_and(|end| earlier.last().is_some_and(|last| end <= last.start))
    };
    let is_occasional = earlier.iter().any(|it| it.outcome.is_none() && is_overcome(it))
        && hung.iter().all(|it| it.end.is_some());
    let text = format!(
        "{} hangs: after {}, {} got no response in {}. If this call is meant to block, add it to \
         long-polls under [test]",
        series.label(),
        plural(earlier.len() as u64, "response"),
        plural(hung.len() as u64, "request"),
        duration(longest),
    );
    (longest >= LONG_WAIT && !is_occasional).then(|| (text, *hung[0]))
}

/// A kind that mostly fails, or that fails from some point on.
fn errors(record: &Record, series: &Series<'_>) -> Option<Problem> {
    // Failures while a system warms up don't count, and neither does deliberate load shedding.
    let warm = &series.attempts[series.attempts.iter().position(Attempt::is_served).unwrap_or(0)..];
    let is_deliberate = |it: &Call| it.code() == "503" || it.outcome() == Some(Outcome::Rejected);
    let counts = |it: &&Attempt| it.has_failed() && !it.call_in(record).is_some_and(is_deliberate);
    let failed = Vec::from_iter(warm.iter().filter(counts));
    let streak = series.unserved_tail().iter().filter(counts).count();
    let how_often = if is_usual(failed.len(), warm.len()) {
        format!("{} of {} times", failed.len(), warm.len())
    } else if streak >= STREAK {
        format!("the last {streak} times")
    } else {
        return None;
    };
    Some((format!("{} failed {how_often}{}", series.label(), got(record, failed[0])), *failed[0]))
}

const fn is_usual(failures: usize, attempts: usize) -> bool {
    failures >= FAILURES_MIN && failures * 2 > attempts
}

/// A write that worked at first, until a token expired or a quota ran out.
fn locked_out(record: &Record, series: &Series<'_>) -> Option<Problem> {
    series.example.filter(|it| it.is_durable_write()).and(series.successes().next())?;
    let is_denied = |it: &&Attempt| {
        it.call_in(record).is_some_and(|it| {
            matches!(it.code(), "401" | "403" | "UNAUTHENTICATED" | "PERMISSION_DENIED")
        })
    };
    let denied = Vec::from_iter(series.attempts.iter().rev().take_while(is_denied));
    let (first, count, all) = (**denied.last()?, denied.len(), series.attempts.len());
    let (label, got) = (series.label(), got(record, &first));
    let text = format!("{label} was denied in the last {count} of {all} attempts{got}");
    (count >= STREAK && is_usual(count, all)).then_some((text, first))
}

fn too_few_successes(record: &Record, all: &[Series<'_>]) -> Option<Problem> {
    let groups = [
        (Source::ClientRequest, false, "request"),
        (Source::ClientRequest, true, "write request"),
        (Source::Operation, false, "operation"),
    ];
    groups.into_iter().find_map(|(source, only_writes, noun)| {
        let may_write = |it: &Series<'_>| it.example.is_some_and(Call::may_write);
        let group =
            || all.iter().filter(|it| it.source == source && (!only_writes || may_write(it)));
        let total: usize = group().map(|it| it.attempts.len()).sum();
        let successes = group().flat_map(Series::successes).count();

        // A rejection is often the correct result, as when the stock has run out.
        let attempts = group().flat_map(|series| &series.attempts);
        let ended = Vec::from_iter(attempts.filter(|attempt| attempt.end.is_some()));
        let served = Counts {
            sent: ended.len() as u64,
            succeeded: ended.iter().filter(|attempt| attempt.is_served()).count() as u64,
            unsupported: 0,
        };

        let is_enough = if only_writes {
            successes > 0 || total < FAILURES_MIN
        } else {
            successes * SUCCESS_ONE_IN >= total && !served.is_too_few(1)
        };
        let worst = group()
            .max_by_key(|it| it.attempts.len() - it.successes().count())
            .filter(|_| !is_enough)?;
        let example = worst.attempts.iter().find(|it| !it.has_succeeded())?;
        let call = example.call_in(record);
        let got = call.map(|it| format!("; {} got {}", it.kind.signature, it.result_text()));
        let total = plural(total as u64, noun);
        Some((format!("{successes} of {total} succeeded{}", got.unwrap_or_default()), *example))
    })
}

/// A warning about a kind of call that sometimes fails, or is usually rejected.
fn some_errors(system: &System, record: &Record, series: &Series<'_>) -> Option<String> {
    series.example.filter(|_| !series.is_opaque())?;
    let bad =
        Vec::from_iter(series.attempts.iter().filter(|it| it.end.is_some() && !it.has_succeeded()));
    let is_usual = is_usual(bad.len(), series.attempts.len());
    let example = bad.iter().find(|it| it.has_failed() || is_usual)?;
    let cause = cause::of_call(system, record, example.call?).first().map(|it| format!("; {it}"));
    Some(format!(
        "with no faults injected, {} failed {} of {} times{}{}",
        series.label(),
        bad.len(),
        series.attempts.len(),
        got(record, example),
        cause.unwrap_or_default(),
    ))
}

fn got(record: &Record, attempt: &Attempt) -> String {
    attempt.call_in(record).map(|it| format!(": it got {}", it.result_text())).unwrap_or_default()
}

/// Describes a request list that the run gave up on.
fn unfinished_list(system: &System, record: &Record) -> Option<String> {
    let is_unfinished = |list: &ListProgress| list.is_stalled() && list.passes() == 0;
    let (host, list) = record.lists.iter().find(|(_, list)| is_unfinished(list))?;
    Some(format!(
        "with no faults injected, {} stopped at request {} of {}, because its last requests got no \
         response. If they are slow, raise their `timeout`",
        system.name(*host),
        list.steps(),
        list.length(),
    ))
}

/// Reports the clients that never sent a request.
fn idle_clients(system: &System, record: &Record) -> Validation {
    let requests = series::requests(system, record).filter(|it| it.is_work());
    let active = set_of(requests.map(|it| it.kind.from));
    let machines = system.programs.iter().filter(|it| it.role == Role::Machine);
    let server =
        machines.max_by_key(|it| (it.listens, it.is_service())).map_or("app", |it| &it.name);
    let mut found = Validation::default();
    for (id, client) in system.programs.iter_enumerated().filter(|it| it.1.role == Role::Client) {
        if active.contains(&id) {
            continue;
        }
        let (name, host) = (&client.name, client.hosts[0]);
        let refused =
            record.calls.iter().rfind(|it| it.kind.from == id).filter(|it| !it.is_served());
        let mut causes = Vec::from_iter(refused.map(|it| cause::describe(system, it)));
        causes.extend(
            cause::logged(record, host, 0, u64::MAX).map(|it| format!("{name} logged: {it}")),
        );
        let has_tried = !causes.is_empty() || record.operations.iter().any(|it| it.host == host);
        causes.extend(cause::denied(system, record, host));
        let text = format!(
            "{name} never reached a server. Give it an address such as {{{server}}}, not localhost or a fixed port"
        );
        causes.insert(0, text);
        if record.calls.iter().any(|it| it.kind.from == id && it.is_served()) {
            let text = format!("{name} connected, but never read or wrote anything");
            found.problems.extend(active.is_empty().then_some(text));
        } else if has_tried || active.is_empty() {
            found.problems.extend(causes);
        } else {
            found.warnings.push(causes.join("; "));
        }
    }
    found
}

/// Stores in a recipe what the fault-free run leads us to expect of the other runs.
pub fn expect(system: &System, record: &Record, recipe: &mut Recipe) {
    let all = series::all(system, record);
    recipe.expected = expectations(system, &all);
    for (name, writes) in rejections::dependencies(system, record) {
        recipe.expected.entry(name).and_modify(|expected| expected.depends_on = Some(writes));
    }
    recipe.list_time_ms = recipe.list_time_ms.max(record.list_time.div_ceil(MS));
    recipe.checked = deploy_coverage::checked(system, record);
    recipe.counted.clone_from(&record.counted_checks);
    let writers = deploy_coverage::writers(system, record, Position::default());
    let warm = series::requests(system, record).next().map_or(0, |it| it.sent) + system.time / 4;
    for series in all.iter().filter(|_| !system.deploy.is_empty()) {
        let Some((expected, call)) = recipe.expected.get_mut(&series.name).zip(series.example)
        else {
            continue;
        };
        let roots =
            series.attempts.iter().filter_map(|it| Some(&record.calls[record.root(it.call?)]));
        let unprompted = roots.filter(|it| system.role(it.from) == Role::Machine).count();
        expected.causes_writes = writers.contains_key(&series.name);
        expected.stores_input = writers.get(&series.name) == Some(&true);
        expected.codes = series.unusual_codes(record);
        expected.is_late = series.successes().any(|it| it.start > warm);
        expected.recurs =
            expected.is_steady || expected.is_late && system.program(call.from).repeats;
        expected.must_survive_deploy =
            series.source == Source::ClientRequest || unprompted * 2 > series.attempts.len();
        expected.is_write = call.may_write();
    }
    let long_polls = all.into_iter().filter(|it| it.is_long_poll(system, record));
    recipe.long_polls = long_polls.map(|it| it.name).collect();
}

/// How each kind that worked in the fault-free run behaved.
pub(crate) fn expectations(system: &System, all: &[Series<'_>]) -> BTreeMap<String, Expected> {
    let requests =
        all.iter().filter(|it| it.source == Source::ClientRequest).flat_map(|it| &it.attempts);
    let times = requests.map(|it| it.start);
    let (first, last) = (times.clone().min().unwrap_or(0), times.max().unwrap_or(0));
    let expected = all.iter().filter(|it| it.is_work()).filter_map(|series| {
        let (earliest, latest) =
            (series.successes().next()?.start, series.successes().next_back()?.start);
        let caller = series.example.filter(|_| series.source == Source::Service);
        let mut ended = series.attempts.iter().filter(|it| it.end.is_some());
        let expected = Expected {
            machine: caller.map(|it| system.program(it.from).name.clone()),
            calls_preset: series.example.is_some_and(|it| system.program(it.to).preset.is_some()),
            always_succeeded: ended.all(Attempt::has_succeeded),
            is_steady: latest.saturating_sub(earliest) * STEADY_PARTS > last - first
                && latest + (last - first) / STEADY_PARTS >= last,
            ..Expected::default()
        };
        Some((series.name.clone(), expected))
    });
    expected.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{assert_says, record, system};

    fn check(calls: &str, expected: &str) {
        let system = system("");
        let Validation { problems, warnings, .. } =
            validate(&system, &record(&system, 2_000, calls));
        let warning = warnings.first().map(|_| "only a warning".to_owned());
        assert_says(calls, &problems.into_iter().next().or(warning).unwrap_or_default(), expected);
    }

    #[test]
    fn a_request_must_mostly_work_without_faults() {
        for (results, expected) in [
            ("200*10", ""),
            ("200*5 @1500 open", "POST /pay hangs"),
            ("200*5 @1501 open", ""),
            ("200*5 +600 lost", "POST /pay hangs"),
            ("+600 lost 200*5 lost", "only a warning"),
            ("+600 lost 200 lost*2", "POST /pay hangs"),
            ("200*2 500*3", "failed 3 of 5 times"),
            ("200*3 500*3", "only a warning"),
            ("200 500*2", "only a warning"),
            ("500*5 200*2", "only a warning"),
            ("200 503*8 200", "only a warning"),
            ("200 503*9 200", "2 of 11 requests succeeded"),
            ("200*9 500*8", "failed the last 8 times"),
            ("200*9 500*7", "only a warning"),
            ("200 409*10", "1 of 11 requests succeeded"),
            ("200 409*9", "only a warning"),
            ("200*3 409*3", ""),
            ("409*3; c app GET /: 200*9", "0 of 3 write requests succeeded"),
            ("409*2; c app GET /: 200*9", ""),
            ("200*7 401*8", "denied in the last 8 of 15"),
            ("200*8 401*8", ""),
            ("200*2 401*7", "only a warning"),
        ] {
            check(&format!("c app POST /pay: {results}"), expected);
        }
    }

    #[test]
    fn a_client_must_send_a_request() {
        check("", "c never reached a server");
        check("c app connect: refused", "c never reached a server");
        check("c db connect: ok; c db BEGIN: ok", "c connected, but never read or wrote");
        check("c db connect: ok; c db SELECT t: ok", "");
    }

    #[test]
    fn a_call_is_steady_if_it_spans_a_third_of_the_run_and_reaches_the_last_third() {
        let system = system("");
        for (results, is_steady, always_succeeded) in [
            ("ok @600 ok", true, true),
            ("ok @599 ok", false, true),
            ("@599 ok @900 ok", true, true),
            ("@600 ok @900 ok", false, true),
            ("ok*9 open", true, true),
            ("ok*9 23505", true, false),
        ] {
            let calls = format!("c app GET /: 200*10; app db INSERT t: {results}");
            let record = record(&system, 1_000, &calls);
            let all = expectations(&system, &series::all(&system, &record));
            let insert = &all["app → db: INSERT t"];
            assert_eq!(insert.is_steady, is_steady, "{results}");
            assert_eq!(insert.always_succeeded, always_succeeded, "{results}");
        }
    }
}
