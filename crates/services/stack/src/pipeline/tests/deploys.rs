//! Verdicts on scripted deploys.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::secrets::{Declared, collect};

use super::*;

const FILE: &str = "
    machines.app = { run = 'x', copies = 2, env.VERSION = 'old' }
    clients.client = { run = 'x {app}', copies = 2 }
    test.recovery = '3s'
";
const ROLLOUT: &str = "deploy.v2.rollout.app.env.VERSION = 'new'\n";
const MIGRATE: &str = "deploy.v2.migrate = 'x'\n";

/// What an instance knows when it handles a request.
#[derive(Default)]
struct World {
    now: u64,
    is_new: bool,
    is_migrated: bool,
    /// Whether both instances have run the new version.
    was_rolled_out: bool,
}

fn script(status: fn(&World) -> u16) -> Script {
    let (mut world, mut versions) = (World::default(), BTreeMap::new());
    Box::new(move |io, name, input| match (name, input) {
        ("client", Input::Start | Input::Timer) => io.request("app", "POST /orders"),
        ("client", Input::Response(_)) => io.set_timer(10 * MS),
        ("app", Input::Start) => {
            versions.insert(io.host, io.variables["VERSION"] == "new");
            world.was_rolled_out |= versions.values().all(|is_new| *is_new);
        }
        ("app", Input::Request(connection, _)) => {
            (world.now, world.is_new) = (io.now, versions[&io.host]);
            io.respond(connection, status(&world));
        }
        ("migrate-v2" | "rollback-v2", Input::Start) => {
            world.is_migrated = name == "migrate-v2";
            io.exit(0);
        }
        ("check-new", Input::Start) => io.exit((!world.is_migrated).into()),
        ("check-old", Input::Start) => io.exit(world.is_migrated.into()),
        ("migrate-broken", Input::Start) => io.exit(3),
        _ => {}
    })
}

#[track_caller]
fn check(extra: &[&str], status: fn(&World) -> u16, expected: &str) {
    check_script(extra, &|| script(status), expected);
}

#[track_caller]
fn check_script(extra: &[&str], script: &(dyn Fn() -> Script + Sync), expected: &str) {
    let mut system = parse(&format!("{FILE}{}", extra.concat())).unwrap();
    collect(&mut system, "", Declared::default());
    let pipeline = Pipeline {
        system: &system,
        options: &Options { kinds: Some(vec![FaultKind::Deploy]), ..options(0..2) },
        execute: &|recipe, mode, _| execute_in(mode, &system, script(), recipe),
        clock: &|| Clock::Running,
        progress: &|_| {},
    };
    let verdict = pipeline.test(Vec::new(), &SetupResult::default()).ok().unwrap();
    let text = Screen { columns: 300, ..Screen::plain(&verdict) }.text();
    assert!(
        text.contains(expected) && !text.contains("fault points") && !verdict.differs,
        "{text}"
    );
}

#[test]
fn old_code_must_work_with_the_new_schema() {
    let status = |it: &World| if it.is_migrated == it.is_new { 200 } else { 500 };
    check(&[MIGRATE, ROLLOUT], status, "which was running the original version");
    check(&[MIGRATE, ROLLOUT, "deploy.v2.max-failed = 1000"], status, "2 runs passed");
}

#[test]
fn only_a_rollback_shows_that_old_code_cannot_read_new_data() {
    let status = |it: &World| if it.was_rolled_out && !it.is_new { 500 } else { 200 };
    check(&[ROLLOUT], status, "rolling back v2: set rollback = true");
    check(&[ROLLOUT, "deploy.v2.rollback = true"], status, "original version after the rollback");
}

#[test]
fn a_down_migration_runs_while_no_new_code_does() {
    let steps = [MIGRATE, ROLLOUT, "deploy.v2.rollback = 'x'"];
    check(&steps, |it| if it.is_new && !it.is_migrated { 500 } else { 200 }, "2 runs passed");
    let status = |it: &World| if it.was_rolled_out && !it.is_migrated { 500 } else { 200 };
    check(&steps, status, "▸ rollback-v2 finishes");
}

#[test]
fn a_rejection_counts_only_if_the_deploy_caused_it() {
    let steps = [ROLLOUT, "deploy.v2.soak = '3s'"];
    check(&steps, |it| if it.is_new { 401 } else { 200 }, "got 401 from app-1");
    check(&steps, |it| if it.now > 4 * SECOND { 401 } else { 200 }, "2 runs passed");
}

#[test]
fn a_failed_migration_stops_the_deploy() {
    check(&["deploy.broken.migrate = 'x'"], |_| 200, "migrate-broken exited with status 3");
}

#[test]
fn a_check_can_be_limited_to_one_schema() {
    let both =
        "checks.new = { run = 'x', after = 'v2' }\nchecks.old = { run = 'x', before = 'v2' }";
    check(&[MIGRATE, both], |_| 200, "2 runs passed");
    check(&[MIGRATE, "checks.old = { run = 'x', after = 'v2' }"], |_| 200, "CHECK-FAILED");
}

#[test]
fn an_invalid_step_is_explained() {
    for (line, expected) in [
        ("deploy.migrate = 'x'", "belongs in a named step"),
        ("deploy.rollout.app = 'x'", "belongs in a named step"),
        ("deploy.v2.soak = '1s'", "changes nothing"),
        ("deploy.v2.rollout.apq = 'x'", "did you mean app?"),
        ("deploy.v2.rollout.app = 'x {cache}'", "unknown placeholder"),
        ("deploy.v2 = { migrate = 'x', rollback = true }", "no rollout to undo"),
        ("deploy.v2 = { migrate = 'x', max-failed = -1 }", "a number of requests"),
        ("checks.a = { run = 'x', after = 'v2' }", "unknown deploy step"),
    ] {
        let error = parse(&format!("{FILE}{line}")).unwrap_err();
        assert!(error.contains(expected), "{line}: {error}");
    }
}

#[test]
fn a_call_may_only_stop_once_a_step_removes_it() {
    let script = || -> Script {
        Box::new(|io, name, input| match (name, input) {
            ("worker", Input::Start) if io.variables.contains_key("NEW") => {}
            ("worker" | "client", Input::Start | Input::Timer) => io.request("app", "POST /rows"),
            (_, Input::Response(_)) => io.set_timer(50 * MS),
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            ("migrate-v2", _) => io.exit(0),
            _ => {}
        })
    };
    let first = "machines.worker = 'x {app}'\ndeploy.v1.rollout.worker.env.NEW = '1'\n";
    for (step, expected) in [("v1", "2 runs passed"), ("v2", "never succeeded again")] {
        let removes = format!("deploy.{step}.removes = ['worker -> app: POST /rows']");
        check_script(&[first, MIGRATE, &removes], &script, expected);
    }
}

#[test]
fn a_write_does_not_vouch_for_another_one_whose_key_is_also_redacted() {
    let script = || -> Script {
        let mut is_new = false;
        Box::new(move |io, name, input| match (name, input) {
            ("worker" | "client", input @ (Input::Start | Input::Timer)) => {
                is_new |= matches!(input, Input::Start) && io.variables.contains_key("NEW");
                io.request("app", "POST /seen-orders");
                if name == "worker" && !is_new {
                    io.request("app", "POST /paid-orders");
                }
                io.set_timer(100 * MS);
            }
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            _ => {}
        })
    };
    let file = "machines.worker = 'x {app}'
        env = { SEEN_KEY = 'seen-orders', PAID_KEY = 'paid-orders' }
        deploy.v1.rollout.worker.env.NEW = '1'";
    check_script(&[file], &script, "POST /PAID_KEY\" never succeeded again");
}

#[test]
fn a_redirect_that_only_opens_a_session_does_not_replace_a_write() {
    let file = "machines.db = 'x'\ndeploy.v1.rollout.app.env.NEW = '1'";
    for (write, expected) in
        [("POST /rows/123", "2 runs passed"), ("POST /session", "never succeeded again")]
    {
        let script = || -> Script {
            let (mut is_new, mut waiting) = (false, BTreeMap::<_, Vec<_>>::new());
            Box::new(move |io, name, input| match (name, input) {
                ("client", Input::Start | Input::Timer) => io.request("app", "POST /orders/123"),
                ("client", Input::Response(_)) => io.set_timer(50 * MS),
                ("db", Input::Request(connection, _)) => io.respond(connection, 200),
                (_, Input::Start) => is_new |= io.variables.contains_key("NEW"),
                (_, Input::Request(connection, _)) => {
                    waiting.entry(io.host).or_default().push(connection);
                    io.request("db", if is_new { write } else { "POST /rows/123" });
                }
                (_, Input::Response(_)) => {
                    io.respond(waiting.get_mut(&io.host).unwrap().remove(0), 303);
                }
                _ => {}
            })
        };
        check_script(&[file], &script, expected);
    }
}
