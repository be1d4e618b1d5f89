//! The faults of a run as they have happened, for judges and charts.
//!
//! PROBLEM     A recipe only plans faults. A crash may wait for a certain handler, a fault may aim
//!             at a role, and a node that panics is down without any fault.

use std::time::Duration;

use splitbrain_core::{
    DiskLoss, Fault, Injection, LinkFault, Moment, NodeId, SharedSort, Target, Time,
};

use super::World;

/// A time in which a node was down.
pub(super) struct Outage {
    pub(super) node: NodeId,
    pub(super) loss: DiskLoss,
    pub(super) from: u64,
    /// `None` while the node is down.
    pub(super) to: Option<u64>,
}

impl World<'_> {
    /// The faults so far, the earliest first. Each fault of a node names this node. Each crash has
    /// the time at which the node stopped, and lasts until it started again, or until now.
    pub(super) fn true_faults(&self) -> Vec<Injection> {
        let span = |from: u64, to: u64, fault| Injection {
            at: Time::from_nanos(from),
            lasts: Duration::from_nanos(to.saturating_sub(from)),
            fault,
        };
        let mut faults = Vec::new();
        for (planned, state) in self.recipe.faults.iter().zip(&self.faults) {
            let mut fault = planned.fault.clone();
            match (&mut fault, state.node) {
                (Fault::Partition { .. } | Fault::Link { .. }, _) => {}
                (Fault::Crash { .. }, _) | (_, None) => continue,
                (
                    Fault::Pause { target }
                    | Fault::Slow { target, .. }
                    | Fault::Disk { target, .. }
                    | Fault::Clock { target, .. }
                    | Fault::Lie { target, .. },
                    Some(node),
                ) => *target = Target::Node(node),
            }
            let (from, to) = (planned.at.as_nanos(), planned.ends().as_nanos().min(self.duration));
            faults.extend((from < to && from <= self.now).then(|| span(from, to, fault)));
        }
        for Outage { node, loss, from, to } in &self.outages {
            let crash =
                Fault::Crash { target: Target::Node(*node), moment: Moment::Now, disk: *loss };
            faults.push(span(*from, to.unwrap_or(self.now), crash));
        }
        faults.shared_sort_by_key(|fault| fault.at);
        faults
    }

    /// The same for a judge. A network that usually loses more than one message in ten has a fault
    /// for the whole run: no deadline holds in it, and no failure detector is right.
    pub(super) fn faults_to_judge(&self) -> Vec<Injection> {
        let loss = self.recipe.config.links.loss;
        let is_heavy = u64::from(loss.0) * 10 > u64::from(loss.1);
        let fault = Fault::Link { from: Vec::new(), to: Vec::new(), fault: LinkFault::Loss(loss) };
        let heavy = Injection { at: Time::ZERO, lasts: Duration::from_nanos(self.now), fault };
        is_heavy.then_some(heavy).into_iter().chain(self.true_faults()).collect()
    }
}
