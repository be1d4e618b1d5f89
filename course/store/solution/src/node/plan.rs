//! The plan, which maps keys to groups and groups to machines.
//<3
//!
//! There are more shards than machines, so replicas and leaders can be spread evenly. The number of
//! shards is fixed, so a key always belongs to the same group.
//>

use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::raft::Members;

/// Identifies a shard and the group that replicates it.
pub type Group = usize;

/// A group of three survives the loss of one machine.
const REPLICAS: usize = 3;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Plan {
    //<4
    pub version: u64,
    pub machines: Vec<NodeId>,
    //>
    /// The members of each group, starting with its preferred leader.
    groups: Vec<Members>,
}

impl Plan {
    /// Returns the plan for a new cluster. Every machine computes the same one.
    //|3 pub fn initial(machines: &[NodeId]) -> Self {
    //<3
    pub fn initial(machines: Vec<NodeId>, shards: u64) -> Self {
        //>
        //|shards // TODO store-shards: create `shards` groups, spread across all machines. //<3
        //|shards let groups = vec![machines.iter().copied().take(REPLICAS).collect()];
        //<shards
        let from = |first| machines.iter().copied().cycle().skip(first);
        let members = |group| from(group).take(REPLICAS.min(machines.len())).collect();
        let shards = Group::try_from(shards).expect("the shard count fits");
        let groups = (0..shards).map(members).collect();
        //>
        //|4 Self { groups }
        Self { version: 0, machines, groups } //<4
    }

    pub fn groups(&self) -> Range<Group> {
        0..self.groups.len()
    }

    pub fn members(&self, group: Group) -> &Members {
        &self.groups[group]
    }

    //|3 pub fn group_of(&self, _key: &str) -> Group {
    //|3     0
    //|3 }
    //<3
    /// Maps a key to its group. This avoids the standard hasher, which can change between releases.
    pub fn group_of(&self, key: &str) -> Group {
        //|shards // TODO store-shards: hash all bytes of the key.
        //|shards 0
        //<shards
        let mix = |hash: u64, byte: u8| {
            (hash ^ u64::from(byte)).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32)
        };
        let hash = key.bytes().fold(0, mix);
        Group::try_from(hash % self.groups.len() as u64).expect("it is a valid index")
        //>
    }
    //>
    //<4

    /// Adds a machine, which takes replicas from the fullest machines until it has its share.
    pub fn add(&mut self, newcomer: NodeId) {
        //|directory // TODO store-directory: add it to `machines`, then call `fill` and `finish`.
        //|share // TODO store-share: move replicas to the new machine before calling `finish`.
        //<directory
        self.machines.push(newcomer);
        self.fill();
        //<share
        loop {
            let eligible = self.groups().filter(|group| !self.groups[*group].contains(&newcomer));
            let slots = eligible.flat_map(|group| (0..REPLICAS).map(move |slot| (group, slot)));
            match slots.max_by_key(|&(group, slot)| self.replicas_on(self.groups[group][slot])) {
                Some((group, slot))
                    if self.replicas_on(self.groups[group][slot])
                        > self.replicas_on(newcomer) + 1 =>
                {
                    self.groups[group][slot] = newcomer;
                }
                _ => break,
            }
        }
        //>
        self.finish();
        //>
    }

    /// Removes a machine. Only the replicas on that machine move.
    pub fn remove(&mut self, leaving: NodeId) {
        //|directory // TODO store-directory: remove it from `machines` and from every group, then
        //|directory // call `fill` and `finish`.
        //<directory
        for members in self.groups.iter_mut().chain([&mut self.machines]) {
            members.retain(|member| *member != leaving);
        }
        self.fill();
        self.finish();
        //>
    }

    /// Adds the least loaded machine to each group that is short of a member.
    fn fill(&mut self) {
        //|directory // TODO store-directory: give each group `REPLICAS` members, provided that
        //|directory // there are enough machines.
        //<directory
        for group in self.groups() {
            let candidates = self.machines.iter().filter(|node| !self.groups[group].contains(node));
            let least_loaded = candidates.copied().min_by_key(|machine| self.replicas_on(*machine));
            if self.groups[group].len() < REPLICAS {
                self.groups[group].extend(least_loaded);
            }
        }
        //>
    }

    /// Balances the leaders, which moves no data, and increments the plan's version.
    fn finish(&mut self) {
        //|share // TODO store-share: reorder each group so that it starts with a member that leads
        //|share // few other groups.
        //<share
        for group in self.groups() {
            let leads =
                |machine| self.groups.iter().filter(|members| members[0] == machine).count();
            let members = &self.groups[group];
            let best = (0..members.len()).min_by_key(|slot| leads(members[*slot])).unwrap_or(0);
            if leads(members[0]) > leads(members[best]) + 1 {
                self.groups[group].swap(0, best);
            }
        }
        //>
        self.version += 1;
    }

    fn replicas_on(&self, machine: NodeId) -> usize {
        self.groups.iter().filter(|members| members.contains(&machine)).count()
    }
    //>
}
