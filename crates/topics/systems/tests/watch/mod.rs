//! The judge against written histories, and against real etcd.
#![expect(clippy::unwrap_used, reason = "a test that fails says where")]

mod etcd;
mod gateway;
mod histories;

use splitbrain_checkers::Judge;
use splitbrain_core::{History, Injection, NodeId, Operation, Outcome, ProcessId};
use splitbrain_core::{Stamp, Time, Verdict};

use splitbrain_systems::watch::{Request, Response, Watch};

/// An operation: its node, its beginning and end, its request, and its response if one came.
type Call = (u16, [Time; 2], Request, Option<Response>);

fn verdict(calls: &[Call], faults: &[Injection]) -> Verdict {
    let mut times: Vec<Time> = calls.iter().flat_map(|call| call.1).collect();
    times.sort();
    let stamp = |at| Stamp { order: times.partition_point(|it| *it < at).try_into().unwrap(), at };
    let operation = |(process, (node, [from, to], request, response)): (u32, Call)| Operation {
        process: ProcessId(process),
        node: NodeId(node),
        request,
        invoked: stamp(from),
        completed: Some(stamp(to)),
        outcome: response.map_or(Outcome::Unknown, Outcome::Ok),
        last: false,
    };
    let mut history = History { operations: (0..).zip(calls.to_vec()).map(operation).collect() };
    history.operations.sort_by_key(|operation| operation.invoked);
    let mut verdict = Watch::judge(&history);
    verdict.merge(Watch::judge_faults(&history, faults));
    verdict
}

/// The id of the finding, or else `valid` or `unknown`.
fn result(verdict: &Verdict) -> String {
    verdict.findings.first().map_or(verdict.validity().to_string(), |it| it.id.to_string())
}

fn request(words: &str) -> Request {
    splitbrain_core::workload::read_request::<Watch>(words).unwrap()
}
