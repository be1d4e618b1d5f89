//! The reader's choices, as the model uses them. `controls.rs` explains each one.

use serde::Deserialize;

/// An architecture. Machine counts are per region.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct Design {
    pub(crate) cores: u64,
    pub(crate) servers: u64,
    pub(crate) state: State,
    pub(crate) uplink: u64,
    pub(crate) cdn: Cdn,
    pub(crate) database: Placement,
    pub(crate) database_cores: u64,
    pub(crate) replicas: u64,
    pub(crate) connections: Connections,
    pub(crate) reads: Reads,
    pub(crate) shards: u64,
    pub(crate) shard_key: ShardKey,
    pub(crate) caches: u64,
    pub(crate) invalidation: Invalidation,
    pub(crate) refresh: Refresh,
    pub(crate) workers: u64,
    pub(crate) feeds: Feeds,
    pub(crate) region: SecondRegion,
    pub(crate) checkout: Checkout,
    pub(crate) admit: u64,
    pub(crate) delivery: Delivery,
    pub(crate) replication: Replication,
    pub(crate) shedding: Shedding,
    pub(crate) retries: Retries,
    pub(crate) keys: Keys,
    pub(crate) cells: Cells,
}

/// Where sessions and uploaded photos live.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum State {
    Local,
    Sticky,
    Shared,
}

/// The size of the CDN's cache.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Cdn {
    None,
    Small,
    Large,
}

/// Where PostgreSQL runs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Placement {
    Colocated,
    Separate,
}

/// How app processes connect to PostgreSQL.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Connections {
    Default,
    Raised,
    Pooled,
}

/// Which databases serve reads. With `Sticky`, a user who just wrote uses the primary.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reads {
    Primary,
    Replicas,
    Sticky,
}

/// What decides the shard of a row.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ShardKey {
    Time,
    Owner,
    Random,
}

/// What removes an outdated value from the cache.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Invalidation {
    Expiry,
    Write,
    Log,
}

/// Who recomputes an expensive page after it expires.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Refresh {
    Everyone,
    Lease,
}

/// When feeds are built.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Feeds {
    Pull,
    Push,
    Hybrid,
}

/// What runs near the distant users.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SecondRegion {
    None,
    Servers,
    Replicas,
}

/// How a buyer claims a ticket.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Checkout {
    Unlocked,
    Counter,
    Seats,
}

/// How a chat message reaches its recipients.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Delivery {
    SlowPoll,
    FastPoll,
    Push,
}

/// Whether a commit waits for a replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Replication {
    Async,
    Sync,
}

/// Whether a machine rejects the requests that would wait for long.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Shedding {
    Off,
    On,
}

/// When clients retry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Retries {
    Always,
    Budget,
}

/// Whether writes have idempotency keys.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Keys {
    Off,
    On,
}

/// Whether each shard has app servers of its own.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Cells {
    Off,
    On,
}

/// A group of machines with the same job.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Tier {
    Users,
    Cdn,
    Balancer,
    Storage,
    App,
    Cache,
    Queue,
    Worker,
    Database,
}

pub(crate) const PROCESSES_PER_CORE: u64 = 3;
pub(crate) const WORKER_CORES: u64 = 8;

impl Design {
    /// The number of regions with servers.
    pub(crate) fn regions(&self) -> u64 {
        if self.region == SecondRegion::None { 1 } else { 2 }
    }

    /// The number of shards that hold recent rows, which are the only ones that users ask for.
    pub(crate) fn active_shards(&self) -> u64 {
        if self.shard_key == ShardKey::Time { 1 } else { self.shards }
    }

    /// Without cells, the whole site is one.
    pub(crate) fn cell_count(&self) -> u64 {
        if self.cells == Cells::On { self.shards } else { 1 }
    }

    /// The app processes in all regions. Each one wants a connection to every database.
    pub(crate) fn processes(&self) -> u64 {
        self.cores * self.servers * self.regions() * PROCESSES_PER_CORE
    }

    /// How many app processes can connect to one database.
    pub(crate) const fn connection_limit(&self) -> u64 {
        match self.connections {
            Connections::Default => 100,
            Connections::Raised => 300,
            Connections::Pooled => u64::MAX,
        }
    }

    pub(crate) const fn poll_seconds(&self) -> Option<u64> {
        match self.delivery {
            Delivery::SlowPoll => Some(5),
            Delivery::FastPoll => Some(1),
            Delivery::Push => None,
        }
    }

    /// Whether workers deliver each write to other users.
    pub(crate) fn fans_out(&self) -> bool {
        self.feeds != Feeds::Pull || self.delivery == Delivery::Push
    }
}
