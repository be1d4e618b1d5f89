//! Fault plans, and validation for faults loaded from a file.

use std::slice::from_ref;

use serde::{Deserialize, Serialize};
use splitbrain_core::{ClockFault, Cut, Fault, Injection, LinkFault, NodeId, Target};

/// A coordinated fault schedule for a whole run. Most plans trigger one class of bug far more often
/// than independent random faults do.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultPlan {
    /// Two halves of the cluster are connected only through one node, which restarts often.
    Bridge,
    /// Nodes crash right after sending a message, before a write has been synced.
    BeforeSync,
    /// Faults are random, but the Byzantine nodes are a fixed set of fewer than a third of the
    /// cluster. Voting protocols need this, because otherwise every node could lie at some point.
    SameLiars,
    /// Fewer than a third of the nodes are Byzantine, each for a continuous half of the run, so
    /// they can lie about a whole sequence of messages. All other faults are random.
    LongLies,
    /// A node is isolated right after it may have executed a request, and the set of Byzantine
    /// nodes is fixed. This tests view changes in which the next primary knows about the request
    /// but omits it.
    HiddenDecision,
    /// Nodes vote for one value and then, in a later view, for another that only one node executes.
    /// This tests that the next primary chooses the later value. The faults depend on the program,
    /// so only [`draw_world`](crate::draw_world) can generate them.
    TwoValues,
}

/// Checks a schedule of faults that was read from a file.
pub(crate) fn check(faults: &[Injection], nodes: u16) -> Result<(), String> {
    let known = |node: &NodeId| node.0 < nodes;
    for (at, injection) in faults.iter().enumerate() {
        let (targets, lists): (Option<&Target>, Vec<&[NodeId]>) = match &injection.fault {
            Fault::Partition { cut, .. } => match cut {
                Cut::Isolate(target) => (Some(target), vec![]),
                Cut::Groups(groups) => (None, groups.iter().map(Vec::as_slice).collect()),
                Cut::OneWay { from, to } => (None, vec![from, to]),
                Cut::Bridge { left, bridge, right } => (None, vec![left, from_ref(bridge), right]),
                Cut::MajoritiesRing { order } => (None, vec![order]),
            },
            Fault::Link { from, to, .. } => (None, vec![from, to]),
            Fault::Crash { target, .. }
            | Fault::Pause { target }
            | Fault::Slow { target, .. }
            | Fault::Disk { target, .. }
            | Fault::Clock { target, .. }
            | Fault::Lie { target, .. } => (Some(target), vec![]),
        };
        let target = match targets {
            Some(Target::Node(node)) => Some(node),
            _ => None,
        };
        if let Some(node) = lists.into_iter().flatten().chain(target).find(|node| !known(node)) {
            return Err(format!("fault {at} targets {node}, but there are only {nodes} nodes"));
        }
        if let Fault::Link { fault: LinkFault::Loss(ratio) | LinkFault::Duplicate(ratio), .. } =
            &injection.fault
            && ratio.1 == 0
        {
            return Err(format!("fault {at} has a probability with a zero denominator"));
        }
        if let Fault::Clock { fault: ClockFault::Drift(ppm), .. } = &injection.fault
            && ppm.unsigned_abs() > 500_000
        {
            return Err(format!(
                "fault {at} sets a clock drift of {ppm} ppm, but the limit is 500000"
            ));
        }
    }
    Ok(())
}
