//! Where the hosts of a system are, and which of them replicate which.

use litemap::LiteMap;

use super::presets::FailoverCommands;
use crate::collect::set_of;
use crate::ids::{HostId, ProgramId};
use crate::recipe::fault::OldPrimary;

#[derive(Clone, Default, Debug)]
pub struct Regions {
    pub(super) of_host: LiteMap<HostId, String>,
    /// The one-way latency of each link that crosses regions.
    pub(super) latencies: LiteMap<[HostId; 2], u64>,
}

impl Regions {
    pub fn of(&self, host: HostId) -> Option<&str> {
        self.of_host.get(&host).map(String::as_str)
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        set_of(self.of_host.values()).into_iter()
    }

    pub fn hosts(&self, region: &str) -> impl Iterator<Item = HostId> {
        self.of_host.iter().filter(move |it| it.1 == region).map(|it| *it.0)
    }

    pub fn latency(&self, link: [HostId; 2]) -> u64 {
        self.latencies.get(&link).copied().unwrap_or(0)
    }
}

#[derive(Default, Debug)]
pub struct Replication {
    /// Synchronous replicas come first.
    pub replicas: Vec<Replica>,
    /// The kinds of failover to test.
    pub old_primary: Vec<OldPrimary>,
}

#[derive(Debug)]
pub struct Replica {
    pub host: HostId,
    pub primary: ProgramId,
    pub is_synchronous: bool,
    pub(super) commands: &'static FailoverCommands,
}

impl Replication {
    pub fn is_replica(&self, host: HostId) -> bool {
        self.replicas.iter().any(|it| it.host == host)
    }

    pub fn of(&self, primary: ProgramId) -> impl Iterator<Item = &Replica> {
        self.replicas.iter().filter(move |it| it.primary == primary)
    }
}
