//! The process state of each host.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;

use splitbrain_core::Key;
use splitbrain_stack_model::ids::HostId;
use typed_index_collections::TiVec;

use crate::backend::FirstStart;

pub(crate) type Hosts = TiVec<HostId, Host>;

#[derive(Default)]
pub(crate) struct Host {
    pub(crate) is_running: bool,
    pub is_ready: bool,
    /// Whether it has listened on its port since it started.
    pub(crate) has_listened: bool,
    /// Whether its program is expected to exit.
    pub(crate) may_exit: bool,
    pub(crate) is_powered_off: bool,
    pub(crate) paused_until: Option<u64>,
    pub(crate) boots: u64,
    /// How many of its program's new versions have been rolled out to it.
    pub version: usize,
    /// The number of unexpected exits since it last logged that it was ready.
    pub crashes: u32,
    pub exit: Option<Exit>,
    /// Whether it has connected to a preset.
    pub(crate) uses_preset: bool,
    /// The host that now gets the new connections to its name.
    pub(crate) successor: Option<HostId>,
    /// Whether it has been shut down for good.
    pub(crate) is_retired: bool,
    /// Whether its next program gets a stdin that stays open.
    pub(crate) is_interactive: bool,
    /// Arguments to add the next time that it starts.
    pub(crate) extra_args: Vec<OsString>,
    pub release: Release,
    pub started: u64,
    /// In a live run or under a restart policy, the delay before its last automatic restart.
    pub(crate) backoff: u64,
    /// How often its restart policy has restarted it since an operator last started it.
    pub(crate) restarts: u32,
    pub(crate) down: Option<Down>,
    /// Whether it was ready when it last exited.
    pub(crate) was_ready: bool,
    /// Whether Docker would call it healthy, once that is known.
    pub(crate) health: Option<bool>,
    /// Whether its `post_start` hooks have succeeded, once they have ended.
    pub(crate) post_start: Option<bool>,
    pub(crate) first_start: FirstStart,
}

/// Why a Compose service is not running, if it has exited on its own.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Down {
    /// Its restart policy will start it again.
    Restarting,
    /// The same, but it is a task that has succeeded.
    Repeating,
    Finished,
    /// It should be running, but its restart policy leaves it down.
    Failed,
}

/// What the operator of a live run has deployed to a host.
#[derive(Clone, Default)]
pub(crate) struct Release {
    /// The original release is number 0.
    pub number: usize,
    pub directory: Option<PathBuf>,
    pub env: BTreeMap<String, String>,
}

#[derive(Clone)]
pub(crate) struct Exit {
    pub is_success: bool,
    /// Such as `status 1`.
    pub status: String,
}

impl Exit {
    /// Whether the shell could not find the command.
    pub(crate) fn is_not_found(&self) -> bool {
        self.status == "status 127"
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "exited with {}", self.status)
    }
}

impl Host {
    pub(super) fn boot(&mut self, may_exit: bool) {
        self.stop();
        self.boots += 1;
        self.has_listened = false;
        (self.down, self.health, self.post_start) = (None, None, None);
        (self.is_running, self.may_exit, self.exit) = (true, may_exit, None);
        (self.is_powered_off, self.uses_preset) = (false, false);
    }

    pub(super) const fn stop(&mut self) {
        (self.is_running, self.is_ready, self.paused_until) = (false, false, None);
    }

    pub(super) const fn on_ready(&mut self) {
        self.is_ready |= self.is_running && !self.may_exit;
    }

    /// Whether it is ready, or is a task that has done its work.
    pub(crate) const fn is_available(&self) -> bool {
        self.is_ready || matches!(self.down, Some(Down::Finished | Down::Repeating))
    }

    /// Whether a load balancer sends it connections.
    pub(crate) const fn is_healthy(&self) -> bool {
        self.is_ready && self.paused_until.is_none()
    }
}

/// The source of a host's randomness in the run with this seed.
pub(crate) fn key(seed: u64, host: HostId) -> Key {
    Key::new(seed).derive(host.0 as u64)
}
