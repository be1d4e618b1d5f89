//! The plan: which group has which keys, and which machines are its members.
//<3
//!
//! IDEA        There are more shards than machines, and their number never changes. So each machine
//!             can have an equal share of replicas and of leaders, and a key never changes its
//!             group.
//>

use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::raft::Members;

/// The number of a shard, and of the group that replicates it.
pub type Group = usize;

/// A group of three survives the loss of one machine.
const REPLICAS: usize = 3;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Plan {
    //<4
    pub version: u64,
    pub machines: Vec<NodeId>,
    //>
    /// The first member of each group should lead it.
    groups: Vec<Members>,
}

impl Plan {
    /// The plan that all machines compute when the cluster begins.
    //|3 pub fn first(machines: &[NodeId]) -> Self {
    //<3
    pub fn first(machines: Vec<NodeId>, shards: u64) -> Self {
        //>
        //|shards // TODO store-shards: make `shards` groups, spread over all machines. //<3
        //|shards let groups = vec![machines.iter().copied().take(REPLICAS).collect()];
        //<shards
        let from = |first| machines.iter().copied().cycle().skip(first);
        let members = |group| from(group).take(REPLICAS.min(machines.len())).collect();
        let shards = Group::try_from(shards).expect("there are few shards");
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
    /// The hash is our own, because that of the standard library may change with the compiler.
    pub fn group_of(&self, key: &str) -> Group {
        //|shards // TODO store-shards: hash all bytes of the key.
        //|shards 0
        //<shards
        let mix = |hash: u64, byte: u8| {
            (hash ^ u64::from(byte)).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32)
        };
        let hash = key.bytes().fold(0, mix);
        Group::try_from(hash % self.groups.len() as u64).expect("it is below a length")
        //>
    }
    //>
    //<4

    /// The newcomer takes replicas from the fullest machines, until it has its share.
    pub fn add(&mut self, newcomer: NodeId) {
        //|directory // TODO store-directory: note the machine, `fill` the groups, and `finish`.
        //|share // TODO store-share: before `finish`, give it its share.
        //<directory
        self.machines.push(newcomer);
        self.fill();
        //<share
        loop {
            let without = self.groups().filter(|group| !self.groups[*group].contains(&newcomer));
            let places = without.flat_map(|group| (0..REPLICAS).map(move |place| (group, place)));
            match places.max_by_key(|&(group, place)| self.replicas_on(self.groups[group][place])) {
                Some((group, place))
                    if self.replicas_on(self.groups[group][place])
                        > self.replicas_on(newcomer) + 1 =>
                {
                    self.groups[group][place] = newcomer;
                }
                _ => break,
            }
        }
        //>
        self.finish();
        //>
    }

    /// Only the replicas of the leaving machine move.
    pub fn remove(&mut self, leaving: NodeId) {
        //|directory // TODO store-directory: take it out everywhere, `fill` the groups, and
        //|directory // `finish`.
        //<directory
        for members in self.groups.iter_mut().chain([&mut self.machines]) {
            members.retain(|member| *member != leaving);
        }
        self.fill();
        self.finish();
        //>
    }

    /// Gives each group that lacks a member the emptiest machine.
    fn fill(&mut self) {
        //|directory // TODO store-directory: a group has `REPLICAS` members, if there are so many
        //|directory // machines.
        //<directory
        for group in self.groups() {
            let free = self.machines.iter().filter(|it| !self.groups[group].contains(it));
            let emptiest = free.copied().min_by_key(|machine| self.replicas_on(*machine));
            if self.groups[group].len() < REPLICAS {
                self.groups[group].extend(emptiest);
            }
        }
        //>
    }

    /// Evens out the leaders, which moves no data, and gives the plan its version.
    fn finish(&mut self) {
        //|share // TODO store-share: in each group, put a member first that leads few others.
        //<share
        for group in self.groups() {
            let leads =
                |machine| self.groups.iter().filter(|members| members[0] == machine).count();
            let members = &self.groups[group];
            let idlest = (0..members.len()).min_by_key(|place| leads(members[*place])).unwrap_or(0);
            if leads(members[0]) > leads(members[idlest]) + 1 {
                self.groups[group].swap(0, idlest);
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
