//! The judge of `decision`: agreement and validity.
//!
//! RULES       1. All answers for a key name the same value.
//!             2. This value was proposed for the key before the answer, and not refused.
//!             3. A refusal is temporary. So the simulator's last requests test termination.
//! CAVEATS     A decision that no client is told is not seen.

use std::collections::BTreeMap;

use splitbrain_checkers::Judge;
use splitbrain_checkers::cases::Cases;
use splitbrain_core::workload::{Workload, key_name};
use splitbrain_core::{End, ErrorCode, History, Operation, Outcome, Verdict};

use super::{Decision, Request, Response};

type Operations = [Operation<Decision>];

impl Judge for Decision {
    fn judge(History { operations }: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        for cases in [split(operations), unproposed(operations), refused(operations)] {
            cases.into_verdict(&mut verdict);
        }
        if answers(operations).next().is_none() {
            verdict.undecided.push("no proposal got a response".into());
        }
        verdict
    }
}

/// The index, the key and the decided value of each answered operation.
fn answers(operations: &Operations) -> impl Iterator<Item = (usize, u64, u64)> {
    operations.iter().enumerate().filter_map(|(at, operation)| {
        let Request::Propose { key, .. } = operation.request;
        operation.response().map(|&Response::ProposeOk { value }| (at, key, value))
    })
}

fn told(operation: &Operation<Decision>, key: u64, value: u64) -> String {
    format!("{} told {} that {} is {value}", operation.node, operation.process, key_name(key))
}

fn split(operations: &Operations) -> Cases {
    let (mut cases, mut decided) = (Cases::new("DECISION-SPLIT"), BTreeMap::new());
    for (at, key, value) in answers(operations) {
        let (first, other) = *decided.entry(key).or_insert((at, value));
        if value != other {
            let said = |at: usize, value| told(&operations[at], key, value);
            cases.add(|| format!("{}, but {}", said(first, other), said(at, value)), [first, at]);
        }
    }
    cases
}

fn unproposed(operations: &Operations) -> Cases {
    // For each request, its first operation that was not refused, or else a refused one.
    let mut proposed = BTreeMap::new();
    for (at, operation) in operations.iter().enumerate() {
        let known = proposed.entry(&operation.request).or_insert(at);
        if operations[*known].end() == End::Failed {
            *known = at;
        }
    }
    let mut cases = Cases::new("DECISION-UNPROPOSED");
    for (at, key, value) in answers(operations) {
        let source = proposed.get(&Request::Propose { key, value }).copied();
        let why = match source.map(|source| &operations[source]) {
            None => "no client proposed that value",
            Some(it) if it.end() == End::Failed => "this proposal was rejected",
            Some(it) if operations[at].precedes(it) => "that value was not proposed until later",
            Some(_) => continue,
        };
        let sentence = || format!("{}, but {why}", told(&operations[at], key, value));
        cases.add(sentence, source.into_iter().chain([at]));
    }
    cases
}

fn refused(operations: &Operations) -> Cases {
    let mut cases = Cases::new("DECISION-REFUSED");
    for (at, Operation { node, request, outcome, .. }) in operations.iter().enumerate() {
        if let Outcome::Failed { code, .. } = outcome
            && *code != ErrorCode::TEMPORARILY_UNAVAILABLE
        {
            let request = Decision::describe_request(request);
            cases.add(|| format!("{node} answered {request} with {code} instead of a value"), [at]);
        }
    }
    cases
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{NodeId, ProcessId, Stamp, Time, Validity};

    use super::*;

    /// A key, a proposed value, and the outcome.
    type Row = (u64, u64, Outcome<Response>);

    const NOT_NOW: Outcome<Response> =
        Outcome::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: String::new() };

    const fn ok(value: u64) -> Outcome<Response> {
        Outcome::Ok(Response::ProposeOk { value })
    }

    /// Judges operations that begin two steps apart, and last for so many steps.
    fn judged(rows: &[Row], steps: u32) -> Verdict {
        let stamp = |order| Stamp { order, at: Time::ZERO };
        let operation = |(number, (key, value, outcome)): (u32, Row)| Operation {
            process: ProcessId(number),
            node: NodeId(0),
            request: Request::Propose { key, value },
            invoked: stamp(2 * number),
            completed: Some(stamp(2 * number + steps)),
            outcome,
            last: false,
        };
        Decision::judge(&History { operations: (0..).zip(rows.to_vec()).map(operation).collect() })
    }

    #[track_caller]
    fn check(rows: &[Row], expected: &[&str]) {
        let found: Vec<_> = judged(rows, 1).findings.into_iter().map(|it| it.id).collect();
        assert_eq!(found, expected);
    }

    #[test]
    fn one_proposed_value_for_each_key_is_accepted() {
        check(&[(0, 1, ok(1)), (0, 2, ok(1)), (1, 3, ok(3))], &[]);
        check(&[(0, 1, Outcome::Unknown), (0, 2, ok(1))], &[]);
        check(&[(0, 1, Outcome::Unknown), (0, 2, ok(2))], &[]);
        check(&[(0, 1, NOT_NOW), (0, 1, ok(1)), (0, 1, NOT_NOW)], &[]);
        assert_eq!(judged(&[(0, 1, ok(2)), (0, 2, ok(2))], 3).validity(), Validity::Valid);
    }

    #[test]
    fn each_rule_has_its_finding() {
        check(&[(0, 1, ok(1)), (1, 2, ok(2)), (0, 3, ok(3))], &["DECISION-SPLIT"]);
        check(&[(0, 1, ok(0))], &["DECISION-UNPROPOSED"]);
        check(&[(0, 1, ok(1)), (1, 2, ok(1))], &["DECISION-UNPROPOSED"]);
        check(&[(0, 1, ok(2)), (0, 2, ok(2))], &["DECISION-UNPROPOSED"]);
        check(&[(0, 1, NOT_NOW), (0, 2, ok(1))], &["DECISION-UNPROPOSED"]);
        let taken = Outcome::Failed { code: ErrorCode::PRECONDITION_FAILED, text: String::new() };
        check(&[(0, 1, ok(1)), (0, 2, taken)], &["DECISION-REFUSED"]);
    }

    #[test]
    fn a_history_without_a_decision_is_not_valid() {
        for rows in [&[][..], &[(0, 1, NOT_NOW), (0, 2, Outcome::Unknown)]] {
            assert_eq!(judged(rows, 1).validity(), Validity::Unknown);
        }
    }
}
