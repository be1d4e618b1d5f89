//! What the clients ask.
//!
//! PROBLEM     A plan is drawn before the run, when no revision and no lease is known.
//! IDEA        It has placeholders, such as "two before the newest revision". They are filled in
//!             from the answers that any client has got so far. So a watch moves from node to
//!             node, and a shrunk run still makes sense.

use splitbrain_core::Rng;
use splitbrain_core::workload::{Draw, Progress};

use super::api::{Request, Response};

/// A placeholder is a multiple of this number, plus the steps to go back from there.
const PLACE: u64 = 1_000_000_000_000;
/// The newest revision, or the newest lease.
const NEWEST: u64 = PLACE;
/// The revision with which the last watch or list has ended.
const RESUMED: u64 = 2 * PLACE;
/// The newest revision that is compacted.
const COMPACTED: u64 = 3 * PLACE;

pub(super) fn generate(draw: Draw) -> Request {
    let (mut rng, number) = (draw.rng(), u64::from(draw.index) + 1);
    match rng.below(100) {
        0..20 => write(&mut rng, number, None),
        20..32 => {
            let lease = NEWEST + rng.below(3);
            write(&mut rng, number, Some(lease))
        }
        32..40 => Request::List,
        40..50 => Request::Watch { after: RESUMED },
        50..60 => Request::Watch { after: NEWEST },
        60..65 => Request::Watch { after: NEWEST + rng.below(8) },
        65..72 => Request::Watch { after: COMPACTED + rng.below(2) },
        72..77 => Request::Compact { revision: NEWEST + rng.below(12) },
        77..84 => Request::Grant { lease: number, ttl_ms: *rng.pick(&[400, 400, 700]) },
        _ => Request::Renew { lease: NEWEST + *rng.pick(&[0, 0, 1, 1, 2, 2, 3, 5]) },
    }
}

fn write(rng: &mut Rng, number: u64, lease: Option<u64>) -> Request {
    // Most values name their write. The others let a put repeat the value that its key has.
    let value = if number.is_multiple_of(4) { 0 } else { number };
    // Only some keys get values of both kinds, so most leased values live until their lease ends.
    let mut keys: Vec<u64> = if lease.is_some() { 3..20 } else { 0..6 }.collect();
    rng.shuffle(&mut keys);
    keys.truncate(*rng.pick(&[1, 1, 1, 1, 1, 1, 2, 2, 2, 3, 3, 5]));
    keys.sort_unstable();
    let changes = keys.into_iter().map(|key| (key, (rng.below(5) > 0).then_some(value)));
    Request::Write { changes: changes.collect(), lease }
}

pub(super) const fn last(draw: Draw) -> Request {
    match draw.index % 4 {
        0 => Request::Watch { after: RESUMED },
        1 => Request::Compact { revision: NEWEST + 1 },
        _ => Request::List,
    }
}

/// `progress.next` has the revision of each placeholder, and `progress.shown` the leases.
pub(super) fn learn(progress: &mut Progress, response: &Response) {
    let mut raise = |place, revision: u64| {
        let known = progress.next.entry(place).or_default();
        *known = revision.max(*known);
    };
    raise(NEWEST, response.revision().unwrap_or(0));
    match *response {
        Response::Compacted { revision } => raise(COMPACTED, revision),
        Response::Granted { lease } => _ = progress.shown.insert(lease, 0),
        Response::Listed { .. } | Response::Events { .. } => {
            progress.next.extend(response.revision().map(|revision| (RESUMED, revision)));
        }
        _ => {}
    }
}

pub(super) fn informed(mut planned: Request, progress: &Progress) -> Request {
    // Nobody renews a third of the leases, so that no renewal hides a lost timer.
    let is_write = matches!(planned, Request::Write { .. });
    let leases = progress.shown.keys().filter(|lease| is_write || !lease.is_multiple_of(3));
    match &mut planned {
        Request::Watch { after: place } | Request::Compact { revision: place }
            if *place >= PLACE =>
        {
            let back = *place % PLACE;
            *place = progress.next.get(&(*place - back)).map_or(0, |it| it.saturating_sub(back));
        }
        Request::Renew { lease } | Request::Write { lease: Some(lease), .. } if *lease >= PLACE => {
            let newest = leases.rev().zip(0..=*lease % PLACE);
            *lease = newest.last().map_or(0, |(lease, _)| *lease);
        }
        _ => {}
    }
    planned
}
