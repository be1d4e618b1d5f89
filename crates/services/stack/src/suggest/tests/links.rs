//! Which side effects are linked to a table, and whether the resulting checks work.

use crate::testing::{execute, recipe};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use splitbrain_stack_model::config::{Rule, parse};
use splitbrain_stack_model::protocol::Protocol;
use splitbrain_stack_run::backend::scripted::{Input, Script};
use splitbrain_stack_run::check::fixture::{record, system};
use splitbrain_stack_run::check::{CheckResult, Rows, followed_by, side_effects};
use splitbrain_stack_run::run::Halt;

use super::snapshot;
use crate::suggest::link::learn;

const SERVERS: &str = "machines.mq = 'x'\nstubs = { mail = 'smtp', api.'POST /hook' = {} }\n";

/// Learns from three calls, in which `$` is the order's key. Returns the patterns of the best link,
/// after making sure that its check passes, and fails without the second call.
fn patterns(call: &str, protocol: &str, payload: impl Fn(&str) -> String) -> Option<String> {
    let own = system(SERVERS);
    let mut record = record(&own, 0, &format!("app {call}: ok*3"));
    for (call, key) in record.calls.iter_mut().zip(["1", "2", "21"]) {
        (call.payload, call.protocol) =
            ([payload(key).replace('$', key)].into(), Protocol::named(protocol));
    }
    let old = "orders: id# email | 0 admin@a.test";
    let new = format!("{old} | 1 ann1@a.test | 2 ann2@a.test | 21 ann21@a.test");
    let [before, after] = [old, &new].map(|it| snapshot(&[it]));
    let link = learn(&own, &record, [&before, &after]).into_iter().next()?;
    let keys = link.to_toml(&own);
    let pasted = system(&format!("{SERVERS}[checks.a]\nsql = 'select id from a'\n{keys}"));
    let Rule::FollowedBy(expected) = &pasted.checks.raw[0].rule else { panic!("{keys}") };
    let after = Vec::from_iter(link.source.new_values(&before, &after)).join("\n") + "\nold";
    let rows = Rows { source: "", before: "old", after: &after };
    assert!(matches!(followed_by(&own, &record, expected, rows), CheckResult::Passed));
    let other_sequence = snapshot(&["orders: id# | 1 | 2 | 22"]);
    let effects = side_effects(&own, &record, &|_| true);
    assert_eq!(link.is_coincidence(&other_sequence, &effects), link.is_serial);
    record.calls.raw.remove(1);
    let CheckResult::Failed(lost) = followed_by(&own, &record, expected, rows) else {
        panic!("{keys}")
    };
    assert_eq!(lost.count.unwrap(), "1 of 3 lost");
    Some(keys.split_once("with = ")?.1.trim().replace('"', "`"))
}

#[test]
fn values_are_found_in_each_kind_of_side_effect() {
    for (call, protocol, payload, expected) in [
        (
            "mail SEND",
            "smtp",
            r#"{"to":"Ann$@a.test","subject":"Welcome to us, ann$"}"#,
            "{ subject = `Welcome to us,`, to = `{}` }",
        ),
        (
            "mail SEND",
            "smtp",
            r#"{"to":"boss","subject":"Order #$ of 2"}"#,
            "{ subject = `Order #{}` }",
        ),
        ("api POST /hook", "http", "user%5Bmail%5D=ann$%40a.test", "{ `user.mail` = `{}` }"),
        (
            "api POST /hook",
            "http",
            r#"{"type":"paid","count":2,"order":$}"#,
            "{ order = `{}`, type = `paid` }",
        ),
        (
            "db INSERT jobs",
            "postgres",
            "insert into jobs values ('ship', $, 2)",
            "{ body = `ship', {}` }",
        ),
        ("mq PUBLISH", "amqp", r#"{"orders":[{"id":$}]}"#, "{ `orders.*.id` = `{}` }"),
        ("mq LPUSH", "redis", "$", "{ body = `{}` }"),
        // Caches, notifications, a client's own counter, and calls that ignore the row.
        ("mq SET", "redis", "$", ""),
        ("mq PUBLISH", "redis", "$", ""),
        ("mq LPUSH", "redis", "c-$", ""),
        ("api POST /hook", "http", r#"{"count":2}"#, ""),
    ] {
        assert_eq!(patterns(call, protocol, |_| payload.into()).unwrap_or_default(), expected);
    }
    let celery = |key: &str| {
        let body = STANDARD.encode(format!("[[{key}], {{}}]"));
        format!(r#"{{"body": "{body}", "headers": {{"task": "ship"}}}}"#)
    };
    let expected = "{ `body.0.0` = `{}`, `headers.task` = `ship` }";
    assert_eq!(patterns("mq LPUSH", "redis", celery).unwrap(), expected);
}

#[test]
fn a_job_counts_once_it_may_have_been_committed() {
    let system = system("");
    for (rest, expected) in [
        ("", 0),
        ("app db COMMIT: ok", 1),
        ("app db COMMIT: lost", 1),
        ("app db COMMIT: 40001", 0),
        ("app db ROLLBACK: ok; app db COMMIT: ok", 0),
    ] {
        // The fixture's `LOCK` is a write inside a transaction.
        let record = record(&system, 0, &format!("app db LOCK jobs: ok; {rest}"));
        let jobs = side_effects(&system, &record, &|it| it.text.contains("jobs"));
        assert_eq!(jobs.len(), expected, "{rest}");
    }
}

#[test]
fn mistakes_in_a_check_are_explained() {
    for (keys, expected) in [
        ("run = 'x', followed-by = 'SEND'", "name a server and a call"),
        ("run = 'x', followed-by = 'mial: SEND'", "machine or stub"),
        ("run = 'x', followed-by = 'mail: SEND', with.to = 'ann'", "exactly one {}"),
        ("run = 'x', followed-by = 'mail: SEN', with.to = '{}'", "unknown mail call"),
        ("run = 'x', followed-by = 'mail: SEND', with.too = '{}'", "unknown mail field"),
        ("run = 'x', followed-by = 'mail: SEND', with = { to = '{}', title = 'a' }", "mail field"),
        ("run = 'x', followed-by = 'api: POST /hok', with.a = '{}'", "unknown route"),
        ("run = 'x', with.to = '{}'", "only works with followed-by"),
        ("run = 'x', subject = 'Hi'", "only works with received"),
        ("exactly-once = 'a', received = 'SEND', field = 'recipient'", "header.NAME"),
    ] {
        let why = parse(&format!("{SERVERS}clients.c = 'x'\nchecks.a = {{ {keys} }}")).unwrap_err();
        assert!(why.contains(expected), "{why}");
    }
}

#[test]
fn a_row_is_not_reported_as_lost_if_the_first_query_failed() {
    let text = "machines.app = 'x'\nclients.c.requests = [{ post = '{app}/a', body = 'sent' }]
        checks.a = { run = 'x', followed-by = 'app: POST /a', with.body = '{}', within = '1s' }";
    let run = |first_status, row: &'static str| {
        let mut first = Some(first_status);
        let script: Script = Box::new(move |io, name, input| match (name, input) {
            ("check-a", Input::Start) => {
                io.print(if first.is_some() { "" } else { row });
                io.exit(first.take().unwrap_or(0));
            }
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            _ => {}
        });
        execute(&parse(text).unwrap(), script, &recipe(Vec::new())).map(|it| it.failure.is_some())
    };
    assert!(matches!(run(0, "unsent"), Ok(true)));
    assert!(matches!(run(1, "sent"), Ok(false)));
    assert!(matches!(run(1, "unsent"), Err(Halt::Error(why, _)) if why.contains("which rows")));
}
