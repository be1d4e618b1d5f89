//! The simulated part of a machine's kernel: the subsystems that syscall handlers work with.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};
use nix::sys::signal::Signal;
use splitbrain_core::Rng;

use super::clock::Clock;
use super::databases::Databases;
use super::effects::Effects;
use super::fs::{self, Bytecode, Disk, Intent, Listings, Metadata, Overlays, Roots, Trust};
use super::namespaces;
use super::net::{Network, Pacing, Services};
use super::readiness::Startup;
use super::stdio::Stdio;
use super::storage::Client;
use super::timers::{TimerId, Timers};
use super::tracee::{FileWatcher, Native, State, Threads, Tid, procfs};
use crate::container::Process;
use crate::wire::{DISK, Setup};

pub(super) struct Kernel {
    pub(super) clock: Clock,
    pub(super) reports_time_slices: bool,
    pub(super) threads: Threads,
    pub(super) stdio: Stdio,
    /// That of a container's latest hook, whose output joins the program's.
    pub(super) hook_stdio: Stdio,
    pub(super) network: Network,
    pub(super) services: Services,
    pub(super) pacing: Pacing,
    pub(super) databases: Databases,
    pub(super) disk: Disk,
    /// Set if the machine shares files with others.
    pub(super) storage: Option<Client>,
    pub(super) overlays: Overlays,
    pub(super) roots: Roots,
    pub(super) listings: Listings,
    pub(super) startup: Option<Startup>,
    pub(super) metadata: Metadata,
    pub(super) bytecode: Option<Bytecode>,
    pub(super) trust: Option<Trust>,
    pub(super) timers: Timers,
    pub(super) effects: Effects,
    /// The source of all randomness that programs see.
    pub(super) entropy: Rng,
    /// Increases whenever something happens that could unblock a thread.
    pub(super) generation: u64,
}

impl Kernel {
    pub(super) fn new(setup: &Setup) -> Result<Self> {
        let initial_files = setup.files.as_ref().map(std::path::absolute).transpose()?;
        namespaces::set_limits()?;
        namespaces::mount_proc()?;
        let host = fs::protect_host()?;
        namespaces::mount_filesystems(setup)?;
        namespaces::set_hostname(setup)?;

        let mut overlays = Overlays::new(host)?;
        let watcher = setup.watches_files.then(|| file_watcher(setup, &overlays));
        let bytecode = Bytecode::new(setup, &overlays)?;
        overlays.apply_layers_to_host(setup)?;
        let mut disk = Disk::new(initial_files)?;
        disk.needs_directory_syncs = setup.needs_directory_syncs;
        let socket = setup.storage.as_ref().map(|socket| overlays.host_path(socket));
        let mut storage = socket.as_deref().map(Client::new).transpose()?;
        let mut mount_shared = |place: &Path| {
            storage.as_mut().context("the machine has no shared storage")?.mount(place)
        };
        let mut roots = Roots::mount(setup, &mut overlays, &mut mount_shared)?;
        overlays.apply_layers_to_containers(setup)?;
        seal_read_only_roots(setup, &mut roots)?;

        let mut metadata = Metadata::new()?;
        metadata.add_overlays(overlays.devices());
        metadata.add_shared(storage.iter().flat_map(|storage| storage.devices.clone()));
        Ok(Self {
            clock: Clock::new(setup.date()),
            reports_time_slices: setup.reports_time_slices,
            threads: Threads::new(
                watcher.transpose()?,
                setup.hooks.is_some().then(Native::default),
            ),
            stdio: Stdio::default(),
            hook_stdio: Stdio::default(),
            network: Network::new(setup)?,
            services: Services::new(setup),
            pacing: Pacing::default(),
            databases: Databases::default(),
            disk,
            storage,
            roots,
            listings: Listings::default(),
            startup: None,
            metadata,
            overlays,
            bytecode,
            trust: setup.root_certificate.clone().map(Trust::install).transpose()?,
            timers: Timers::default(),
            effects: Effects::default(),
            entropy: Rng::new(0),
            generation: 0,
        })
    }

    /// Prepares for programs in a container, or else for those of the host.
    pub(super) fn enter(&mut self, container: Option<usize>) -> Result<()> {
        let previous = self.roots.current().cloned();
        self.roots.enter(container)?;
        if self.roots.current() == previous.as_ref() {
            return Ok(());
        }
        if let Some(watcher) = &mut self.threads.file_watcher {
            watcher.enter(self.roots.current().cloned());
        }
        if let Some(trust) = &mut self.trust {
            trust.forget_files();
        }
        Ok(self.bytecode.as_mut().map_or(Ok(()), Bytecode::forget_links)?)
    }

    /// Starts a launcher, and waits until it is traced.
    pub(super) fn spawn(
        &mut self,
        mut command: Command,
        stdio: &Stdio,
        container: Option<&Process>,
    ) -> Result<Tid> {
        let child = self.roots.on_host(|| command.spawn())?;
        let pid = child.context("failed to launch the program")?.id().cast_signed();
        if !self.threads.attach(pid, container.map(|process| process.user.into()))? {
            bail!("failed to start the program under ptrace: {}", stdio.error_output()?);
        }
        Ok(pid)
    }

    /// Prepares the directory in which one of the host's programs is about to start.
    pub(super) fn prepare_directory(&mut self, directory: &Path) {
        if let Err(error) = self.overlays.prepare(directory, Intent::Enter) {
            self.effects.warn_read_only(&error);
        }
        self.metadata.add_overlays(self.overlays.devices());
    }

    pub(super) fn save_disk(&mut self, directory: &Path) -> io::Result<()> {
        self.roots.on_host(|| fs::copy(Path::new(DISK), &self.overlays.host_path(directory)))?
    }

    pub(super) fn save_layer(&mut self, directory: &Path) -> io::Result<()> {
        self.roots.on_host(|| self.overlays.save(directory))?
    }

    pub(super) fn save_bytecode(&self) -> io::Result<()> {
        let Some(bytecode) = &self.bytecode else { return Ok(()) };
        bytecode.save(&self.roots, &self.overlays, &self.metadata)
    }

    /// Collects what the programs have printed and sent.
    pub(super) fn flush(&mut self) -> Result<()> {
        self.stdio.flush(&mut self.effects)?;
        self.hook_stdio.flush(&mut self.effects)?;
        Ok(self.network.at(self.clock).flush(&mut self.effects)?)
    }

    /// Like [`flush`](Self::flush), but cheaper if no socket has been used.
    pub(super) fn flush_loopback(&mut self) -> Result<()> {
        if self.network.needs_flush()? {
            self.flush()?;
            self.generation += 1;
        }
        Ok(())
    }

    /// Makes old changes to the disk durable.
    pub(super) fn write_back(&mut self, now: u64) -> Result<()> {
        let mapped_inodes = || {
            let alive = self.threads.all.values().filter(|it| it.state != State::Zombie);
            let processes: BTreeMap<_, _> = alive.map(|it| (it.pid, it.tid)).collect();
            let mappings =
                processes.into_values().flat_map(|it| procfs::shared_mappings(it, &(0..u64::MAX)));
            mappings.filter(|it| self.metadata.is_own_disk(it.device)).map(|it| it.inode).collect()
        };
        Ok(self.disk.write_back(now, mapped_inodes)?)
    }

    pub(super) fn forget_closed_sockets(&mut self) {
        if self.network.needs_sweep()
            && let Some(open) = procfs::unix_sockets()
        {
            self.network.sweep(&open);
            self.services.sweep(&open);
        }
    }

    pub(super) fn fire_timers(&mut self) -> Result<()> {
        if self.network.next_deadline().is_some_and(|deadline| deadline <= self.clock.now) {
            self.network.at(self.clock).fire_timers(&mut self.effects)?;
            self.generation += 1;
        }
        for (id, expirations) in self.timers.expire(self.clock.now) {
            if self.notify(id, expirations)? {
                self.generation += 1;
            } else {
                self.timers.cancel(id);
            }
        }
        Ok(())
    }

    /// Tells a timer's owner that it expired. Returns false if the owner is gone.
    fn notify(&mut self, TimerId { pid, fd }: TimerId, expirations: u64) -> Result<bool> {
        match fd {
            None if self.threads.all.contains_key(&pid) => {
                self.threads.signal(pid, Signal::SIGALRM)?;
            }
            // `close` is not intercepted, so the descriptor may have been reused.
            Some(fd) if procfs::is_anonymous(pid, fd, "eventfd") => {
                let Some(counter) = self.threads.duplicate(pid, fd)? else { return Ok(false) };
                rustix::io::write(counter, &expirations.to_ne_bytes())?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// When a subsystem next has work to do on its own.
    pub(super) fn next_deadline(&self) -> Option<u64> {
        [self.timers.next_deadline(), self.network.next_deadline(), self.disk.next_write_back()]
            .into_iter()
            .flatten()
            .min()
    }
}

fn file_watcher(setup: &Setup, overlays: &Overlays) -> Result<FileWatcher> {
    let own_device = rustix::fs::stat(namespaces::TMP)?.st_dev;
    let mut watcher = FileWatcher::new(overlays.on_host(Path::new("/")), own_device);
    let missing = namespaces::referenced_in_tmp(setup).into_iter().filter(|path| !path.exists());
    missing.for_each(|path| watcher.record_missing(path));
    Ok(watcher)
}

/// This comes last, because the supervisor has its own changes to make to a container's files.
fn seal_read_only_roots(setup: &Setup, roots: &mut Roots) -> Result<()> {
    for (index, root) in setup.roots.iter().enumerate() {
        let Some(read_only) = &root.confinement.read_only else { continue };

        roots.enter(Some(index))?;
        std::fs::create_dir_all(&read_only.working_directory)?;
        fs::make_root_read_only()?;
    }
    Ok(roots.enter(None)?)
}
