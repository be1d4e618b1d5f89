//! The phases of a run, one after another.

use splitbrain_core::DiskLoss;

use super::recovery::Scope;
use super::result::{Halt, RunResult};
use super::state::{Environment, Phase, Run, Timer};
use crate::backend::Backend;
use crate::behavior::Behavior;
use crate::check::series::{self, Source};
use crate::config::Role;
use crate::fault::{Probe, Recipe, Trigger};
use crate::ids::HostId;
use crate::time::{MS, SECOND};

const POLL_INTERVAL: u64 = 100 * MS;
/// Long polls usually time out on the server within this time, which tells them apart from hangs.
const LONG_POLL_MAX: u64 = 360 * SECOND;

pub(crate) fn run(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    recipe: &Recipe,
) -> Result<RunResult, Halt> {
    let mut run = Run::new(environment, recipe, Behavior::of(recipe.version), backend);
    let mut failure = match run.phases() {
        Ok(()) => None,
        Err(Halt::Failed(failure)) => Some(*failure).filter(|it| !run.is_muted(it.check, it.id())),
        Err(other) => return Err(run.with_logs(other)),
    };
    failure.iter_mut().for_each(|it| run.explain_failover(it));
    let clients_exited = run
        .system
        .hosts_in(Role::Client)
        .all(|it| run.hosts[it].exit.is_some() && !run.system.program(it).repeats);
    let Run { system, mut record, snapshots, schedule, mut warnings, .. } = run;
    record.seal(system);
    warnings.values_mut().for_each(|text| record.secrets.hide(text));
    let (recipe, fired) = (schedule.pinned_recipe(), schedule.fired().collect());
    Ok(RunResult {
        recipe,
        record,
        snapshots,
        failure,
        fired,
        targetable: schedule.counted_calls(),
        clients_exited,
        warnings,
    })
}

impl Run<'_> {
    fn phases(&mut self) -> Result<(), Halt> {
        let machines =
            self.system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine);
        self.bring_up(&Vec::from_iter(machines.map(|it| it.0)))?;
        if self.recipe.probe == Probe::Learn {
            self.take_snapshot();
        }
        self.start_clients()?;
        let unrecovered = if self.recipe.is_long() {
            self.run_episodes()?
        } else {
            self.with_faults()?;
            self.healed = self.now();
            self.recover(Scope::default())?
        };
        self.set_pace(0, 0);
        if unrecovered.is_none() && self.schedule.any_fired() {
            self.finish_repetitions()?;
        }
        self.phase = Phase::End;
        // A client that is waiting for a response gets time to receive and print it.
        let is_idle = |run: &Self, host: HostId| {
            let last = run.calls_of(host).next_back().map(|it| it.ended);
            last.is_none_or(|ended| ended.is_some_and(|it| it + 2 * POLL_INTERVAL <= run.now()))
        };
        self.until(5 * SECOND, |run| run.clients().all(|host| is_idle(run, host)))?;
        if self.recipe.faults.is_empty() && self.has_slow_request() {
            let timeout = if self.environment.is_real {
                3 * self.system.recovery
            } else {
                self.system.recovery.max(LONG_POLL_MAX)
            };
            self.until(timeout, |run| run.clients().all(|host| is_idle(run, host)))?;
        }
        Vec::from_iter(self.clients())
            .into_iter()
            .for_each(|host| self.kill(host, DiskLoss::KeepAll));
        self.advance(self.system.settle)?;
        self.warn_about_silent_workers();
        self.record.seal(self.system);
        match (self.check_or_probe(), unrecovered) {
            (Ok(()), Some(failure)) => Err(failure.into()),
            (Err(Halt::Failed(mut failure)), Some(unrecovered)) => {
                failure.notes.splice(
                    0..0,
                    [unrecovered.finding.sentence].into_iter().chain(unrecovered.notes),
                );
                failure.follows_outage = true;
                Err(Halt::Failed(failure))
            }
            (result, _) => result,
        }
    }

    /// Whether a client is waiting for a response that may be slow or may never come.
    fn has_slow_request(&self) -> bool {
        self.clients().next().is_some()
            && series::all(self.system, &self.record).iter().any(|it| {
                it.source == Source::ClientRequest
                    && it.unserved_tail().iter().any(|it| it.end.is_none())
                    && !it.is_long_poll(self.system, &self.record)
            })
    }

    fn start_clients(&mut self) -> Result<(), Halt> {
        (self.phase, self.record.begin, self.record.has_begun) =
            (Phase::Faults, self.record.now, true);
        for host in self.system.hosts_in(Role::Client) {
            if self.recipe.request_limits.get(self.system.name(host)) != Some(&0) {
                self.start(host);
            }
        }
        // The clock starts at the first request, because a client may be slow to start.
        let has_begun = |run: &Self| {
            run.clients()
                .all(|host| run.hosts[host].boots > 1 || !run.calls.made_by(host).is_empty())
        };
        self.until(5 * SECOND, has_begun).map(drop)
    }

    /// The faults of a short run.
    fn with_faults(&mut self) -> Result<(), Halt> {
        let control = self.recipe.control_ms.unwrap_or(0).saturating_mul(MS);
        let mut end =
            (self.now() + self.system.time).max(self.record.begin.saturating_add(control));
        if let Some(requests) = self.recipe.control_requests {
            return self.run_control(end, requests);
        }
        for (at, fault) in self.recipe.faults() {
            if let Trigger::AtMs(time) = fault.trigger {
                self.after(time.saturating_mul(MS), Timer::StartFault(at));
                end = end.max(self.now().saturating_add(time.saturating_mul(MS)));
            }
        }
        if let Some(fault) = self.recipe.deploy() {
            self.deploy(fault)?;
        }
        // A rolling restart does not end if an instance is never ready again.
        let mut limit = 0;

        while self.phase == Phase::Faults || self.schedule.any_active() && self.now() < limit {
            self.advance(POLL_INTERVAL)?;
            self.check_during()?;
            if self.phase == Phase::Faults
                || self.timers.iter().any(|it| matches!(it.1, Timer::EndFault(_)))
            {
                limit = self.now()
                    + self.system.recovery * (1 + self.schedule.rolling.queue.len() as u64);
            }
            // Faults that come one after another each get their turn.
            let is_turn = self.timers.iter().any(|it| matches!(it.1, Timer::EndFault(_)));
            end += if self.system.at_once == 1 && is_turn { POLL_INTERVAL } else { 0 };
            let has_more = !self.schedule.all_fired();
            let waits = has_more && self.clients().next().is_some();
            let is_over = self.recipe.ends_with_clients && self.clients().next().is_none();
            if is_over || self.now() > end + if waits { 2 * self.system.time } else { 0 } {
                if self.recipe.faults.is_empty() {
                    self.run_first_repetitions()?;
                }
                self.phase = Phase::Recovery;
            }
        }
        Ok(())
    }
}
