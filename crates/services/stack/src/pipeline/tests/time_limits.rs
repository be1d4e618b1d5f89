//! Tests that run out of time or are interrupted. The clock counts runs or trials, not seconds.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::testing::{WALLET, wallet};
use splitbrain_stack_model::config::Installed;
use splitbrain_stack_run::backend::scripted::Scripted;
use splitbrain_stack_run::builtin::BuiltinHosts;
use splitbrain_stack_run::run::{Environment, Monitor, TrialNews, run};

use super::*;
use crate::options::Races;

const ORDERS: &str = "
    machines.db = 'x'
    machines.app = 'x {db}'
    clients.list.requests = [{ post = '{app}/orders' }, { post = '{app}/refunds' }]
";

/// A service that fails if it gets a request while it is waiting for the database.
fn racy() -> Script {
    let (mut waiting, mut has_read) = (None, false);
    Box::new(move |io, name, input| match (name, input) {
        ("app", Input::Request(connection, _)) if waiting.is_some() => io.respond(connection, 500),
        ("app", Input::Request(connection, _)) => {
            (waiting, has_read) = (Some(connection), false);
            io.request("db", "GET /rows");
        }
        ("app", Input::Response(_)) if !has_read => {
            has_read = true;
            io.request("db", "POST /rows");
        }
        ("app", Input::Response(_)) => {
            waiting.take().into_iter().for_each(|it| io.respond(it, 200));
        }
        ("db", Input::Request(connection, _)) => io.respond(connection, 200),
        _ => {}
    })
}

/// Returns the exit status and the report. `clock` gets the runs started and the trials finished.
fn test(
    file: &str,
    script: fn() -> Script,
    options: &Options,
    clock: impl Fn(u64, u64) -> Clock + Sync,
) -> (u8, String) {
    let (system, runs, trials) = (&parse(file).unwrap(), AtomicU64::new(0), AtomicU64::new(0));
    let clock = &|| clock(runs.load(Relaxed), trials.load(Relaxed));
    let execute = &|recipe: &Recipe, mode, monitor: &dyn Monitor| {
        runs.fetch_add(1, Relaxed);
        let environment = Environment {
            system,
            installed: &Installed::default(),
            is_real: false,
            mode,
            is_cancelled: &|| clock() == Clock::Interrupted || monitor.is_cancelled(),
            on_fault: &|| {},
            // With a limit, the trials have no time at all.
            time_used: &|| if options.budget.time.is_some() { 100 } else { 0 },
            on_trials: &|news| {
                trials.fetch_add(matches!(news, TrialNews::TrialFinished).into(), Relaxed);
                monitor.on_trials(news);
            },
        };
        let backend = &mut Scripted::new(system, script());
        let mut result = run(environment, &mut BuiltinHosts::new(backend, system, None), recipe)?;
        result.trials.is_interrupted = clock() == Clock::Interrupted;
        Ok(result)
    };
    let pipeline = Pipeline { system, options, execute, clock, progress: &|_| {} };
    let verdict = pipeline.test(Vec::new(), &SetupResult::default()).ok().unwrap();
    (verdict.validity().exit_status(), Screen { columns: 300, ..Screen::plain(&verdict) }.text())
}

#[track_caller]
fn check((status, text): (u8, String), expected_status: u8, expected: &[&str]) {
    assert_eq!(status, expected_status, "{text}");
    assert!(expected.iter().all(|it| text.contains(it)), "{text}");
}

#[test]
fn a_run_is_only_abandoned_if_the_verdict_does_not_need_it() {
    let options = Options { races: Races::Off, ..options(0..20) };
    let from_run = |nth, clock| {
        let clock = |runs, _| if runs >= nth { clock } else { Clock::Running };
        test(WALLET, || wallet(true), &options, clock)
    };
    check(from_run(1, Clock::Expired), 0, &["2 runs passed"]);
    check(from_run(4, Clock::Overtime), 0, &["4 runs passed"]);
    check(from_run(4, Clock::Expired), 0, &["3 runs passed", "still in progress"]);
    check(from_run(4, Clock::Interrupted), 2, &["after 3 runs", "was interrupted"]);
}

#[test]
fn stopped_race_trials_keep_their_counts_and_suspects() {
    let options = Options { races: Races::Only, kinds: Some(Vec::new()), ..options(0..1) };
    let stop = |clock, at_run, at_trial| {
        test(ORDERS, racy, &options, |runs, trials| {
            if runs >= at_run && trials >= at_trial { clock } else { Clock::Running }
        })
    };
    let suspect = "a possible RACE-ERROR when POST /orders is sent twice at once";
    check(stop(Clock::Interrupted, 2, 0), 2, &["no trials finished", "was interrupted"]);
    check(stop(Clock::Interrupted, 2, 2), 1, &["before the search", "when POST /orders"]);
    check(stop(Clock::Interrupted, 3, 0), 2, &["1 trial on 1 pair", suspect]);
    check(stop(Clock::Interrupted, 4, 0), 1, &["before the search", "when POST /refunds"]);
    check(stop(Clock::Overtime, 2, 1), 2, &["1 trial on", "--for", "any race of POST /refunds"]);
    check(stop(Clock::Overtime, 2, 2), 1, &["RACE-ERROR"]);
}

#[test]
fn trials_without_time_still_try_every_write_and_say_what_is_left() {
    let mut options = Options { races: Races::Only, kinds: Some(Vec::new()), ..options(0..1) };
    options.budget.time = Some(Duration::from_secs(60));
    let options = Options { keep_going: true, ..options };

    let expected = ["when POST /orders", "when POST /refunds", "more time with --for"];
    check(test(ORDERS, racy, &options, |_, _| Clock::Running), 1, &expected);
}

#[test]
fn the_default_test_has_a_limit_of_which_the_trials_get_most() {
    let mut options = options(0..40);
    assert_eq!(options.time_for_races(Duration::ZERO), None);

    options.budget.is_default = true;
    let minutes = |count: u64| Duration::from_secs(60 * count);
    assert_eq!(options.time_for_races(minutes(1)), Some(minutes(3)));
    assert_eq!(
        [5, 6, 8].map(|it| options.clock(minutes(it))),
        [Clock::Running, Clock::Overtime, Clock::Expired]
    );
}

#[test]
fn overtime_is_a_fifth_of_the_limit_or_half_a_minute() {
    for (limit, end) in [(10, 40), (600, 720)] {
        let mut options = options(0..1);
        options.budget.time = Some(Duration::from_secs(limit));
        let clocks =
            [limit - 1, limit, end - 1, end].map(|it| options.clock(Duration::from_secs(it)));
        assert_eq!(clocks, [Clock::Running, Clock::Overtime, Clock::Overtime, Clock::Expired]);
    }
}
