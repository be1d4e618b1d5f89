//! Brings users to a pair only once, and puts the data back before each further trial.
//!
//! Only the databases and Redis are rewound. A service may also remember something in its memory
//! or its files, so `pairs` compares each rewound reference with the first, and forbids rewinding
//! if they differ. A confirmation never rewinds, so that cannot cause a false report.

use splitbrain_stack_model::recipe::pair::{Pair, PairKind};

use super::driver::{Arrival, Driver, Rewinds, User};
use crate::races::plan::lead_up;
use crate::races::trial::{A, B};
use crate::run::result::Halt;

/// Rewinding costs about as much as a request or two.
const LEAD_UP_MIN: usize = 3;
/// The first failure may be due to a cache that is filled only once.
const FAILURES_MAX: usize = 2;

impl Rewinds {
    pub(super) fn forbid(&mut self, pair: &Pair) {
        self.arrivals.retain(|arrival| !has_same_lead_up(&arrival.pair, pair));
        self.forbidden.push(pair.clone());
    }
}

fn has_same_lead_up(one: &Pair, other: &Pair) -> bool {
    let is_alone = |pair: &Pair| !pair.kind.has_two_users() && pair.start.repetitions() == 0;
    let is_same_kind = one.kind == other.kind && one.steps == other.steps;
    one.steps[A] == other.steps[A]
        && one.start == other.start
        && (is_same_kind || is_alone(one) && is_alone(other))
}

/// Whether a pair is worth rewinding, and has no work in a queue that a rewind would miss.
pub(super) fn is_possible(driver: &Driver<'_, '_>, pair: &Pair) -> bool {
    let Driver { steps, rewinds, .. } = driver;
    let mut earlier = [A, B].map(|side| lead_up(steps, pair, side)).concat();
    if pair.kind == PairKind::SameObject {
        earlier.truncate(lead_up(steps, pair, A).len());
    }
    let is_long =
        earlier.len() + usize::try_from(pair.start.repetitions()).unwrap_or(0) >= LEAD_UP_MIN;
    let has_login = earlier.iter().any(|step| step.request.is_once);
    let is_plain =
        |step: &usize| steps[*step].background.is_none() && steps[*step].webhook.is_none();
    let failures = rewinds.forbidden.iter().filter(|old| old.steps == pair.steps).count();
    rewinds.is_enabled
        && (pair.kind.has_two_orders() || matches!(pair.kind, PairKind::Retry | PairKind::Reload))
        && (is_long || has_login)
        && pair.steps.iter().all(is_plain)
        && failures < FAILURES_MAX
        && !rewinds.forbidden.contains(pair)
}

/// Remembers the current state. `requests` is what it has cost.
pub(super) fn save(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    users: &[User; 2],
    requests: u32,
) -> Result<(), Halt> {
    if let Some(data) = driver.database.checkpoint(driver.run)? {
        let ids = driver.ids.clone();
        let arrival = Arrival { pair: pair.clone(), data, users: users.clone(), ids, requests };
        driver.rewinds.arrivals.push(arrival);
    }
    Ok(())
}

/// Returns the users of a saved state, after putting its data back.
pub(super) fn restore(driver: &mut Driver<'_, '_>, pair: &Pair) -> Result<Option<[User; 2]>, Halt> {
    let arrivals = &driver.rewinds.arrivals;
    let Some(position) = arrivals.iter().position(|old| has_same_lead_up(&old.pair, pair)) else {
        return Ok(None);
    };
    let arrival = &arrivals[position];
    if !driver.database.rewind(driver.run, &arrival.data)? {
        driver.rewinds.arrivals.remove(position);
        return Ok(None);
    }
    // The budget decides how many pairs are tried, so it counts the requests that were avoided.
    // The disruptive trials have a small budget of their own, which only counts real requests.
    driver.requests += if pair.kind.is_disruptive() { 0 } else { arrival.requests };
    driver.ids = arrival.ids.clone();
    driver.late_responses.clear();
    driver.check_results = None;
    driver.operations.forget(&mut driver.run.world.record);
    let users = arrival.users.clone();
    driver.settle(&[])?;
    Ok(Some(users))
}
