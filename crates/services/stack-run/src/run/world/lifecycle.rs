//! The state of a Compose service: how far it has started, and why it is down.
//!
//! A Compose file does not say which services are tasks, or which ports and health checks they have
//! merely inherited. The setup therefore waits patiently for all of them, and records the outcome
//! as a [`FirstStart`]. Runs only wait for what happened then.

use splitbrain_machine::container::{Listens, Progress};
use splitbrain_stack_model::config::{Command, Lifecycle, Program, RestartPolicy, Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::SECOND;

use super::World;
use super::hosts::{Down, Host};
use crate::backend::Launch;
use crate::run::result::Warning;

/// A container may run all its migrations before it listens.
pub(crate) fn startup_timeout(system: &System) -> u64 {
    if system.has_containers() { system.recovery.max(120 * SECOND) } else { system.recovery }
}

/// The same for one program, whose health check may allow it more time.
pub(crate) fn startup_timeout_of(system: &System, program: &Program) -> u64 {
    const LIMIT: u64 = 3_600 * SECOND;

    let is_awaited = program.lifecycle.as_ref().is_some_and(|it| it.is_health_awaited);
    let check = program.container.as_ref().and_then(|container| container.health_check.as_ref());
    let longest = check.filter(|_| is_awaited).map_or(0, |check| check.longest_time().min(LIMIT));
    startup_timeout(system).max(longest)
}

impl<'a> World<'a> {
    pub(crate) fn lifecycle(&self, host: HostId) -> Option<&'a Lifecycle> {
        self.system.program(host).lifecycle.as_ref()
    }

    /// Whether a host has a port, and really uses it.
    pub(crate) fn listens(&self, host: HostId) -> bool {
        self.system.program(host).listens && !self.hosts[host].first_start.never_listened
    }

    /// Whether others rely on a host's port, so that it cannot be a task.
    pub(crate) fn is_server(&self, host: HostId) -> bool {
        self.lifecycle(host).is_none_or(|lifecycle| lifecycle.must_listen)
            || self.system.program(host).preset.is_some()
            || self.hosts[host].has_listened
            || self.backend.other_port(host).is_some()
    }

    pub(crate) fn may_be_task(&self, host: HostId) -> bool {
        let stays_down = self.lifecycle(host).is_some_and(|it| it.restart != RestartPolicy::Always);
        stays_down && !self.is_server(host)
    }

    /// Whether it is a task that this run leaves out, and that may have called a service.
    pub(crate) fn may_have_filled_memory(&self, host: HostId) -> bool {
        let program = self.system.program(host);
        let is_task = program.role == Role::Setup || self.hosts[host].first_start.has_finished;
        let mut needs = program.needs.iter().map(|id| &self.system.programs[*id]);

        is_task
            && program.lifecycle.as_ref().is_some_and(|lifecycle| !lifecycle.starts_in_each_run)
            && needs.any(|other| other.role == Role::Machine && other.preset.is_none())
    }

    /// A service that has failed, and that its restart policy has left down.
    pub(crate) fn failed_service(&self) -> Option<HostId> {
        self.hosts.position(|host| host.down == Some(Down::Failed))
    }

    /// Whether there is no point in waiting for the machines any longer.
    pub(crate) fn has_settled(&self) -> bool {
        self.unready_machine().is_none() || self.failed_service().is_some()
    }

    /// Says why a service that has exited stays down, and what to do about it.
    pub(crate) fn policy_advice(&self, host: HostId) -> Option<String> {
        let (lifecycle, state) = (self.lifecycle(host)?, &self.hosts[host]);
        let (name, exit) = (&lifecycle.service, state.exit.as_ref()?);

        let reason = match lifecycle.restart {
            RestartPolicy::Always => return None,
            RestartPolicy::No => "its restart policy is \"no\", which is Docker's default".into(),
            policy if exit.is_success => format!("its restart policy is {policy}"),
            policy => format!("it has used up its restart policy, {policy}"),
        };
        let has_deploy_policy = self.container(host)?.has_deploy_policy();
        let setting = if has_deploy_policy {
            "`deploy.restart_policy.condition: any`"
        } else {
            "`restart: unless-stopped`"
        };

        Some(format!(
            "{name} stays down because {reason}. Keep it from exiting, or give it {setting} in the Compose file"
        ))
    }

    /// A task that has finished during the setup does not start again.
    pub(super) fn recall_setup(mut self) -> Self {
        for (id, host) in self.hosts.iter_mut_enumerated() {
            host.first_start = self.backend.first_start(id);

            let lifecycle = self.system.program(id).lifecycle.as_ref();
            if host.first_start.has_finished && lifecycle.is_some_and(|it| !it.starts_in_each_run) {
                host.down = Some(Down::Finished);
            }
        }
        self
    }

    /// Adds what only applies to the program of a Compose service.
    pub(super) fn apply_lifecycle(&self, host: HostId, launch: &mut Launch) {
        let (program, state) = (self.system.program(host), &self.hosts[host]);
        let Some((lifecycle, container)) = self.lifecycle(host).zip(self.container(host)) else {
            return;
        };
        let Some(contained) = &mut launch.container else { return };

        contained.hooks = container.hooks.clone();
        // Compose runs the hooks, and it does not notice when Docker restarts a container.
        if state.restarts > 0 {
            contained.hooks.post_start.clear();
        }

        // The setup would only wait in vain for a program that ignores its signal.
        let is_own_command = !matches!(program.command, Command::Shell(_));
        contained.is_pid_one = !container.has_init() && is_own_command && !self.is_setup;

        let Some(readiness) = &mut contained.readiness else { return };
        readiness.reports_health = lifecycle.is_health_awaited && !self.record.has_begun;

        if self.is_setup && program.ready_run.is_none() {
            readiness.timeout = Some(startup_timeout(self.system));
        }
        if state.first_start.never_passed && program.ready_run.is_none() {
            readiness.health_check = None;
        }

        let must_listen = lifecycle.must_listen || program.preset.is_some();
        readiness.listens = match readiness.listens {
            _ if state.first_start.never_listened => Listens::Perhaps,
            Listens::On(port) if !must_listen => Listens::ProbablyOn(port),
            listens => listens,
        };
    }

    pub(super) fn on_progress(&mut self, host: HostId, progress: &Progress) {
        let state = &mut self.hosts[host];
        match *progress {
            Progress::Healthy => state.health = Some(true),
            Progress::Unhealthy => state.health = Some(false),
            Progress::HooksFinished | Progress::HookFailed => {
                self.on_hooks_ended(host, *progress == Progress::HookFailed);
            }
            Progress::GaveUp { never_listened, never_passed } => {
                state.first_start.never_listened |= never_listened;
                state.first_start.never_passed |= never_passed;
                self.warn_about_readiness(host);
            }
        }
    }

    /// From now on, a Compose service that exits is neither restarted nor blamed, because those
    /// that it relies on are being stopped.
    pub(crate) fn begin_shutdown(&mut self) {
        for (id, host) in self.hosts.iter_mut_enumerated() {
            if self.system.program(id).lifecycle.is_some() {
                (host.may_exit, host.down) = (true, None);
            }
        }
    }

    /// Stops waiting for an optional service, and leaves it out of the runs.
    pub(crate) fn go_on_without(&mut self, host: HostId, problem: &str) {
        let name = self.system.name(host);
        let reason = self.output[host].reason();
        self.warn_about(host, format!("the optional service {name} {problem}{reason}"));

        let Host { down, first_start, .. } = &mut self.hosts[host];
        *down = Some(Down::Finished);
        first_start.has_finished = true;
    }

    pub(crate) fn warn_about(&mut self, host: HostId, message: String) {
        self.warn(Warning::Lifecycle(self.system.hosts[host].program), message);
    }

    fn on_hooks_ended(&mut self, host: HostId, has_failed: bool) {
        let is_stopping = self.hosts[host].may_exit && self.system.role(host) == Role::Machine;
        if is_stopping {
            self.start_grace_period(host);
        } else {
            self.hosts[host].post_start = Some(!has_failed);
        }

        // Before the clients start, a failed `post_start` hook is an error instead.
        if has_failed && (is_stopping || self.record.has_begun) {
            let key = if is_stopping { "pre_stop" } else { "post_start" };
            let (name, reason) = (self.system.name(host), self.output[host].reason());
            self.warn_about(host, format!("a {key} hook of {name} failed{reason}"));
        }
    }

    /// A worker that never listens is normal. One that listens in the wrong place is not.
    fn warn_about_readiness(&mut self, host: HostId) {
        let (name, state) = (self.system.name(host), &self.hosts[host]);
        let port = self.system.program(host).default_port();
        let is_unreachable = state.first_start.never_listened;

        // Two services cannot have the same port of the host, so such a port is not inherited.
        let attachment = self.system.program(host).attachment.as_ref();
        let is_published = attachment.is_some_and(|service| !service.published.is_empty());

        let problem = match self.backend.other_port(host) {
            _ if is_unreachable && state.has_listened => {
                format!("{name} only listens on 127.0.0.1:{port}, which others cannot reach")
            }
            Some(other) if is_unreachable => {
                format!("{name} declares port {port}, but listens on port {other}")
            }
            _ if is_unreachable && is_published => {
                format!("{name} never listened on port {port}, so runs do not wait for it")
            }
            _ if state.first_start.never_passed && !is_unreachable => {
                format!("the health check of {name} never passed, so runs do not wait for it")
            }
            _ => return,
        };
        self.warn_about(host, problem);
    }
}
