//! Assigns groups to machines through a sequence of numbered plans.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::command::{Config, Group};

const REPLICAS: usize = 3;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Directory {
    serving: BTreeSet<NodeId>,
    left: BTreeSet<NodeId>,
    /// The members of each shard's group, followed by those of the directory's group.
    placement: Vec<Vec<NodeId>>,
    pub plan: u32,
    /// The groups that the current plan changes. Cleared once they have all moved.
    pub moving: BTreeSet<Group>,
}

impl Directory {
    pub fn new(machines: &[NodeId], shards: Group) -> Self {
        let replicas = REPLICAS.min(machines.len());
        let members = |group| machines.iter().copied().cycle().skip(group).take(replicas).collect();
        let placement = (0..=usize::from(shards)).map(members).collect();
        Self { serving: machines.iter().copied().collect(), placement, ..Self::default() }
    }

    pub fn config(&self, group: Group) -> Config {
        Config { epoch: self.plan, members: self.placement[usize::from(group)].clone() }
    }

    pub fn join(&mut self, node: NodeId) {
        if !self.left.contains(&node) && self.serving.insert(node) {
            self.replan();
        }
    }

    /// Removes a machine, and returns whether it is safe to shut down yet.
    pub fn leave(&mut self, node: NodeId) -> bool {
        self.left.insert(node);
        if self.serving.remove(&node) {
            self.replan();
        }
        self.moving.is_empty() && !self.placement.iter().any(|members| members.contains(&node))
    }

    pub fn moved(&mut self, plan: u32) {
        if plan == self.plan {
            self.moving.clear();
            self.replan();
        }
    }

    /// A plan replaces at most one member per group, so the other two still form a majority.
    fn replan(&mut self) {
        if !self.moving.is_empty() {
            return;
        }
        self.plan += 1;
        while let Some((group, rank, node)) = self.best_move() {
            self.placement[usize::from(group)][rank] = node;
            self.moving.insert(group);
        }
    }

    /// Drains departing machines first, and then reduces the largest load imbalance.
    fn best_move(&self) -> Option<(Group, usize, NodeId)> {
        let shards = &self.placement[..self.placement.len() - 1];
        let load = |node: &NodeId| shards.iter().filter(|members| members.contains(node)).count();
        let leads = |node: &NodeId| shards.iter().filter(|members| members[0] == *node).count();
        let mut moves = Vec::new();
        for (group, members) in
            (0..).zip(&self.placement).filter(|(group, _)| !self.moving.contains(group))
        {
            let others = self.serving.iter().filter(|node| !members.contains(node));
            let Some(to) = others.min_by_key(|node| load(node)) else { continue };
            for (rank, from) in members.iter().enumerate() {
                let (must, gap) = (self.left.contains(from), load(from).saturating_sub(load(to)));
                if must || (gap > 1 && usize::from(group) < shards.len()) {
                    let evens_leaders = (rank == 0) == (leads(from) > leads(to) + 1);
                    moves.push((Reverse((must, gap, evens_leaders)), (group, rank, *to)));
                }
            }
        }
        moves.into_iter().min().map(|(_, best)| best)
    }
}
