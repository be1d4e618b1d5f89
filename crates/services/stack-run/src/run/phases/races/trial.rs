//! Runs one trial: the steps that lead up to a pair, the pair itself, and the later reads.

mod faults;
mod schedules;

pub(super) use faults::{Absence, CALLS_MAX};
use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::recipe::pair::{Pair, PairKind};
use splitbrain_stack_model::time::MS;

use super::activity::service_calls;
use super::database::Snapshot;
use super::driver::{Driver, User};
use super::{checks, rewind};
use crate::races::facts::Fact;
use crate::races::plan::later_reads;
use crate::races::step::Poll;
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
    before: Snapshot,
    first_call: usize,
    /// Whether the data could be brought into the state that the pair starts from.
    is_ready: bool,
    lagging_read: Option<Fact>,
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
            driver.wait_for_machines()?;
            if let Some(users) = rewind::restore(driver, pair)? {
                let mut run = Self::with_users(driver, pair, users);
                run.trial.is_rewound = true;
                return Ok(run);
            }
        }
        let requests_before = driver.requests;
        let mut run = Self::new(driver, pair)?;
        run.repeat(pair.start.repetitions())?;
        if pair.start.edits_rows() {
            run.is_ready = run.driver.edit_rows(&pair.start)?;
        }
        if may_rewind && run.is_ready {
            let requests = run.driver.requests - requests_before;
            rewind::save(run.driver, pair, &run.users, requests)?;
        }
        Ok(run)
    }

    /// Brings new users to the point at which they send the pair.
    pub(super) fn new(driver: &'d mut Driver<'r, 'a>, pair: &'d Pair) -> Result<Self, Halt> {
        driver.reset(pair)?;
        let start = if let PairKind::StalePage(page) = pair.kind { page } else { pair.steps[A] };
        let first = driver.arrive(start, A)?;
        let mut second = first.clone();
        second.side = B;
        if pair.kind.has_two_users() {
            second = driver.another_user(pair, &first, B)?;
        }
        Ok(Self::with_users(driver, pair, [first, second]))
    }

    fn with_users(driver: &'d mut Driver<'r, 'a>, pair: &'d Pair, users: [User; 2]) -> Self {
        let requests = pair.steps.map(|it| driver.steps[it].request.clone());
        let (before, first_call, lagging_read, trial) = Default::default();
        let mut run = Self {
            driver,
            pair,
            users,
            requests,
            before,
            first_call,
            is_ready: true,
            lagging_read,
            trial,
        };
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
                let mut other = self.driver.another_user(self.pair, &self.users[A], A)?;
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
        self.driver.pause(self.requests[A].pause.max(self.requests[B].pause))?;
        self.before = self.driver.database.snapshot(self.driver.run, false)?;
        self.first_call = self.driver.run.world.record.calls.len();
        self.trial = Trial { is_rewound: self.trial.is_rewound, ..self.driver.begin_trial() };
        self.trial.lead_up = self.driver.sent.as_ref().map_or(0, Vec::len);
        self.follow(schedule)?;
        self.release();
        self.driver.settle(&self.pair.steps)?;
        self.attribute_calls();
        self.observe(false)?;
        self.driver.end_trial(&mut self.trial);
        self.trial.sent = self.driver.sent.clone().unwrap_or_default();
        self.driver.totals.has_compared_data |= !self.trial.facts.is_empty();
        self.note_breakage();

        if matches!(schedule, Schedule::Fail(_) | Schedule::Lagging | Schedule::Together) {
            checks::note_response_times(self.driver, &self.trial);
        }
        Ok(self)
    }

    /// Notes what the trial has changed so far, and what the later reads return.
    fn observe(&mut self, is_thorough: bool) -> Result<(), Halt> {
        if self.pair.kind == PairKind::Retry {
            self.driver.deliver_webhooks(&self.users[A], self.pair.steps[A])?;
        }
        self.note_writes();

        // The response that a lagging replica has given cannot be asked for again.
        let mut facts = self.driver.facts(&self.before, self.first_call, is_thorough)?;
        facts.extend(self.lagging_read.clone());

        // After a failed call, a service may rightly do without a cache or count another attempt.
        if !matches!(self.pair.kind, PairKind::Retry | PairKind::Redelivery | PairKind::Reload) {
            facts.extend(self.driver.database.key_changes(&self.before, &self.driver.ids));
        }
        self.trial.facts = facts;
        self.read()
    }

    /// A service that never reconnects would spoil further trials. Runs with faults report it.
    fn note_breakage(&mut self) {
        let last = self.trial.replies.iter().flatten().next_back();
        let mut replies = last.into_iter().chain(self.trial.reads.values());
        self.driver.is_broken |=
            self.trial.cut.is_some() && replies.any(|reply| !(200..500).contains(&reply.status));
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
            self.lagging_read = Some(Fact::read(&step.name, &response, ids));
        }
        self.trial.requests.extend(reply.call.map(|it| (it, side)));

        // A client that retries goes on with what its last successful attempt has returned.
        if (&self.pair.kind, side) == (&PairKind::Retry, B) && reply.is_success() {
            self.users[A] = self.users[B].clone();
        }
        self.trial.replies[side] = Some(reply);
        Ok(())
    }

    fn send(&mut self, side: usize) -> Result<(), Halt> {
        let id = self.start(side);
        self.finish(side, id)?;
        self.driver.settle(&self.pair.steps[side..=side])
    }

    fn attribute_calls(&mut self) {
        let Driver { run, activity, steps, .. } = &*self.driver;
        let poll = steps[self.pair.steps[A]].background.as_ref().and_then(|it| it.poll.as_ref());

        self.trial.calls.clear();
        for (id, call) in service_calls(run, self.first_call) {
            let side = self.trial.side_of(&run.world.record, id);
            let position = |hosts: &[HostId]| hosts.iter().position(|host| *host == call.from);
            let instance = match poll {
                Some(Poll::Storage { hosts, .. }) => position(hosts).map(|it| it.min(B)),
                _ => position(&run.system.program(call.from).hosts).filter(|it| *it <= B),
            };
            match self.pair.kind {
                _ if !activity.is_work(call) && (call.parent.is_none() || side.is_none()) => {}
                PairKind::Timers if side.is_some() => {}
                PairKind::Timers => self.trial.calls.push((id, instance)),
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
