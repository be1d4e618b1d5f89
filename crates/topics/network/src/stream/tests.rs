//! Histories that the judge must accept or refuse, and Reno against its formula.

use splitbrain::load::{Both, Deployment};
use splitbrain::{Config, ErrorCode, History, Judge, NodeId, Time, ms};
use splitbrain_core::{Operation, Outcome, ProcessId, Stamp};
use splitbrain_sim::{Detail, Latency, Links, Variety, draw_deployed, run};

use super::api::{Receipt, Truth};
use super::*;

#[path = "../../../../../course/transport/solution.rs"]
#[expect(dead_code, unreachable_pub, reason = "it is a program of its own")]
mod solution;

type Step = (Request, Outcome<Response>);

#[track_caller]
fn check(steps: &[Step], expected: &[&str]) {
    let operation = |(order, (request, outcome))| {
        let (process, invoked) = (ProcessId(order), Stamp { order, at: Time::ZERO });
        let completed = Some(Stamp { order: order + 100, at: Time::ZERO });
        Operation { process, node: NodeId(0), request, invoked, completed, outcome, last: false }
    };
    let history = History { operations: (0..).zip(steps.to_vec()).map(operation).collect() };
    let mut verdict = Stream::judge(&history);
    verdict.merge(Stream::judge_faults(&history, &[]));
    let found = verdict.findings.iter().map(|it| &*it.id);
    assert_eq!(found.chain(verdict.undecided.iter().map(|_| "?")).collect::<Vec<_>>(), expected);
}

fn write(segment: u64) -> Step {
    (Request::Write, Outcome::Ok(Response(Receipt::WriteOk { segment })))
}

fn refused(request: Request) -> Step {
    (request, Outcome::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: String::new() })
}

/// The report on a transfer of one second, whose shortest round trip took 100 ms.
fn finish(delivered: u64, goodput: u64, round_trip_ms: u64, repeated: Option<u64>) -> Step {
    let truth = Some(Truth { acknowledged: delivered, took: ms(1_000), round_trip: ms(100) });
    let round_trip = ms(round_trip_ms);
    let receipt = Receipt::FinishOk { delivered, repeated, goodput, round_trip, truth };
    (Request::Finish, Outcome::Ok(Response(receipt)))
}

#[test]
fn accepted_writes_arrive_once_and_in_order() {
    let unknown = || (Request::Write, Outcome::Unknown);
    let end = |delivered| finish(delivered, delivered * 1_000, 100, None);
    check(&[write(1), refused(Request::Write), unknown(), write(3), end(3)], &[]);
    check(&[write(1), end(2), write(2)], &[]);
    check(&[write(2), write(1)], &["STREAM-ORDER"]);
    check(&[write(1), refused(Request::Write), end(2)], &["STREAM-ORDER"]);
    check(&[write(1), unknown(), finish(2, 2_000, 100, Some(2))], &["STREAM-ORDER"]);
    check(&[write(1), unknown(), end(1)], &["STREAM-LOST"]);
    check(&[write(1), refused(Request::Finish)], &["STREAM-LOST"]);
    check(&[refused(Request::Write), end(0)], &["?"]);
}

#[test]
fn a_report_may_be_off_by_a_tenth() {
    check(&[write(1), finish(1, 900, 110, None), finish(1, 1_100, 90, None)], &[]);
    for (goodput, round_trip) in [(890, 100), (1_101, 100), (u64::MAX, 100), (999, 89), (999, 113)]
    {
        check(&[write(1), finish(1, goodput, round_trip, None)], &["STREAM-MEASURE"]);
    }
}

#[test]
fn an_empty_stream_has_a_report_of_zeros() {
    let empty = |goodput, round_trip| {
        let receipt =
            Receipt::FinishOk { delivered: 0, repeated: None, goodput, round_trip, truth: None };
        (Request::Finish, Outcome::Ok(Response(receipt)))
    };
    check(&[empty(0, ms(0)), write(1)], &[]);
    check(&[empty(1, ms(0)), write(1)], &["STREAM-MEASURE"]);
    check(&[empty(0, ms(1)), write(1)], &["STREAM-MEASURE"]);
}

/// With the probability p of a loss, Reno delivers about 1.2/√p packets per round trip.
#[test]
#[expect(clippy::print_stdout, reason = "the benchmarks page has these figures")]
fn reno_follows_the_square_root_law() {
    const ROUND_TRIPS: u64 = 1_500;
    for (loss, expected) in [(10, 1_200), (3, 2_191)] {
        let deployment = serde_json::json!({
            "part": [{ "name": "sender", "nodes": 1 }, { "name": "receiver", "nodes": 1 }],
            "parameters":
                { "receiver.rate": 100_000, "receiver.round-trip-ms": 100, "receiver.loss": loss },
            "load": {
                "timeout_ms": 10_000,
                "phase": [{ "name": "steady", "ms": ROUND_TRIPS * 100, "rate": expected / 5 }],
            },
        });
        let deployment: Deployment = serde_json::from_value(deployment).unwrap();
        let node = splitbrain::subject::<Both<Receiver, solution::Sender>>("transport");
        let links = Links::perfect(Latency::Constant(0));
        let config = Config { links, ..Config::standard().calm() };
        let recipe = draw_deployed(&node, &deployment, Variety::None, &config, 0).unwrap();
        let run = run(&node, &recipe, Detail::Verdict).unwrap();
        assert_eq!(run.verdict.findings, []);
        let ours = run.measures.unwrap().tally(Some("steady")).goodput * 100 / ROUND_TRIPS;
        println!("{loss} of 1,000 lost: {ours} packets in 100 round trips, {expected} expected");
        assert!(ours.abs_diff(expected) <= expected / 5);
    }
}
