//! Histories that the judge must accept, each beside a similar one that it must refuse.

use splitbrain_core::workload::{Draw, Progress, Workload};
use splitbrain_core::{ClockFault, DiskLoss, Fault, Injection, Key, Moment, NodeId};
use splitbrain_core::{Target, Time, ms};

use super::{Call, request, result, verdict};
use splitbrain_systems::watch::{Event, Request, Response, Watch};

/// Reads `put x=1 > r1; n2; 300; watch 0 > r1 x=1`. Each call takes 5 ms, and begins 10 ms after
/// the one before it. A number lets time pass, `n2` changes the node, and `?` is no answer.
fn calls(text: &str) -> Vec<Call> {
    let (mut all, mut now, mut node) = (Vec::new(), Time::ZERO, 0);
    for step in text.split(';').map(str::trim) {
        match step.split_once(" > ") {
            Some((asked, told)) => {
                let response = (told != "?").then(|| response(&request(asked), told));
                all.push((node, [now, now + ms(5)], request(asked), response));
                now += ms(10);
            }
            None if step == "n2" => node = 1,
            None => now += ms(step.parse().unwrap()),
        }
    }
    all
}

fn response(request: &Request, text: &str) -> Response {
    let (mut revision, mut events) = (0, Vec::new());
    for word in text.split(' ') {
        if let Some(number) = word.strip_prefix('r') {
            revision = number.parse().unwrap();
        } else if let Some((key, _)) = (0..).zip(['x', 'y', 'z']).find(|it| word.contains(it.1)) {
            events.push(Event { revision, key, value: word[2..].parse().ok() });
        }
    }
    let keys = events.iter().map(|event| event.key);
    match *request {
        _ if text == "too old" => Response::TooOld,
        _ if text == "no lease" => Response::NoLease,
        Request::Write { .. } => Response::Written { revision, deleted: keys.collect() },
        Request::List => {
            let rows = keys.zip(events.iter().filter_map(|event| event.value)).collect();
            Response::Listed { revision, rows }
        }
        Request::Watch { .. } => Response::Events { events },
        Request::Compact { revision } => Response::Compacted { revision },
        Request::Grant { lease, .. } => Response::Granted { lease },
        Request::Renew { .. } => Response::Renewed,
    }
}

#[track_caller]
fn check(start: &str, rest: &str, expected: &str) {
    let verdict = verdict(&calls(&format!("{start}; {rest}")), &[]);
    assert_eq!(result(&verdict), expected, "{verdict:?}");
}

#[test]
fn watches() {
    let two = "put x=1 y=1 > r1; delete x z > r2 -x";
    check(two, "watch 0 > r1 y=1 x=1 r2 -x; watch 2 > none", "valid");
    check(two, "watch 0 > r1 x=1 y=1; n2; watch 1 > none; watch 1 > r2 -x", "valid");
    check(two, "watch 1 > none", "WATCH-SILENT");
    check(two, "watch 0 > r2 -x", "WATCH-GAP");
    check(two, "watch 0 > r2 -x r1 x=1 y=1", "WATCH-ORDER");
    check(two, "watch 2 > r2 -x", "WATCH-ORDER");
    check(two, "watch 1 > r2 -x -x", "WATCH-ORDER");
    check(two, "watch 0 > r1 x=1", "WATCH-TORN");
    check(two, "watch 1 > r2 -x -z", "WATCH-STATE");
    check(two, "watch 2 > r3 -y", "WATCH-STATE");
    check(two, "put x=3 y=3 > r3; watch 0 > r1 x=1 y=1 r2 -x r3 x=3 y=3", "NODE-REPLY-WRONG");
    check(two, "compact 1 > ?; watch 0 > too old", "valid");
    check(two, "compact 1 > ok; watch 1 > too old", "WATCH-REFUSED");
    check(two, "watch 0 > too old; compact 1 > ok", "WATCH-REFUSED");
}

#[test]
fn a_watch_is_slow_however_it_ends() {
    let slow = |answer, takes| {
        let mut calls = calls(&format!("put x=1 > r1; compact 1 > ?; watch 0 > {answer}"));
        calls[2].1[1] += ms(takes);
        verdict(&calls, &[]).count("slow-watches")
    };
    for answer in ["r1 x=1", "too old", "?"] {
        assert_eq!([slow(answer, 0), slow(answer, 300)], [0, 1], "{answer}");
    }
    assert_eq!(slow("too old", 100), 1);
}

#[test]
fn writes_and_lists() {
    let one = "put x=1 > r1";
    check(one, "delete y > r1; list > r1 x=1", "valid");
    check(one, "put x=1 > r2; put x=1 > ?; watch 1 > r2 x=1 r3 x=1", "valid");
    check(one, "put x=1 > r1", "WATCH-STATE");
    check(one, "delete y > r2", "WATCH-STATE");
    check(one, "delete y > r2 -y", "WATCH-STATE");
    check(one, "delete x > r1", "WATCH-STATE");
    check(one, "put y=2 > r1", "WATCH-STATE");
    check(one, "list > r1", "WATCH-STATE");
    check(one, "list > r0", "WATCH-STALE");
    check(one, "watch 1 > r2 y=2; put y=2 > r2", "WATCH-STALE");
    check(one, "list > no lease", "NODE-REPLY-WRONG");
    check(one, "put x=2 x=3 > r2", "unknown");
}

#[test]
fn a_write_without_an_answer_happens_at_most_once() {
    let lost = "put x=1 y=1 > ?";
    check(lost, "list > ?", "unknown");
    check(lost, "list > r0; put x=2 > r1; list > r2 x=1 y=1", "valid");
    check(lost, "watch 0 > r1 x=1 y=1", "valid");
    check(lost, "watch 0 > r1 x=1", "WATCH-STATE");
    check(lost, "watch 0 > r1 x=1 y=1 r2 x=1 y=1", "WATCH-STATE");
    check(lost, "list > r2 x=1 y=1", "WATCH-STATE");
    check("list > r1 x=1 y=1", lost, "WATCH-STATE");
}

const LEASED: &str = "grant 7 400 > ok; attach x=1 7 > r1; attach y=2 7 > r2";

#[test]
fn a_lease_ends_once_and_not_early() {
    check(LEASED, "400; watch 2 > r3 -x -y; list > r3; renew 7 > no lease", "valid");
    check(LEASED, "300; watch 2 > r3 -x -y", "LEASE-EARLY");
    check(LEASED, "300; list > r3", "LEASE-EARLY");
    check(LEASED, "delete x y > ?; list > r3", "valid");
    check(LEASED, "300; renew 7 > ok; 300; renew 7 > no lease", "LEASE-EARLY");
    check(LEASED, "300; renew 7 > ?; 300; renew 7 > no lease", "valid");
    check(LEASED, "400; watch 2 > r3 -x r4 -y", "WATCH-TORN");
    check(LEASED, "400; list > r2", "WATCH-STATE");
    check(LEASED, "put x=3 > r3; 400; list > r4 x=3", "valid");
    check(LEASED, "put x=3 > r3; 400; list > r4", "WATCH-STATE");
    check(LEASED, "400; list > r3; renew 7 > ok", "LEASE-LATE");
    check(LEASED, "400; renew 7 > no lease; list > r2 x=1 y=2", "LEASE-LATE");
    check(LEASED, "attach z=3 8 > r3", "LEASE-LATE");
    check("renew 7 > no lease", LEASED, "valid");
}

#[test]
fn only_steady_time_makes_a_lease_late() {
    let steady = |lists| vec!["90; list > r2 x=1 y=2"; lists].join("; ");
    check(LEASED, &steady(7), "valid");
    check(LEASED, &steady(9), "LEASE-LATE");
    check(LEASED, &format!("{0}; 250; {0}", steady(7)), "valid");
    check(LEASED, &format!("renew 7 > ?; {}", steady(9)), "valid");
    let overdue = |lists| verdict(&calls(&format!("{LEASED}; {}", steady(lists))), &[]);
    assert_eq!([4, 6].map(|lists| overdue(lists).count("overdue-leases")), [0, 1]);
}

#[test]
fn faults_excuse_only_what_they_cause() {
    let target = Target::Node(NodeId(0));
    let with = |text: &str, fault| {
        let faults = [Injection { at: Time::ZERO + ms(50), lasts: ms(200), fault }];
        result(&verdict(&calls(&format!("{LEASED}; 350; {text}")), &faults))
    };
    let clock = |fault| Fault::Clock { target: target.clone(), fault };
    assert_eq!(with("list > r3", clock(ClockFault::Drift(200_000))), "valid");
    assert_eq!(with("list > r3", clock(ClockFault::Jump(1 << 30))), "LEASE-EARLY");
    let crash = |target| Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll };
    assert_eq!(with("watch 0 > none", crash(target)), "valid");
    assert_eq!(with("watch 0 > none", crash(Target::Node(NodeId(1)))), "WATCH-SILENT");
}

#[test]
fn absurd_answers_cause_no_panic() {
    let answers = ["r0", "r1 x=1", "r2 -x", "r18446744073709551615 y=1", "r1", "no lease"];
    for key in (0..3_000).map(Key::new) {
        let (mut rng, mut progress) = (key.rng(), Progress::default());
        let call = |index| {
            let request = Watch::informed(Watch::generate(Draw::new(key, index)), &progress);
            let response = response(&request, rng.pick::<&str>(&answers));
            Watch::learn(&mut progress, &response);
            let times = [0; 2].map(|_| Time::from_nanos(rng.next_u64()));
            (0, times, request, (rng.below(4) > 0).then_some(response))
        };
        verdict(&(0..3).map(call).collect::<Vec<_>>(), &[]);
    }
}
