//! Runs one trial: the steps that lead up to a pair, the pair itself, and the later reads.

mod schedules;

use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::ids::ConnectionId;
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, Start};
use splitbrain_stack_model::time::MS;

use super::activity::{LONG_WAIT, service_calls};
use super::driver::{Driver, User};
use super::rewind;
use crate::races::facts::{Fact, FactKind, Ids};
use crate::races::plan::later_reads;
use crate::races::tables::Lines;
use crate::races::trial::{A, B, Schedule, Trial};
use crate::races::vary::varied;
use crate::run::result::Halt;

pub(super) const OVER_A_SECOND: u64 = 1_100 * MS;
pub(super) const REPEATS_MAX: u64 = 12;

pub(super) struct TrialRun<'d, 'r, 'a> {
    driver: &'d mut Driver<'r, 'a>,
    pair: &'d Pair,
    users: [User; 2],
    requests: [Request; 2],
    before: Vec<Lines>,
    first_call: usize,
    /// Whether the data could be brought into the state that the pair starts from.
    is_ready: bool,
    pub(super) trial: Trial,
}

impl<'d, 'r, 'a> TrialRun<'d, 'r, 'a> {
    /// Gets ready to send the pair, by rewinding the data if that is allowed and has been prepared.
    pub(super) fn prepare(
        driver: &'d mut Driver<'r, 'a>,
        pair: &'d Pair,
        may_rewind: bool,
    ) -> Result<Self, Halt> {
        if may_rewind {
            wait_for_machines(driver)?;
            if let Some(users) = rewind::restore(driver, pair)? {
                let mut run = Self::with_users(driver, pair, users);
                run.trial.is_rewound = true;
                return Ok(run);
            }
        }
        let requests_before = driver.requests;
        let mut run = Self::new(driver, pair)?;
        run.repeat(pair.start.repetitions())?;
        if let Start::LastOne(counter) = &pair.start {
            run.is_ready = run.driver.database.exhaust(run.driver.run, counter)?;
        }
        if may_rewind && run.is_ready {
            let requests = run.driver.requests - requests_before;
            rewind::save(run.driver, pair, &run.users, requests)?;
        }
        Ok(run)
    }

    /// Brings new users to the point at which they send the pair.
    pub(super) fn new(driver: &'d mut Driver<'r, 'a>, pair: &'d Pair) -> Result<Self, Halt> {
        wait_for_machines(driver)?;
        driver.ids = Ids::default();
        let is_scarce = matches!(pair.start, Start::LastOne(_));
        if std::mem::replace(&mut driver.database.is_exhausted, is_scarce) || pair.start.restores()
        {
            driver.database.restore(driver.run)?;
            driver.settle(&[])?;
        }
        let mut first = driver.new_user(driver.steps[pair.steps[A]].client, A);
        driver.send_steps(&mut first, |at, _| at < pair.steps[A])?;
        let mut second = first.clone();
        second.side = B;
        if pair.kind.has_two_users() {
            let joins = pair.kind == PairKind::SameObject;
            second = driver.new_user(driver.steps[pair.steps[B]].client, B);
            driver.send_steps(&mut second, |at, step| {
                at < pair.steps[B] && (!joins || step.request.is_once)
            })?;
            if joins {
                second.join(&first, &driver.steps);
            }
        }
        Ok(Self::with_users(driver, pair, [first, second]))
    }

    fn with_users(driver: &'d mut Driver<'r, 'a>, pair: &'d Pair, users: [User; 2]) -> Self {
        let requests = pair.steps.map(|it| driver.steps[it].request.clone());
        let (before, first_call, trial) = Default::default();
        let mut run =
            Self { driver, pair, users, requests, before, first_call, is_ready: true, trial };
        run.requests[B] = run.variant(B, 1);
        run
    }

    /// Sends A up to this many times, each time as a new user if the pair has two users. Returns
    /// how many were accepted, if one was then rejected.
    pub(super) fn repeat(&mut self, times: u64) -> Result<Option<u64>, Halt> {
        let step = self.pair.steps[A];
        for done in 0..times.min(REPEATS_MAX) {
            let request = self.variant(A, done + 2);
            let result = if self.pair.kind.has_two_users() {
                let mut other = self.driver.new_user(self.driver.steps[step].client, A);
                self.driver.send_steps(&mut other, |at, _| at < step)?;
                self.driver.send(&mut other, step, &request)?
            } else {
                self.driver.send(&mut self.users[A], step, &request)?
            };
            if result.is_none_or(|it| !it.0.is_success()) {
                return Ok(Some(done));
            }
        }
        Ok(None)
    }

    /// Like `run`, for a trial that a report may show.
    pub(super) fn run_observed(mut self, schedule: &Schedule) -> Result<Self, Halt> {
        self.driver.switch_hooks(true);
        self = self.run(schedule)?;
        self.driver.switch_hooks(false);
        Ok(self)
    }

    pub(super) fn run(mut self, schedule: &Schedule) -> Result<Self, Halt> {
        if !self.is_ready {
            return Ok(self);
        }
        self.before = self.driver.database.snapshot(self.driver.run, false)?;
        let record = &self.driver.run.world.record;
        (self.first_call, self.trial.entries.start) = (record.calls.len(), record.entries.len());
        self.driver.run.trials += 1;
        self.driver.run.trial_start = Some(self.trial.entries.start);
        self.trial.number = self.driver.run.trials;
        self.follow(schedule)?;
        self.release();
        self.driver.settle(&self.pair.steps)?;
        self.attribute_calls();
        self.trial.facts.extend(self.driver.facts(&self.before, self.first_call, false)?);
        self.read()?;
        self.driver.run.trial_start = None;
        self.trial.entries.end = self.driver.run.world.record.entries.len();
        Ok(self)
    }

    /// The same trial once late work and retries have had their chance.
    pub(super) fn much_later(&mut self) -> Result<Trial, Halt> {
        let has_background =
            self.pair.steps.iter().any(|it| self.driver.steps[*it].background.is_some());
        let was_rejected = self.pair.kind == PairKind::Retry && !self.trial.has_succeeded(B);
        let wait =
            if has_background || was_rejected { LONG_WAIT } else { self.driver.run.system.settle };
        self.driver.activity.settle(self.driver.run, wait)?;
        if was_rejected {
            self.send(B)?;
        }
        let mut trial = self.trial.clone();
        trial.facts.retain(|it| it.subject.0 == FactKind::Read && !has_background);
        trial.facts.extend(self.driver.facts(&self.before, self.first_call, true)?);
        if has_background {
            self.trial.facts.clear();
            self.read()?;
            trial.facts.append(&mut self.trial.facts);
        }
        Ok(trial)
    }

    fn variant(&self, side: usize, nth: u64) -> Request {
        match &self.pair.kind {
            PairKind::Varied(field) | PairKind::Reversed(field) => {
                varied(&self.requests[side], field, nth)
            }
            _ => self.requests[side].clone(),
        }
    }

    fn start(&mut self, side: usize) -> Option<ConnectionId> {
        self.driver.start(&self.users[side], self.pair.steps[side], &self.requests[side])
    }

    fn finish(&mut self, side: usize, id: Option<ConnectionId>) -> Result<(), Halt> {
        let (Some(id), position) = (id, self.pair.steps[side]) else { return Ok(()) };
        let (reply, response) = self.driver.finish(&mut self.users[side], position, id)?;
        let Driver { run, steps, ids, .. } = &*self.driver;
        let step = &steps[position];
        if (&self.pair.kind, side) == (&PairKind::Lag, B)
            && !step.writes
            && !run.system.races.ignores(&step.name)
        {
            self.trial.facts.push(Fact::read(&step.name, &response, ids));
        }
        self.trial.requests.extend(reply.call.map(|it| (it, side)));
        self.trial.replies[side] = Some(reply);
        Ok(())
    }

    fn send(&mut self, side: usize) -> Result<(), Halt> {
        let id = self.start(side);
        self.finish(side, id)?;
        self.driver.settle(&self.pair.steps[side..=side])
    }

    fn attribute_calls(&mut self) {
        let Driver { run, activity, .. } = &*self.driver;
        for (id, call) in service_calls(run, self.first_call) {
            let side = self.trial.side_of(&run.world.record, id);
            let instance =
                run.system.program(call.from).hosts.iter().position(|it| *it == call.from);
            match self.pair.kind {
                _ if !activity.is_work(call) && (call.parent.is_none() || side.is_none()) => {}
                PairKind::Timers if side.is_some() => {}
                PairKind::Timers => self.trial.calls.push((id, instance.filter(|it| *it <= B))),
                _ => self.trial.calls.push((id, side)),
            }
        }
        self.trial.requests.retain(|_| self.pair.kind != PairKind::Timers);
    }

    fn read(&mut self) -> Result<(), Halt> {
        for side in [A, B] {
            for step in later_reads(self.driver.run.system, &self.driver.steps, self.pair, side) {
                let request = self.driver.steps[step].request.clone();
                if let Some((reply, response)) =
                    self.driver.send(&mut self.users[side], step, &request)?
                {
                    self.trial.facts.push(Fact::read(
                        &self.driver.steps[step].name,
                        &response,
                        &self.driver.ids,
                    ));
                    self.trial.reads.insert((step, side), reply);
                }
            }
        }
        Ok(())
    }
}

fn wait_for_machines(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    driver.run.until(driver.run.system.recovery, |run| run.world.unready_machine().is_none())?;
    driver.run.webhooks.kept = Some(Vec::new());
    Ok(())
}
