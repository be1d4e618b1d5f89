//! The machines of a design, the distances between them, and which of them crash.

use splitbrain_core::NodeId;

use crate::bad_day;
use crate::design::{Cdn, Design, Placement, SecondRegion, State, Tier, WORKER_CORES};
use crate::scenario::{MS, SECOND, Scenario};

pub(crate) const REGIONS: [&str; 2] = ["America", "Asia"];
/// One-way latencies in microseconds.
pub(crate) const OCEAN_LATENCY: u64 = 100 * MS;
pub(crate) const USER_LATENCY: u64 = 10 * MS;
const LOCAL_LATENCY: u64 = 250;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Machine {
    pub(crate) id: NodeId,
    pub(crate) tier: Tier,
    pub(crate) region: usize,
    pub(crate) shard: u64,
    /// Its position among the machines with the same tier, region and shard.
    pub(crate) index: u64,
}

impl Machine {
    pub(crate) const fn cores(&self, design: &Design) -> u64 {
        match self.tier {
            Tier::App => design.cores,
            Tier::Database => design.database_cores,
            Tier::Worker => WORKER_CORES,
            _ => 1,
        }
    }

    /// The other tiers are managed services, which are redundant already.
    pub(crate) const fn can_crash(&self) -> bool {
        self.region == 0
            && matches!(self.tier, Tier::App | Tier::Cache | Tier::Worker | Tier::Database)
    }

    pub(crate) fn latency_to(&self, other: &Self) -> u64 {
        let is_outside = |machine: &Self| matches!(machine.tier, Tier::Users | Tier::Cdn);
        let local =
            if is_outside(self) || is_outside(other) { USER_LATENCY } else { LOCAL_LATENCY };
        if self.region == other.region { local } else { local + OCEAN_LATENCY }
    }

    pub(crate) fn name(&self, design: &Design) -> String {
        let number = self.index + 1;
        let name = match self.tier {
            Tier::Users => "Users".into(),
            Tier::Cdn => "CDN".into(),
            Tier::Balancer => "Load balancer".into(),
            Tier::Storage => "Object storage".into(),
            Tier::Queue => "Job queue".into(),
            Tier::App => format!("App server {number}"),
            Tier::Cache => format!("Redis {number}"),
            Tier::Worker => format!("Worker {number}"),
            Tier::Database if design.shards == 1 => format!("Database {number}"),
            Tier::Database => format!("Shard {} database {number}", self.shard + 1),
        };
        if self.region == 0 { name } else { format!("{name} in {}", REGIONS[self.region]) }
    }
}

/// Lists the machines, sorted by tier, then by region, then by shard. The users come first.
pub(crate) fn machines(design: &Design, scenario: &Scenario) -> Vec<Machine> {
    let near_users = |count| [count, if scenario.has_distant_users { count } else { 0 }];
    let per_region = |count| [count, count * (design.regions() - 1)];
    let databases = [
        if design.database == Placement::Separate { 1 + design.replicas } else { 0 },
        if design.region == SecondRegion::Replicas { design.replicas } else { 0 },
    ];
    let tiers = [
        (Tier::Users, near_users(1), 1),
        (Tier::Cdn, near_users((design.cdn != Cdn::None).into()), 1),
        (Tier::Balancer, per_region(1), 1),
        (Tier::Storage, per_region((design.state == State::Shared).into()), 1),
        (Tier::App, per_region(design.servers), 1),
        (Tier::Cache, per_region(design.caches), 1),
        (Tier::Queue, per_region(design.workers.min(1)), 1),
        (Tier::Worker, per_region(design.workers), 1),
        (Tier::Database, databases, design.shards),
    ];
    let mut machines = Vec::new();
    for (tier, counts, shards) in tiers {
        for (region, count) in counts.into_iter().enumerate() {
            for position in 0..count * shards {
                let id =
                    NodeId(machines.len().try_into().expect("the controls allow few machines"));
                let (shard, index) = (position / count, position % count);
                machines.push(Machine { id, tier, region, shard, index });
            }
        }
    }
    machines
}

/// The first machine of each kind crashes, one after another. Returns the time of each crash.
pub(crate) fn usual_crashes(machines: &[Machine]) -> Vec<(u64, NodeId)> {
    let is_victim = |machine: &&Machine| machine.can_crash() && machine.index + machine.shard == 0;
    let victims = Vec::from_iter(machines.iter().filter(is_victim));
    let gap = 8 * SECOND / (victims.len() as u64).max(1);
    (0..).zip(victims).map(|(turn, victim)| (bad_day::START + turn * gap, victim.id)).collect()
}

/// The first third of each kind crashes at once, which includes the primary of every shard.
pub(crate) fn zone_crashes(machines: &[Machine]) -> Vec<(u64, NodeId)> {
    let is_victim = |machine: &&Machine| {
        let place = |other: &Machine| (other.tier, other.region, other.shard);
        let group = machines.iter().filter(|other| place(other) == place(machine)).count() as u64;
        machine.can_crash() && machine.index < ((group + 1) / 3).max(1)
    };
    machines.iter().filter(is_victim).map(|victim| (bad_day::START, victim.id)).collect()
}

/// The machines that know what happened in a run: the users, and each shard's final primary.
pub(crate) fn witnesses(machines: &[Machine], crashes: &[(u64, NodeId)]) -> Vec<NodeId> {
    let is_colocated = machines.iter().all(|machine| machine.tier != Tier::Database);
    let mut witnesses = Vec::new();
    let mut next_shard = 0;
    for machine in machines {
        let is_database = match machine.tier {
            Tier::Database => true,
            Tier::App => is_colocated && machine.index == 0,
            _ => false,
        };
        let has_crashed = crashes.iter().any(|(_, crashed)| *crashed == machine.id);
        if machine.tier == Tier::Users {
            witnesses.push(machine.id);
        } else if is_database && machine.region == 0 && !has_crashed && machine.shard >= next_shard
        {
            witnesses.push(machine.id);
            next_shard = machine.shard + 1;
        }
    }
    witnesses
}
