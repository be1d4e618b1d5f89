//! Configurations, which assign each shard to a server.
//!
//! Shard counts differ by at most one between members. A membership change moves as few shards as
//! possible while keeping that balance.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{Context, Node, NodeId};

/// The name of the part whose nodes are the first members.
pub(super) const SERVERS: &str = "server";
/// The number of shards, unless the parameter `shards` sets another, and the highest one.
const SHARDS: u64 = 6;
const SHARDS_MAX: u64 = 16_384;

/// An assignment of shards to servers. The number of shards never changes within a cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Configuration {
    /// The configuration's sequence number, starting at 0.
    pub number: u64,
    /// The owner of each shard, indexed by shard.
    pub owners: Vec<NodeId>,
}

impl Configuration {
    /// Returns configuration 0, which every node can compute locally. It assigns shards round-robin
    /// to all servers except spares.
    pub fn first<N: Node>(cx: &Context<N>) -> Self {
        let shards = cx.parameter("shards", SHARDS).clamp(1, SHARDS_MAX);
        let members = first_members(cx);
        let owners = members.iter().cycle().zip(0..shards).map(|(owner, _)| *owner);
        Self { number: 0, owners: owners.collect() }
    }

    /// Returns the shard that contains `key`, which is the same in every configuration.
    pub fn shard_of(&self, key: u64) -> usize {
        usize::try_from(key.checked_rem(self.owners.len() as u64).unwrap_or(0)).unwrap_or(0)
    }

    /// Returns the shards that `server` owns, in ascending order.
    pub fn shards_of(&self, server: NodeId) -> Vec<usize> {
        (0..self.owners.len()).filter(|shard| self.owners[*shard] == server).collect()
    }

    /// The next configuration, for these members. The fullest member gives its last shard to the
    /// emptiest, again and again.
    pub(super) fn next(&self, members: &BTreeSet<NodeId>) -> Self {
        let mut owners = self.owners.clone();
        let mut held: Vec<_> = members.iter().map(|node| (*node, self.shards_of(*node))).collect();
        let mut orphans = (0..owners.len()).filter(|shard| !members.contains(&self.owners[*shard]));
        while let Some(emptiest) = (0..held.len()).min_by_key(|at| held[*at].1.len()) {
            let enough = held[emptiest].1.len() + 1;
            let surplus = || {
                let all = held.iter_mut().map(|(_, shards)| shards);
                let too_full = all.filter(|shards| shards.len() > enough);
                too_full.max_by_key(|shards| (shards.len(), shards.last().copied()))?.pop()
            };
            let Some(shard) = orphans.next().or_else(surplus) else { break };
            owners[shard] = held[emptiest].0;
            held[emptiest].1.push(shard);
        }
        Self { number: self.number + 1, owners }
    }
}

/// The members of configuration 0. A cluster without servers has its first node.
pub(super) fn first_members<N: Node>(cx: &Context<N>) -> BTreeSet<NodeId> {
    let servers = cx.part(SERVERS).into_iter().filter(|node| !cx.is_spare(*node));
    let members: BTreeSet<NodeId> = servers.collect();
    if members.is_empty() { [NodeId(0)].into() } else { members }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn a_change_keeps_the_balance_and_moves_only_the_shards_of_one_server() {
        let mut rng = Rng::new(1);
        for shards in [1, 2, 6, 13, 64] {
            let mut members = BTreeSet::from([NodeId(0)]);
            let mut old = Configuration { number: 0, owners: vec![NodeId(0); shards] };
            for _ in 0..200 {
                let changed = NodeId(*rng.pick(&[1, 2, 3, 4, 5, 6, 7]));
                if !members.remove(&changed) {
                    members.insert(changed);
                }
                let new = old.next(&members);
                let sizes: Vec<usize> = members.iter().map(|it| new.shards_of(*it).len()).collect();
                assert_eq!(sizes.iter().sum::<usize>(), shards);
                assert!(sizes.iter().max().unwrap() - sizes.iter().min().unwrap() <= 1);
                for (from, to) in old.owners.iter().zip(&new.owners) {
                    assert!(from == to || [from, to].contains(&&changed), "{old:?} {new:?}");
                }
                old = new;
            }
        }
    }
}
