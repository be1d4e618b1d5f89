//! Checks for jobs in a table, with queries that go through the PostgreSQL decoder.

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use splitbrain_stack_model::config::Rule;
use splitbrain_stack_model::ids::Side;
use splitbrain_stack_model::protocol::{ConnectionDecoder, ProtocolEvent};

use super::*;
use crate::check::fixture::{record, system};
use crate::check::requests::Requests;
use crate::record::Entry;

/// Runs queries that are separated by `|` in a transaction. Those that start with `!` fail, and
/// those that start with `?` get no response. Returns the check's result, and whether the client's
/// request is said to write jobs.
fn run(queries: &str) -> (CheckResult, bool) {
    let system = system(
        "checks.a = { sql = 'select id from a', followed-by = 'db: INSERT jobs', with.body = '{}' }",
    );
    let Rule::FollowedBy(expected) = &system.checks.raw[0].rule else { panic!() };
    let (mut decoder, mut bytes) = (ConnectionDecoder::default(), BytesMut::new());
    frontend::startup_message([("user", "u")], &mut bytes).unwrap();
    decoder.feed(Side::Caller, &bytes.split());
    let mut all = record(&system, 0, "c app POST /a: 200");
    let queries = queries.replace("JOB", "insert into jobs values ('ann')");
    for sql in format!("begin|{queries}|commit").split('|') {
        frontend::query(sql.trim_start_matches(['!', '?']), &mut bytes).unwrap();
        let event = decoder.feed(Side::Caller, &bytes.split()).pop();
        let Some(ProtocolEvent::Request(it)) = event else { panic!("{sql}") };
        let line = if sql.starts_with('!') { "app db X: 23505" } else { "app db X: ok" };
        let mut call = record(&system, 0, line).calls.pop().unwrap();
        (call.resource, call.kind.signature) = (it.signature.resource.clone(), it.signature);
        (call.text, call.payload, call.steps) = (it.text, it.payload.into(), it.steps);
        let response = call.response.take().filter(|_| !sql.starts_with('?'));
        let id =
            all.calls.push_and_get_key(Call { class: it.class, parent: Some(CallId(0)), ..call });
        all.entries.push(Entry {
            at: 0,
            host: all.calls[id].to,
            kind: EntryKind::RequestReceived(id),
        });
        if let Some(response) = response {
            all.set_response(id, response);
        }
    }
    let mut requests = Requests::default();
    requests.add(&system, &all);
    let has_written = requests.iter().any(|it| it.1.writes.contains("jobs"));
    let rows = Rows { source: "", before: "", after: "ann" };
    (followed_by(&system, &all, expected, rows), has_written)
}

#[test]
fn a_write_that_was_rolled_back_does_not_count() {
    for (queries, counts) in [
        ("savepoint a|JOB|rollback to savepoint a", false),
        ("SAVEPOINT \"a\"; JOB|ROLLBACK TO A; RELEASE a", false),
        ("savepoint a|savepoint b|JOB|release b|rollback to a", false),
        ("savepoint a|JOB|savepoint a|release a|rollback to a", false),
        ("savepoint a|rollback to a|JOB|!release a|rollback to a", false),
        ("savepoint a; JOB; rollback to a; delete from t", false),
        ("JOB|abort|begin|delete from t", false),
        ("JOB|!commit|begin|delete from t", false),
        ("JOB|savepoint a|rollback to a", true),
        ("savepoint a|JOB|!savepoint a; select 1/0|rollback to a", true),
        ("savepoint a|JOB|release a", true),
        ("savepoint a|rollback to a; JOB", true),
        ("JOB|commit|begin|rollback", true),
    ] {
        let (result, has_written) = run(queries);
        assert_eq!([matches!(result, CheckResult::Passed), has_written], [counts; 2], "{queries}");
    }
}

#[test]
fn a_write_without_a_response_is_neither_lost_nor_evidence() {
    for queries in ["?JOB", "JOB|?commit|begin"] {
        assert!(matches!(run(queries).0, CheckResult::Undecided(_)), "{queries}");
    }
    assert!(!run("?JOB").1);
    assert!(matches!(run("?JOB|JOB").0, CheckResult::Passed));
}

#[test]
fn a_value_that_reports_omit_is_not_lost() {
    let insert = |length, name| {
        run(&format!("insert into jobs (token, name) values ('{}', '{name}')", "x".repeat(length)))
            .0
    };
    assert!(matches!(insert(5, "ann"), CheckResult::Passed));
    assert!(matches!(insert(5, "bob"), CheckResult::Failed(_)));
    assert!(matches!(insert(2_000, "ann"), CheckResult::Passed));
    assert!(matches!(insert(20_000, "ann"), CheckResult::Undecided(_)));
}

#[test]
fn a_redis_call_that_changed_nothing_only_counts_if_its_job_is_done() {
    let system = system("");
    for (verb, effect, counts) in [
        ("DEL", DataEffect::Unchanged, true),
        ("SET", DataEffect::Unchanged, false),
        ("SET", DataEffect::Changed, true),
        ("EVAL", DataEffect::Unknown, true),
    ] {
        let mut all = record(&system, 0, &format!("app db {verb} a: ok"));
        let call = &mut all.calls[CallId(0)];
        call.class = CallClass::Write;
        call.response.as_mut().unwrap().effect = effect;
        assert_eq!(side_effects(&system, &all, &|_| true).len(), usize::from(counts), "{verb}");
    }
}
