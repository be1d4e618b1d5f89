//! Lets days pass after one visit, across a clock change, and watches the scheduled jobs.
//!
//! A job may skip Sundays on purpose, and that is when clocks change. So an anomaly only counts if
//! the same days of the following week don't have it.

use splitbrain_stack_model::messages::mail::SEND;
use splitbrain_stack_model::recipe::pair::{ClockChange, Pair, PairKind, Start};
use splitbrain_stack_model::time::SECOND;

use super::checks;
use super::driver::Driver;
use super::pairs::{Found, Verdict};
use super::restarts::survives_restart;
use crate::backend::Signal;
use crate::check::race::{Contrast, DAILY_JOB};
use crate::races::calendar::{DAY, Signs, local_time};
use crate::races::compare::Difference;
use crate::races::daily::{self, Anomaly, HOUR, Job};
use crate::races::effects::repetition;
use crate::races::facts::FactKind;
use crate::races::gaps::Gap;
use crate::races::trial::{A, Trial};
use crate::run::coordinator::Experiment;
use crate::run::phases::waiting::doze_unless;
use crate::run::result::Halt;

const DAYS_BEFORE: u64 = 3;
const DAYS_AFTER: u64 = 2;
/// A service that polls more often makes the days too expensive to try without being asked.
const CHEAP_PERIOD: u64 = 10 * SECOND;
const CALLS_MAX: usize = 150_000;
/// How many calls of each run a report shows.
const CALLS_SHOWN: usize = 2;

/// The days that one trial has simulated.
struct Days {
    trial: Trial,
    jobs: Vec<Job>,
    /// What the checks reported after the visit, before the days began.
    checks_before: checks::Results,
    /// In the run's time, when the clocks changed and when the days ended.
    change: u64,
    end: u64,
}

impl Days {
    /// The local date and time of day at a time of the run.
    fn local(&self, change: &ClockChange, time: u64) -> (String, String) {
        let seconds = (time.cast_signed() - self.change.cast_signed()) / SECOND.cast_signed();
        local_time(change, change.at + seconds)
    }
}

/// A pair for each clock change, if the system seems to have a scheduler. Notes what is left out.
pub(super) fn plan(driver: &mut Driver<'_, '_>) -> Vec<Pair> {
    let Driver { run, steps, activity, totals, .. } = driver;
    let system = run.system;
    if system.races.days == Some(false) || steps.is_empty() {
        return Vec::new();
    }
    let signs = Signs::find(system);
    let record = &run.world.record;
    let services = || system.programs.iter_enumerated().filter(|(_, program)| program.is_service());
    let has_idle_worker = services().any(|(id, program)| {
        let mut calls = record.calls.iter().filter(|call| call.is_work());
        !run.world.listens(program.hosts[0])
            && run.world.hosts[program.hosts[0]].down.is_none()
            && !calls.any(|call| call.kind.from == id)
    });
    let has_unused_stub = record.called_stubs(system).len() < system.stubs().count();
    let shortest_period = activity.shortest_period();
    let has_timers = has_unused_stub || shortest_period.is_some();
    let is_asked_for = system.races.days == Some(true);
    if !(is_asked_for || signs.has_scheduler || has_idle_worker || signs.has_zone() && has_timers) {
        return Vec::new();
    }

    if !is_asked_for && !services().all(|(_, program)| survives_restart(program)) {
        let gap = "scheduled jobs over several days: that takes a restart, which `survives` rules \
                   out. Set days = true under [races]";
        totals.not_tested.insert(gap.into());
        return Vec::new();
    }

    let now = system.unix_time(0);
    let mut changes = signs.clock_changes(now);
    let has_copies = services().any(|(_, program)| program.hosts.len() > 1);
    let is_promising = !changes.is_empty() || has_idle_worker || has_copies && has_unused_stub;
    let is_cheap = shortest_period.is_none_or(|period| period >= CHEAP_PERIOD);
    if !(is_asked_for || is_promising && is_cheap) {
        totals
            .not_tested
            .insert("scheduled jobs over several days: set days = true under [races]".into());
        return Vec::new();
    }
    if changes.is_empty() {
        totals.not_tested.insert(
            "scheduled jobs across a clock change: found no time zone that has one. Under [env], set \
             TZ to a name such as Europe/Berlin"
                .into(),
        );
        changes.push(ClockChange { at: now + 7 * DAY, zone: "UTC".into(), offsets: [0; 2] });
    }
    let pair = |change| Pair { kind: PairKind::Days(change), steps: [0; 2], start: Start::Initial };
    changes.into_iter().map(pair).collect()
}

pub(super) fn try_days(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    change: &ClockChange,
) -> Result<Option<Verdict>, Halt> {
    let Some(days) = let_days_pass(driver, pair, change.at)? else { return Ok(None) };
    let (date, _) = local_time(change, change.at);
    driver.totals.gaps.note(Gap::DailyJob, "scheduled jobs", !days.jobs.is_empty());
    if !days.jobs.is_empty() {
        driver.totals.days.insert(format!("{date} in {}", change.zone));
    }

    let failure = checks::new_failure(driver, &days.checks_before)?;
    let found = find_anomaly(driver, pair, change, &days)?;
    if found.is_some() || failure.is_none() {
        return Ok(found.map(|found| (found, None)));
    }

    let mut trial = days.trial;
    let runs = days.jobs.iter().flat_map(|job| &job.runs);
    let calls = runs.flat_map(|run| run.calls.iter().take(CALLS_SHOWN));
    trial.calls = calls.map(|id| (*id, None)).collect();
    Ok(Some((
        Found { schedule: 0, trial, difference: Difference::default(), digest: None },
        failure,
    )))
}

fn find_anomaly(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    change: &ClockChange,
    days: &Days,
) -> Result<Option<Found>, Halt> {
    let (date, _) = local_time(change, change.at);
    let anomalies = |driver: &Driver<'_, '_>, days: &Days| {
        let record = &driver.run.world.record;
        let found = days.jobs.iter().enumerate();
        Vec::from_iter(found.filter_map(|(position, job)| {
            Some((position, job.anomaly(record, days.change, days.end)?))
        }))
    };
    let mut suspects = anomalies(driver, days);
    let needs_control = |anomaly: &Anomaly| !matches!(anomaly, Anomaly::OnEachInstance(_));

    // If each instance notes that it has started, but only one does the work, they have a lock.
    let doubled = Vec::from_iter(suspects.iter().map(|(job, _)| *job));
    suspects.retain(|(job, anomaly)| {
        let own = &days.jobs[*job];
        let mut others = days.jobs.iter().enumerate().filter(|(it, _)| !doubled.contains(it));
        needs_control(anomaly) || own.is_side_effect || !others.any(|(_, it)| it.runs_with(own))
    });

    let [before, after] = change.offsets;
    suspects.retain(|(_, anomaly)| before != after || !needs_control(anomaly));
    suspects.retain(|&(job, anomaly)| {
        let (date_of_anomaly, _) = days.local(change, days.jobs[job].time_of(anomaly));
        // The control week cannot show what a job does at the start of each month.
        let may_be_monthly = date_of_anomaly != date && date_of_anomaly.ends_with("-01");
        !(needs_control(&anomaly) && may_be_monthly)
    });
    // The exploration has had its control, but among several suspects it may have excused some.
    let is_confirmation = matches!(driver.run.environment.mode.experiment, Experiment::Confirm(_));
    let is_verified = is_confirmation && suspects.len() == 1;
    if !is_verified && suspects.first().is_some_and(|(_, anomaly)| needs_control(anomaly)) {
        let Some(control) = let_days_pass(driver, pair, change.at + 7 * DAY)? else {
            return Ok(None);
        };
        let usual = anomalies(driver, &control);
        suspects.retain(|(position, anomaly)| {
            let suspect = &days.jobs[*position];
            let is_same = |job: &Job| suspect.is_same(days.change, job, control.change);
            let is_daily = control.jobs.iter().any(is_same);
            let is_usual = usual.iter().any(|(other, _)| is_same(&control.jobs[*other]));
            !needs_control(anomaly) || is_daily && !is_usual
        });
    }
    Ok(suspects.first().map(|&(job, anomaly)| finding(driver, change, days, job, anomaly)))
}

/// Restarts the services a few days before a Unix time, sends one visit, and waits.
fn let_days_pass(driver: &mut Driver<'_, '_>, pair: &Pair, at: i64) -> Result<Option<Days>, Halt> {
    let system = driver.run.system;
    driver.reset(pair)?;
    let world = &mut driver.run.world;
    let change = world.after(DAYS_BEFORE * 24 * HOUR);
    let shift_ms = (at - world.unix_time(change)) * 1_000;
    system.hosts.keys().for_each(|host| world.backend.signal(host, Signal::ShiftClock(shift_ms)));
    driver.restart_services()?;
    for session in driver.sessions() {
        let mut user = driver.new_user(session, A);
        driver.send_steps(&mut user, |_, step| step.request.method != "DELETE")?;
    }

    let checks_before = checks::results(driver)?;
    driver.check_results = None;

    driver.switch_hooks(true);
    let mut trial = driver.begin_trial();
    let first = driver.run.world.record.calls.len();
    let end = change + DAYS_AFTER * 24 * HOUR;
    let time = end - driver.run.world.now();
    let (time_used, limit) = (driver.run.environment.time_used, driver.max_time_used);
    let has_passed = doze_unless(driver.run, time, CALLS_MAX, || time_used() >= limit);
    driver.end_trial(&mut trial);
    driver.switch_hooks(false);
    if !has_passed? {
        let why = match driver.has_time() {
            true => "the services make too many calls while idle",
            false => "the time ran out; give the test more with --for",
        };
        driver.totals.not_tested.insert(format!("scheduled jobs over several days: {why}"));
        return Ok(None);
    }
    let record = &driver.run.world.record;
    driver.totals.called_stubs.extend(record.called_stubs(system));
    Ok(Some(Days { trial, jobs: daily::jobs(system, record, first), checks_before, change, end }))
}

fn finding(
    driver: &Driver<'_, '_>,
    change: &ClockChange,
    days: &Days,
    job: usize,
    anomaly: Anomaly,
) -> Found {
    let Job { key: (name, _), is_side_effect, runs } = &days.jobs[job];
    let local = |time: u64| days.local(change, time);
    let (Anomaly::OnEachInstance(own) | Anomaly::Doubled(own) | Anomaly::Skipped(own)) = anomaly;
    let time = days.jobs[job].time_of(anomaly);
    let nearby = runs.iter().filter(|run| run.start.abs_diff(time) < 12 * HOUR);
    let describe = |run: &daily::JobRun| match (local(run.start), run.calls.len()) {
        ((_, clock), 1) => format!("at {clock}"),
        ((_, clock), count) => format!("{count} times at {clock}"),
    };
    let times = Vec::from_iter(nearby.map(describe));
    let times = if times.is_empty() { "never".into() } else { times.join(" and ") };
    let (date, _) = local(time);
    let twice = if *is_side_effect { repetition(name) } else { format!("{name} runs twice") };
    let (change_date, _) = local(days.change);
    let relation = if date == change_date { "when" } else { "within a day of when" };
    let cause = format!("on {date}, {relation} the clocks change in {}", change.zone);
    let (headline, label, usual) = match anomaly {
        Anomaly::OnEachInstance(_) => (
            format!("{twice} a day, because each instance runs the job"),
            "expected",
            "once".into(),
        ),
        Anomaly::Doubled(_) => (format!("{twice} {cause}"), "other days", describe(&runs[0])),
        Anomaly::Skipped(_) => {
            let what = if name == SEND { "email" } else { name };
            (format!("the daily {what} is skipped {cause}"), "other days", describe(&runs[0]))
        }
    };

    let mut trial = days.trial.clone();
    let shown = runs.iter().filter(|run| run.start.abs_diff(time) < 27 * HOUR);
    let calls = shown.flat_map(|run| run.calls.iter().take(CALLS_SHOWN));
    trial.calls = calls.map(|id| (*id, None)).collect();
    let subject = (FactKind::Called, name.clone());
    let is_repeated = *is_side_effect && anomaly != Anomaly::Skipped(own);
    let link = driver.run.world.record.calls[runs[own].calls[0]].kind.name(driver.run.system);
    let difference = Difference {
        id: DAILY_JOB,
        headline: Some(headline),
        contrasts: vec![Contrast { label, ..Contrast::new(link, times, usual) }],
        surplus: is_repeated.then(|| subject.clone()).into_iter().collect(),
        subjects: vec![subject],
        is_on_each_instance: anomaly == Anomaly::OnEachInstance(own),
        ..Difference::default()
    };
    Found { schedule: 0, trial, difference, digest: None }
}
