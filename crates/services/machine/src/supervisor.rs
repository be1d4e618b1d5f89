//! The supervisor: the process that runs one machine's threads on the simulator's orders.
//!
//! A machine starts in three stages, each a copy of this executable. The first creates the
//! namespaces. The second is the supervisor, which is PID 1 in them. At every boot it starts the
//! third, the launcher, which asks to be traced and then executes the program.
//!
//! READ NEXT   supervisor/scheduler.rs → syscall/table.rs → tracee.rs → net.rs, fs.rs

mod abi;
mod affinity;
mod arch;
mod channel;
mod clock;
mod databases;
mod descriptor;
mod effects;
mod fs;
mod kernel;
mod launcher;
mod namespaces;
mod net;
mod probes;
mod readiness;
mod scheduler;
mod stdio;
mod syscall;
mod time_slices;
mod timers;
mod tracee;

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, BufReader, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, anyhow, bail};
use nix::sys::signal::Signal;
use splitbrain_core::{DiskLoss, Rng};

use crate::container::Process;
use crate::stage;
use crate::wire::{self, Input, MachineEvent, Order, Program, Report, Setup, What};
pub use affinity::Core;
use channel::Channel;
use clock::Suspension;
use kernel::Kernel;
use readiness::{Phase, Startup};
use scheduler::Scheduler;
use stdio::Stdio;
use syscall::Log;
use timers::Timers;
use tracee::Tid;

struct Supervisor {
    setup: Setup,
    program: Option<Program>,
    kernel: Kernel,
    scheduler: Scheduler,
    suspension: Suspension,
}

/// Runs one [`stage`].
pub(crate) fn main(name: &str, args: &[OsString]) -> ExitCode {
    let result = match name {
        stage::UNSHARE => unshare(),
        stage::SUPERVISE => supervise(),
        stage::LAUNCH => launcher::launch(args),
        stage::PROBE_UNSHARE => probes::unshare(),
        stage::PROBE_SUPERVISE => probes::supervise(),
        stage::PROBE_LAUNCH => probes::launch(),
        _ => Err(anyhow!("this command is for splitbrain's internal use")),
    };
    let Err(error) = result else { return ExitCode::SUCCESS };
    // If this fails too, the parent is gone and there is nobody to tell.
    _ = match name {
        stage::UNSHARE | stage::SUPERVISE => {
            wire::write(&mut io::stdout(), &Report::broken(format!("{error:#}")))
        }
        _ => writeln!(io::stderr(), "error: {error:#}"),
    };
    ExitCode::FAILURE
}

fn unshare() -> Result<()> {
    namespaces::die_with_parent()?;
    namespaces::enter_machine()?;
    stage::next(stage::SUPERVISE).status()?;
    Ok(())
}

fn supervise() -> Result<()> {
    namespaces::become_init()?;
    let mut orders = BufReader::new(File::from(io::stdin().as_fd().try_clone_to_owned()?));
    let mut reports = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let (setup, log_path): (Setup, Option<OsString>) = wire::read(&mut orders)?;
    // The log may be in the host's /tmp, which the machine's own is about to hide.
    let log = log_path.map(|path| Log::create(Path::new(&path))).transpose()?;
    let kernel = Kernel::new(&setup)?;
    let channel = setup.hooks.as_ref().map(Channel::new).transpose()?;
    let scheduler = Scheduler::new(&setup, log, channel);
    let suspension = Suspension::default();
    let mut supervisor = Supervisor { setup, program: None, kernel, scheduler, suspension };
    wire::write(&mut reports, &Report::default())?;
    while let Ok(order) = wire::read(&mut orders) {
        wire::write(&mut reports, &supervisor.handle(order)?)?;
    }
    // Reap the programs, so that their CPU time is counted as splitbrain's.
    Ok(supervisor.kernel.threads.kill_all()?)
}

impl Supervisor {
    fn handle(&mut self, Order { synced, acks, what }: Order) -> Result<Report> {
        let mut report = Report::default();
        let reports_effects = matches!(what, What::Run { .. } | What::Crash { .. });
        self.kernel.disk.complete_syncs(synced);
        acks.iter().for_each(|ack| self.kernel.network.acknowledge(ack));
        self.kernel.forget_closed_sockets();
        match what {
            What::Run { now, wall, input: Input::ListWaiting } => {
                report = self.list_waiting(now, wall)?;
            }
            What::Run { now, wall, input } => {
                report.wake = self.run(now, wall, input)?;
                report.is_busy = self.scheduler.is_busy;
            }
            What::Crash { undone, loss } => report.lost = self.crash(undone, loss)?,
            What::StopHooks => self.scheduler.channel.iter_mut().for_each(Channel::stop),
            What::ResumeHooks => self.scheduler.channel.iter_mut().for_each(Channel::resume),
            What::ReportFileOperations => {
                self.scheduler.file_gate.is_active = true;
                self.kernel.databases.is_active = true;
            }
            What::ReportSqliteChanges => report.databases = self.kernel.databases.take_changes(),
            What::Rot(choice) => fs::flip_bit(choice)?,
            What::Suspend(now) => self.suspension.begin(now),
            What::Unsuspend(now) => self.suspension.end(now),
            What::SetDiskFull(is_full) => self.kernel.disk.is_full = is_full,
            What::Install(program) => self.program = Some(program),
            What::Save(directory) => self.kernel.save_disk(&directory)?,
            What::SaveBytecode => {
                self.kernel.save_bytecode().context("failed to save Python bytecode")?;
            }
            What::SaveLayer(directory) => {
                self.kernel.save_layer(&directory).context("failed to save private files")?;
            }
        }
        if let Some(watcher) = &mut self.kernel.threads.file_watcher {
            report.inputs = watcher.take();
        }
        if self.program.as_ref().is_some_and(|it| it.is_interactive) {
            report.awaits_input = self.kernel.stdio.is_awaited(&self.kernel.threads);
        }
        if reports_effects {
            report.effects = self.kernel.effects.take();
        }
        Ok(report)
    }

    fn run(&mut self, now: u64, wall: u64, input: Input) -> Result<Option<u64>> {
        if matches!(input, Input::Boot { .. } | Input::Stop) {
            self.suspension.end(now);
        }
        let (kernel, now) = (&mut self.kernel, self.suspension.machine_time(now));
        kernel.clock.synchronize(now, wall);
        kernel.write_back(now)?;
        kernel.generation += u64::from(!matches!(input, Input::Wake));
        match input {
            Input::Boot { seed, stdin } => self.boot(seed, &stdin)?,
            Input::Stdin(bytes) => kernel.stdio.write(&bytes),
            Input::Segment { from, segment } => {
                kernel.network.at(kernel.clock).receive(from, segment, &mut kernel.effects)?;
            }
            Input::CloseStdin => {
                kernel.stdio.is_input_complete = true;
                kernel.stdio.write(&[]);
            }
            Input::Stop => self.stop()?,
            Input::FinishFileOperation { thread, fails } => {
                self.scheduler.file_gate.release(thread, fails);
            }
            Input::Wake | Input::ListWaiting => {}
        }
        if self.suspension.is_active() {
            return Ok(None);
        }
        let mut wake = self.scheduler.run(&mut self.kernel, now)?;
        while self.continue_startup()? {
            wake = self.scheduler.run(&mut self.kernel, now)?;
        }
        let deadline = self.kernel.startup.as_ref().and_then(Startup::deadline);
        Ok(wake.into_iter().chain(deadline).min().map(|time| self.suspension.simulator_time(time)))
    }

    /// Takes the next step towards a container's readiness. Returns whether threads must run.
    fn continue_startup(&mut self) -> Result<bool> {
        let Some(mut startup) = self.kernel.startup.take() else { return Ok(false) };
        let now = self.kernel.clock.now;
        let is_due = startup.deadline().is_some_and(|deadline| deadline <= now);
        let is_ready = match (&mut startup.phase, &startup.readiness.health_check) {
            (Phase::Checking { process, output, until }, _) => {
                let has_succeeded = self.kernel.threads.take_helper_result();
                if has_succeeded == Some(false) {
                    self.kernel.effects.push(MachineEvent::Unhealthy(output.error_output()?));
                    startup.pause(now);
                } else if has_succeeded.is_none() && is_due {
                    *until = None;
                    self.kernel.threads.signal(*process, Signal::SIGKILL)?;
                }
                has_succeeded == Some(true)
            }
            (_, Some(check)) if is_due => {
                let program = self.program.as_ref().context("a container has a program")?;
                let mut command = self.container_command(program, &check.command)?;
                let mut output = Stdio::connect(&mut command)?;
                output.is_input_complete = true;
                output.write(&[]);
                command.stdout(std::process::Stdio::null());
                let process = self.spawn(command, &output)?;
                self.kernel.threads.helper = Some((process, None));
                startup.phase =
                    Phase::Checking { process, output, until: Some(now + check.timeout) };
                false
            }
            _ => is_due,
        };
        if is_ready {
            self.kernel.effects.push(MachineEvent::Ready);
        } else {
            self.kernel.startup = Some(startup);
        }
        Ok(is_due && !is_ready)
    }

    fn stop(&mut self) -> Result<()> {
        self.kernel.startup = None;
        let container = self.program.as_ref().and_then(|program| program.container.as_ref());
        let threads = &mut self.kernel.threads;
        Ok(match container {
            Some(Process { stop_signal, .. }) => {
                threads.signal(threads.main_process, stop_signal.parse().unwrap_or(Signal::SIGTERM))
            }
            None => threads.terminate_all(),
        }?)
    }

    fn list_waiting(&mut self, now: u64, wall: u64) -> Result<Report> {
        let mut report = Report::default();
        if let Some(channel) = &mut self.scheduler.channel {
            report.waiting = channel.waiting_threads(&mut self.kernel)?;
        }
        report.wake = self.run(now, wall, Input::ListWaiting)?;
        if let Some(channel) = &mut self.scheduler.channel {
            report.waiting.extend(channel.waiting_tasks(&self.kernel));
        }
        Ok(report)
    }

    fn boot(&mut self, seed: u64, stdin: &[u8]) -> Result<()> {
        let now = self.kernel.clock.now;
        self.kernel.entropy = Rng::new(seed);
        self.scheduler.boot(seed, now);
        let container = self.program.as_ref().and_then(|program| program.container.as_ref());
        self.kernel.enter(container.map(|process| process.root))?;
        let readiness = container.and_then(|process| process.readiness.clone());
        self.kernel.startup = readiness.map(|readiness| Startup::new(readiness, now));
        let mut command = match &self.program {
            Some(program) if container.is_some() => {
                self.container_command(program, &program.command)?
            }
            program => {
                let command = launcher::command(&self.setup, program.as_ref());
                if let Some(directory) = command.get_current_dir() {
                    self.kernel.prepare_directory(directory);
                }
                command
            }
        };
        let mut stdio = Stdio::connect(&mut command)?;
        self.kernel.threads.main_process = self.spawn(command, &stdio)?;
        stdio.is_input_complete = self.program.as_ref().is_some_and(|it| !it.is_interactive);
        stdio.write(stdin);
        self.kernel.stdio = stdio;
        Ok(())
    }

    fn container_command(&self, program: &Program, words: &[impl AsRef<OsStr>]) -> Result<Command> {
        let process = program.container.as_ref().context("the program has no container")?;
        let root = self.kernel.roots.mount_point(process.root);
        Ok(launcher::container_command(&self.setup, root, program, words))
    }

    /// Starts a launcher, and waits until it is traced.
    fn spawn(&mut self, mut command: Command, stdio: &Stdio) -> Result<Tid> {
        let child = self.kernel.roots.on_host(|| command.spawn())?;
        let pid = child.context("failed to launch the program")?.id().cast_signed();
        let container = self.program.as_ref().and_then(|program| program.container.as_ref());
        if !self.kernel.threads.attach(pid, container.map(|process| process.user.into()))? {
            bail!("failed to start the program under ptrace: {}", stdio.error_output()?);
        }
        Ok(pid)
    }

    /// Kills all processes. Returns the number of lost writes.
    fn crash(&mut self, undone: u32, loss: DiskLoss) -> Result<u32> {
        let kernel = &mut self.kernel;
        kernel.threads.kill_all()?;
        kernel.timers = Timers::default();
        kernel.startup = None;
        kernel.roots.clear_temporary_mounts()?;
        kernel.network.close_all(&mut kernel.effects)?;
        namespaces::clear_shared_memory()?;
        if loss != DiskLoss::KeepAll {
            namespaces::clear_shared_directories()?;
        }
        let lost = kernel.disk.crash(undone, loss, kernel.clock.now)?;
        if loss != DiskLoss::KeepAll {
            for (limit, file) in kernel.disk.untested_files() {
                kernel.effects.push(MachineEvent::NotTested(limit, file.display().to_string()));
            }
        }
        Ok(lost)
    }
}
