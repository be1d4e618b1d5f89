//! Whether the liars of an exercise have anything false to say.
//!
//! PROBLEM     False messages come from the learner's own function `lies`, or from blocks that the
//!             simulator must recognise. Without any, a node that believes everything would pass.
//! IDEA        Before clusters with liars count for the last medal, look for one false message.

use std::sync::atomic::Ordering;
use std::time::Duration;

use splitbrain_core::{Fault, Lie};
use splitbrain_report::lies;
use splitbrain_sim::{Detail, Duty, Subject, run};

use crate::campaign::{Control, Plan, Progress};

/// The search ends after this number of clusters. The first few usually have a false message.
const CLUSTERS_MAX: u64 = 200;

/// What the learner must change, if these clusters have no false message.
pub(super) fn complaint(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
) -> Option<String> {
    let has_forgery = |done| {
        let (worlds, elapsed) = (CLUSTERS_MAX, Duration::ZERO);
        (control.progress)(Progress { done, worlds, elapsed, shrinking: false, exploring: false });
        let mut recipe = plan.recipe(subject, plan.seeds.start.wrapping_add(done));
        for injection in &mut recipe.faults {
            if let Fault::Lie { lie, .. } = &mut injection.fault {
                *lie = Lie::Forgery;
            }
        }
        let trace = run(subject, &recipe, Detail::Events).ok().and_then(|run| run.trace);
        trace.is_some_and(|trace| lies(&trace).next().is_some())
    };
    if (0..CLUSTERS_MAX).any(|done| control.stop.load(Ordering::Relaxed) || has_forgery(done)) {
        return None;
    }
    let remedy = if subject.duties().contains(&Duty::CheckBlocks) {
        "a block must store its payments in a Vec<Payment>, and main must call \
         splitbrain::encoded::exercise"
    } else {
        "your node must define the function `lies`, as the exercise's skeleton does"
    };
    Some(format!("no lying node sent a false message: {remedy}"))
}
