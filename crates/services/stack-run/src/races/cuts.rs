//! Chooses the calls of a request that fail, one in each trial.
//!
//! If the client gets an error, it retries. `retries` then judges the result.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Request, System};
use splitbrain_stack_model::ids::{CallId, Side};
use splitbrain_stack_model::messages::http::Body;
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::recipe::fault::FaultKind;

use super::effects::{is_side_effect, must_not_repeat};
use super::gaps::Gap;
use super::points::{Cut, Moment, point_at};
use super::trial::{A, Trial};
use super::vary::walk;
use crate::record::{Call, Record};

/// The cuts that a request gets, and the gaps that they leave. `undisturbed` is
/// a trial that has sent it once.
pub(crate) fn cuts(
    system: &System,
    record: &Record,
    request: &Request,
    undisturbed: &Trial,
) -> (Vec<Cut>, BTreeSet<Gap>) {
    let all = Vec::from_iter(undisturbed.calls.iter().map(|(id, _)| *id));
    let own = undisturbed.calls_of(Some(A));
    let effects = all.iter().map(|id| &record.calls[*id]).filter(|it| is_side_effect(system, it));
    let has_key = has_idempotency_key(request);
    let once = effects.clone().filter(|call| must_not_repeat(system, call));
    let once = set_of(once.map(|call| call.kind.signature.to_string()));

    let mut places = foreground(system, record, &own);
    let work = undisturbed.calls_of(None);
    places.extend(background(system, record, &work));
    let last_effect = work.iter().rfind(|id| is_side_effect(system, &record.calls[**id]));
    places.extend(last_effect.map(|id| (Moment::Crash, *id, Side::Caller)));
    if let Some((id, _)) = undisturbed.requests.first()
        && (has_key || effects.count() > 0)
    {
        places.push((Moment::Response, *id, Side::Callee));
    }
    places.shared_sort_by_key(|(moment, id, _)| (*moment, !record.calls[*id].may_write()));

    let mut gaps = BTreeSet::new();
    places.retain(|(moment, id, _)| {
        let is_allowed = is_survived(system, *moment, &record.calls[*id]);
        gaps.extend((!is_allowed).then_some(if *moment == Moment::Crash {
            Gap::Crash
        } else {
            Gap::Cut
        }));
        is_allowed
    });
    let has_job = work.iter().any(|id| record.calls[*id].may_write());
    gaps.extend((has_job && last_effect.is_none()).then_some(Gap::QuietJob));
    let cuts = places.into_iter().map(|(moment, id, sender)| {
        let point = match all.iter().position(|other| *other == id) {
            Some(position) => point_at(record, &all, position, sender),
            None => point_at(record, &[id], 0, sender),
        };
        Cut { point, moment, once: once.clone(), has_key }
    });
    (cuts.collect(), gaps)
}

/// A moment, a call, and the side whose message is lost.
type Place = (Moment, CallId, Side);

/// Each commit, each stub's response, and the first call of every other kind.
fn foreground(system: &System, record: &Record, ids: &[CallId]) -> Vec<Place> {
    let mut places = Vec::new();
    let mut kinds = BTreeSet::new();
    let mut has_committed = false;
    let mut has_effect = false;
    for &id in ids {
        let call = &record.calls[id];
        let is_commit = call.is_durable_write();
        let moment = if has_effect && is_commit {
            Moment::AfterEffect
        } else if has_committed {
            Moment::AfterCommit
        } else {
            Moment::Early
        };
        if (kinds.insert(&call.kind) || is_commit) && can_fail(call) {
            places.push((moment, id, Side::Caller));
        }
        if is_side_effect(system, call) {
            places.push((Moment::Acceptance, id, Side::Callee));
            has_effect = true;
        }
        has_committed |= is_commit;
    }
    places
}

/// The calls after a job's first side effect. A job that delivers at least once cannot help
/// repeating an email if it fails to record it, so those calls are spared.
fn background(system: &System, record: &Record, ids: &[CallId]) -> Vec<Place> {
    let mut places = Vec::new();
    let mut has_effect = false;
    let mut is_recording = false;
    for &id in ids {
        let call = &record.calls[id];
        let is_storage = system.program(call.to).preset.is_some() || call.is_file_operation();
        let matters = call.may_write() || !is_storage;
        let is_spared = is_recording && is_storage;
        if has_effect && matters && !is_spared && can_fail(call) {
            places.push((Moment::Background, id, Side::Caller));
        }
        if is_side_effect(system, call) {
            has_effect = true;
            is_recording = !must_not_repeat(system, call);
            places.extend((!is_recording).then_some((Moment::Background, id, Side::Callee)));
        } else if is_storage && call.is_durable_write() {
            is_recording = false;
        }
    }
    places
}

/// A plain write that fails leaves its file empty, and no service could go on from there.
fn can_fail(call: &Call) -> bool {
    if call.is_file_operation() {
        return call.may_write() && call.kind.signature.verb != "write";
    }
    !call.is_blocking && call.flow != Flow::Delivery
}

fn is_survived(system: &System, moment: Moment, call: &Call) -> bool {
    if moment == Moment::Crash {
        return system.program(call.from).survives.contains(&FaultKind::Crash);
    }
    let fault = if call.is_file_operation() { FaultKind::DiskFull } else { FaultKind::Reset };
    [call.from, call.to].iter().all(|host| system.program(*host).survives.contains(&fault))
}

fn has_idempotency_key(request: &Request) -> bool {
    let is_key = |name: &str| name.to_ascii_lowercase().contains("idempotency");
    let mut has_key = request.content.headers.iter().any(|(name, _)| is_key(name));
    if let Some(fields) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&fields, "", &mut |pointer, _| has_key |= is_key(pointer));
    }
    has_key
}
