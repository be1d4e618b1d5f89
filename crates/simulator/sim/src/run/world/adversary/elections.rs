//! The adversary of the trait *deposed leaders*: it cuts off each new leader.
//!
//! RULES       1. A leader is cut off together with a minority, at the very moment at which the
//!                minority of its predecessor returns. So the two leaders never communicate.
//!             2. In most cases, the nodes that now change sides restart at this moment. They lose
//!                the messages that are on their way, and all writes that they have not synced.
//!             3. A leader that begins before its predecessor is cut off gets no fault.

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, FaultKind, Injection, Moment, NodeId, SharedSort, Target, Time,
};

use super::{Adversary, Due, NO_EVENT, World};

/// How long a leader is cut off if the others elect no successor, in nanoseconds.
const LONGEST: u64 = 1_200_000_000;

impl Adversary {
    /// The time for which a new leader can reach the others: not at all, for its first round trip,
    /// or for some requests.
    fn reign(&mut self) -> u64 {
        let latencies = match self.rng.below(4) {
            0 => 0,
            1 => self.rng.between(1, 4),
            _ => self.rng.between(4, 40),
        };
        self.latency * latencies + 1
    }

    /// Draws the minority that is cut off with this leader, and the majority.
    fn sides(&mut self, leader: NodeId) -> (Vec<NodeId>, Vec<NodeId>) {
        let mut majority: Vec<_> = NodeId::all(self.nodes).filter(|it| *it != leader).collect();
        self.rng.shuffle(&mut majority);
        let mut minority = majority.split_off(usize::from(self.nodes / 2 + 1).min(majority.len()));
        minority.push(leader);
        minority.shared_sort();
        majority.shared_sort();
        (minority, majority)
    }

    /// The number of the last partition among the adversary's faults, and its minority.
    fn last_partition(&self) -> Option<(usize, Vec<NodeId>)> {
        self.provoked.iter().enumerate().rev().find_map(|(at, it)| match &it.injection.fault {
            Fault::Partition { cut: Cut::Groups(groups), .. } => Some((at, groups[0].clone())),
            _ => None,
        })
    }
}

impl World<'_> {
    /// Plans the faults that follow the election of `leader`.
    pub(super) fn depose(&mut self, adversary: &mut Adversary, leader: NodeId) {
        let last = adversary.last_partition();
        let is_planned = |at: usize| self.now < adversary.provoked[at].injection.at.as_nanos();
        if last.as_ref().is_some_and(|(at, _)| is_planned(*at)) {
            return; // rule 3
        }
        let begins = self.now + adversary.reign();
        if begins >= self.duration {
            return;
        }
        let mut returning = Vec::new();
        if let Some((at, minority)) = last {
            returning = minority;
            let injection = &mut adversary.provoked[at].injection;
            if begins < injection.ends().as_nanos() {
                injection.lasts = Time::from_nanos(begins).since(injection.at); // rule 1
                let fault = u32::try_from(self.recipe.faults.len() + at).unwrap_or(u32::MAX);
                self.events.push(begins, NO_EVENT, Due::FaultEnd { fault });
            }
        }
        let (minority, mut majority) = adversary.sides(leader);
        let left = self.duration - begins;
        let for_nanos = |lasts: u64, fault| {
            let lasts = Duration::from_nanos(lasts.min(left));
            Injection { at: Time::from_nanos(begins), lasts, fault }
        };
        let cut = Cut::Groups(vec![minority, majority.clone()]);
        let partition = for_nanos(LONGEST, Fault::Partition { cut, mode: CutMode::Drop });
        self.add_fault(adversary, partition, leader, None);
        let restarts = adversary.kinds.contains(&FaultKind::Crash) && adversary.rng.below(3) > 0;
        majority.retain(|node| restarts && !returning.contains(node)); // rule 2
        for node in majority {
            let (target, lasts) = (Target::Node(node), adversary.rng.between(2, 5));
            let crash = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll };
            self.add_fault(adversary, for_nanos(adversary.latency * lasts, crash), node, None);
        }
    }
}
