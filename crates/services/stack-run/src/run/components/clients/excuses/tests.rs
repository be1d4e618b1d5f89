//! Examples on both sides of each rule that excuses a client's failure.

use splitbrain_stack_model::protocol::{Outcome, Response};

use super::*;
use crate::record::Record;
use crate::testing::record_of;

/// A request, when it was sent and ended in milliseconds, and its status if it got one.
type Attempt = (&'static str, u64, Option<u64>, Option<u16>);

const LOST: Attempt = ("POST", 0, Some(10), None);
const RETRY: Attempt = ("POST", 20, Some(30), Some(200));
const OTHER: Attempt = ("GET", 20, Some(30), Some(200));

fn record(attempts: &[Attempt]) -> Record {
    let mut record = record_of(&Vec::from_iter(attempts.iter().map(|it| (0, it.0))));
    for (call, &(text, sent, ended, status)) in record.calls.iter_mut().zip(attempts) {
        (call.text, call.sent, call.ended) = (text.into(), sent * MS, ended.map(|it| it * MS));
        call.response = status.map(|status| {
            let outcome = if status < 500 { Outcome::Success } else { Outcome::Failed };
            Response { code: Some(status.to_string()), ..Response::new(String::new(), outcome) }
        });
    }
    record
}

#[test]
fn a_failure_is_excused_if_a_call_explains_it() {
    let unavailable = ("POST", 0, Some(10), Some(503));
    let [near, far] = [39, 40].map(|count| format!("1 failed{}", "\nbye".repeat(count)));
    let examples: [(&[Attempt], &str, bool); _] = [
        (&[OTHER], "connection reset", false),
        (&[LOST], "wrong balance", true),
        (&[OTHER, ("POST", 899, None, None)], "giving up", true),
        (&[OTHER, ("POST", 900, None, None)], "giving up", false),
        (&[LOST, RETRY], "wrong balance", false),
        (&[LOST, OTHER], "connection reset", true),
        (&[LOST, OTHER], "assert 1 == 2\n1 failed", true),
        (&[LOST, RETRY], "assert 1 == 2\n1 failed", false),
        (&[unavailable, RETRY], "assert 503 == 200\n1 failed", true),
        (&[unavailable, RETRY], "assert 1 == 2\n1 failed", false),
        (&[("GET", 0, Some(201), Some(200))], "read timed out\n1 failed", true),
        (&[("GET", 0, Some(200), Some(200))], "read timed out\n1 failed", false),
        (&[LOST, OTHER], &near, true),
        (&[LOST, OTHER], &far, false),
    ];
    for (attempts, output, expected) in examples {
        let (record, lines) = (record(attempts), Vec::from_iter(output.lines()));
        let calls = Vec::from_iter(&record.calls);
        let actual = is_caused_by_fault(&calls, &lines, lines.last().copied(), 1_000 * MS);
        assert_eq!(actual, expected, "{attempts:?} {output}");
    }
}

#[test]
fn a_conflict_is_excused_only_after_a_lost_attempt() {
    for (verb, first, second, output, expected) in [
        ("POST", None, 409, "got 409", true),
        ("POST", None, 409, "wrong balance", false),
        ("POST", Some(200), 409, "got 409", false),
        ("POST", None, 404, "got 404", false),
        ("DELETE", None, 404, "got 404", true),
    ] {
        let record = record(&[(verb, 0, Some(10), first), (verb, 20, Some(30), Some(second))]);
        let actual = reports_rejected_retry(&Vec::from_iter(&record.calls), &[output]);
        assert_eq!(actual, expected, "{verb} {first:?} {second} {output}");
    }
}

#[test]
fn only_timeouts_and_latency_thresholds_are_missed_deadlines() {
    for (line, expected) in [
        ("thresholds on metrics 'http_req_duration' have been crossed", true),
        ("thresholds on metrics 'checks, http_req_duration' have been crossed", false),
        ("  error: 'test timed out after 500ms'", true),
        ("E       TimeoutError: the job never finished", true),
        (">       assert get(url, timeout=2).json() == 1", false),
    ] {
        assert_eq!(missed_deadline(&[line]), expected, "{line}");
    }
}
