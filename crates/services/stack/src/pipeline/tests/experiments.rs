//! Verdicts that take further runs to reach: client failures, hidden damage and replays.

use crate::testing::{WALLET, execute, lost_response, recipe, wallet};

use super::*;
use crate::replay::saved_run::{Needs, SavedRun};
use crate::replay::test_fix;

const SUITE: &str = "
    machines.app = 'x'
    clients.suite = { run = 'x {app}', repeat = true }
    test.recovery = '3s'
";

#[track_caller]
fn check(
    file: &str,
    kind: FaultKind,
    script: &(dyn Fn() -> Script + Sync),
    status: u8,
    expected: &str,
) {
    let system = &parse(file).unwrap();
    let pipeline = Pipeline {
        system,
        options: &Options { kinds: Some(vec![kind]), short_runs: true, ..options(0..3) },
        execute: &|recipe, mode, _| execute_in(mode, system, script(), recipe),
        clock: &|| Clock::Running,
        progress: &|_| {},
    };
    assert_verdict(
        &pipeline.test(Vec::new(), &SetupResult::default()).ok().unwrap(),
        status,
        expected,
    );
}

#[track_caller]
fn assert_verdict(verdict: &Verdict<'_>, status: u8, expected: &str) {
    let text = Screen { columns: 300, ..Screen::plain(verdict) }.text();
    assert!(verdict.validity().exit_status() == status && text.contains(expected), "{text}");
}

/// Sends three requests, and then decides from its errors and the server's count whether it failed.
fn suite(fails: fn(u32, u32) -> bool, words: &'static str) -> Script {
    let (mut done, mut errors, mut received) = (0, 0, 0);
    Box::new(move |io, name, input| {
        match (name, input) {
            ("suite", Input::Start) => (done, errors, received) = (0, 0, 0),
            ("suite", Input::Response(Some(_))) => done += 1,
            ("suite", _) => errors += 1,
            (_, Input::Request(connection, _)) => {
                received += 1;
                return io.respond(connection, 200);
            }
            _ => return,
        }
        if done < 3 {
            return io.request("app", &format!("POST /pay?n={done}"));
        }
        io.print(words);
        io.exit(fails(errors, received).into());
    })
}

#[test]
fn what_a_client_prints_does_not_decide_whether_it_found_a_bug() {
    for words in ["FAILED test_timeout: connection reset", "AssertionError: charged twice"] {
        let kind = FaultKind::LostResponse;
        check(SUITE, kind, &|| suite(|_, received| received > 3, words), 1, "CHECK-FAILED");
        check(SUITE, kind, &|| suite(|errors, _| errors > 0, words), 0, "ignored");
    }
}

/// Each repetition submits a job and polls for it. The service retries a failed job after `delay`.
fn jobs(delay: u64) -> Script {
    let (mut polls, mut due) = (0, 0);
    Box::new(move |io, name, input| match (name, input) {
        ("suite", Input::Start) => {
            polls = 0;
            io.request("app", "POST /jobs");
        }
        ("suite", Input::Response(Some(200))) => io.exit(0),
        ("suite", Input::Response(Some(_))) if polls < 4 => io.set_timer(30 * MS),
        ("suite", Input::Timer) => {
            polls += 1;
            io.request("app", "GET /job");
        }
        ("suite", _) => io.exit(1),
        ("app", Input::Request(connection, request)) if request == "POST /jobs" => {
            due = u64::MAX;
            io.respond(connection, 202);
            io.request("db", "POST /rows");
        }
        ("app", Input::Response(status)) => due = io.now + status.map_or(delay, |_| 0),
        (_, Input::Request(connection, _)) => {
            io.respond(connection, if io.now >= due { 200 } else { 202 });
        }
        _ => {}
    })
}

#[test]
fn a_test_that_polls_may_miss_late_work_but_not_lost_work() {
    let file = &format!("machines.db = 'x'{SUITE}");
    check(file, FaultKind::Reset, &|| jobs(60 * SECOND), 0, "ignored");
    check(file, FaultKind::Reset, &|| jobs(100_000 * SECOND), 1, "CHECK-FAILED");
}

#[test]
fn a_fault_that_interrupts_a_test_does_not_hide_that_its_job_was_lost() {
    let system = &parse(&format!("machines.db = 'x'{SUITE}")).unwrap();
    let calls = ["app → db: POST /rows", "suite → app: GET /job"];
    for (delay, is_lost) in [(60 * SECOND, false), (100_000 * SECOND, true)] {
        let execute = &|recipe: &Recipe, experiment| {
            execute_in(Mode { experiment, ..Mode::default() }, system, jobs(delay), recipe)
        };
        let run = |it: Recipe| Lab { system, is_real: false, execute }.run(&it).ok().unwrap();
        let both = run(recipe(calls.map(|it| lost_response(it, 1)).into()));
        assert!(both.failure.is_none() && both.fired.len() == 2);
        let mut follow_ups = FollowUps::default();
        follow_ups.add(system, &both);
        let failed = follow_ups.recipes(false).map(|it| run(it).failure.is_some());
        assert_eq!(Vec::from_iter(failed), [is_lost]);
    }
}

#[test]
fn a_client_may_ask_for_an_error_page_but_not_ignore_a_failed_write() {
    for (first, status, expected) in [("GET /x", 0, "runs passed"), ("POST /x", 2, "always failed")]
    {
        let script = &|| -> Script {
            Box::new(move |io, name, input| match (name, input) {
                ("client", Input::Start) => io.request("app", first),
                ("client", _) => io.request("app", "POST /orders"),
                (_, Input::Request(connection, request)) => {
                    io.respond(connection, if request == first { 500 } else { 200 });
                }
                _ => {}
            })
        };
        check(FILE, FaultKind::Reset, script, status, expected);
    }
}

/// Creates and deletes a user. If the user already exists, the service responds with `status`.
fn fixture(status: u16) -> Script {
    let mut exists = false;
    Box::new(move |io, name, input| match (name, input) {
        ("suite", Input::Start) => io.request("app", "POST /user"),
        ("suite", Input::Response(Some(201))) => io.request("app", "DELETE /user"),
        ("suite", Input::Response(status)) => io.exit((status != Some(204)).into()),
        (_, Input::Request(connection, request)) => {
            let created = if exists { status } else { 201 };
            exists = request.starts_with("POST");
            io.respond(connection, if exists { created } else { 204 });
        }
        _ => {}
    })
}

#[test]
fn a_suite_may_keep_failing_only_over_its_own_leftovers() {
    check(SUITE, FaultKind::Reset, &|| fixture(409), 0, "gave up");
    check(SUITE, FaultKind::Reset, &|| fixture(200), 2, "kept failing after the faults");
}

/// A service that updates a cache, and responds with `status` if that fails.
fn cache(status: u16) -> Script {
    let (mut waiting, mut is_stale) = (None, false);
    Box::new(move |io, name, input| match (name, input) {
        ("client", _) => io.request("app", "POST /price"),
        ("app", Input::Request(connection, _)) => {
            (waiting, is_stale) = (Some(connection), true);
            io.request("db", "POST /cache");
        }
        ("app", Input::Response(got)) => io.respond(waiting.unwrap(), got.unwrap_or(status)),
        ("db", Input::Request(connection, _)) => {
            is_stale = false;
            io.respond(connection, 200);
        }
        ("check-fresh", _) => io.exit(is_stale.into()),
        _ => {}
    })
}

#[test]
fn a_later_write_does_not_hide_an_error_that_the_service_ignored() {
    let file = &format!("{FILE}checks.fresh = 'x'");
    check(file, FaultKind::Reset, &|| cache(200), 1, "fresh: ");
    check(file, FaultKind::Reset, &|| cache(500), 0, "3 runs passed");
}

#[test]
fn an_accepted_finding_hides_no_other_from_the_same_run() {
    let file = format!("{WALLET}checks.twin = {{ exactly-once = 'charge', run = 'x' }}\n");
    let script = &|| -> Script {
        let mut wallet = wallet(false);
        Box::new(move |io, name, input| wallet(io, &name.replace("twin", "once"), input))
    };
    check(&file, FaultKind::LostResponse, script, 1, "also found  ONCE-DUPLICATE in twin");
    let [once, twin] = ["once", "twin"].map(|name| {
        let rest = "finding = 'ONCE-DUPLICATE', at = 'client -> app: POST /charges/*'";
        format!("accepted.{name} = {{ check = '{name}', reason = 'known', {rest} }}\n")
    });
    for (entries, status) in [(once.clone() + &twin, 0), (once, 1), (twin, 1)] {
        check(&format!("{file}{entries}"), FaultKind::LostResponse, script, status, "");
    }
}

#[test]
fn a_replay_passes_only_if_wider_runs_do() {
    let system = &parse(WALLET).unwrap();
    // This limit stops the client before its retry.
    let mut saved = recipe(vec![lost_response("client → app: POST /charges/*", 2)]);
    (saved.request_limits, saved.fired) = ([("client".into(), 2)].into(), [0.into()].into());
    let unlimited = Recipe { request_limits: [].into(), ..saved.clone() };
    let found = execute(system, wallet(false), &unlimited).ok().unwrap().failure.unwrap();
    saved.muted.insert(found.kind(system));
    for (is_fixed, hangs_at, status, expected) in [
        (true, u64::MAX, 0, "without faults, with all requests, with longer faults and"),
        (false, u64::MAX, 1, "it fails with all requests"),
        (true, 500 * MS, 2, "POST /charges/* hangs"),
    ] {
        let execute = &|recipe: &Recipe, _| {
            let mut wallet = wallet(is_fixed);
            let script: Script = Box::new(move |io, name, input| {
                if name != "app" || io.now < hangs_at {
                    wallet(io, name, input);
                }
            });
            execute(system, script, recipe)
        };
        let lab = Lab { system, is_real: false, execute };
        let exact = lab.run(&saved).ok().unwrap();
        assert!(exact.failure.is_none());
        let saved = SavedRun {
            is_confined: false,
            recipe: saved.clone(),
            verdict: serde_json::Value::Null,
            needs: Needs::default(),
        };
        assert_verdict(
            &test_fix(system, lab, &SetupResult::default(), &saved, exact).ok().unwrap(),
            status,
            expected,
        );
    }
}
