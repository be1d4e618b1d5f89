//! The storage that a run's containers share, and what each machine knows about it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow};
use splitbrain_core::DiskLoss;
use splitbrain_machine::shared_files::{FileChange, Notice};
use splitbrain_machine::storage::{Order, Plan, Storage, Store};
use splitbrain_machine::wire::{FileOperation, FileVerb, Report, Setup, SqliteDatabase};
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::HostId;

use super::disks::Disks;

/// Its process starts when the first machine needs it.
#[derive(Default)]
pub(super) struct SharedStorage {
    process: Option<Storage>,
    /// The earlier processes whose files a server still mounts.
    retired: Vec<Storage>,
    users: BTreeMap<HostId, User>,
    /// Every notice so far, oldest first.
    notices: Vec<Notice>,
    /// See [`Notice::Waits`].
    has_waiters: bool,
    /// The changes that have been fetched, but not asked for yet.
    databases: BTreeMap<String, SqliteDatabase>,
    files: Vec<FileChange>,
    is_following: bool,
}

#[derive(Default)]
struct User {
    /// How many of the notices its machine has seen.
    seen: usize,
    /// Whether another machine has run since, and may have unblocked one of its threads.
    is_stale: bool,
    has_written: bool,
}

/// Starts a storage with the files that the setup has left so far.
pub(super) fn start(system: &System, disks: &Disks) -> Result<Storage> {
    let own_paths = [&*system.directory, &disks.directory];
    let paths = system.stores.iter().filter_map(Store::host_path).chain(own_paths);
    let setup = Setup {
        paths: paths.map(Into::into).collect(),
        date: system.date.map(u64::from),
        layers: disks.shared_layers().take_while(|layer| layer.exists()).collect(),
        volumes: Some(disks.volumes()),
        ..Setup::default()
    };

    let (stores, socket) = (system.stores.clone(), disks.snapshot());
    let plan = Plan { setup, stores, socket, has_power_cuts: disks.is_complete };
    Storage::new(&plan).map_err(|why| anyhow!(why))
}

impl SharedStorage {
    /// Prepares for a new machine. Returns the socket if that machine needs it.
    pub(super) fn attach(
        &mut self,
        system: &System,
        disks: &Disks,
        host: HostId,
    ) -> Result<Option<PathBuf>> {
        if !system.program(host).shares_storage() {
            return Ok(None);
        }

        if self.process.is_none() {
            self.process = Some(start(system, disks)?);
        }
        self.users.entry(host).or_default().seen = 0;
        Ok(self.process.as_ref().map(Storage::socket))
    }

    /// What a machine must be told before it runs, if anything.
    pub(super) fn news_for(&mut self, host: HostId) -> Option<Vec<Notice>> {
        let user = self.users.get_mut(&host)?;
        let unseen = &self.notices[std::mem::replace(&mut user.seen, self.notices.len())..];

        let is_stale = std::mem::take(&mut user.is_stale);
        (is_stale || !unseen.is_empty()).then(|| unseen.into())
    }

    /// Takes note of what a machine has done. Returns the other machines that must wake up.
    pub(super) fn on_report(&mut self, host: HostId, report: &mut Report) -> Vec<HostId> {
        let Some(user) = self.users.get_mut(&host) else { return Vec::new() };

        for notice in report.notices.drain(..) {
            if notice == Notice::Waits {
                self.has_waiters = true;
            } else {
                user.has_written = true;
                user.seen += usize::from(user.seen == self.notices.len());
                self.notices.push(notice);
            }
        }
        if !(self.has_waiters && report.has_run) {
            return Vec::new();
        }

        let mut others = Vec::new();
        for (other, user) in self.users.iter_mut().filter(|(other, _)| **other != host) {
            user.is_stale = true;
            others.push(*other);
        }
        others
    }

    /// The machines that are on the storage's computer. A database that only reads its settings
    /// from there counts as a computer of its own, as it does without shared storage.
    pub(super) fn computer(&self, system: &System) -> Vec<HostId> {
        let is_local = |(host, user): &(&HostId, &User)| {
            user.has_written || system.program(**host).preset.is_none()
        };
        self.users.iter().filter(is_local).map(|(host, _)| *host).collect()
    }

    pub(super) fn cut_power(&mut self, now: u64, loss: DiskLoss) -> Result<Report> {
        self.ask(&Order::PowerCut { now, loss })
    }

    /// Goes back to the files from the setup. Returns the hosts that need new machines.
    pub(super) fn reset(&mut self, system: &System, disks: &Disks) -> Result<Vec<HostId>> {
        // A database keeps running between trials, so its files must stay.
        let hosts = self.computer(system);
        if hosts.iter().any(|host| system.program(*host).preset.is_some()) {
            self.is_following = false;
            return self.follow().map(|()| Vec::new());
        }

        let mut retired = std::mem::take(&mut self.retired);
        retired.extend(self.process.take().filter(|_| hosts.len() < self.users.len()));
        *self = Self { process: Some(start(system, disks)?), retired, ..Self::default() };
        self.follow().map(|()| hosts)
    }

    /// Starts to track the changes to files and databases, unless it already does.
    pub(super) fn follow(&mut self) -> Result<()> {
        if !std::mem::replace(&mut self.is_following, true) {
            self.databases.clear();
            self.files.clear();
            self.ask(&Order::Follow)?;
        }
        Ok(())
    }

    /// The changed databases that this host [owns](owner), with their paths in its container.
    pub(super) fn take_databases(
        &mut self,
        system: &System,
        host: HostId,
    ) -> Result<Vec<SqliteDatabase>> {
        self.fetch_changes()?;

        let mut owned = Vec::new();
        for (place, database) in std::mem::take(&mut self.databases) {
            match owner(system, place.as_ref()) {
                Some((owner, path)) if owner == host => {
                    owned.push(SqliteDatabase { path: path.to_string_lossy().into(), ..database });
                }
                _ => _ = self.databases.insert(place, database),
            }
        }
        Ok(owned)
    }

    pub(super) fn take_files(&mut self) -> Result<Vec<FileChange>> {
        self.fetch_changes()?;
        Ok(std::mem::take(&mut self.files))
    }

    /// Does nothing if no machine has needed the storage.
    pub(super) fn ask(&mut self, order: &Order) -> Result<Report> {
        let report = self.process.as_mut().map(|process| process.ask(order)).transpose();
        report.map(Option::unwrap_or_default).map_err(|why| anyhow!(why))
    }

    fn fetch_changes(&mut self) -> Result<()> {
        let Report { databases, files, .. } = self.ask(&Order::ReportChanges)?;
        self.databases.extend(databases.into_iter().map(|it| (it.path.clone(), it)));
        self.files.extend(files);
        Ok(())
    }
}

/// Services may mount one database at different paths, but their commits to it must conflict.
pub(super) fn use_common_name(system: &System, host: HostId, operation: &mut FileOperation) {
    let container = system.program(host).container.as_ref();
    let container = container.filter(|_| operation.verb == FileVerb::Commit);
    let place = container.and_then(|container| container.place_of(&operation.path));

    if let Some((_, path)) = place.and_then(|place| owner(system, &place)) {
        operation.path = path;
    }
}

/// Reports name a shared database after the first service that can write to it. Returns that
/// service's first instance, and the path that the database has there.
fn owner(system: &System, place: &Path) -> Option<(HostId, PathBuf)> {
    let mut services = system.programs.iter().filter(|program| program.is_service());
    services.find_map(|service| {
        let path = service.container.as_ref()?.writable_path_of(place)?;
        Some((service.hosts[0], path))
    })
}
