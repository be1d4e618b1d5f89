//! What a machine needs in order to run a program from a container image.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::confinement::Confinement;

/// The directory on a machine's disk that has a subdirectory for each volume.
pub const VOLUMES: &str = "volumes";

/// The files that a container sees.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub struct Root {
    /// The unpacked image. The container gets a copy-on-write view of it.
    pub image: PathBuf,
    /// Another path to the image, which stays the same when the image is rebuilt.
    pub stable_path: PathBuf,
    /// A mount comes after those that contain it.
    pub mounts: Vec<Mount>,
    pub confinement: Confinement,
}

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub struct Mount {
    /// An absolute path in the container.
    pub target: PathBuf,
    pub source: Source,
    pub is_read_only: bool,
}

/// None of these lets a container change a file of the host.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// A directory on the machine's disk.
    Volume { name: String, initial: Initial },
    /// A file or directory in the [shared storage](crate::storage).
    Shared {
        /// The name of its store, followed by its path in that store.
        place: PathBuf,
        /// The host's file or directory that it started as.
        origin: Option<PathBuf>,
    },
    /// A copy-on-write view of a directory of the host.
    Directory(PathBuf),
    /// A copy of a file of the host.
    File(PathBuf),
    /// A file with these contents and permissions.
    Text { text: String, mode: u32 },
    /// A directory that is empty whenever the container starts.
    Temporary,
}

/// What a new volume contains.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub enum Initial {
    Empty,
    /// The image's directory at the volume's path.
    Image(PathBuf),
    CopyOf(PathBuf),
    /// Nothing. It stands for this directory of the host, which is missing, empty or unused.
    Missing(PathBuf),
}

/// How a program runs in a container.
#[derive(Serialize, Deserialize, Clone)]
pub struct Process {
    /// An index into [`Setup::roots`](crate::wire::Setup::roots).
    pub root: usize,
    pub user: User,
    /// The name of the signal that asks the program to stop, such as `SIGQUIT`.
    pub stop_signal: String,
    /// Whether the stop signal needs a handler in order to have any effect.
    pub is_pid_one: bool,
    pub readiness: Option<Readiness>,
    pub hooks: LifecycleHooks,
}

/// The commands that run in a container, one after another, until one fails.
#[derive(Serialize, Deserialize, Clone, Default, Debug)]
pub struct LifecycleHooks {
    pub post_start: Vec<Exec>,
    pub pre_stop: Vec<Exec>,
}

/// A command that runs next to a container's program.
#[derive(Serialize, Deserialize, Clone, Debug)]
pub struct Exec {
    pub command: Vec<String>,
    /// These are added to the program's.
    pub variables: Vec<(String, String)>,
    pub directory: PathBuf,
    pub user: User,
}

/// A step in starting or stopping a container.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub enum Progress {
    HooksFinished,
    HookFailed,
    /// See [`Readiness::reports_health`].
    Healthy,
    Unhealthy,
    /// See [`Readiness::timeout`].
    GaveUp {
        never_listened: bool,
        never_passed: bool,
    },
}

#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct User {
    pub uid: u32,
    pub gid: u32,
}

/// When to report [`MachineEvent::Ready`](crate::wire::MachineEvent::Ready).
#[derive(Serialize, Deserialize, Clone)]
pub struct Readiness {
    pub listens: Listens,
    /// How many nanoseconds to wait once the program listens.
    pub delay: u64,
    /// After that, this must succeed too.
    pub health_check: Option<HealthCheck>,
    /// Whether to report what Docker would conclude from the check, even before it listens.
    pub reports_health: bool,
    /// After this many nanoseconds, it counts as ready anyway.
    pub timeout: Option<u64>,
}

#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq)]
pub enum Listens {
    On(u16),
    /// It may have inherited this port from another service, so the timeout ends the wait.
    ProbablyOn(u16),
    /// It may be a server or a worker, so it gets a moment to listen on any port.
    Perhaps,
}

/// Times are in nanoseconds.
#[derive(Serialize, Deserialize, Clone, Debug)]
pub struct HealthCheck {
    pub command: Vec<String>,
    pub interval: u64,
    pub timeout: u64,
    /// This many failures after the start period make the container unhealthy.
    pub retries: u32,
    pub start_period: u64,
    pub start_interval: u64,
}

impl HealthCheck {
    /// A check that is repeated every second until it passes.
    pub const fn new(command: Vec<String>, timeout: u64) -> Self {
        let interval = 1_000_000_000;
        let retries = u32::MAX;
        Self { command, interval, timeout, retries, start_period: 0, start_interval: interval }
    }

    /// The time until Docker's next check, in a container that has been running for this long.
    pub const fn interval_at(&self, elapsed: u64) -> u64 {
        if elapsed < self.start_period { self.start_interval } else { self.interval }
    }

    /// The longest that it can take to find a container unhealthy.
    pub fn longest_time(&self) -> u64 {
        // An early check that hangs can delay each of those that count.
        let attempt = self.interval + 2 * self.timeout;
        let attempts = attempt.saturating_mul(self.retries.into());
        attempts.saturating_add(self.start_period + self.start_interval)
    }
}

impl Root {
    /// Where the host has the original of a container's file, if anywhere.
    pub fn origin(&self, path: &Path) -> Option<PathBuf> {
        origin(&self.stable_path, &self.mounts, path)
    }

    /// The host's files and directories that it is made of.
    pub fn host_paths(&self) -> impl Iterator<Item = &Path> {
        let sources = self.mounts.iter().filter_map(|mount| mount.source.host_path());
        sources.chain([&*self.image, &self.stable_path])
    }
}

impl Source {
    /// A file that everyone can read, but nobody can change.
    pub const fn text(text: String) -> Self {
        Self::Text { text, mode: 0o444 }
    }

    /// Where a copy of the machine's disk has its files, relative to [`VOLUMES`].
    pub fn path_on_disk(&self) -> Option<&Path> {
        match self {
            Self::Volume { name, .. } => Some(name.as_ref()),
            Self::Shared { place, .. } => Some(place),
            _ => None,
        }
    }

    pub fn host_path(&self) -> Option<&Path> {
        match self {
            Self::Directory(path) | Self::File(path) => Some(path),
            Self::Volume { initial, .. } => initial.host_path(),
            Self::Shared { origin, .. } => origin.as_deref(),
            Self::Text { .. } | Self::Temporary => None,
        }
    }
}

impl Initial {
    pub fn host_path(&self) -> Option<&Path> {
        match self {
            Self::Image(path) | Self::CopyOf(path) => Some(path),
            Self::Empty | Self::Missing(_) => None,
        }
    }
}

fn origin(image: &Path, mounts: &[Mount], path: &Path) -> Option<PathBuf> {
    let innermost = mounts.iter().rfind(|mount| path.starts_with(&mount.target));
    let (base, prefix) = match innermost {
        None => (image, Path::new("/")),
        Some(mount) => (mount.source.host_path()?, &*mount.target),
    };
    Some(base.iter().chain(path.strip_prefix(prefix).ok()?).collect())
}
