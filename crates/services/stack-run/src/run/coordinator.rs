//! The event loop, which passes the world's events and timers to the components.
//!
//! The order in which the components are called is part of every run's digest.

use splitbrain_stack_model::config::{Installed, Role, System};
use splitbrain_stack_model::ids::{CallId, CheckId, ConnectionId, FaultId, HostId, Side};
use splitbrain_stack_model::protocol::{Flow, Outcome};
use splitbrain_stack_model::recipe::fault::{FaultKind, Recipe};
use splitbrain_stack_model::recipe::moment::Action;
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_model::time::MS;

use super::components::{
    Checks, Clients, Deploy, FailoverStart, Failovers, FaultInjector, Holds, Pacer, Webhooks,
    supervisor,
};
use super::monitor::TrialNews;
use super::result::Halt;
use super::world::{Endpoint, Outgoing, Settings, Wakeup, World, WorldEvent};
use crate::backend::hooks::Purpose;
use crate::backend::{Backend, Event, Packet};
use crate::check::rejections::is_wrongly_accepted;
use crate::check::{CHECK, Failure};

/// The longest step, so that a run soon notices when it is cancelled.
const STEP_MAX: u64 = 100 * MS;
pub(super) const POLL_INTERVAL: u64 = 100 * MS;

/// What all runs of a test share.
#[derive(Clone, Copy)]
pub struct Environment<'a> {
    pub system: &'a System,
    pub installed: &'a Installed,
    pub is_real: bool,
    pub mode: Mode,
    /// Whether the run should stop, because of Ctrl-C or because a lower seed has failed.
    pub is_cancelled: &'a dyn Fn() -> bool,
    /// Called for each injected fault, to show progress.
    pub on_fault: &'a dyn Fn(),
    pub on_trials: &'a dyn Fn(TrialNews),
    pub time_used: &'a dyn Fn() -> u128,
}

/// How a run differs from an ordinary one. The shrinker uses the shortcuts.
#[derive(Clone, Copy, Default)]
pub struct Mode {
    /// If set, only this check runs after the faults.
    pub check: Option<CheckId>,
    /// Whether to wait seconds rather than minutes for things that may just be late.
    pub is_quick: bool,
    /// Whether breakpoints in the programs stop at the user's terminal.
    pub debugs: bool,
    pub focus: Focus,
    pub experiment: Experiment,
}

/// The part of a run in which the user can stop it.
#[derive(Clone, Copy, Default)]
pub enum Focus {
    #[default]
    Nothing,
    /// Everything from the start of the clients.
    Run,
    /// The race trial with this number.
    Trial(u64),
}

/// Is called between the events in the focus, with the position of its first log entry.
type Watcher<'a> = &'a dyn Fn(&mut World<'_>, usize) -> Result<(), Halt>;

/// A run that only answers a question, and has no checks.
#[derive(Clone, Copy, Default)]
pub enum Experiment {
    #[default]
    None,
    /// The faults count all of this client's requests, whatever their names. The run fails if the
    /// client does within about this many attempts and this time.
    Mirror { host: HostId, attempts: u32, duration: u64 },
    /// The client's first request after this time waits until the system has caught up.
    Wait { host: HostId, after: u64 },
    /// The client is started a second time. The run fails if it then does.
    Restart(HostId),
    /// Each fault ends as soon as the clients' requests work again.
    Failover,
    /// Other race trials have verified the difference with this fingerprint, so seeing it is
    /// enough.
    Confirm(u64),
}

pub(super) struct Run<'a> {
    pub(super) environment: Environment<'a>,
    pub(super) system: &'a System,
    pub(super) recipe: &'a Recipe,
    pub(super) phase: Phase,
    pub(super) world: World<'a>,
    pub(super) faults: FaultInjector<'a>,
    pub(super) failovers: Failovers<'a>,
    pub(super) deploy: Deploy,
    pub(super) clients: Clients<'a>,
    pub(super) pacer: Pacer,
    pub(super) checks: Checks<'a>,
    pub(super) holds: Holds,
    pub(super) webhooks: Webhooks<'a>,
    /// The number of race trials that have started, and the first log entry of the current one.
    pub(super) trials: u64,
    pub(super) trial_start: Option<usize>,
    pub(super) watcher: Option<Watcher<'a>>,
    pub(super) step_max: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Start,
    /// Faults may start.
    Faults,
    Recovery,
}

impl<'a> Run<'a> {
    pub(super) fn new(
        environment: Environment<'a>,
        recipe: &'a Recipe,
        backend: &'a mut dyn Backend,
    ) -> Self {
        let Environment { system, installed, is_real, on_fault, .. } = environment;
        let (seed, patterns) =
            (recipe.seed.wrapping_add(recipe.observers.seed_offset), &recipe.patterns);
        let routes = system.checks.iter().filter_map(|it| it.observes.as_ref());
        // The extra requests of race trials must not count as operations.
        let routes = routes.filter(|_| !recipe.races.has_trials()).collect();
        let finds_lines = recipe.observers.source && !system.source.is_disabled;
        let hooks = match environment.mode.debugs {
            _ if is_real => None,
            true => Some(Purpose::Debugging),
            false => finds_lines.then_some(Purpose::SourceLines),
        };
        let settings = Settings { hooks, installed, is_real, seed, patterns, routes };
        let (mut clients, mut pacer) =
            (Clients::new(system, recipe), Pacer::new(recipe.never_suspends));
        match environment.mode.experiment {
            Experiment::Mirror { host, .. } => clients.observe_only(host),
            Experiment::Wait { host, after } => pacer.hold(host, after),
            Experiment::Restart(_)
            | Experiment::Failover
            | Experiment::Confirm(_)
            | Experiment::None => {}
        }
        Self {
            environment,
            system,
            recipe,
            phase: Phase::Start,
            world: World::new(system, backend, settings),
            faults: FaultInjector::new(recipe, system.at_once, on_fault),
            failovers: Failovers::default(),
            deploy: Deploy::new(recipe),
            clients,
            pacer,
            checks: Checks::new(system, recipe),
            holds: Holds::new(recipe.races == RaceRun::TakesTurns),
            webhooks: Webhooks::new(recipe),
            trials: 0,
            trial_start: None,
            watcher: None,
            step_max: STEP_MAX,
        }
    }

    /// Runs until the condition holds or the timeout expires. Returns whether it holds.
    pub(super) fn until(
        &mut self,
        timeout: u64,
        holds: impl Fn(&Self) -> bool,
    ) -> Result<bool, Halt> {
        let deadline = self.world.after(timeout);
        loop {
            self.follow_focus()?;
            self.world.take_halt()?;
            // A held client cancels the ordinary phases, and the experiment takes over.
            if (self.environment.is_cancelled)() || self.pacer.take_new_hold() {
                return Err(Halt::Cancelled);
            }
            if holds(self) || self.world.now() >= deadline {
                return Ok(holds(self));
            }
            self.step(deadline.min(self.world.after(self.step_max)));
        }
    }

    /// The period in which faults start. It is `time`, unless the request lists need longer.
    pub(super) fn time(&self) -> u64 {
        self.system.time.max(self.recipe.list_time())
    }

    pub(super) fn advance(&mut self, time: u64) -> Result<(), Halt> {
        self.until(time, |_| false).map(drop)
    }

    pub(super) fn wait_for_exit(&mut self, host: HostId, timeout: u64) -> Result<bool, Halt> {
        self.until(timeout, |run| !run.world.hosts[host].is_running)
    }

    /// Like `until`, but also runs the checks that must hold during faults.
    pub(super) fn poll(
        &mut self,
        timeout: u64,
        holds: impl Fn(&Self) -> bool,
    ) -> Result<bool, Halt> {
        let deadline = self.world.after(timeout);
        while !self.until(deadline.saturating_sub(self.world.now()).min(POLL_INTERVAL), &holds)? {
            if self.world.now() >= deadline {
                return Ok(false);
            }
            self.poll_checks()?;
        }
        Ok(true)
    }

    pub(super) fn poll_checks(&mut self) -> Result<(), Halt> {
        if self.world.is_live {
            return Ok(());
        }
        // The checks slow down along with the clients.
        let (gap, faults) = (self.pacer.gap(self.world.now()), self.faults.status());
        let mut checks = self
            .system
            .checks
            .iter_enumerated()
            .filter(|(_, check)| check.during && self.deploy.allows(check));
        checks.try_for_each(|(id, _)| self.checks.poll(&mut self.world, id, gap, faults))
    }

    /// Wakes the clients for this long. After that, the gaps between requests grow to `gap_max`.
    pub(super) fn set_pace(&mut self, full_pace: u64, gap_max: u64) {
        self.pacer.restart(self.world.now(), full_pace, gap_max);
        self.wake_clients();
    }

    /// Returns whether the fault fired. No other fault starts during a failover.
    pub(super) fn start_fault(&mut self, id: FaultId, trigger: Option<(Endpoint, CallId)>) -> bool {
        let (world, fault) = (&mut self.world, self.recipe.fault(id));
        if fault.kind != FaultKind::Failover {
            return !self.failovers.is_in_progress() && self.faults.inject(world, id, trigger);
        }
        match self.failovers.start(world, id, fault, self.faults.pending_restarts() > 0) {
            FailoverStart::Started(host, effect) => {
                self.faults.fire(world, id, host, effect, trigger.map(|it| it.1));
                return true;
            }
            FailoverStart::NotYet if self.phase == Phase::Faults && !self.recipe.is_long() => {
                self.faults.start_at(world.after(POLL_INTERVAL), id);
            }
            _ => {}
        }
        false
    }

    fn follow_focus(&mut self) -> Result<(), Halt> {
        let first = match self.environment.mode.focus {
            Focus::Nothing => return Ok(()),
            Focus::Run => self.world.record.has_begun.then_some(0),
            Focus::Trial(number) => self.trial_start.filter(|_| self.trials == number),
        };
        self.world.allow_breakpoints(first.is_some());
        self.watcher.zip(first).map_or(Ok(()), |(watch, first)| watch(&mut self.world, first))
    }

    fn step(&mut self, deadline: u64) {
        self.faults.continue_rolling_restart(&mut self.world);
        if self.failovers.finish_promotion(&mut self.world) {
            self.continue_failover();
        }
        self.holds.pass_turn(&mut self.world);
        // Timers that are due at the same time fire in this order.
        let timers: [(_, fn(&mut Self)); _] = [
            (self.faults.next_timer(), Self::on_fault_timer),
            (self.world.next_timer(), |run| run.world.on_timer()),
            (self.pacer.next_timer(), Self::wake_clients),
            (self.failovers.next_timer(), Self::continue_failover),
            (self.webhooks.next_timer(), |run| run.webhooks.on_timer(&mut run.world)),
        ];
        let timers = timers.into_iter().filter_map(|(time, handler)| Some((time?, handler)));
        let timer = timers.min_by_key(|it| it.0).filter(|it| it.0 <= deadline);
        match self.world.wait(timer.map_or(deadline, |it| it.0)) {
            Wakeup::Event(event) => {
                if let Some(event) = self.pacer.admit(&mut self.world, event, self.faults.ends()) {
                    self.on_event(event);
                }
            }
            Wakeup::Arrival(to) => {
                let calls = self.world.deliver(to).unwrap_or_default();
                self.webhooks.on_arrival(&mut self.world, to.0);
                _ = calls.into_iter().any(|call| self.trigger_after_one_way(to.0, call));
            }
            Wakeup::Deadline => timer.into_iter().for_each(|(_, handler)| handler(self)),
        }
    }

    fn on_fault_timer(&mut self) {
        if let Some(due) = self.faults.on_timer(&mut self.world) {
            self.start_fault(due, None);
        }
    }

    fn continue_failover(&mut self) {
        if let Some(finished) = self.failovers.next_step(&mut self.world) {
            self.faults.end(&mut self.world, finished);
        }
    }

    fn wake_clients(&mut self) {
        for (host, event) in self.pacer.release(self.world.now()) {
            self.world.wake(host);
            self.on_event(event);
        }
    }

    fn on_event(&mut self, event: Event) {
        let Some(event) = self.world.handle(event) else { return };
        let (world, mut faults) = (&mut self.world, self.faults.status());
        // A service that a trial has crashed is restarted, as it would be after a fault.
        faults.any_fired |= faults.has_trials;
        match event {
            WorldEvent::Sending(outgoing) => self.on_sending(outgoing),
            WorldEvent::DiskChanged(host, action) => self.on_action(host, action),
            WorldEvent::FileOperation(call) => self.holds.on_file_operation(world, call),
            WorldEvent::Failed(host, _, why) if world.is_live => {
                supervisor::on_stuck(world, host, &why);
            }
            WorldEvent::Unexpected { .. } | WorldEvent::Misconfigured(_) if world.is_live => {}
            WorldEvent::Exited(host, exit) => match self.system.role(host) {
                Role::Machine => supervisor::on_exit(world, host, exit, faults),
                Role::Client if !world.is_live => self.clients.on_exit(world, host, &exit, faults),
                Role::Client | Role::Setup | Role::Check | Role::Deploy => {}
            },
            WorldEvent::Webhook(id, request) => self.webhooks.add(world, id, request),
            WorldEvent::Unexpected { host, message, may_be_fault } => {
                let request = world.calls.made_by(host).last().copied();
                let is_excused = may_be_fault
                    && faults.any_fired
                    && !is_wrongly_accepted(self.system, self.recipe, &world.record, request);
                if !is_excused && !self.checks.is_muted(None, CHECK) {
                    world.halt(Failure::new(CHECK, message).at(host));
                }
            }
            WorldEvent::Misconfigured(_) if faults.any_fired => {}
            WorldEvent::Misconfigured(why) => world.halt(Halt::error(why)),
            WorldEvent::Failed(_, _, why) if self.phase == Phase::Start => {
                let hint = "; 'splitbrain chaos' runs it in real time";
                let hint = if self.system.has_containers() { "" } else { hint };
                world.halt(Halt::error(format!("{why}{hint}")));
            }
            WorldEvent::Failed(host, id, why) => world.halt(Failure::new(id, why).at(host)),
        }
    }

    fn on_sending(&mut self, mut outgoing: Outgoing) {
        self.faults.on_sending(&mut self.world, &outgoing);
        if self.phase == Phase::Faults {
            self.deploy.on_sending(&self.world, &mut outgoing);
        }
        if self.clients.admit(&mut self.world, &outgoing, self.faults.status()) {
            let (from, host) = (outgoing.from, outgoing.host);
            let has_data = matches!(outgoing.packet, Packet::Data(_));
            let calls = self.world.transmit(outgoing);
            calls.iter().for_each(|it| self.holds.on_sent(&mut self.world, from, *it));

            // A packet with several calls triggers at most one fault.
            _ = calls
                .iter()
                .any(|it| self.trigger(from, *it) || self.trigger_after_one_way(from.0, *it));

            if has_data && self.faults.is_waiting() {
                self.on_action(host, Action::Send);
                if from.1 == Side::Callee && calls.iter().any(|it| self.is_successful_write(*it)) {
                    self.on_action(host, Action::Ack);
                }
            }
        }
    }

    fn is_successful_write(&self, call: CallId) -> bool {
        let call = &self.world.record.calls[call];
        let outcome = call.response.as_ref().map(|response| response.outcome);
        call.may_write() && outcome == Some(Outcome::Success)
    }

    /// Starts the faults that have been waiting for this.
    fn on_action(&mut self, host: HostId, action: Action) {
        for fault in self.faults.due_after(host, action) {
            self.start_fault(fault, None);
        }
    }

    /// Starts the fault that targets this request or response. Returns whether one fired.
    fn trigger(&mut self, from: Endpoint, call: CallId) -> bool {
        if self.phase != Phase::Faults {
            return false;
        }
        let request = &self.world.record.calls[call];
        let name = match self.environment.mode.experiment {
            Experiment::Mirror { host, .. }
                if request.from == host && request.is_client_request(self.system) =>
            {
                String::new()
            }
            _ => request.kind.name(self.system),
        };
        let due = self.faults.due(&self.world, &name, from.1, call);
        due.is_some_and(|fault| self.start_fault(fault, Some((from, call))))
    }

    /// A one-way message has no response. A fault that waits for one hits the caller once it has
    /// sent the message, or the server once it has received it.
    fn trigger_after_one_way(&mut self, connection: ConnectionId, call: CallId) -> bool {
        self.world.record.calls[call].flow == Flow::OneWay
            && self.trigger((connection, Side::Callee), call)
    }
}
