//! Random histories of a few sessions, most of them nearly right.

use splitbrain_core::{End, ProcessId, Rng};

use crate::fuzz::below;
use crate::memory::Access;
use crate::spec::RegisterCall;

/// The size of a history.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) sessions: usize,
    pub(crate) operations: usize,
    pub(crate) keys: usize,
}

/// Draws a history. Most reads return nothing, or a value that was written before.
pub(crate) fn history(rng: &mut Rng, shape: Shape) -> Vec<Access> {
    // In some histories, reads almost always return the newest value; in others, any value.
    let staleness = [0, 2, 5, 9][below(rng, 4)];
    let repeats = rng.below(8) == 0;
    let mut written: Vec<Vec<u64>> = vec![Vec::new(); shape.keys];
    let mut history: Vec<Access> = Vec::new();
    // From this operation on, everything has settled, and most operations are reads.
    let settled = shape.operations / 3 + below(rng, shape.operations);
    let mut asked = vec![0; shape.sessions];
    for number in 0..shape.operations {
        let session = below(rng, shape.sessions);
        let key = below(rng, shape.keys);
        let values = &mut written[key];
        let found = match rng.below(10) {
            draw if draw >= staleness => values.last().copied(),
            _ if rng.below(4) == 0 => None,
            _ => (!values.is_empty()).then(|| *rng.pick(values)),
        };
        let new = if repeats && rng.below(3) == 0 { 1 + rng.below(3) } else { 100 + number as u64 };
        let last = number >= settled;
        let draw = if last { rng.below(12) } else { rng.below(20) };
        let call = match (draw, found) {
            (0, _) if staleness == 9 => RegisterCall::Read(Some(100 + rng.below(9))),
            (0..11, found) => RegisterCall::Read(found),
            (11, Some(from)) if from != new => RegisterCall::Cas { from, to: new },
            (13, Some(other)) if repeats => RegisterCall::Refused(other + rng.below(2)),
            (12, Some(other)) if repeats => RegisterCall::Differs(other + rng.below(2)),
            _ => RegisterCall::Write(new),
        };
        values.extend(call.written());
        // The operation takes effect at its place. Its request and its answer lie around that
        // place.
        let place = 10 * small(number) + if last { 50 } else { 10 };
        let early = small(below(rng, 25));
        let late = small(below(rng, 25));
        let before: &mut u32 = &mut asked[session];
        let invoked = place.saturating_sub(early).max(*before);
        let completed = place.max(invoked) + 1 + late;
        *before = completed + 1;
        let end = match rng.below(24) {
            0 => End::Unknown,
            1 => End::Failed,
            _ => End::Ok,
        };
        let process = ProcessId(small(session));
        let completed = Some(completed);
        history.push(Access { process, key: key as u64, call, invoked, completed, end, last });
    }
    history.sort_by_key(|access| access.invoked);
    history
}

fn small(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
