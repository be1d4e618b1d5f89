//! The contents of each machine's disk after setup. Every run starts from a copy.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::HostId;
use tempfile::{NamedTempFile, TempDir};

use super::interface::FirstStart;

/// A temporary directory that is removed with this value.
pub struct Disks {
    pub directory: PathBuf,
    /// How long the setup steps took, or zero while they run.
    pub(crate) age: u64,
    /// What each machine did during those steps.
    pub(crate) first_starts: Vec<FirstStart>,
    /// Whether the setup has finished, including its warm-up.
    pub is_complete: bool,
    _temporary: TempDir,
    _lock: File,
}

/// The prefix of these directories, and the file that is locked while one is in use.
const NAME: &str = "splitbrain-stack-";
const LOCK: &str = "lock";

/// Removes the directories of this user's tests that were killed.
fn remove_stale() {
    for entry in fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten() {
        let is_ours = |it: fs::Metadata| it.is_dir() && it.uid() == nix::unistd::geteuid().as_raw();
        if entry.file_name().to_string_lossy().starts_with(NAME)
            && entry.metadata().is_ok_and(is_ours)
            && File::open(entry.path().join(LOCK)).is_ok_and(|lock| lock.try_lock().is_ok())
        {
            _ = fs::remove_dir_all(entry.path());
        }
    }
}

impl Disks {
    pub fn new() -> io::Result<Self> {
        // Under root, PostgreSQL runs as another user, who needs to traverse the directory.
        let mode = if nix::unistd::geteuid().is_root() { 0o711 } else { 0o700 };
        remove_stale();

        let permissions = fs::Permissions::from_mode(mode);
        let temporary = tempfile::Builder::new().prefix(NAME).permissions(permissions).tempdir()?;
        let directory = temporary.path().to_owned();

        // The lock gets its name only when it is held, or another test would find it stale.
        let lock = NamedTempFile::new_in(&directory)?;
        lock.as_file().lock()?;
        let lock = lock.persist(directory.join(LOCK))?;

        Ok(Self {
            directory,
            age: 0,
            first_starts: Vec::new(),
            is_complete: false,
            _temporary: temporary,
            _lock: lock,
        })
    }

    pub fn saved(&self, host: HostId) -> PathBuf {
        self.directory.join(format!("saved-{}", host.0))
    }

    /// A preset's disk before the setup steps.
    pub(super) fn initialized(&self, host: HostId) -> PathBuf {
        self.directory.join(format!("initialized-{}", host.0))
    }

    /// The disk that a server starts from in runs that observe it.
    pub(super) fn observed(&self, host: HostId) -> PathBuf {
        self.directory.join(format!("observed-{}", host.0))
    }

    /// A new path for a temporary copy of a disk.
    pub fn snapshot(&self) -> PathBuf {
        static TAKEN: AtomicU32 = AtomicU32::new(0);
        self.directory.join(format!("snapshot-{}", TAKEN.fetch_add(1, Ordering::Relaxed)))
    }

    /// The Python bytecode that was compiled during setup.
    pub(crate) fn bytecode(&self) -> PathBuf {
        self.directory.join("bytecode")
    }

    /// The volumes of the containers.
    pub(super) fn volumes(&self) -> PathBuf {
        self.directory.join("volumes")
    }

    /// The places for the private files of each setup command, in order.
    pub(super) fn shared_layers(&self) -> impl Iterator<Item = PathBuf> {
        (0..).map(|index: u32| self.directory.join(format!("shared-layer-{index}")))
    }

    /// The private files that a host's own program wrote during setup.
    pub(super) fn own_layer(&self, host: HostId) -> PathBuf {
        self.directory.join(format!("layer-{}", host.0))
    }

    pub(super) fn layers(&self, host: HostId) -> Vec<PathBuf> {
        let own = Some(self.own_layer(host)).filter(|layer| layer.exists());
        self.shared_layers().take_while(|layer| layer.exists()).chain(own).collect()
    }

    /// The directory with the first content of a host's disk.
    pub(super) fn first(&self, system: &System, host: HostId) -> Option<PathBuf> {
        self.latest(host).or(system.program(host).files.clone())
    }

    /// The directories that runs start from. Some of them may not exist.
    pub fn results(&self, system: &System) -> Vec<PathBuf> {
        let disks = system.hosts.keys().filter_map(|host| self.latest(host));
        let own = system.hosts.keys().map(|host| self.own_layer(host));
        let shared = self.shared_layers().take_while(|layer| layer.exists());
        disks.chain(own).chain(shared).chain([self.bytecode(), self.volumes()]).collect()
    }

    fn latest(&self, host: HostId) -> Option<PathBuf> {
        [self.saved(host), self.initialized(host)].into_iter().find(|it| it.is_dir())
    }
}
