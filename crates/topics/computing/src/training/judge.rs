//! Judges a training: the weights of each node must be those of one machine.
//!
//! IDEA        Train once more, with the whole model and all examples in one place.
//! RULES       `TRAINING-DIVERGED`      a node has other weights after the same number of steps.
//!             `TRAINING-WRONG-ANSWER`  `finish` is refused or answered at another step than the
//!                                      last, or a checksum is not the node's own.
//!             The remark `training-ms` is the time at which the last node applied the last step.
//! CAVEATS     A node may go back to an earlier step, as after a crash. Times are by its own clock.

use std::collections::BTreeMap;

use splitbrain_checkers::Judge;
use splitbrain_core::{
    Finding, Fingerprint, History, NodeId, Operation, OperationId, Outcome, Verdict,
};

use super::model::{self, DENSE, Dense, Example, Sparse, WIDTH};
use super::plan::Plan;
use super::values::{Checksum, Origin};
use super::{Request, Response, Training};

impl Judge for Training {
    /// Finds `TRAINING-DIVERGED` and `TRAINING-WRONG-ANSWER`.
    fn judge(history: &History<Self>) -> Verdict {
        let (mut verdict, mut wrong, mut by_step) = (Verdict::default(), None, BTreeMap::new());
        let plan = history.operations.iter().find_map(checksum).map(|it| it.plan);
        for (at, operation) in (0..).zip(&history.operations) {
            if let Some(why) = misfit(operation, plan) {
                let finding = Finding::new("TRAINING-WRONG-ANSWER", why);
                wrong.get_or_insert(finding.operations([OperationId(at)]));
            } else if let Some(checksum) = checksum(operation) {
                by_step.insert((checksum.origin.1, at), checksum);
            }
        }
        verdict.findings.extend(diverged(&by_step).into_iter().chain(wrong));
        let finished = by_step.values().filter(|it| it.origin.1 == it.plan.steps);
        match finished.map(|it| it.at.as_millis()).max() {
            Some(time) => verdict.remarks.push(("training-ms".into(), time.to_string())),
            None => {
                verdict.undecided.push("no node reported the weights after the last step".into());
            }
        }
        verdict
    }
}

fn checksum(operation: &Operation<Training>) -> Option<Checksum> {
    operation.response().map(|Response::Weights { checksum }| *checksum)
}

/// Why an answer does not fit its request, if it does not.
fn misfit(operation: &Operation<Training>, common: Option<Plan>) -> Option<String> {
    let (node, is_finish) = (operation.node, operation.request == Request::Finish);
    // The client would go on to another node, and this one would never be checked.
    if is_finish && matches!(operation.outcome, Outcome::Failed { .. }) {
        return Some(format!(
            "{node} rejected the finish request, which must succeed after the last step"
        ));
    }
    let Checksum { plan, origin: Origin(owner, step), .. } = checksum(operation)?;
    if owner != node || Some(plan) != common || !plan.is_possible() {
        return Some(format!("{node} returned a checksum for a different node or training plan"));
    }
    let is_wrong = step > plan.steps || (is_finish && step < plan.steps);
    is_wrong
        .then(|| format!("{node} responded after {step} steps, but the plan has {}", plan.steps))
}

/// The earliest wrong weights. A key is a step and the number of an operation.
fn diverged(by_step: &BTreeMap<(u32, u32), Checksum>) -> Option<Finding> {
    let plan = by_step.values().next()?.plan;
    let mut machine = Machine { plan, step: 0, sparse: Sparse::default(), dense: Dense::new() };
    by_step.iter().find_map(|(&(step, at), checksum)| {
        while machine.step < step {
            machine.train();
        }
        let node = checksum.origin.0;
        (machine.hash_at(node) != checksum.hash).then(|| {
            let why =
                format!("at step {step}, {node}'s weights differ from single-machine training");
            Finding::new("TRAINING-DIVERGED", why).operations([OperationId(at)])
        })
    })
}

/// One machine that trains alone.
struct Machine {
    plan: Plan,
    step: u32,
    sparse: Sparse,
    dense: Dense,
}

impl Machine {
    fn train(&mut self) {
        let (examples, mut dense, mut sparse) = (self.plan.examples(), [0; DENSE + 1], Vec::new());
        for number in 0..examples {
            let Example { features, target } = Example::new(self.step, number);
            let mut sum = [0; WIDTH];
            for feature in features {
                model::add(&mut sum, &self.sparse.row(feature));
            }
            sparse.push((features, self.dense.backward(&sum, target, &mut dense)));
        }
        for (features, gradient) in sparse {
            for feature in features {
                self.sparse.descend(feature, &gradient, examples);
            }
        }
        self.dense.descend(&dense, examples);
        self.step += 1;
    }

    /// The hash of the weights that this node should have.
    fn hash_at(&self, node: NodeId) -> u64 {
        match node.0 < self.plan.workers {
            true => Fingerprint::of(&self.dense).0,
            false => self.sparse.hash_of(|feature| self.plan.owner(feature) == node),
        }
    }
}
