//! The faults that the claimed programs have survived, in words.
//!
//! RULES       They are read from the settings of the clusters in which medals were won, so the
//!             list claims nothing that was not tested.

use splitbrain_core::FaultKind;
use splitbrain_search::grade::{Clusters, Medal};
use splitbrain_sim::deployment::Deployment;

use super::claims::Claim;
use crate::folder::Folder;
use crate::kind::Harness;

/// The words for some faults, and whether clusters with these settings have them.
type Kind = (&'static str, fn(&Clusters, &Deployment) -> bool);

const KINDS: [Kind; 8] = [
    ("crashes that lose unsynced writes", |asked, it| has(asked, it, FaultKind::Crash)),
    ("network partitions", |asked, it| has(asked, it, FaultKind::Partition)),
    ("lost messages", |asked, it| !it.calm && !asked.config.links.loss.is_never()),
    ("duplicated messages", |asked, it| !it.calm && !asked.config.links.duplicate.is_never()),
    ("paused processes", |asked, it| has(asked, it, FaultKind::Pause)),
    ("clock skew", |asked, it| has(asked, it, FaultKind::Clock)),
    ("Byzantine nodes", |asked, it| has(asked, it, FaultKind::Lie)),
    ("permanent loss of machines and their disks", |_, it| {
        it.orders.iter().any(|it| it.removes.is_some())
    }),
];

fn has(asked: &Clusters, deployment: &Deployment, kind: FaultKind) -> bool {
    !deployment.calm && asked.config.faults.contains(&kind)
}

/// The number of simulated clusters that have passed, and the kinds of faults in them.
pub(super) fn simulated(claims: &[(&Claim, &Folder)]) -> (u64, Vec<&'static str>) {
    let (mut clusters, mut seen) = (0, [false; KINDS.len()]);
    let simulated = claims.iter().filter(|(_, folder)| folder.kind.harness == Harness::Simulator);
    for (claim, folder) in simulated {
        let passed = if claim.medals.contains(&Medal::Proven) { usize::MAX } else { 1 };
        let plain = [Deployment::default()];
        for asked in folder.exercise.all_clusters().take(passed) {
            clusters += asked.count();
            let deployments = &asked.deployments[..];
            let deployments = if deployments.is_empty() { &plain } else { deployments };
            for (place, (_, is_in)) in KINDS.iter().enumerate() {
                // Of all these, a single machine feels only the first.
                let is_felt = asked.config.nodes > 1 || place == 0;
                seen[place] |= is_felt && deployments.iter().any(|it| is_in(asked, it));
            }
        }
    }
    (clusters, KINDS.iter().zip(seen).filter(|(_, seen)| *seen).map(|(kind, _)| kind.0).collect())
}
