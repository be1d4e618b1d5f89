//! Lists the faults that a request gets, one in each trial.
//!
//! Each call can fail before it arrives, and a write can also lose its response or see its caller
//! crash. Of the faults that leave the same work committed, only one of each kind is kept.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::{Request, System};
use splitbrain_stack_model::ids::{CallId, ProgramId, Side};
use splitbrain_stack_model::messages::http::Body;
use splitbrain_stack_model::protocol::{CallClass, Flow};
use splitbrain_stack_model::recipe::fault::FaultKind;

use super::effects::is_side_effect;
use super::points::{Cut, Stage, point_at};
use super::trial::{A, Trial};
use super::vary::walk;
use crate::record::{Call, Record};

/// The faults of a request, starting with the most harmful. `undisturbed` has sent it once.
pub(crate) fn cuts(
    system: &System,
    record: &Record,
    request: &Request,
    undisturbed: &Trial,
) -> Vec<Cut> {
    let has_key = has_idempotency_key(request);
    let all = Vec::from_iter(undisturbed.calls.iter().map(|(id, _)| *id));
    let cut_at = |ids: &[CallId], position, sender, stage| Cut {
        point: point_at(record, ids, position, sender),
        name: name(system, &record.calls[ids[position]]),
        stage,
        is_crash: false,
        leaves_doubt: false,
        has_key,
    };

    let mut cuts = Vec::new();
    let mut kinds = BTreeSet::new();
    let (mut stage, mut is_unrecorded, mut has_open_write) = (Stage::Early, false, false);
    for (position, &(id, side)) in undisturbed.calls.iter().enumerate() {
        let call = &record.calls[id];
        let is_effect = is_side_effect(system, call);
        let is_commit = is_effect || call.is_durable_write();
        let is_storage = system.program(call.to).preset.is_some() || call.is_file_operation();

        let leaves_doubt = is_unrecorded && is_storage;
        let own_stage = if side.is_none() { Stage::Background } else { stage };
        let failure = Cut { leaves_doubt, ..cut_at(&all, position, Side::Caller, own_stage) };

        if is_commit && own_stage != Stage::Early && can_fail(call) {
            cuts.push(Cut { is_crash: true, leaves_doubt: true, ..failure.clone() });
        }
        if (kinds.insert(&call.kind) || is_commit) && can_fail(call) {
            cuts.push(failure);
        }
        if is_commit && call.flow == Flow::RoundTrip && !call.is_file_operation() {
            let stage = if is_effect && side.is_some() { Stage::AfterEffect } else { own_stage };
            let leaves_doubt = leaves_doubt || is_effect;
            cuts.push(Cut { leaves_doubt, ..cut_at(&all, position, Side::Callee, stage) });
        }

        // Whoever commits its work and then sends a message must repeat that if it fails to record
        // it. A message that comes before the commit is no such excuse.
        let is_work_committed = side.is_none() || stage != Stage::Early && !has_open_write;
        is_unrecorded =
            is_effect && is_work_committed || is_unrecorded && !(is_commit && is_storage);
        if is_storage && call.may_write() {
            has_open_write = !is_commit;
        }

        if is_commit && side.is_some() {
            stage = stage.min(if is_effect { Stage::AfterEffect } else { Stage::AfterCommit });
        }
    }

    let has_effect = all.iter().any(|id| is_side_effect(system, &record.calls[*id]));
    if let Some(&(id, A)) = undisturbed.requests.first().filter(|_| has_key || has_effect) {
        cuts.push(cut_at(&[id], 0, Side::Callee, Stage::Response));
    }

    cuts.shared_sort_by_key(|cut| (cut.is_crash, cut.stage, cut.point.sender == Side::Callee));
    cuts
}

/// Whether `survives` allows a fault.
pub(crate) fn is_survived(system: &System, cut: &Cut) -> bool {
    let (caller, callee) = (cut.point.kind.from, cut.point.kind.to);
    let survives = |program: ProgramId, fault| system.programs[program].survives.contains(&fault);

    if cut.is_crash {
        survives(caller, FaultKind::Crash)
    } else if cut.point.is_file_operation {
        survives(caller, FaultKind::DiskFull)
    } else {
        survives(caller, FaultKind::Reset) && survives(callee, FaultKind::Reset)
    }
}

fn name(system: &System, call: &Call) -> String {
    match call.class {
        CallClass::Opaque => format!("call to {}", system.program(call.to).name),
        _ => call.kind.signature.to_string(),
    }
}

/// A plain write that fails leaves its file empty, and no service could go on from there.
fn can_fail(call: &Call) -> bool {
    if call.is_file_operation() {
        return call.may_write() && call.kind.signature.verb != "write";
    }
    !call.is_blocking && call.flow != Flow::Delivery
}

fn has_idempotency_key(request: &Request) -> bool {
    let is_key = |name: &str| name.to_ascii_lowercase().contains("idempotency");
    let mut has_key = request.content.headers.iter().any(|(name, _)| is_key(name));
    if let Some(fields) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&fields, "", &mut |pointer, _| has_key |= is_key(pointer));
    }
    has_key
}
