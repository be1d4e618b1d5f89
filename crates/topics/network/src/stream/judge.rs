//! The judge: each accepted write is delivered once and in order, and each report is true.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_checkers::Judge;
use splitbrain_core::{
    Finding, History, Injection, NodeId, Operation, OperationId, Outcome, Verdict, ms,
};
use splitbrain_term::text::{count, plural};

use super::api::{Receipt, Request, Response, SEGMENT_BYTES, Stream, Truth};

/// What the simulator's network may add to a round trip. Shrinking gives each message 1 ms.
const UNSEEN: Duration = ms(2);

/// The writes that each sender has not refused, in their order.
type Accepted = BTreeMap<NodeId, Vec<OperationId>>;

impl Judge for Stream {
    /// Finds `STREAM-ORDER` and `STREAM-LOST`.
    fn judge(history: &History<Self>) -> Verdict {
        let (mut verdict, mut accepted) = (Verdict::default(), Accepted::new());
        let writes = || numbered(history).filter(|(_, it)| it.request == Request::Write);
        for (id, write) in writes().filter(|(_, it)| !is_refused(it)) {
            accepted.entry(write.node).or_default().push(id);
        }
        let mut all = numbered(history);
        verdict.findings.extend(all.find_map(|(id, it)| misdelivered(id, it, &accepted)));
        if verdict.findings.is_empty() && writes().all(|(_, it)| it.response().is_none()) {
            verdict.undecided.push("no write was delivered".into());
        }
        verdict
    }

    /// Finds `STREAM-MEASURE`. A fault delays messages outside the path, so the truth is unknown.
    fn judge_faults(history: &History<Self>, faults: &[Injection]) -> Verdict {
        let mut all = numbered(history).filter(|_| faults.is_empty());
        let wrong = all.find_map(|(id, finish)| {
            let sentence = format!("{} reports {}", finish.node, mismeasured(finish.response()?)?);
            Some(Finding::new("STREAM-MEASURE", sentence).operations([id]))
        });
        Verdict { findings: wrong.into_iter().collect(), ..Verdict::default() }
    }
}

fn numbered(history: &History<Stream>) -> impl Iterator<Item = (OperationId, &Operation<Stream>)> {
    (0..).map(OperationId).zip(&history.operations)
}

fn is_refused(operation: &Operation<Stream>) -> bool {
    matches!(operation.outcome, Outcome::Failed { .. })
}

fn misdelivered(id: OperationId, it: &Operation<Stream>, accepted: &Accepted) -> Option<Finding> {
    let node = it.node;
    if it.request == Request::Finish && is_refused(it) && accepted.contains_key(&node) {
        let sentence =
            format!("{node} rejected the finish request, so its writes cannot be confirmed");
        return Some(Finding::new("STREAM-LOST", sentence).operations([id]));
    }
    let Response(receipt) = it.response()?;
    let writes = accepted.get(&node).map_or(&[][..], |writes| writes);
    let (so_far, all) = (writes.partition_point(|write| *write <= id) as u64, writes.len() as u64);
    let sentence = match (it.request, receipt) {
        (Request::Write, &Receipt::WriteOk { segment }) if segment != so_far => {
            format!(
                "write {so_far} from {node} was delivered in the wrong position, as segment \
                 {segment}"
            )
        }
        (Request::Finish, &Receipt::FinishOk { delivered, .. }) if delivered < so_far => {
            let sentence = format!(
                "{node} accepted {} and reported completion, but segment {} had not arrived",
                plural(so_far, "write"),
                delivered + 1
            );
            let lost = writes.get(usize::try_from(delivered).ok()?).copied();
            return Some(Finding::new("STREAM-LOST", sentence).operations([lost?, id]));
        }
        (Request::Finish, &Receipt::FinishOk { delivered, .. }) if delivered > all => {
            let (writes, segments) = (plural(all, "write"), plural(delivered, "segment"));
            format!("{node} accepted {writes}, but its stream has {segments}")
        }
        (Request::Finish, &Receipt::FinishOk { repeated: Some(segment), .. }) => {
            format!("segment {segment} from {node} duplicates an earlier segment")
        }
        (Request::Write, Receipt::FinishOk { .. }) | (Request::Finish, Receipt::WriteOk { .. }) => {
            format!("{node} mixed up the IDs of a write request and a finish request")
        }
        _ => return None,
    };
    Some(Finding::new("STREAM-ORDER", sentence).operations([id]))
}

fn mismeasured(Response(receipt): &Response) -> Option<String> {
    let &Receipt::FinishOk { delivered, goodput, round_trip, truth, .. } = receipt else {
        return None;
    };
    if delivered == 0 && truth.is_none() && (goodput, round_trip) != (0, Duration::ZERO) {
        return Some(format!(
            "reported {goodput} B/s and {round_trip:.1?} for an empty stream; both must be zero"
        ));
    }
    let Truth { acknowledged, took, round_trip: shortest } = truth?;
    let is_near = |it: u128, low: u128, high: u128| (low * 9..=high * 11).contains(&(it * 10));
    let bytes = acknowledged.saturating_mul(SEGMENT_BYTES);
    let rate = |took: Duration| u128::from(bytes) * 1_000_000_000 / took.as_nanos().max(1);
    if !is_near(goodput.into(), rate(took.saturating_add(UNSEEN)), rate(took)) {
        let [said, bytes, truth] =
            [goodput, bytes, rate(took).try_into().unwrap_or(u64::MAX)].map(count);
        return Some(format!(
            "reported a goodput of {said} bytes per second, but the actual goodput was {truth}: \
             {bytes} bytes in {took:.2?}"
        ));
    }
    let [said, low, high] =
        [round_trip, shortest, shortest.saturating_add(UNSEEN)].map(|it| it.as_nanos());
    (!is_near(said, low, high)).then(|| {
        format!(
            "reported a shortest round trip of {round_trip:.1?}, but the actual minimum was \
             {shortest:.1?}"
        )
    })
}
