//! Histories for the tests of the judges.

use splitbrain_core::{
    Api, History, NodeId, Operation, Outcome, ProcessId, Stamp, Time, Verdict, ms,
};

/// A node, the request to it, and the outcome.
type Call<A> = (u16, <A as Api>::Request, Outcome<<A as Api>::Response>);

/// One call after another. Each takes a second, and so does the pause after it.
pub(crate) fn history<A: Api>(calls: Vec<Call<A>>) -> History<A> {
    let stamp = |order| Stamp { order, at: Time::ZERO + ms(1_000) * order };
    let operations = (0..).zip(calls).map(|(at, (node, request, outcome))| Operation {
        process: ProcessId(0),
        node: NodeId(node),
        request,
        invoked: stamp(2 * at),
        completed: Some(stamp(2 * at + 1)),
        outcome,
        last: false,
    });
    History { operations: operations.collect() }
}

/// Checks the first finding of a verdict.
#[track_caller]
pub(crate) fn finds(verdict: &Verdict, id: &str, words: &str) {
    let first = verdict.findings.first();
    assert!(first.is_some_and(|it| it.id == id && it.sentence.contains(words)), "{verdict:?}");
}
