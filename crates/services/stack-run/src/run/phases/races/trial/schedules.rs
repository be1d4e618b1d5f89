//! Sends the two sides of a pair on each kind of schedule.

use std::cell::Cell;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::ids::{ConnectionId, FaultId, HostId, Side};
use splitbrain_stack_model::recipe::pair::PairKind;
use splitbrain_stack_model::time::{MS, SECOND};

use super::{OVER_A_SECOND, TrialRun};
use crate::races::gaps::Gap;
use crate::races::points::Point;
use crate::races::step::{Background, Poll};
use crate::races::trial::{A, B, Schedule};
use crate::record::{Call, CallKind, EntryKind, TrialEvent};
use crate::run::components::{Action, Trap};
use crate::run::coordinator::Run;
use crate::run::phases::races::activity::{BRIEF, service_calls};
use crate::run::phases::races::driver::Driver;
use crate::run::result::Halt;
use crate::run::world::Impairment;

/// A hold has to stay far below a service's timeouts. Only a slow worker needs the longer one.
const HOLD_MAX: u64 = 200 * MS;
const WORKER_HOLD_MAX: u64 = 6 * SECOND;

fn has_response(run: &Run<'_>, id: Option<ConnectionId>) -> bool {
    id.is_none_or(|it| run.world.requests.get(it).response.is_some())
}

fn trap(point: &Point, caller: Option<HostId>, action: Action) -> Trap {
    Trap { kind: Some(point.kind.clone()), caller, sender: point.sender, skip: point.skip, action }
}

fn gate(kind: Option<CallKind>, caller: Option<HostId>) -> Trap {
    Trap { kind, caller, sender: Side::Caller, skip: 0, action: Action::HoldAll }
}

impl TrialRun<'_, '_, '_> {
    pub(super) fn follow(&mut self, schedule: &Schedule) -> Result<(), Halt> {
        self.load_page(A)?;
        if *schedule != Schedule::InTurn {
            self.load_page(B)?;
        }

        match *schedule {
            Schedule::Serial(first) | Schedule::Spaced(first) => {
                self.send(first)?;
                self.driver.run.advance(if *schedule == Schedule::Spaced(first) {
                    OVER_A_SECOND
                } else {
                    0
                })?;
                self.hand_over();
                self.send(1 - first)
            }
            Schedule::Only(sides) => {
                [A, B].into_iter().filter(|it| sides[*it]).try_for_each(|it| self.send(it))
            }
            Schedule::WorkersWait => self.make_workers_wait(),
            Schedule::Held(side, ref point) => self.hold(side, point),
            Schedule::Slow(side, ref point) => {
                let first = self.start_until_caught(side, point, Action::HoldOne)?;
                self.driver.run.advance(
                    self.patience(1 - side) + self.work_time(1 - side, self.hold_max(first)),
                )?;
                self.release();
                self.finish(side, first)?;
                self.driver.settle(&self.pair.steps)?;
                self.send(1 - side)
            }
            Schedule::Together => [A, B]
                .map(|it| (it, self.start(it)))
                .into_iter()
                .try_for_each(|(side, id)| self.finish(side, id)),
            Schedule::Ticks(first, ref point) => self.run_jobs(first, point.as_ref()),
            Schedule::Lagging => self.lag(),
            Schedule::Redelivered(offset) => {
                let (own, split) = (self.pair.steps[A], offset.unwrap_or(1));
                self.send(A)?;
                self.driver.send_steps(&mut self.users[A], |at, _| at > own && at - own < split)?;
                offset.map_or(Ok(()), |_| self.send(B))?;
                self.driver.send_steps(&mut self.users[A], |at, _| at > own && at - own >= split)
            }
            Schedule::InTurn => {
                self.send(A)?;
                self.load_page(B)?;
                self.send(B)
            }
            Schedule::Fail(ref cut) => self.fail(cut),
        }
    }

    /// Sends the steps from a pair's page up to its request, if the pair is about a stale page.
    fn load_page(&mut self, side: usize) -> Result<(), Halt> {
        let PairKind::StalePage(page) = self.pair.kind else { return Ok(()) };
        let (user, request) = (&mut self.users[side], self.driver.steps[page].request.clone());

        let reply = self.driver.send(user, page, &request)?;
        self.trial.requests.extend(reply.and_then(|(reply, _)| reply.call).map(|id| (id, side)));
        self.driver.send_steps(user, |step, _| (page + 1..self.pair.steps[side]).contains(&step))
    }

    fn hold(&mut self, side: usize, point: &Point) -> Result<(), Halt> {
        let (other, kind) = (1 - side, &self.pair.kind);
        let (first, mut second) = (self.start_until_caught(side, point, Action::HoldOne)?, None);
        if *kind == PairKind::Background {
            self.driver.run.advance(self.work_time(side, WORKER_HOLD_MAX))?;
        } else {
            if *kind == PairKind::Callback {
                self.take_stub_values();
            }
            let position = self.driver.run.world.record.calls.len();
            second = self.start(other);
            // If it doesn't respond in its usual time, it is waiting for a lock.
            let has_responded =
                self.driver.run.until(self.patience(other), |run| has_response(run, second))?;
            let has_worked =
                service_calls(self.driver.run, position).any(|it| it.1.parent.is_some());
            if let Some(id) = second
                .filter(|_| self.trial.held.is_some() && !has_response(self.driver.run, first))
            {
                let server = self.driver.run.world.network.hosts(id)[Side::Callee];
                let service = self.driver.run.system.hosts[server].program;
                let has_overlapped = self.driver.totals.overlapped.entry(service).or_default();
                *has_overlapped |= has_responded || has_worked;
            }
            self.driver.run.advance(self.work_time(other, self.hold_max(first)))?;
        }
        // If the service stopped waiting, the hold has tested its timeout instead.
        let run = &*self.driver.run;
        self.trial.held.take_if(|it| {
            !kind.has_two_orders()
                && (has_response(run, first) || run.world.record.calls[it.1].ended.is_some())
        });
        self.release();
        self.finish(side, first)?;
        self.finish(other, second)?;
        // A provider retries until its webhook is accepted.
        if *kind == PairKind::Callback && !self.trial.has_succeeded(B) {
            self.driver.settle(&self.pair.steps)?;
            self.hand_over();
            self.send(B)?;
        }
        Ok(())
    }

    fn make_workers_wait(&mut self) -> Result<(), Halt> {
        let system = self.driver.run.system;
        let workers = system
            .programs
            .iter()
            .filter(|it| it.is_service() && !self.driver.run.world.listens(it.hosts[0]))
            .flat_map(|it| &it.hosts);
        let workers = Vec::from_iter(workers).into_iter();
        self.driver.run.holds.traps.extend(workers.map(|it| gate(None, Some(*it))));
        let id = self.start(A);
        self.driver.run.until(self.patience(A), |run| has_response(run, id))?;
        self.release();
        self.finish(A, id)
    }

    /// Runs the background work of each different request, starting with the same worker.
    fn run_jobs(&mut self, first: usize, point: Option<&Point>) -> Result<(), Halt> {
        self.run_timers(A, first, point)?;
        if self.pair.steps[A] == self.pair.steps[B] {
            return Ok(());
        }

        self.release();
        self.driver.settle(&[self.pair.steps[A]])?;
        self.hand_over();
        self.run_timers(B, first, None)
    }

    /// Catches every instance at the start of its tick, and then lets them go one by one.
    fn run_timers(&mut self, side: usize, first: usize, point: Option<&Point>) -> Result<(), Halt> {
        let work = self.driver.steps[self.pair.steps[side]].background.clone();
        let Some(work @ Background { poll: Some(poll), .. }) = &work else {
            return self.send(side);
        };
        let mut hosts = poll.hosts(self.driver.run.system).to_vec();
        hosts.rotate_left(first);

        match poll {
            Poll::Call(kind) => self.hold_polls(side, &hosts, kind, work, point),
            Poll::Storage { call, .. } => {
                self.pause_pollers(side, &hosts, call.as_deref(), work, point)
            }
        }
    }

    fn hold_polls(
        &mut self,
        side: usize,
        hosts: &[HostId],
        poll: &CallKind,
        work: &Background,
        point: Option<&Point>,
    ) -> Result<(), Halt> {
        let id = self.start(side);
        self.finish(side, id)?;
        let (Driver { run, activity, .. }, pause) = (&mut *self.driver, work.pause.min(SECOND));
        let held_by = |run: &Run<'_>, host| {
            Vec::from_iter(
                run.holds
                    .held
                    .iter()
                    .copied()
                    .filter(|it| run.world.record.calls[it.0].from == host),
            )
        };
        let end = run.world.after(work.quiet);
        while run.world.now() < end {
            run.holds.traps = vec![gate(Some(poll.clone()), None)];
            run.until(work.quiet, |run| hosts.iter().all(|it| !held_by(run, *it).is_empty()))?;
            run.holds.traps.splice(0..0, point.map(|it| trap(it, Some(hosts[0]), Action::HoldOne)));
            for &host in hosts.iter().chain(point.map(|_| &hosts[0])) {
                let held = held_by(run, host);
                run.holds.release(&mut run.world, &held);
                activity.settle(run, pause)?;
            }
        }
        Ok(())
    }

    /// An instance has already found the job when it makes its first call about it, so holding that
    /// call would make even the reference race. Instead, all are paused until their poll is due.
    fn pause_pollers(
        &mut self,
        side: usize,
        hosts: &[HostId],
        poll: Option<&str>,
        work: &Background,
        point: Option<&Point>,
    ) -> Result<(), Halt> {
        let world = &mut self.driver.run.world;
        let running = hosts.iter().copied().filter(|host| world.hosts[*host].is_running);
        let (servers, workers): (Vec<_>, Vec<_>) = running.partition(|host| world.listens(*host));
        for host in workers {
            world.pause(host, 0);
        }

        // If there is no response, the request itself is waiting for a worker.
        let (id, patience) = (self.start(side), self.patience(side));
        let Driver { run, activity, .. } = &mut *self.driver;
        if run.until(patience, |run| has_response(run, id))? {
            for host in servers {
                run.world.pause(host, 0);
            }
            run.advance(work.quiet)?;
        }

        // A worker that sleeps in several steps is still not due, so each gets a whole period.
        run.holds.traps.extend(point.map(|point| trap(point, None, Action::HoldOne)));
        let is_caught = |run: &Run<'_>| !run.holds.held.is_empty();
        let (first_call, start) = (run.world.record.calls.len(), run.world.now());
        let mut rivals = hosts.iter().copied();
        while !is_caught(run)
            && let Some(host) = rivals.next()
        {
            run.world.resume(host);
            activity.settle_until(run, work.quiet.max(HOLD_MAX), is_caught)?;
        }

        // A held commit locks all of SQLite, so the others cannot be given that long.
        let held = run.holds.held.first().map(|(call, _)| &run.world.record.calls[*call]);
        let is_locked = held.is_some_and(Call::is_sqlite_commit);
        let begun = service_calls(run, first_call).find(|(_, call)| activity.is_work(call));
        let was_due = begun.is_some_and(|(_, call)| call.sent <= start + HOLD_MAX);
        let can_meet = is_caught(run) && (was_due || !is_locked);

        // The hold ends soon after their polls, or it might outlast a claim on the job.
        for host in rivals {
            let unread = Cell::new(run.world.record.calls.len());
            run.world.resume(host);
            run.until(if is_locked { 0 } else { work.quiet }, |run| {
                let new = service_calls(run, unread.replace(run.world.record.calls.len()));
                let mut own = new.filter(|(_, call)| call.from == host);
                own.any(|(_, call)| poll == Some(call.text.as_str()) || activity.is_work(call))
            })?;
            activity.settle(run, work.pause.clamp(HOLD_MAX, SECOND))?;
        }

        if point.is_some() && !can_meet {
            let Driver { steps, totals, .. } = &mut *self.driver;
            totals.gaps.note(Gap::MissedWorker, &steps[self.pair.steps[A]].name, false);
        }
        self.release();
        self.finish(side, id)
    }

    fn lag(&mut self) -> Result<(), Halt> {
        let (system, world) = (self.driver.run.system, &mut self.driver.run.world);
        let replicas = system.replication.replicas.iter().filter(|it| !it.is_synchronous);
        let links = set_of(replicas.map(|it| [system.programs[it.primary].hosts[0], it.host]));
        links.iter().for_each(|it| world.record.log(it[1], EntryKind::Trial(TrialEvent::Lag)));
        world.network.impair(FaultId(0), links, Impairment::Partition);
        for side in [A, B] {
            let id = self.start(side);
            // A service that waits for its replica is correct.
            if !self.driver.run.until(self.patience(side), |run| has_response(run, id))? {
                self.driver.run.world.network.heal(FaultId(0));
            }
            self.finish(side, id)?;
            self.driver.run.advance(self.work_time(side, WORKER_HOLD_MAX))?;
            if side == A {
                self.hand_over();
            }
        }
        self.driver.run.world.network.heal(FaultId(0));
        Ok(())
    }

    pub(super) fn start_until_caught(
        &mut self,
        side: usize,
        point: &Point,
        action: Action,
    ) -> Result<Option<ConnectionId>, Halt> {
        self.driver.run.holds.traps.push(trap(point, None, action));
        let (id, work_time) = (self.start(side), self.work_time(side, u64::MAX));
        let Driver { run, activity, .. } = &mut *self.driver;
        run.until(run.system.recovery, |run| !run.holds.held.is_empty() || has_response(run, id))?;
        activity.settle_until(run, work_time, |run| !run.holds.held.is_empty())?;
        run.holds.traps.clear();
        self.trial.held = run.holds.held.first().map(|it| (side, it.0, run.world.now()..u64::MAX));
        Ok(id)
    }

    pub(super) fn release(&mut self) {
        let run = &mut *self.driver.run;
        run.holds.clear(&mut run.world);
        self.trial.held.iter_mut().for_each(|it| it.2.end = it.2.end.min(run.world.now()));
    }

    /// Gives B what A has received, if B is meant to follow A.
    fn hand_over(&mut self) {
        if matches!(self.pair.kind, PairKind::Callback | PairKind::Lag) {
            self.driver.collect_webhooks(&mut self.users[A]);
            self.users[B] = self.users[A].clone();
            self.users[B].side = B;
        }
    }

    /// Gives B what a provider already knows, although A has not responded yet.
    fn take_stub_values(&mut self) {
        self.hand_over();
        let Driver { run, steps, .. } = &*self.driver;
        for body in service_calls(run, self.first_call).filter_map(|it| it.1.response_json()) {
            for (name, pointer) in &steps[self.pair.steps[A]].from_stub {
                self.users[B]
                    .values
                    .extend(body.pointer(pointer).map(|it| (name.clone(), it.clone())));
            }
        }
    }

    /// If the held side has already responded, it is its background work that is waiting.
    fn hold_max(&self, held: Option<ConnectionId>) -> u64 {
        if has_response(self.driver.run, held) { WORKER_HOLD_MAX } else { HOLD_MAX }
    }

    fn patience(&self, side: usize) -> u64 {
        self.driver.steps[self.pair.steps[side]].duration * 5 / 4 + BRIEF
    }

    fn work_time(&self, side: usize, limit: u64) -> u64 {
        // A held commit locks all of SQLite, and the other writers would soon give up.
        let calls = &self.driver.run.world.record.calls;
        let held = self.trial.held.as_ref().map(|(_, call, _)| &calls[*call]);
        let is_locked = held.is_some_and(Call::is_sqlite_commit);
        let limit = if is_locked { HOLD_MAX } else { limit };
        self.driver.steps[self.pair.steps[side]]
            .background
            .as_ref()
            .map_or(0, |it| (it.quiet + it.pause).min(limit))
    }
}
