//! Chooses the machine that gets a request, among those that are known to be running.

use splitbrain_core::NodeId;

use super::Site;
use crate::design::{Placement, Reads, Tier};
use crate::request::Request;
use crate::scenario::Kind;
use crate::topology::Machine;

/// The fractional parts of √2 and √3. Multiples of an irrational number spread
/// more evenly than random numbers, so a small sample is as balanced as the full traffic would be.
const REPLICA_STRIDE: u64 = 0x6A09_E667_F3BC_C908;
const CACHE_STRIDE: u64 = 0xBB67_AE85_84CA_A73B;

impl Site {
    pub(super) fn machines(&self, tier: Tier, region: usize) -> &[Machine] {
        let (wanted, place) = ((tier as u8, region), |it: &Machine| (it.tier as u8, it.region));
        let rest = &self.running[self.running.partition_point(|it| place(it) < wanted)..];
        &rest[..rest.partition_point(|it| place(it) == wanted)]
    }

    /// A managed service in this region, or else in the first one.
    pub(super) fn nearest(&self, tier: Tier, region: usize) -> NodeId {
        self.machines(tier, region).first().unwrap_or_else(|| &self.machines(tier, 0)[0]).id
    }

    /// Picks a machine in this machine's region by round robin.
    pub(super) fn take_turn(&self, tier: Tier, turn: u64) -> Option<NodeId> {
        let machines = self.machines(tier, self.me.region);
        nth(machines, turn.checked_rem(machines.len() as u64)?)
    }

    /// As with consistent hashing, a crash only moves the keys of the crashed server.
    pub(super) fn cache_for(&self, key: u64) -> Option<NodeId> {
        let caches = self.machines(Tier::Cache, self.me.region);
        let home = key.checked_rem(self.design.caches)?;
        let home = caches.iter().find(|cache| cache.index == home).map(|cache| cache.id);
        home.or_else(|| nth(caches, spread(key, CACHE_STRIDE, caches.len() as u64)))
    }

    pub(super) fn shard_of(&self, key: u64) -> u64 {
        key % self.design.active_shards()
    }

    pub(super) fn needs_primary(&self, request: &Request) -> bool {
        request.kind.is_write()
            || (request.kind == Kind::Reload && self.design.reads == Reads::Sticky)
    }

    /// A shard's first running machine is its primary, so a crash promotes the next one.
    pub(super) fn database_for(&self, request: &Request, shard: u64) -> Option<NodeId> {
        if self.design.database == Placement::Colocated {
            return self.machines(Tier::App, 0).first().filter(|it| it.index == 0).map(|it| it.id);
        }
        let in_region = |region| {
            let mut shards =
                self.machines(Tier::Database, region).chunk_by(|a, b| a.shard == b.shard);
            shards.find(|machines| machines[0].shard == shard)
        };
        if self.design.reads == Reads::Primary || self.needs_primary(request) {
            return nth(in_region(0)?, 0);
        }
        let nearest = in_region(self.me.region).or_else(|| in_region(0))?;
        nth(nearest, spread(request.serial, REPLICA_STRIDE, nearest.len() as u64))
    }
}

/// Maps a number to `0..count`.
const fn spread(number: u64, stride: u64, count: u64) -> u64 {
    ((number.wrapping_mul(stride) >> 32) * count) >> 32
}

fn nth(machines: &[Machine], index: u64) -> Option<NodeId> {
    Some(machines.get(usize::try_from(index).ok()?)?.id)
}
