//! Sends one more request at once than the largest pool has slots, to see whether that deadlocks.
//!
//! Each request is held once it has a connection, and all of them are released together. If they
//! then need a second slot of the same pool, none of them can get it.

use splitbrain_stack_model::ids::{CallId, ConnectionId, Side};
use splitbrain_stack_model::recipe::pair::Pair;
use splitbrain_stack_model::time::{MS, SECOND, duration};

use super::activity::{LONG_WAIT, service_calls};
use super::checks;
use super::driver::{Driver, User};
use super::pairs::{Found, Verdict};
use crate::check::race::{Contrast, RACE_BURST};
use crate::races::compare::{Difference, RESPONSES};
use crate::races::gaps::Gap;
use crate::races::plan::lead_up;
use crate::races::trial::{A, B, Reply, Trial};
use crate::run::components::{Action, Trap};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// The requests are released once no more have arrived for this long, or after `HOLD_MAX`.
const QUIET: u64 = 60 * MS;
const HOLD_MAX: u64 = SECOND;
/// A service that does nothing for this long is waiting for itself. Pools rarely time out sooner.
const STALL_MIN: u64 = 800 * MS;

struct Burst<'d, 'r, 'a> {
    driver: &'d mut Driver<'r, 'a>,
    step: usize,
    users: Vec<User>,
    first_call: usize,
    released: u64,
    /// The calls that were held, and the responses.
    held: Vec<CallId>,
    replies: Vec<Reply>,
}

pub(super) fn try_burst(driver: &mut Driver<'_, '_>, pair: &Pair) -> Result<Option<Verdict>, Halt> {
    let step = pair.steps[A];
    driver.reset(pair)?;
    let users = crowd(driver, pair)?;
    let before = checks::results(driver)?;
    driver.totals.bursts += 1;
    driver.switch_hooks(true);
    let mut trial = driver.begin_trial();
    let first_call = driver.run.world.record.calls.len();
    let mut burst = Burst {
        driver,
        step,
        users,
        first_call,
        released: 0,
        held: Vec::new(),
        replies: Vec::new(),
    };
    burst.send()?;
    let stall = burst.stall();
    let mut later = burst.lasting_error()?;
    burst.driver.end_trial(&mut trial);
    burst.driver.switch_hooks(false);

    // If a restart doesn't help, the data is to blame, and not the burst.
    if later.is_some() {
        burst.driver.restart_services()?;
        if burst.send_one()?.is_none_or(|reply| reply.is_error()) {
            later = None;
        }
    }
    let found = burst.finding(trial, later.as_ref(), stall);
    if later.is_some() || stall.is_some() {
        return Ok(Some((found, None)));
    }

    burst.note_errors();
    let found = Found { difference: Difference::default(), ..found };
    Ok(checks::new_failure(burst.driver, &before)?.map(|failure| (found, Some(failure))))
}

/// Copies of one user are enough, unless the request looks as if it needs two slots.
fn crowd(driver: &mut Driver<'_, '_>, pair: &Pair) -> Result<Vec<User>, Halt> {
    let step = pair.steps[A];
    let are_distinct = driver.steps[step].nests_calls || lead_up(&driver.steps, pair, A).is_empty();
    let mut users = vec![driver.arrive(step, A)?];
    for _ in 0..driver.run.system.pool_size {
        let user = if are_distinct { driver.arrive(step, A)? } else { users[0].clone() };
        users.push(user);
    }
    Ok(users)
}

fn has_response(run: &Run<'_>, id: ConnectionId) -> bool {
    run.world.requests.get(id).response.is_some()
}

impl Burst<'_, '_, '_> {
    fn send(&mut self) -> Result<(), Halt> {
        let step = &self.driver.steps[self.step];
        let request = step.request.clone();
        let quiet = QUIET + step.duration;
        let kind = step.burst_point.clone();
        let gate =
            Trap { kind, caller: None, sender: Side::Caller, skip: 0, action: Action::HoldAll };
        self.driver.run.holds.traps.push(gate);
        let mut sent = Vec::new();
        for (position, user) in self.users.iter().enumerate() {
            sent.extend(self.driver.start(user, self.step, &request).map(|id| (position, id)));
        }

        let run = &mut *self.driver.run;
        let end = run.world.after(HOLD_MAX);
        loop {
            let count = run.holds.held.len();
            if run.world.now() >= end || !run.until(quiet, |run| run.holds.held.len() > count)? {
                break;
            }
        }
        self.held = run.holds.held.iter().map(|(call, _)| *call).collect();
        let finished = sent.iter().filter(|(_, id)| has_response(run, *id)).count();
        let is_pool_full = self.held.len() + finished < sent.len();
        run.holds.clear(&mut run.world);
        self.released = run.world.now();

        let patience = run.system.recovery.max(LONG_WAIT);
        let is_done = |run: &Run<'_>| sent.iter().all(|(_, id)| has_response(run, *id));
        if !run.until(2 * quiet + STALL_MIN / 2, is_done)? {
            run.world.record_waiting();
            run.until(patience, is_done)?;
        }
        for (position, id) in sent {
            if !has_response(self.driver.run, id) {
                self.driver.run.world.requests.finish(id);
            }
            let (reply, _) = self.driver.finish(&mut self.users[position], self.step, id)?;
            self.replies.push(reply);
        }
        // Some pools fail at once instead of making a request wait.
        self.note_gaps(is_pool_full || self.replies.iter().any(Reply::is_error));
        self.driver.settle(&[self.step])
    }

    fn note_gaps(&mut self, is_pool_full: bool) {
        let Driver { steps, totals, .. } = &mut *self.driver;
        let step = &steps[self.step];
        let is_served = !self.held.is_empty();
        totals.gaps.note(Gap::Burst, &step.name, is_served);
        if is_served && step.nests_calls {
            totals.gaps.note(Gap::FullPool, &step.name, is_pool_full);
        }
    }

    /// How long nothing happened before a request got a 5xx, if only a timeout can explain that.
    fn stall(&self) -> Option<u64> {
        let Driver { run, activity, steps, .. } = &*self.driver;
        let calls = Vec::from_iter(service_calls(run, self.first_call).map(|(_, call)| call));
        let ended = |reply: &Reply| run.world.record.calls[reply.call?].ended;
        let first_error =
            self.replies.iter().filter(|it| it.status >= 500).filter_map(ended).min()?;
        // A service may back off after a conflict, and a database may give up on a lock.
        if calls.iter().any(|call| call.is_error() && call.ended <= Some(first_error)) {
            return None;
        }
        // A request that succeeds has returned its slots, so the others are not waiting for it.
        let mut successes = self.replies.iter().filter(|it| it.is_success()).filter_map(ended);
        if successes.any(|time| time > self.released && time + QUIET < first_error) {
            return None;
        }
        let work = calls.iter().filter(|call| activity.is_work(call)).filter_map(|call| call.ended);
        let events = work.chain(self.replies.iter().filter_map(ended));
        let last = events.filter(|time| time + QUIET < first_error).fold(self.released, u64::max);
        let stall = first_error.saturating_sub(last);
        (stall >= STALL_MIN + 2 * steps[self.step].duration).then_some(stall)
    }

    /// The response to a single later request, if that is an error even after a long wait.
    fn lasting_error(&mut self) -> Result<Option<Reply>, Halt> {
        if !self.replies.iter().any(Reply::is_error) {
            return Ok(None);
        }
        if self.send_one()?.is_none_or(|reply| !reply.is_error()) {
            return Ok(None);
        }
        self.driver.run.advance(LONG_WAIT)?;
        Ok(self.send_one()?.filter(Reply::is_error))
    }

    fn send_one(&mut self) -> Result<Option<Reply>, Halt> {
        let request = self.driver.steps[self.step].request.clone();
        let result = self.driver.send(&mut self.users[0], self.step, &request)?;
        Ok(result.map(|(reply, _)| reply))
    }

    fn note_errors(&mut self) {
        let Driver { steps, totals, .. } = &mut *self.driver;
        let errors = self.replies.iter().filter(|reply| reply.is_error()).count();
        // A race explains them better.
        if errors > 0 && steps[self.step].nests_calls && totals.suspects.is_empty() {
            let name = &steps[self.step].name;
            let count = self.replies.len();
            totals.notes.insert(format!("{errors} of {count} simultaneous {name} requests failed"));
        }
    }

    /// The timeline follows one request that has got a connection, and then the later one.
    fn finding(&self, mut trial: Trial, later: Option<&Reply>, stall: Option<u64>) -> Found {
        let Driver { run, steps, .. } = &*self.driver;
        let record = &run.world.record;
        let held = self.held.first().map(|id| &record.calls[*id]);
        let own = record.calls.iter_enumerated().skip(self.first_call).filter(|(_, call)| {
            held.is_some_and(|held| held.connection == call.connection)
                && call.sent < self.released + STALL_MIN
                && !call.is_housekeeping()
        });
        trial.calls = own.map(|(id, _)| (id, Some(A))).collect();
        let root = self.held.first().map(|id| record.root(*id));
        let first = self.replies.iter().find(|reply| reply.call == root).or(self.replies.first());
        trial.requests.extend(first.and_then(|reply| reply.call).map(|id| (id, A)));
        trial.requests.extend(later.and_then(|reply| reply.call).map(|id| (id, B)));

        let count = self.replies.len();
        let failed = self.replies.iter().filter(|reply| reply.status == 0 || reply.status >= 500);
        let actual = format!(
            "{} of {count} hang or fail, after {} got as far as {}",
            failed.count(),
            self.held.len(),
            held.map_or("their first call".into(), |call| call.kind.signature.to_string())
        );
        let outcome = match (later, stall) {
            (None, Some(stall)) => {
                format!("the service stalls for {}, and then fails", duration(stall))
            }
            _ => "the service stops working until it is restarted".into(),
        };
        let name = &steps[self.step].name;
        let responses = Contrast::new(RESPONSES.into(), actual, "each gets its turn".into());
        let difference = Difference {
            id: RACE_BURST,
            headline: Some(format!("{outcome} when {count} {name} requests arrive at once")),
            contrasts: vec![Contrast { label: "expected", ..responses }],
            ..Difference::default()
        };
        Found { schedule: 0, trial, difference, digest: None }
    }
}
