//! Examples on both sides of the thresholds that decide how a run ends.

use splitbrain_core::End;
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::time::{MS, SECOND};

use crate::backend::scripted::{Input, Io};
use crate::run::{RunResult, Warning};
use crate::testing::{execute, lost_response, recipe, report};

fn run(
    extra: &str,
    recipe: &Recipe,
    script: impl FnMut(&mut Io<'_>, &str, Input) + 'static,
) -> RunResult {
    let system = parse(&format!("machines.app = 'x'\nclients.client.run = 'x {{app}}'\n{extra}"));
    execute(&system.unwrap(), Box::new(script), recipe).ok().unwrap()
}

/// A client that keeps sending requests, and a service that accepts them.
fn serve(io: &mut Io<'_>, input: &Input) {
    match input {
        Input::Request(connection, _) => io.respond(*connection, 200),
        Input::Start if io.host.0 == 0 => {}
        _ => io.request("app", "POST /orders/100"),
    }
}

#[test]
fn the_status_decides_whether_an_observed_request_took_effect() {
    let check = "checks.once = { exactly-once = 'POST /orders/{id}', id = 'id', run = 'x' }";
    for (statuses, expected) in [
        (&[200, 302, 303][..], End::Ok),
        (&[400, 409, 499], End::Failed),
        (&[301, 307, 308, 408, 500], End::Unknown),
    ] {
        for &status in statuses {
            let result = run(check, &recipe(Vec::new()), move |io, name, input| match input {
                _ if name == "check-once" => io.exit(0),
                Input::Request(connection, _) => io.respond(connection, status),
                _ => serve(io, &input),
            });
            assert_eq!(result.record.operations.raw[0].end(), expected, "{status}");
        }
    }
}

#[test]
fn a_failing_check_is_retried_until_its_time_is_over() {
    for (within, seconds, is_late, fails) in [
        ("", 10, false, false),
        ("", 11, true, false),
        ("", 360, true, false),
        ("", 361, false, true),
        ("checks.a.within = '20s'", 20, false, false),
        ("checks.a.within = '20s'", 21, false, true),
    ] {
        let (file, mut first) = (format!("checks.a.run = 'x'\n{within}"), None);
        let result = run(&file, &recipe(Vec::new()), move |io, name, input| match name {
            "check-a" => io.exit((io.now < *first.get_or_insert(io.now) + seconds * SECOND).into()),
            _ => serve(io, &input),
        });
        let warned = result.warnings.keys().any(|it| matches!(it, Warning::Late(_)));
        assert_eq!((warned, result.failure.is_some()), (is_late, fails), "{within} {seconds}");
    }
}

#[test]
fn an_interrupted_suite_may_fail_twice_before_it_passes_again() {
    let recipe = recipe(vec![lost_response("client → app: POST /orders/*", 1)]);
    for (exits, gives_up, fails) in
        [(&[1, 1, 1][..], false, false), (&[1, 1, 1, 1], true, false), (&[1, 0, 1], false, true)]
    {
        let mut statuses = exits.iter().copied();
        let result =
            run("clients.client.repeat = true", &recipe, move |io, _, input| match input {
                Input::Response(_) => io.exit(statuses.next().unwrap_or(0)),
                _ => serve(io, &input),
            });
        let gave_up = result.warnings.keys().any(|it| matches!(it, Warning::GaveUp(_)));
        assert_eq!((gave_up, result.failure.is_some()), (gives_up, fails), "{exits:?}");
    }
}

#[test]
fn a_job_is_hit_again_when_it_is_retried_but_not_when_it_is_redelivered() {
    let fault = Fault { episode: 1, ..lost_response("worker → app: POST /jobs/*", 1) };
    for (delay_ms, job, expected) in [(4_900, 700, 2), (5_100, 700, 1), (5_100, 701, 2)] {
        let (file, mut next) = ("machines.worker = 'x {app}'\ntest.time = '4s'", 700);
        let result = run(file, &recipe(vec![fault.clone(); 2]), move |io, name, input| {
            match (name, &input) {
                ("worker", Input::Start) => io.set_timer(200 * MS),
                ("worker", Input::Response(_)) => io.set_timer(delay_ms * MS),
                ("worker", _) => {
                    io.request("app", &format!("POST /jobs/{next}"));
                    next = job;
                }
                ("client", Input::Start) => {
                    report(io, "ok", 700);
                    serve(io, &input);
                }
                _ => serve(io, &input),
            }
        });
        assert_eq!(result.fired.len(), expected, "{delay_ms} {job}");
    }
}
