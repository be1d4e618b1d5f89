//! Bugs that only the last request of a long list can show.

use super::after_faults::{check, test};
use super::*;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Bug {
    None,
    /// The checkout is always rejected.
    Rejects,
    /// The checkout charges again if the bank's response is lost.
    ChargesTwice,
    /// After one failed charge, the checkout never works again.
    StaysBroken,
    /// The service stops responding halfway through the list.
    Hangs,
}

/// A list that takes several times as long as `time`, and only calls the bank at its end.
fn file(last: &str) -> String {
    let pages = "{ get = '{app}/page' },".repeat(150);
    format!(
        "machines = {{ bank = 'x', app = 'x {{bank}}' }}
         clients.list.requests = [{pages} {{ post = '{{app}}/checkout/{{number}}', {last} }}]
         checks.once.run = 'x'"
    )
}

fn shop(bug: Bug) -> Script {
    let (mut waiting, mut pages, mut is_broken) = (None, 0, false);
    let mut charges = Vec::<String>::new();
    Box::new(move |io, name, input| match (name, input) {
        ("app", Input::Request(connection, request)) if request.starts_with("GET") => {
            pages += 1;
            if bug != Bug::Hangs || pages < 75 {
                io.respond(connection, 200);
            }
        }
        ("app", Input::Request(connection, _)) if bug == Bug::Rejects || is_broken => {
            io.respond(connection, if is_broken { 500 } else { 404 });
        }
        ("app", Input::Request(connection, request)) => {
            waiting = Some(connection);
            io.request("bank", &request);
        }
        ("app", Input::Response(status)) => {
            is_broken |= status.is_none() && bug == Bug::StaysBroken;
            waiting.take().into_iter().for_each(|client| io.respond(client, status.unwrap_or(503)));
        }
        ("bank", Input::Request(connection, request)) => {
            if bug == Bug::ChargesTwice || !charges.contains(&request) {
                charges.push(request);
            }
            io.respond(connection, 200);
        }
        ("check-once", Input::Start) => {
            io.exit(u8::from(BTreeSet::from_iter(&charges).len() < charges.len()));
        }
        _ => {}
    })
}

fn fault_free() -> Options {
    Options { kinds: Some(Vec::new()), ..options(0..1) }
}

fn losing_responses(short_runs: bool) -> Options {
    Options { kinds: Some(vec![FaultKind::LostResponse]), short_runs, shrink: 6, ..options(0..4) }
}

#[test]
fn the_fault_free_run_checks_the_last_request() {
    let test = |last, bug| test(&file(last), &fault_free(), &|| shop(bug));
    check(test("expect = 200", Bug::None), 0, "POST /checkout/*: 2 × 200");
    check(test("expect = 200", Bug::Rejects), 1, "expected 200");
    check(test("retries = 0", Bug::Hangs), 2, "GET /page hangs");
}

#[test]
fn faults_reach_the_last_request() {
    let file = &file("expect = 200");
    for short_runs in [true, false] {
        let options = &losing_responses(short_runs);
        check(test(file, options, &|| shop(Bug::ChargesTwice)), 1, "POST /checkout");
    }
}

#[test]
fn the_last_request_must_recover() {
    let (file, options) = (&file("retries = 2"), &losing_responses(false));
    check(test(file, options, &|| shop(Bug::None)), 0, "passed");
    check(test(file, options, &|| shop(Bug::StaysBroken)), 1, "LIVE-NO-PROGRESS");
}

#[test]
fn a_request_that_is_never_sent_or_never_accepted_is_inconclusive() {
    let test = |requests: &str| {
        let file = format!(
            "machines.app = 'x'
             clients.list.requests = [{{ post = '{{app}}/found' }}, {requests}]"
        );
        test(&file, &fault_free(), &|| {
            Box::new(|io, _, input| {
                if let Input::Request(connection, request) = input {
                    io.respond(connection, if request.ends_with("/found") { 200 } else { 404 });
                }
            })
        })
    };
    let skipped = "{ get = '{app}/form', capture.task = 'id' }, { get = '{app}/{task}' }";
    check(test(skipped), 2, "list never sent GET /{task}");
    check(test("{ put = '{app}/typo' }"), 2, "was always rejected");
    check(test("{ put = '{app}/typo', expect = 404 }"), 0, "passed");
}
