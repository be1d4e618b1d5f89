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
mod durability;
mod effects;
mod fs;
mod kernel;
mod launcher;
mod lifecycle;
mod namespaces;
mod net;
mod probes;
mod readiness;
mod scheduler;
mod stdio;
mod storage;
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

use anyhow::{Context, Result, anyhow};
use splitbrain_core::{DiskLoss, Rng};

use crate::damage::Damage;
use crate::stage;
use crate::wire::{self, Input, MachineEvent, Order, Program, Report, Setup, What};
pub use affinity::Core;
use channel::Channel;
use clock::Suspension;
use kernel::Kernel;
use lifecycle::{Lifecycle, Running};
use readiness::Startup;
use scheduler::Scheduler;
use stdio::Stdio;
use syscall::Log;
use timers::Timers;

struct Supervisor {
    setup: Setup,
    program: Option<Program>,
    kernel: Kernel,
    scheduler: Scheduler,
    suspension: Suspension,
    lifecycle: Lifecycle,
}

/// Runs one [`stage`].
pub(crate) fn main(name: &str, args: &[OsString]) -> ExitCode {
    let result = match name {
        stage::UNSHARE => unshare(),
        stage::SUPERVISE => supervise(),
        stage::LAUNCH => launcher::launch(args),
        stage::STORE => storage::serve(),
        stage::PROBE_UNSHARE => probes::unshare(),
        stage::PROBE_SUPERVISE => probes::supervise(),
        stage::PROBE_LAUNCH => probes::launch(),
        _ => Err(anyhow!("this command is for splitbrain's internal use")),
    };
    let Err(error) = result else { return ExitCode::SUCCESS };
    // If this fails too, the parent is gone and there is nobody to tell.
    _ = match name {
        stage::UNSHARE | stage::SUPERVISE | stage::STORE => {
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
    let (suspension, lifecycle) = (Suspension::default(), Lifecycle::default());
    let mut supervisor =
        Supervisor { setup, program: None, kernel, scheduler, suspension, lifecycle };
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
        self.kernel.complete_syncs(synced)?;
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
            What::Crash { undone, loss } => {
                (report.lost, report.damage) = self.crash(undone, loss)?;
                // Its locks and sockets are gone.
                self.scheduler.has_run = true;
            }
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
            What::Notify(notices) => {
                self.kernel.metadata.apply(&notices);
                self.kernel.generation += 1;
            }
            What::Install(program) => self.program = Some(*program),
            What::NeighborListens(port) => {
                let now = self.kernel.clock.now;
                self.kernel.startup.iter_mut().for_each(|startup| startup.on_listen(port, now));
            }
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
            report.notices = self.kernel.take_notices();
            report.has_run = std::mem::take(&mut self.scheduler.has_run);
        }
        Ok(report)
    }

    fn run(&mut self, now: u64, wall: u64, input: Input) -> Result<Option<u64>> {
        if matches!(input, Input::Boot { .. } | Input::Stop) {
            self.suspension.end(now);
        }
        if let Some(storage) = &mut self.kernel.storage {
            storage.advance(now)?;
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
        while self.continue_lifecycle()? {
            wake = self.scheduler.run(&mut self.kernel, now)?;
        }
        let deadline = self.lifecycle.deadline(&self.kernel);
        Ok(wake.into_iter().chain(deadline).min().map(|time| self.suspension.simulator_time(time)))
    }

    /// Returns whether threads must run.
    fn continue_lifecycle(&mut self) -> Result<bool> {
        match self.container() {
            Some((lifecycle, mut container)) => lifecycle.advance(&mut container),
            None => Ok(false),
        }
    }

    fn stop(&mut self) -> Result<()> {
        match self.container() {
            Some((lifecycle, mut container)) => lifecycle.stop(&mut container),
            None => Ok(self.kernel.threads.terminate_all()?),
        }
    }

    fn container(&mut self) -> Option<(&mut Lifecycle, Running<'_>)> {
        let Self { setup, program, kernel, lifecycle, .. } = self;
        let program = program.as_ref()?;
        Some((lifecycle, Running { setup, program, process: program.container.as_ref()?, kernel }))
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
        self.lifecycle = container.map(|process| Lifecycle::new(process, now)).unwrap_or_default();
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
        self.kernel.threads.main_process = self.kernel.spawn(command, &stdio, container)?;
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

    /// Kills all processes. Returns the number of lost writes, and what they were.
    fn crash(&mut self, undone: u32, loss: DiskLoss) -> Result<(u32, Damage)> {
        let kernel = &mut self.kernel;
        kernel.threads.kill_all()?;
        kernel.timers = Timers::default();
        kernel.storage.iter_mut().for_each(storage::Client::forget_programs);
        kernel.startup = None;
        kernel.hook_stdio = Stdio::default();
        self.lifecycle = Lifecycle::default();
        kernel.roots.clear_temporary_mounts()?;
        kernel.network.close_all(&mut kernel.effects)?;
        namespaces::clear_shared_memory()?;
        if loss != DiskLoss::KeepAll {
            namespaces::clear_shared_directories()?;
        }
        let name = |path: &Path| {
            let path = kernel.roots.for_programs(path);
            path.strip_prefix(wire::DISK).unwrap_or(&path).display().to_string()
        };
        let lost = kernel.disk.crash(undone, loss, kernel.clock.now, &name)?;
        if loss != DiskLoss::KeepAll {
            for (limit, file) in kernel.disk.untested_files() {
                kernel.effects.push(MachineEvent::NotTested(limit, file.display().to_string()));
            }
        }
        Ok(lost)
    }
}
