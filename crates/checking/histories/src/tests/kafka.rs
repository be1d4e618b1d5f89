//! The judge of logs: literal histories of transactions. The definitions are tested by the
//! self-test kit: fuzz/kafka.rs.

use std::collections::BTreeSet;

use splitbrain_core::{End, ProcessId, Stamp, Time};

use crate::kafka::{Act, Recording, Start, Step, judge};

/// Histories such as Jepsen's, and their findings. They have transactions, and polls that continue
/// at the last position of their process. Each line is an operation, which begins after the
/// previous one has ended. The time of the answer is not known for `ok?`.
const NAMED: &[(&str, &[&str], &str)] = &[
    (
        "an offset that may never have been used",
        &[],
        "0 info s x 1 @0, s y 1
         1 ok s x 2 @0",
    ),
    (
        "a transaction that was shown in part happened, all of it",
        &["KAFKA-INCONSISTENT-OFFSET"],
        "0 info s x 1 @0, s y 1
         1 ok s x 2 @0
         2 ok p y 5:1",
    ),
    (
        "lost, for a message after it was shown",
        &["KAFKA-LOST-WRITE"],
        "0 ok s x 1 @0
         0 ok s x 2 @1, s x 4 @3
         1 info s x 3
         2 ok p x 2:3",
    ),
    (
        "written over, and so lost",
        &["KAFKA-INCONSISTENT-OFFSET", "KAFKA-LOST-WRITE"],
        "0 ok s x 1 @0
         1 ok s x 2 @0, s x 3 @2
         0 ok p x 0:2 2:3",
    ),
    (
        "nobody knows whether it happened",
        &[],
        "0 info s x 1, s y 2 @0
         1 info s y 3
         3 ok p y 1:3",
    ),
    (
        "it happened, for a part of its transaction was shown",
        &["KAFKA-LOST-WRITE"],
        "0 info s x 1, s y 2 @0
         1 info s y 3
         2 ok p x 0:1
         3 ok p y 1:3",
    ),
    (
        "a process goes on too far on",
        &["KAFKA-POLL-SKIP"],
        "9 info s x 1, s x 2, s x 3, s x 4
         0 ok p x 1:1 2:2
         1 ok p x 3:3
         0 ok p x 4:4",
    ),
    (
        "a process that was assigned other logs may begin anywhere",
        &[],
        "9 info s x 1, s x 2, s x 3, s x 4
         0 ok p x 1:1 2:2
         1 ok p x 3:3
         0 ok a y
         0 ok p x 4:4",
    ),
    (
        "a process that was assigned the same log again may not",
        &["KAFKA-POLL-SKIP"],
        "9 info s x 1, s x 2, s x 3, s x 4
         0 ok p x 1:1 2:2
         1 ok p x 3:3
         0 ok a x y
         0 fail a y
         0 ok p x 4:4",
    ),
    (
        "who gave up begins again where it was",
        &[],
        "0 ok s x 0 @0, s x 1 @1, s x 2 @2
         1 ok p x 0:0
         1 fail p x 1:1 2:2
         1 info p x 1:1 2:2
         1 ok p x 1:1 2:2",
    ),
    (
        "who gave up may not go on",
        &["KAFKA-POLL-SKIP"],
        "0 ok s x 0 @0, s x 1 @1, s x 2 @2, s x 3 @3
         1 ok p x 0:0
         2 ok p x 0:0 1:1 2:2 3:3
         1 fail p x 1:1 2:2
         1 info p x 3:3",
    ),
    (
        "what is shown is shown, whoever gives up afterwards",
        &["KAFKA-DUPLICATE"],
        "0 ok s x 0 @1
         0 fail s x 1 @2
         1 fail p x 11:0 12:1",
    ),
    (
        "a process goes back",
        &["KAFKA-NONMONOTONIC-POLL"],
        "0 ok s x 1, s x 2, s x 3, s x 4
         0 ok p x 1:1 2:2 3:3
         0 ok p x 2:2 3:3 4:4",
    ),
    (
        "two polls of one transaction are one",
        &["KAFKA-INT-NONMONOTONIC-POLL", "KAFKA-INT-POLL-SKIP"],
        "0 ok s x 1 @1, s x 2 @2, s x 3 @3
         1 ok p x 1:1 3:3, p x 2:2
         2 ok p x 1:1 2:2 3:3",
    ),
    ("a transaction goes back", &["KAFKA-INT-NONMONOTONIC-SEND"], "0 ok s x 1 @3, s x 2 @1"),
    (
        "a process goes back to where its message was shown",
        &["KAFKA-NONMONOTONIC-SEND"],
        "0 ok s x 1 @3
         0 info s x 2
         1 ok p x 1:2 3:1",
    ),
    (
        "a transaction that reads what it sends",
        &["KAFKA-PRECOMMITTED-READ"],
        "0 ok s x 1 @3, p x 3:1",
    ),
    (
        "each was shown what the other sent",
        &["KAFKA-CIRCULAR-READ", "KAFKA-PHANTOM"],
        "0 ok s x 1 @0, p y 0:2
         1 ok s y 2 @0, p x 0:1",
    ),
    (
        "one was shown what the other sent",
        &[],
        "0 ok s x 1 @0
         1 ok s y 2 @0, p x 0:1",
    ),
    (
        "a circle of three",
        &["KAFKA-CIRCULAR-READ", "KAFKA-PHANTOM"],
        "0 ok s x 1 @0, p y 0:2
         1 ok s y 2 @0, p x 1:3
         2 ok s x 3 @1, p x 0:1",
    ),
    (
        "who sends twice may have it twice",
        &[],
        "0 ok s x 1 @3
         0 ok s x 1 @4
         1 ok p x 3:1 4:1",
    ),
    (
        "shown before anyone had asked to send it",
        &["KAFKA-PHANTOM"],
        "0 ok p x 0:1
         1 ok s x 1 @0",
    ),
    (
        "shown, and nobody knows when: perhaps later",
        &[],
        "0 ok? p x 0:1
         1 ok s x 1 @0",
    ),
    (
        "offsets as large as may be",
        &["KAFKA-LOST-WRITE"],
        "0 ok s x 1 @18446744073709551614, s x 2 @18446744073709551615
         1 ok p x 18446744073709551615:2",
    ),
];

/// The named histories whose findings are not the expected ones.
pub(crate) fn failures() -> Vec<String> {
    let mut failures = Vec::new();
    for (name, expected, text) in NAMED {
        let found = ids(&recording(text));
        if found != BTreeSet::from_iter(expected.iter().map(ToString::to_string)) {
            failures.push(format!("{name}: {found:?}"));
        }
    }
    failures
}

fn recording(text: &str) -> Recording {
    let steps = (0..).zip(text.lines()).map(|(at, line)| step(at, line.trim())).collect();
    let names = |names: &str| names.split(' ').map(str::to_string).collect();
    Recording { steps, logs: names("x y"), messages: names("m0 m1 m2 m3 m4") }
}

fn step(at: u32, line: &str) -> Step {
    let (process, rest) = line.split_once(' ').unwrap();
    let (end, acts) = rest.split_once(' ').unwrap();
    let stamp = |order| Stamp { order, at: Time::from_nanos(u64::from(order) * 1_000_000) };
    Step {
        process: ProcessId(process.parse().unwrap()),
        node: None,
        invoked: stamp(at * 2),
        completed: (end != "ok?").then(|| stamp(at * 2 + 1)),
        end: match end {
            "ok" | "ok?" => End::Ok,
            "info" => End::Unknown,
            _ => End::Failed,
        },
        last: false,
        acts: acts.split(", ").map(act).collect(),
    }
}

fn act(text: &str) -> Act {
    let words: Vec<&str> = text.split(' ').collect();
    let log = |name: &str| u32::from(name == "y");
    match words[..] {
        ["s", name, message] => {
            Act::Send { log: log(name), message: message.parse().unwrap(), offset: None }
        }
        ["s", name, message, offset] => {
            let offset = offset[1..].parse().unwrap();
            Act::Send { log: log(name), message: message.parse().unwrap(), offset: Some(offset) }
        }
        ["p", name, ..] => {
            let record = |pair: &&str| {
                let (offset, message) = pair.split_once(':').unwrap();
                (offset.parse().unwrap(), message.parse().unwrap())
            };
            let shown = words[2..].iter().map(record).collect();
            Act::Poll { log: log(name), start: Start::Position, shown }
        }
        _ => Act::Assign { logs: words[1..].iter().map(|name| log(name)).collect() },
    }
}

fn ids(recording: &Recording) -> BTreeSet<String> {
    judge(recording).findings.iter().map(|finding| finding.id.to_string()).collect()
}
