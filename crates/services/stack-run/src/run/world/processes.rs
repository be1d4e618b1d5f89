//! Starts, suspends and stops programs.

use std::ffi::OsString;

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Command, RestartPolicy, Role};
use splitbrain_stack_model::ids::{HostId, Side};
use splitbrain_stack_model::time::{MS, SECOND};

use super::World;
use super::hosts::{Down, key};
use super::launch::{Launcher, learn_secrets};
use super::output::Output;
use crate::backend::hooks;
use crate::backend::hooks::Purpose;
use crate::backend::{Packet, Signal};
use crate::record::{EntryKind, ExitCause, NO_RESPONSE};
use crate::run::result::Halt;

/// How long a program has to exit after SIGTERM.
const GRACE_PERIOD: u64 = 10 * SECOND;
/// Compose would wait forever for `pre_stop` hooks.
const PRE_STOP_MAX: u64 = 60 * SECOND;
const DEPENDENCY_POLL_INTERVAL: u64 = 100 * MS;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ProcessTimer {
    Start,
    Kill,
    /// A start by the restart policy.
    Restart,
    StartInOrder,
}

impl World<'_> {
    pub(crate) fn start(&mut self, host: HostId) {
        // The operator may have acted before a scheduled restart.
        if self.is_live && (self.hosts[host].is_running || self.hosts[host].is_retired) {
            return;
        }
        self.hosts[host].restarts = 0;
        if !self.is_live {
            self.hosts[host].backoff = 0;
        }

        let program = self.system.program(host);
        self.boot(host, None);
        self.hosts[host].is_ready = !program.reports_readiness() && !program.listens;
    }

    /// Starts a host after a fault. An operator would not start a service that has no restart
    /// policy while its dependencies are down.
    pub(crate) fn start_in_order(&mut self, host: HostId) {
        let has_one_chance = self.lifecycle(host).is_some_and(|it| it.restart == RestartPolicy::No);

        if has_one_chance && !self.is_live && self.lacks_dependency(host) {
            self.set_timer(host, DEPENDENCY_POLL_INTERVAL, ProcessTimer::StartInOrder);
        } else {
            self.start(host);
        }
    }

    pub(crate) fn lacks_dependency(&self, host: HostId) -> bool {
        let needs = self.system.program(host).needs.iter();
        let mut needed = needs.flat_map(|id| &self.system.programs[*id].hosts);
        needed.any(|other| !self.hosts[*other].is_available() && !self.hosts[*other].is_retired)
    }

    /// Starts a host's setup command if one is given, and otherwise its program.
    pub(crate) fn boot(&mut self, host: HostId, setup: Option<&Command>) {
        let (system, installed) = (self.system, self.settings.installed);
        let (program, was_powered_off) = (system.program(host), self.hosts[host].is_powered_off);
        self.hosts[host].boot(setup.is_some() || program.role != Role::Machine);
        self.hosts[host].started = self.now();
        self.calls.on_boot(host);
        self.output[host] = Output::default();
        self.record
            .logs
            .entry(host)
            .and_modify(|it| it.push("[splitbrain: restarted]"))
            .or_default();
        let (key, boots) = (key(self.settings.seed, host), self.hosts[host].boots);
        // Each repetition gets a new `{seed}`, from which it can build unique IDs.
        let key = if program.repeats { key.derive(boots) } else { key };
        let launcher = Launcher { system, installed, backend: self.backend, host, key };
        let mut launch = match setup {
            Some(command) => launcher.launch(command, boots),
            None => launcher.launch_version(self.hosts[host].version, boots),
        };
        if setup.is_none() || program.role == Role::Setup {
            self.apply_lifecycle(host, &mut launch);
        }
        launch.is_interactive = std::mem::take(&mut self.hosts[host].is_interactive)
            || program.keeps_stdin_open && setup.is_none();
        if program.role == Role::Check && !launch.is_interactive {
            launch.stdin.clone_from(&self.client_output);
        }
        launch.command.extend(self.hosts[host].extra_args.iter().cloned());
        let release = self.hosts[host].release.clone();
        launch.directory = release.directory.unwrap_or(launch.directory);
        launch.variables.extend(release.env);
        learn_secrets(&mut self.record.secrets, &launch);
        launch.hooks =
            self.settings.hooks.and_then(|it| hooks::install(program, it, &mut launch.variables));
        if was_powered_off {
            self.network.reset_half_open(self.now(), &self.hosts, host);
        }
        if boots > 1 && program.role == Role::Machine {
            self.record.log(host, EntryKind::Restarted);
        }
        if let Err(why) = self.backend.start(host, launch) {
            self.halt(Halt::error(format!("failed to start {}: {why:#}", system.name(host))));
        }
    }

    /// The words of a host's command, with its placeholders filled in.
    pub(crate) fn arguments(&self, host: HostId) -> Vec<OsString> {
        let (system, installed) = (self.system, self.settings.installed);
        let key = key(self.settings.seed, host);
        let launcher = Launcher { system, installed, backend: self.backend, host, key };
        launcher.launch_version(0, 1).command
    }

    /// Records where the services are waiting, if they have hooks.
    pub(crate) fn record_waiting(&mut self) {
        self.record.waiting.clear();
        for (id, host) in self.hosts.iter_enumerated().filter(|_| self.settings.hooks.is_some()) {
            if host.is_running
                && host.paused_until.is_none()
                && self.system.program(id).is_service()
            {
                let container = self.system.program(id).container_of(host.version);
                let all = self.backend.waiting(id);
                self.record
                    .waiting
                    .extend(all.iter().filter_map(|it| self.origins.waiter(id, container, it)));
            }
        }
    }

    /// Stops or resumes recording source lines, which makes each call several times as expensive.
    pub(crate) fn switch_hooks(&mut self, is_on: bool) {
        let has_hooks = self.settings.hooks == Some(Purpose::SourceLines);
        for (id, host) in self.hosts.iter_enumerated() {
            if has_hooks && host.is_running && self.system.program(id).is_service() {
                self.backend.switch_hooks(id, is_on);
            }
        }
    }

    pub(crate) fn terminate(&mut self, host: HostId) {
        (self.hosts[host].may_exit, self.hosts[host].is_ready) = (true, false);

        let own_container = self.lifecycle(host).and(self.container(host));
        if own_container.is_some_and(|container| !container.hooks.pre_stop.is_empty()) {
            self.set_timer(host, PRE_STOP_MAX + self.grace_period(host), ProcessTimer::Kill);
        } else {
            self.start_grace_period(host);
        }
        self.backend.signal(host, Signal::Terminate);
    }

    pub(super) fn start_grace_period(&mut self, host: HostId) {
        self.set_timer(host, self.grace_period(host), ProcessTimer::Kill);
    }

    fn grace_period(&self, host: HostId) -> u64 {
        self.container(host).and_then(|container| container.grace_period).unwrap_or(GRACE_PERIOD)
    }

    pub(crate) fn kill(&mut self, host: HostId, loss: DiskLoss) {
        self.backend.signal(host, Signal::Kill(loss));
        self.hosts[host].is_powered_off = loss != DiskLoss::KeepAll;
        self.disconnect(host);
    }

    /// Closes the connections of a program that is gone. A machine without power sends nothing.
    pub(super) fn disconnect(&mut self, host: HostId) {
        self.hosts[host].stop();
        for (id, side) in self.network.close_all(host) {
            if side == Side::Caller {
                self.calls.fail_connect(&mut self.record, id, NO_RESPONSE);
            }
            let packet = if self.calls.is_connecting(id) { Packet::Reset } else { Packet::Fin };
            if !self.hosts[host].is_powered_off {
                self.send((id, side.peer()), packet);
            }
        }
    }

    /// Only a preset that refers to no other machine is cached, because all its inputs are known.
    pub(crate) fn initialize_disk(&mut self, host: HostId, command: &Command) -> bool {
        let (system, installed) = (self.system, self.settings.installed);
        let program = system.program(host);
        let preset = program
            .preset
            .filter(|_| program.container.is_none() && system.named_by(program).is_empty());
        let Some(server) = preset.and_then(|it| installed.server(it)) else { return false };
        let key = key(self.settings.seed, host);
        let launcher = Launcher { system, installed, backend: self.backend, host, key };
        let launch = launcher.launch(command, 0);
        self.backend.initialize_disk(host, server.as_ref(), launch)
    }

    /// Stops a program until it is resumed, after about this long. Its clocks go on.
    pub(crate) fn pause(&mut self, host: HostId, time: u64) {
        self.hosts[host].paused_until = Some(self.after(time));
        self.backend.signal(host, Signal::Pause);
    }

    /// Returns whether the program was paused.
    pub(crate) fn resume(&mut self, host: HostId) -> bool {
        let was_paused = self.hosts[host].paused_until.take().is_some();
        if was_paused {
            self.backend.signal(host, Signal::Resume);
        }
        was_paused
    }

    /// Stops a program and its monotonic clock until it is woken.
    pub(crate) fn suspend(&mut self, host: HostId) {
        self.hosts[host].paused_until = Some(self.now());
        self.backend.signal(host, Signal::Suspend);
    }

    pub(crate) fn wake(&mut self, host: HostId) {
        if let Some(start) = self.hosts[host].paused_until.take() {
            self.record.suspensions.entry(host).or_default().push(start..self.backend.now());
            self.backend.signal(host, Signal::Wake);
        }
    }

    pub(crate) fn start_after(&mut self, host: HostId, delay: u64) {
        self.set_timer(host, delay, ProcessTimer::Start);
    }

    /// Restarts a Compose service, unless it is no longer down for that reason by then.
    pub(crate) fn restart_after(&mut self, host: HostId, delay: u64, down: Down) {
        self.hosts[host].down = Some(down);
        self.set_timer(host, delay, ProcessTimer::Restart);
    }

    /// How long it takes until the restart policies have started everything that is waiting.
    pub(crate) fn longest_backoff(&self) -> u64 {
        let restarts = self.timers.iter().filter(|(_, timer, ..)| *timer == ProcessTimer::Restart);
        restarts.map(|(time, ..)| time.saturating_sub(self.now())).max().unwrap_or(0)
    }

    /// Makes every delayed start happen within this time.
    pub(crate) fn start_pending_within(&mut self, limit: u64) {
        let now = self.now();
        let starts = self.timers.extract_if(.., |(_, timer, ..)| *timer != ProcessTimer::Kill);
        for (time, timer, host, boots) in Vec::from_iter(starts) {
            self.timers.insert((time.clamp(now, now + limit), timer, host, boots));
        }
    }

    pub(crate) fn next_timer(&self) -> Option<u64> {
        self.timers.first().map(|it| it.0)
    }

    pub(crate) fn on_timer(&mut self) {
        match self.timers.pop_first().filter(|&(.., host, boots)| self.hosts[host].boots == boots) {
            Some((_, ProcessTimer::Start, host, _)) => self.start(host),
            Some((_, ProcessTimer::StartInOrder, host, _)) => self.start_in_order(host),
            Some((_, ProcessTimer::Restart, host, _))
                if matches!(self.hosts[host].down, Some(Down::Restarting | Down::Repeating)) =>
            {
                self.hosts[host].restarts += 1;
                self.boot(host, None);
            }
            Some((_, ProcessTimer::Kill, host, _)) if self.hosts[host].is_running => {
                self.record.log(host, EntryKind::Exited(ExitCause::IgnoredSigterm));
                self.kill(host, DiskLoss::KeepAll);
            }
            _ => {}
        }
    }

    fn set_timer(&mut self, host: HostId, delay: u64, timer: ProcessTimer) {
        self.timers.insert((self.after(delay), timer, host, self.hosts[host].boots));
    }
}
