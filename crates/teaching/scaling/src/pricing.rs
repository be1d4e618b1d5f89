//! What a design costs each month, in dollars and in things to operate.
//!
//! The prices are made up, in roughly the proportions of a public cloud. Bytes stored and sent are
//! left out, because they are about the same for every design in a level.

use crate::design::{
    Cdn, Cells, Connections, Feeds, Invalidation, Placement, Refresh, Replication, Retries,
    ShardKey, Shedding, State, Tier,
};
use crate::format::plural;
use crate::setup::Setup;

const MACHINE: u64 = 40;
const CORE: u64 = 30;
const DATABASE_CORE: u64 = 90;
const REDIS: u64 = 150;
const OBJECT_STORAGE: u64 = 50;

/// Lists each item with its tier and cost.
pub(crate) fn bill(setup: &Setup) -> Vec<(Tier, String, u64)> {
    let design = &setup.design;
    let machines = |tier| setup.machines.iter().filter(move |it| it.tier == tier);
    let count = |tier| machines(tier).count() as u64;
    let servers = |tier, noun, core_price| {
        let cost = machines(tier).map(|it| MACHINE + core_price * it.cores(design)).sum();
        (tier, plural(count(tier), noun), cost)
    };
    let each = |tier, item: &str, price| (tier, item.to_owned(), price * count(tier));
    let connections = match design.connections {
        Connections::Default => each(Tier::Database, "", 0),
        Connections::Raised => each(Tier::Database, "Memory for connections", 20),
        Connections::Pooled => each(Tier::Database, "PgBouncer", 40),
    };
    let items = [
        servers(Tier::App, "app server", CORE),
        servers(Tier::Database, "database", DATABASE_CORE),
        connections,
        each(Tier::Cache, &plural(count(Tier::Cache), "Redis server"), REDIS),
        servers(Tier::Worker, "worker", CORE),
        each(Tier::Storage, "Object storage", OBJECT_STORAGE),
        each(Tier::Cdn, "CDN", if design.cdn == Cdn::Large { 1_200 } else { 400 }),
        each(Tier::Balancer, "Faster uplink", 50 * (design.uplink - 10)),
    ];
    items.into_iter().filter(|(.., cost)| *cost > 0).collect()
}

pub(crate) fn cost(setup: &Setup) -> u64 {
    bill(setup).iter().map(|(.., cost)| cost).sum()
}

/// The things that a team would have to understand and keep running.
pub(crate) fn moving_parts(Setup { design, .. }: &Setup) -> Vec<&'static str> {
    let parts = [
        ("App server", true),
        ("Load balancing", design.servers > 1),
        ("Object storage", design.state == State::Shared),
        ("Sticky routing", design.state == State::Sticky),
        ("CDN", design.cdn != Cdn::None),
        ("Faster uplink", design.uplink > 10),
        ("Database server", design.database == Placement::Separate),
        ("Replication", design.replicas > 0),
        ("Higher connection limit", design.connections == Connections::Raised),
        ("PgBouncer", design.connections == Connections::Pooled),
        ("Shards", design.shards > 1),
        ("Reads that ask every shard", design.shard_key == ShardKey::Random),
        ("Redis", design.caches > 0),
        ("Invalidation from the log", design.invalidation == Invalidation::Log),
        ("Cache leases", design.refresh == Refresh::Lease),
        ("Job queue", design.workers > 0),
        ("Celebrity merging", design.feeds == Feeds::Hybrid),
        ("Second region", design.regions() > 1),
        ("Waiting room", design.admit > 0),
        ("Synchronous replication", design.replication == Replication::Sync),
        ("Load shedding", design.shedding == Shedding::On),
        ("Retry budget", design.retries == Retries::Budget),
        ("Cells", design.cells == Cells::On),
    ];
    parts.into_iter().filter_map(|(name, is_used)| is_used.then_some(name)).collect()
}
