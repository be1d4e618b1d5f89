//! Histories in a few words, for the tests of both carts.
//!
//! RULES       Operations are separated by `;`. Each is a node, a request, `>` and an answer. The
//!             answer `?` is a timeout, and `!` a refusal. The request `last` is a last read. An
//!             operation that begins with `&` overlaps the one before it.

use splitbrain_checkers::Judge;
use splitbrain_core::workload::read_request;
use splitbrain_core::{ErrorCode, History, NodeId, Operation, Outcome, ProcessId, Stamp, Time};

/// The id of the first finding, or else `valid` or `unknown`.
pub(crate) fn judged<W: Judge>(text: &str, answer: fn(&W::Request, &str) -> W::Response) -> String {
    let operation = |(number, text): (u32, &str)| {
        let (asked, answered) = text.trim().split_once('>').unwrap();
        let (name, words) = asked.trim_matches(['&', ' ']).split_once(' ').unwrap();
        let request = read_request::<W>(&words.replace("last", "read")).unwrap();
        let outcome = match answered.trim() {
            "?" => Outcome::Unknown,
            "!" => {
                Outcome::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: String::new() }
            }
            words => Outcome::Ok(answer(&request, words)),
        };
        let stamp = |order| Stamp { order, at: Time::ZERO };
        Operation {
            process: ProcessId(number),
            node: node(name),
            request,
            invoked: stamp(10 * number - if asked.starts_with('&') { 9 } else { 0 }),
            completed: Some(stamp(10 * number + 5)),
            outcome,
            last: words == "last",
        }
    };
    let operations = (1..).zip(text.split(';')).map(operation).collect();
    let verdict = W::judge(&History { operations });
    verdict.findings.first().map_or_else(|| verdict.validity().to_string(), |it| it.id.to_string())
}

/// The node with a name such as `n1`.
pub(crate) fn node(name: &str) -> NodeId {
    NodeId(name[1..].parse::<u16>().unwrap() - 1)
}
