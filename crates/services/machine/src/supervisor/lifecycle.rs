//! Runs the commands that accompany a container's program: its hooks and its health check.
//!
//! Only one of them runs at a time, so the health check waits for the `post_start` hooks.

use std::collections::VecDeque;

use anyhow::Result;
use nix::sys::signal::Signal;

use super::clock::MILLISECOND;
use super::kernel::Kernel;
use super::launcher;
use super::readiness::{Startup, Step};
use super::stdio::Stdio;
use super::tracee::procfs;
use crate::container::{Exec, Process, Progress};
use crate::wire::{MachineEvent, Program, Setup};

/// About as long as Docker takes to run a command in a container that it has just started.
const POST_START_DELAY: u64 = 100 * MILLISECOND;

/// What is left to do for the current boot.
#[derive(Default)]
pub(super) struct Lifecycle {
    hooks: Option<HookQueue>,
    check_output: Stdio,
}

struct HookQueue {
    remaining: VecDeque<Exec>,
    /// When the next hook starts, unless one is running.
    start: Option<u64>,
    /// Whether the stop signal follows.
    is_stopping: bool,
}

/// The container that is running.
pub(super) struct Running<'a> {
    pub(super) setup: &'a Setup,
    pub(super) program: &'a Program,
    pub(super) process: &'a Process,
    pub(super) kernel: &'a mut Kernel,
}

impl Lifecycle {
    pub(super) fn new(process: &Process, now: u64) -> Self {
        let hooks = HookQueue::new(&process.hooks.post_start, now + POST_START_DELAY, false);
        Self { hooks, ..Self::default() }
    }

    pub(super) fn deadline(&self, kernel: &Kernel) -> Option<u64> {
        match &self.hooks {
            Some(queue) => queue.start,
            None => kernel.startup.as_ref().and_then(Startup::deadline),
        }
    }

    /// Takes the next step. Returns whether threads must run.
    pub(super) fn advance(&mut self, container: &mut Running<'_>) -> Result<bool> {
        if self.hooks.is_some() {
            return self.continue_hooks(container);
        }

        let Some(mut startup) = container.kernel.startup.take() else { return Ok(false) };
        let step = self.continue_startup(container, &mut startup)?;
        if step == Step::Finish {
            container.kernel.effects.push(MachineEvent::Ready);
        } else {
            container.kernel.startup = Some(startup);
        }
        Ok(matches!(step, Step::StartCheck | Step::KillCheck))
    }

    pub(super) fn stop(&mut self, container: &mut Running<'_>) -> Result<()> {
        container.kernel.startup = None;

        let now = container.kernel.clock.now;
        self.hooks = HookQueue::new(&container.process.hooks.pre_stop, now, true);
        if self.hooks.is_none() {
            container.send_stop_signal()?;
        }
        Ok(())
    }

    fn continue_hooks(&mut self, container: &mut Running<'_>) -> Result<bool> {
        let Some(queue) = &mut self.hooks else { return Ok(false) };
        let has_succeeded = match queue.start {
            Some(start) => (start <= container.kernel.clock.now).then_some(true),
            None => container.kernel.threads.take_helper_result(),
        };
        let Some(has_succeeded) = has_succeeded else { return Ok(false) };

        if has_succeeded && let Some(hook) = queue.remaining.pop_front() {
            queue.start = None;
            container.kernel.hook_stdio = container.exec(&hook, Keep::AllOutput)?;
            return Ok(true);
        }

        let progress = if has_succeeded { Progress::HooksFinished } else { Progress::HookFailed };
        container.kernel.effects.push(MachineEvent::Progress(progress));
        if queue.is_stopping {
            container.send_stop_signal()?;
        }
        self.hooks = None;
        Ok(true)
    }

    fn continue_startup(
        &mut self,
        container: &mut Running<'_>,
        startup: &mut Startup,
    ) -> Result<Step> {
        let Kernel { clock, threads, effects, .. } = &mut *container.kernel;

        if startup.is_checking() {
            match threads.take_helper_result() {
                Some(true) => startup.on_check_passed(effects),
                Some(false) => {
                    effects.push(MachineEvent::Unhealthy(self.check_output.error_output()?));
                    startup.on_check_failed(clock.now, effects);
                }
                None => {}
            }
        }

        let step = startup.next_step(clock.now, effects);
        match (&step, &startup.readiness.health_check, threads.helper) {
            (Step::KillCheck, _, Some((process, _))) => threads.signal(process, Signal::SIGKILL)?,
            (Step::StartCheck, Some(check), _) => {
                let exec = Exec {
                    command: check.command.clone(),
                    variables: Vec::new(),
                    directory: container.program.folder.clone(),
                    user: container.process.user,
                };
                self.check_output = container.exec(&exec, Keep::Errors)?;
            }
            _ => {}
        }
        Ok(step)
    }
}

impl HookQueue {
    fn new(hooks: &[Exec], start: u64, is_stopping: bool) -> Option<Self> {
        let remaining = VecDeque::from(hooks.to_vec());
        (!remaining.is_empty()).then_some(Self { remaining, start: Some(start), is_stopping })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Keep {
    AllOutput,
    Errors,
}

impl Running<'_> {
    /// Starts a command next to the program, as `docker exec` does.
    fn exec(&mut self, exec: &Exec, keep: Keep) -> Result<Stdio> {
        let program = Program {
            is_interactive: false,
            command: Vec::new(),
            variables: [&*self.program.variables, &exec.variables].concat(),
            folder: exec.directory.clone(),
            container: None,
        };
        let root = self.kernel.roots.mount_point(self.process.root);
        let mut command = launcher::container_command(self.setup, root, &program, &exec.command);

        let mut stdio = Stdio::connect(&mut command)?;
        stdio.is_input_complete = true;
        stdio.write(&[]);
        if keep == Keep::Errors {
            command.stdout(std::process::Stdio::null());
        }

        let process = Process { user: exec.user, ..self.process.clone() };
        let pid = self.kernel.spawn(command, &stdio, Some(&process))?;
        self.kernel.threads.helper = Some((pid, None));
        Ok(stdio)
    }

    fn send_stop_signal(&mut self) -> Result<()> {
        let name = &self.process.stop_signal;
        let number = name.trim_start_matches("SIG").parse::<i32>().ok();
        let signal = number.map_or_else(|| name.parse(), Signal::try_from);
        let signal = signal.unwrap_or(Signal::SIGTERM);

        // Linux drops a signal for PID 1 that would have its default effect.
        let main = self.kernel.threads.main_process;
        let signals = procfs::signals(main);
        let is_handled =
            (signals.caught | signals.blocked) & procfs::signal_bit(signal as i32) != 0;

        if is_handled || !self.process.is_pid_one || signal == Signal::SIGKILL {
            self.kernel.threads.signal(main, signal)?;
            self.kernel.generation += 1;
        }
        Ok(())
    }
}
