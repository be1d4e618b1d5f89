//! The judge of `membership`: compares each list with the true faults.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_checkers::Judge;
use splitbrain_core::{
    Fault, Finding, History, Injection, NodeId, Operation, OperationId, Target, Time, Verdict,
};

use super::truth::{Expected, Span, Truth};
use super::{DEADLINE, Membership, Response};

impl Judge for Membership {
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        for (id, operation, _) in completed(history) {
            let node = operation.node;
            if list(operation).is_some_and(|members| !members.contains(&node)) {
                let sentence = format!("{node} is up, but is missing from its own member list");
                report(&mut verdict, Finding::new("MEMBER-REMOVED", sentence), id);
            }
        }
        if history.operations.iter().all(|operation| list(operation).is_none()) {
            verdict.undecided.push("no node returned its member list".into());
        }
        verdict
    }

    fn judge_faults(history: &History<Self>, faults: &[Injection]) -> Verdict {
        let nodes = node_count(history, faults);
        let truth = Truth::new(faults, nodes);
        let (mut verdict, mut judged) = (Verdict::default(), 0_u64);
        for (id, operation, asked) in completed(history) {
            let node = operation.node;
            match list(operation) {
                None if truth.can_answer(node, asked) => {
                    let sentence = format!("{node} is up, but did not return its member list");
                    report(&mut verdict, Finding::new("MEMBER-UNANSWERED", sentence), id);
                }
                Some(members) if truth.can_know(node, asked) => {
                    judged += 1;
                    let members: BTreeSet<NodeId> = members.iter().copied().collect();
                    let mut peers = NodeId::all(nodes).filter(|peer| *peer != node);
                    let wrong = |peer| error(&truth, node, peer, &members, asked);
                    if let Some(finding) = peers.find_map(wrong) {
                        report(&mut verdict, finding, id);
                    }
                }
                _ => {}
            }
        }
        if judged == 0 && history.operations.iter().any(|it| list(it).is_some()) {
            verdict.undecided.push(
                "member lists could not be checked because every read was during or just \
                     after a fault"
                    .into(),
            );
        }
        verdict.remarks.push(("lists judged".into(), judged.to_string()));
        let listed = history.operations.iter().filter_map(list).flatten();
        let highest = listed.map(|node| node.index() + 1).max().unwrap_or(0);
        verdict.remarks.push(("highest-listed".into(), highest.to_string()));
        let detection = detection(history, &truth).map(|mean| mean.as_millis().to_string());
        verdict.remarks.extend(detection.map(|mean| ("detection-ms".into(), mean)));
        verdict
    }
}

/// What is wrong about `peer` in the list of `node`.
fn error(
    truth: &Truth,
    node: NodeId,
    peer: NodeId,
    members: &BTreeSet<NodeId>,
    asked: Span,
) -> Option<Finding> {
    let (ago, deadline) = (|at| Time::ZERO + asked.from.since(at), Time::ZERO + DEADLINE);
    Some(match (truth.expected(peer, asked), members.contains(&peer)) {
        (Expected::Absent(since), true) => Finding::new(
            "MEMBER-UNDETECTED",
            format!(
                "{node} still lists {peer}, which has been down for {}; the deadline is {deadline}",
                ago(since)
            ),
        ),
        (Expected::Back(since), false) => Finding::new(
            "MEMBER-NOT-BACK",
            format!(
                "{node} does not list {peer}, although {peer} has been reachable again for {}",
                ago(since)
            ),
        ),
        (Expected::Present, false) => Finding::new(
            "MEMBER-REMOVED",
            format!("{node} removed {peer}, although {peer} had no prolonged outage"),
        ),
        _ => return None,
    })
}

/// The mean time from a crash to the last list with its node, for crashes that last long enough.
fn detection(history: &History<Membership>, truth: &Truth) -> Option<Duration> {
    let mut times = BTreeMap::new();
    for (_, operation, asked) in completed(history) {
        let members = list(operation).filter(|_| truth.can_know(operation.node, asked));
        for &member in members.unwrap_or_default() {
            if let Some(crash) = truth.crash(member, asked)
                && crash.to.since(crash.from) >= DEADLINE
            {
                let time = times.entry((member, crash.from)).or_default();
                *time = asked.to.since(crash.from).max(*time);
            }
        }
    }
    times.values().sum::<Duration>().checked_div(u32::try_from(times.len()).ok()?)
}

/// Keeps the first finding of each kind: a wrong list is usually shown many times.
fn report(verdict: &mut Verdict, finding: Finding, operation: OperationId) {
    if verdict.findings.iter().all(|known| known.id != finding.id) {
        verdict.findings.push(finding.operations([operation]));
    }
}

fn completed(
    history: &History<Membership>,
) -> impl Iterator<Item = (OperationId, &Operation<Membership>, Span)> {
    (0..).zip(&history.operations).filter_map(|(id, operation)| {
        let asked = Span { from: operation.invoked.at, to: operation.completed?.at };
        Some((OperationId(id), operation, asked))
    })
}

fn list(operation: &Operation<Membership>) -> Option<&[NodeId]> {
    operation.response().map(|Response::MembersOk { members }| &members[..])
}

fn node_count(history: &History<Membership>, faults: &[Injection]) -> u16 {
    let stopped = faults.iter().filter_map(|it| match &it.fault {
        Fault::Crash { target: Target::Node(node), .. }
        | Fault::Pause { target: Target::Node(node) } => Some(node),
        _ => None,
    });
    let listed = history.operations.iter().filter_map(list).flatten();
    let asked = history.operations.iter().map(|operation| &operation.node);
    listed.chain(asked).chain(stopped).map(|node| node.0.saturating_add(1)).max().unwrap_or(0)
}
