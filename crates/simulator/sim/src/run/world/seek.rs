//! The search for one finding: the run ends as soon as the result is certain.
//!
//! PROBLEM     Shrinking runs thousands of recipes, and needs to know only whether each of them
//!             still has one particular finding. In most runs, this is certain long before the end.
//! IDEA        A finding of the simulator itself is certain immediately. A judge's finding depends
//!             only on the history, which is complete when no client has anything left to ask.
//! RULES       The result is the same as that of the complete run.

use std::collections::BTreeSet;

use splitbrain_core::{Finding, OperationId, Time};

use super::{CUT_OFF, DEGRADED, GROWS, NONDET, PANIC, World, with_cluster};
use crate::run::subject::Subject;
use crate::{Detail, Recipe, Sent};

/// The id of the finding for a program that has ended.
const EXIT: &str = "PROTO-EXIT";

/// The source of a finding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FoundBy {
    /// The simulator, during the run or at its end.
    World,
    /// The judge, from the history.
    Judge,
}

/// The finding to look for in a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TargetFinding<'a> {
    /// The id of the finding. A finding with another id for the same problem counts, too: see
    /// [`alike`].
    pub(crate) id: &'a str,
    /// The source of the finding, if it is known. The other source is then ignored, because no
    /// finding can come from both.
    pub(crate) found_by: Option<FoundBy>,
}

impl TargetFinding<'_> {
    pub(super) fn is(self, id: &str) -> bool {
        alike(self.id, id)
    }

    /// Whether only the history can contain the finding.
    pub(super) fn is_for_the_judge(self) -> bool {
        self.found_by == Some(FoundBy::Judge)
    }
}

/// A finding that a run has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Found {
    /// The source of the finding.
    pub(crate) found_by: FoundBy,
    /// The time of the finding. Later events did not cause it.
    pub(crate) at: Time,
    /// The number of events after which the result was certain.
    pub(crate) events: u64,
    /// Whether a node panicked before the finding.
    pub(crate) panicked: bool,
    /// The words with which a program has ended before or with the finding, without numbers.
    pub(crate) last_words: Option<String>,
    /// The operations that the finding names, by their index in the recipe.
    pub(crate) named: BTreeSet<usize>,
    /// The number of nodes that received the updates among those operations.
    pub(crate) updated_nodes: usize,
}

/// Runs `recipe` until it is certain whether it has the finding. Adds the number of events to
/// `spent`.
pub(crate) fn seek(
    subject: &dyn Subject,
    recipe: &Recipe,
    target: TargetFinding<'_>,
    spent: &mut u64,
) -> Option<Found> {
    run_until_certain(subject, recipe, target, |mut world| {
        *spent += world.metrics.events;
        if [DEGRADED, GROWS].contains(&target.id) && world.judge().findings.is_empty() {
            *spent += world.metrics.events;
            world.findings.extend(world.breach(subject).map(|it| it.finding));
        }
        found(&world, target)
    })?
}

/// The finding in a cluster whose result is certain.
fn found(world: &World<'_>, target: TargetFinding<'_>) -> Option<Found> {
    let events = world.metrics.events;
    if world.findings.iter().any(|finding| finding.id == CUT_OFF) {
        return None;
    }
    let first = world.findings.iter().position(|finding| target.is(&finding.id));
    let before = &world.findings[..first.unwrap_or(world.findings.len())];
    let panicked = before.iter().any(|finding| finding.id == PANIC);
    let so_far = world.findings.iter().take(before.len() + 1);
    let last_words = so_far.filter(|_| world.recipe.processes.is_some()).find(|it| it.id == EXIT);
    let last_words = last_words.map(|it| it.sentence.replace(|c: char| !c.is_alphabetic(), ""));
    // The unit of the time at the beginning is a letter, too.
    let last_words = last_words.map(|it| it.split_once("ended").map_or(&*it, |it| it.1).to_owned());
    let operations = |finding: &Finding| {
        let known = finding.operations.iter().filter_map(|id| world.operations.get(id.index()));
        known.map(|known| (known.plan as usize, known.ended)).collect::<Vec<_>>()
    };
    let planned = world.recipe.operations.len();
    let named = |operations: Vec<(usize, _)>| {
        operations.into_iter().map(|(plan, _)| plan).filter(|plan| *plan < planned).collect()
    };
    if let Some(first) = first {
        let named = named(operations(&world.findings[first]));
        return Some(Found {
            found_by: FoundBy::World,
            at: world.time(),
            events,
            panicked,
            last_words,
            updated_nodes: updated_nodes(world, &named),
            named,
        });
    }
    if target.found_by == Some(FoundBy::World) {
        return None;
    }
    let findings = world.judge().findings;
    let alike = findings.iter().filter(|finding| target.is(&finding.id));
    let ends = |operations: &Vec<(usize, Option<u64>)>| {
        operations.iter().map(|(_, ended)| ended.unwrap_or(world.now)).max().unwrap_or(world.now)
    };
    let first = alike.map(operations).min_by_key(ends)?;
    let at = Time::from_nanos(ends(&first));
    let named = named(first);
    let updated_nodes = updated_nodes(world, &named);
    Some(Found { found_by: FoundBy::Judge, at, events, panicked, last_words, named, updated_nodes })
}

/// The number of nodes that received an update from these planned operations.
fn updated_nodes(world: &World<'_>, planned: &BTreeSet<usize>) -> usize {
    let operations = (0..).map(OperationId).zip(&world.operations);
    let updates = operations.filter(|(id, operation)| {
        planned.contains(&(operation.plan as usize)) && !world.cluster.operations().is_query(*id)
    });
    BTreeSet::from_iter(updates.map(|(_, operation)| operation.node)).len()
}

/// The same recipe with planned operations in place of its load: one for each try, until it is
/// certain whether the run has the finding. `None` if there are too many.
pub(crate) fn without_load(subject: &dyn Subject, recipe: &Recipe, id: &str) -> Option<Recipe> {
    /// With more operations, shrinking would take longer than anybody wants to wait.
    const TRIES_MAX: usize = 50_000;
    let target = TargetFinding { id, found_by: None };
    let mut tries = run_until_certain(subject, recipe, target, |world| {
        (world.operations.len() <= TRIES_MAX).then(|| world.tries_as_planned())?
    })??;
    let mut recipe = recipe.clone();
    let deployment = recipe.deployment.as_mut()?;
    deployment.load = None;
    deployment.limits.clear();
    if let Some(last) = tries.last() {
        // Users may try again after the end of the load.
        recipe.config.duration = recipe.config.duration.max(last.at.since(Time::ZERO));
    }
    tries.append(&mut recipe.operations);
    recipe.operations = tries;
    Some(recipe)
}

/// Returns the messages that the network loses and those that it duplicates, until it is certain
/// whether the recipe has the finding.
pub(crate) fn lost_and_duplicated(
    subject: &dyn Subject,
    recipe: &Recipe,
    target: TargetFinding<'_>,
) -> (Vec<Sent>, Vec<Sent>) {
    run_until_certain(subject, recipe, target, |world| world.network.lost_and_duplicated())
        .unwrap_or_default()
}

/// Runs `recipe` until the result is certain, and lets `read` look at the cluster at that moment.
fn run_until_certain<'a, T: Send>(
    subject: &dyn Subject,
    recipe: &'a Recipe,
    target: TargetFinding<'a>,
    read: impl FnOnce(World<'a>) -> T + Send,
) -> Option<T> {
    recipe.check().ok()?;
    let read = with_cluster(subject, recipe, |mut cluster| {
        if !target.is(NONDET) {
            cluster.trust_handlers();
        }
        let mut world = World::new(recipe, cluster, Detail::Verdict);
        world.target_finding = Some(target);
        world.run_to_end();
        read(world)
    });
    read.ok()
}

/// Whether two ids of findings stand for the same problem. All `LIN-*` findings mean that no order
/// of the operations explains the answers. The id says only how the answers show this problem, and
/// this may change when operations are removed.
pub fn alike(one: &str, other: &str) -> bool {
    one == other || (one.starts_with("LIN-") && other.starts_with("LIN-"))
}
