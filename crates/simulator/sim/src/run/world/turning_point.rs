//! The turning point: the last event that made a later answer wrong.
//!
//! PROBLEM     A read returns a wrong value. Its cause may be long past: an old message has
//!             replaced a newer value, or a node has forgotten something in a crash. A trace shows
//!             hundreds of messages, and not what the nodes know.
//! IDEA        The run happens once more. After each handler, copies of all nodes answer the same
//!             request at once. The judge says which of these answers would have been correct. The
//!             last change from a correct answer to a wrong one is the turning point.
//! RULES       1. The copies do not affect the run.
//!             2. If the copies give another answer than the client got, there is no turning point:
//!                the error happened on the way.
//! CAVEATS     Only short runs are repeated, and only those of typed nodes.

use splitbrain_core::{Finding, NodeId, OperationId, TurningPoint};

use super::World;
use crate::run::cluster::{Clocks, Slot};
use crate::run::recorder::Detail;
use crate::run::recorder::{Cause, event_id};
use crate::run::subject::Subject;
use crate::{Planned, Recipe, alike};

/// Longer runs are not repeated: each handler costs copies of the nodes.
const EVENTS_MAX: u64 = 20_000;

/// The request of the wrong answer, and the answers that it would have had.
pub(super) struct Asked {
    node: NodeId,
    planned: Planned,
    /// The event after which each answer was given first, and the answer with its fingerprint.
    answers: Vec<(Cause, Option<(Slot, u64)>)>,
}

/// The operation with the wrong answer: its node, and its place in the recipe.
pub(super) struct Wrong {
    operation: OperationId,
    node: NodeId,
    plan: usize,
}

impl World<'_> {
    /// The last operation of this finding that only reads, and was answered.
    pub(super) fn wrong_answer(&self, finding: &Finding) -> Option<Wrong> {
        let is_short = self.metrics.events <= EVENTS_MAX && self.cluster.can_answer_now();
        let last = finding.operations.iter().max().filter(|_| is_short)?;
        let begun = self.operations.get(last.index())?;
        let is_query = begun.answered.is_some() && self.cluster.operations().is_query(*last);
        let plan = usize::try_from(begun.plan).ok()?;
        let is_planned = plan < self.recipe.operations.len();
        (is_query && is_planned).then_some(Wrong { operation: *last, node: begun.node, plan })
    }

    /// Lets copies of the nodes answer the request, after the handler of this event.
    pub(super) fn ask_copies(&mut self, event: Cause) {
        let Some(mut asked) = self.asked.take() else { return };
        let clocks: Vec<Clocks> = self.hosts.iter().map(|host| host.clock.read(self.now)).collect();
        let answer = self.cluster.answer_now(asked.node, &asked.planned, &clocks);
        let hash = |answer: &Option<(Slot, u64)>| answer.map(|(_, hash)| hash);
        if asked.answers.last().is_none_or(|(_, last)| hash(last) != hash(&answer)) {
            asked.answers.push((event, answer));
        }
        self.asked = Some(asked);
    }
}

/// Finds the turning point of a finding.
pub(super) fn find(
    subject: &dyn Subject,
    recipe: &Recipe,
    finding: &Finding,
    wrong: &Wrong,
) -> Option<TurningPoint> {
    let mut cluster = subject.cluster(recipe).ok()?;
    cluster.trust_handlers();
    let mut world = World::new(recipe, cluster, Detail::Events);
    let planned = recipe.operations[wrong.plan].clone();
    world.asked = Some(Box::new(Asked { node: wrong.node, planned, answers: Vec::new() }));
    world.run_to_end();
    let answers = world.asked.take()?.answers;
    let begun = world.operations.get(wrong.operation.index())?.event;
    let operations = world.cluster.operations();
    let is_wrong = |answer: Slot| {
        let verdict = operations.judge_with(wrong.operation, answer);
        let mut alike = verdict.findings.iter().filter(|other| alike(&finding.id, &other.id));
        alike.any(|other| other.operations.contains(&wrong.operation))
    };
    // A node that could not answer, for example during an election, changes nothing.
    let given = answers.iter().filter(|(event, _)| *event < begun);
    let given: Vec<(Cause, Slot)> =
        given.filter_map(|(event, answer)| Some((*event, answer.as_ref()?.0))).collect();
    let at = given.iter().rposition(|(_, answer)| !is_wrong(*answer))?;
    let ((_, before), (event, after)) = (given[at], *given.get(at + 1)?);
    let described = |answer| operations.describe_answer(wrong.operation, Some(answer));
    let (last, event) = (given.last()?.1, event_id(event)?); // rule 2
    (described(last) == operations.describe_answer(wrong.operation, None)).then(|| TurningPoint {
        event,
        before: described(before),
        after: described(after),
    })
}
