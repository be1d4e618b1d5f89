//! Sabotage that only shows once a particular fault has happened.

use super::*;
use crate::options::injection::parse_injection;

/// The exit code and the report of a test.
pub(super) fn test(
    file: &str,
    options: &Options,
    script: &(dyn Fn() -> Script + Sync),
) -> (u8, String) {
    let system = parse(file).unwrap();
    let pipeline = Pipeline {
        system: &system,
        options,
        execute: &|recipe, mode, _| execute_in(mode, &system, script(), recipe),
        clock: &|| Clock::Running,
        progress: &|_| {},
    };
    let faults = options.fixed_faults(&system).unwrap();
    let verdict = pipeline.test(faults, &SetupResult::default()).ok().unwrap();
    let report = Screen { columns: 200, ..Screen::plain(&verdict) }.text();
    (verdict.validity().exit_status(), report)
}

pub(super) fn injecting(fault: &str) -> Options {
    let injected = vec![vec![parse_injection(fault, false).unwrap()]];
    Options { injected, shrink: 0, ..options(0..2) }
}

#[track_caller]
pub(super) fn check((status, report): (u8, String), expected_status: u8, expected: &str) {
    assert!(status == expected_status && report.contains(expected), "{report}");
}

/// Every order is for the same customer. After a restart, the service may skip one receipt.
fn receipts(skips_one: bool, rows_per_order: usize) -> Script {
    let mut orders = 0;
    let mut starts = 0;
    let mut has_skipped = false;
    Box::new(move |io, name, input| match (name, input) {
        ("app", Input::Start) => starts += 1,
        ("app", Input::Request(connection, _)) => {
            orders += 1;
            io.respond(connection, 200);
            if skips_one && starts > 1 && !has_skipped {
                has_skipped = true;
            } else {
                io.request("post", "POST /receipts?to=ann");
            }
        }
        ("check-receipt", Input::Start) => {
            (0..orders * rows_per_order).for_each(|_| io.print("ann"));
            io.exit(0);
        }
        _ => {}
    })
}

#[test]
fn one_side_effect_does_not_stand_for_every_row_with_its_value() {
    let file = "
        machines.app = 'x {post}'
        stubs.post.'POST /receipts' = {}
        clients.list.requests = [{ post = '{app}/orders' }]
        checks.receipt = { run = 'x', followed-by = 'post: POST /receipts', with.url = 'to={}' }
    ";
    let options = &injecting("at=0.5 for=0.1 restart app");
    check(test(file, options, &|| receipts(false, 1)), 0, "passed");
    check(test(file, options, &|| receipts(true, 1)), 1, "but post got only");
    // A join repeats its values even without faults.
    check(
        test(file, options, &|| receipts(false, 2)),
        0,
        "a call for each row of the check receipt",
    );
}

/// `POST /write` goes to the path `written`. `GET /secret` is rejected if the service can read
/// `/bans`, unless the last write to that path has failed.
fn gate(written: &'static str, fails_open: bool) -> Script {
    let mut waiting = None;
    let mut is_banned = true;
    Box::new(move |io, name, input| match (name, input) {
        ("app", Input::Request(connection, request)) => {
            let is_write = request.starts_with("POST");
            waiting = Some((connection, is_write));
            let target = if is_write { written } else { "GET /bans" };
            io.request(if target.ends_with("bans") { "bans" } else { "log" }, target);
        }
        ("app", Input::Response(status)) => {
            let Some((connection, is_write)) = waiting.take() else { return };
            if is_write && written.ends_with("bans") {
                is_banned = status.is_some();
            }
            let status = match (is_write, status) {
                (false, Some(_)) if is_banned => 403,
                (_, Some(_)) => 200,
                (false, None) if fails_open => 200,
                (_, None) => 503,
            };
            io.respond(connection, status);
        }
        (_, Input::Request(connection, _)) => io.respond(connection, 200),
        _ => {}
    })
}

#[test]
fn only_a_related_failure_excuses_a_request_that_should_have_been_rejected() {
    let file = "
        machines = { log = 'x', bans = 'x', app = 'x {log} {bans}' }
        clients.list.retries = 0
        clients.list.requests = [{ post = '{app}/write' }, { get = '{app}/secret', expect = 403 }]
    ";
    // The first request that the crash affects is a write.
    let options = &injecting("at=0.52 for=1 crash log,bans");
    check(test(file, options, &|| gate("POST /views", false)), 0, "passed");
    check(test(file, options, &|| gate("POST /views", true)), 1, "expected 403");
    check(test(file, options, &|| gate("POST /bans", true)), 0, "passed");
}

#[test]
fn an_outage_does_not_excuse_a_request_that_fails_open() {
    // Retries of the page view come first, wherever in the pass the outage begins.
    let file = "
        machines = { log = 'x', bans = 'x', app = 'x {log} {bans}' }
        clients.list.requests = [{ get = '{app}/page' }, { post = '{app}/export', expect = 402 }]
    ";
    let paywall = |fails_open: bool| -> Script {
        let mut waiting = None;
        Box::new(move |io, name, input| match (name, input) {
            ("app", Input::Request(connection, request)) => {
                waiting = Some((connection, request.starts_with("POST")));
                io.request("bans", "GET /plan");
            }
            ("app", Input::Response(plan)) => {
                let Some((connection, is_export)) = waiting.take() else { return };
                let status = match (is_export, plan) {
                    (false, Some(_)) => 200,
                    (true, Some(_)) => 402,
                    (true, None) if fails_open => 201,
                    (_, None) => 500,
                };
                io.respond(connection, status);
            }
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            _ => {}
        })
    };
    for start in ["0.01", "0.52", "0.57"] {
        let options = &injecting(&format!("at={start} for=1 crash bans"));
        check(test(file, options, &|| paywall(false)), 0, "passed");
        check(test(file, options, &|| paywall(true)), 1, "expected 402");
    }
}

#[test]
fn a_fault_that_no_program_runs_into_is_inconclusive() {
    let file = "
        machines = { log = 'x', bans = 'x', app = 'x {log} {bans} {data}' }
        clients.list.requests = [{ post = '{app}/write', once = true }, { get = '{app}/secret', expect = 403 }]
    ";
    let test = |fault| test(file, &injecting(fault), &|| gate("POST /views", false));
    check(test("at=0.5 for=0.2 pause bans"), 0, "passed");
    check(test("at=0.5 for=0.2 pause log"), 2, "neither made nor got a call");
    check(test("at=0.5 for=0.2 partition between app and log"), 2, "no call went between");
    check(test("at=0.5 for=0.2 disk-full app"), 2, "nothing tried to write");
}

/// `red` leads. The others may take over once they have not heard from it for three seconds.
fn members(takes_over: bool) -> Script {
    let mut heard = BTreeMap::new();
    let mut has_two_leaders = false;
    Box::new(move |io, name, input| match (name, input) {
        ("green" | "blue", Input::Start | Input::Timer) => {
            heard.entry(io.host).or_insert(io.now);
            io.request("red", "GET /ping");
            io.set_timer(SECOND / 2);
        }
        ("green" | "blue", Input::Response(Some(_))) => _ = heard.insert(io.host, io.now),
        (_, Input::Request(connection, _)) => {
            let is_alone = heard.get(&io.host).is_some_and(|time| io.now > time + 3 * SECOND);
            has_two_leaders |= takes_over && is_alone;
            io.respond(connection, 200);
        }
        ("check-leader", Input::Start) => io.exit(has_two_leaders.into()),
        _ => {}
    })
}

#[test]
fn members_with_separate_names_are_split() {
    let file = "
        machines = { red = 'x {port} red', green = 'x {port} green {red}', blue = 'x {port} blue {red}' }
        clients.list.requests = [{ post = '{red}/id' }, { post = '{green}/id' }, { post = '{blue}/id' }]
        checks.leader = { run = 'x', within = '0s' }
    ";
    let options = &Options { kinds: Some(vec![FaultKind::Partition]), shrink: 0, ..options(0..12) };
    check(test(file, options, &|| members(false)), 0, "cluster");
    check(test(file, options, &|| members(true)), 1, "leader");
}
