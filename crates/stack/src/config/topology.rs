//! Where the hosts of a system are, and which of them replicate which.

use std::collections::BTreeMap;

use super::presets::FailoverCommands;
use crate::collect::set_of;
use crate::fault::OldPrimary;
use crate::ids::{HostId, ProgramId};

#[derive(Clone, Default, Debug)]
pub(crate) struct Regions {
    pub(super) of_host: BTreeMap<HostId, String>,
    /// The one-way latency of each link that crosses regions.
    pub(super) latencies: BTreeMap<[HostId; 2], u64>,
}

impl Regions {
    pub(crate) fn of(&self, host: HostId) -> Option<&str> {
        self.of_host.get(&host).map(String::as_str)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        set_of(self.of_host.values()).into_iter()
    }

    pub(crate) fn hosts(&self, region: &str) -> impl Iterator<Item = HostId> {
        self.of_host.iter().filter(move |it| it.1 == region).map(|it| *it.0)
    }

    pub(crate) fn latency(&self, link: [HostId; 2]) -> u64 {
        self.latencies.get(&link).copied().unwrap_or(0)
    }
}

#[derive(Default, Debug)]
pub(crate) struct Replication {
    /// Synchronous replicas come first.
    pub(crate) replicas: Vec<Replica>,
    /// The kinds of failover to test.
    pub(crate) old_primary: Vec<OldPrimary>,
}

#[derive(Debug)]
pub(crate) struct Replica {
    pub(crate) host: HostId,
    pub(crate) primary: ProgramId,
    pub(crate) is_synchronous: bool,
    pub(super) commands: &'static FailoverCommands,
}

impl Replication {
    pub(crate) fn is_replica(&self, host: HostId) -> bool {
        self.replicas.iter().any(|it| it.host == host)
    }

    pub(crate) fn of(&self, primary: ProgramId) -> impl Iterator<Item = &Replica> {
        self.replicas.iter().filter(move |it| it.primary == primary)
    }
}
