//! Says what the smallest failing run needs: traits of its cluster, or a network that the program
//! may not have.
//!
//! PROBLEM     A cluster has many traits, and its failure needs few. The reader should know which,
//!             and whether the links must reorder.
//! IDEA        Run the smallest recipe without each of them. Any change of timing can hide a race,
//!             so each is tried with other random delays, too.

use splitbrain_core::{Fault, LinkFault, Ratio};
use splitbrain_report::{ADVICE, TRAIT};
use splitbrain_sim::{Delivery, Detail, Recipe, Subject, Variety, alike, needed_traits, run};

use super::{Failure, Plan};

/// The number of other random delays. A long run gets only as many as fit into so many events.
const LUCKS: u64 = 40;
const EVENTS: u64 = 400_000;

/// Adds remarks to the failure: the traits that it needs, and whether it needs reordered or
/// duplicated messages.
pub(super) fn with_needs(subject: &dyn Subject, plan: &Plan, mut failure: Failure) -> Failure {
    let Some(shrunk) = failure.shrunk.as_mut() else { return failure };
    let fails = |recipe: &Recipe| {
        let run = run(subject, recipe, Detail::Verdict);
        run.is_ok_and(|run| run.verdict.findings.iter().any(|it| alike(&it.id, &shrunk.finding.id)))
    };
    let lucks = LUCKS.min(EVENTS / shrunk.run.metrics.events.max(1));
    let may_fail = |recipe: &Recipe| {
        let lucky = |more| {
            let mut other = recipe.clone();
            other.luck = other.luck.wrapping_add(more);
            other
        };
        (0..=lucks).any(|more| fails(&lucky(more)))
    };
    let (small, found, remarks) =
        (&shrunk.recipe, &failure.recipe, &mut shrunk.run.verdict.remarks);
    if plan.variety == Variety::Mixed && small.deployment.is_none() {
        let traits = needed_traits(subject, &plan.config, small, &may_fail);
        remarks.extend(traits.into_iter().map(|name| (TRAIT.into(), name.into())));
    }
    let drawn = small.parameters.iter().map(|(name, value)| format!("{name} = {value}"));
    remarks.extend(drawn.map(|text| (TRAIT.into(), text)));
    if small.processes.as_ref().is_some_and(|processes| processes.stalls) {
        remarks.push((TRAIT.into(), "stalls".into()));
    }
    let is_unordered = subject.assumptions().is_some_and(|it| it.links == Delivery::Unordered);
    if is_unordered && !may_fail(&ordered(small)) && !fails(&ordered(found)) {
        let what = if fails(&without_duplicates(small)) { "reordered" } else { "duplicated" };
        // A declaration of better links would let the node pass, so none is advised.
        let advice = format!(
            "this failure requires {what} messages, which retries and reconnects can cause even \
             over TCP"
        );
        remarks.push((ADVICE.into(), advice));
    }
    failure
}

fn without_duplicates(recipe: &Recipe) -> Recipe {
    let mut recipe = recipe.clone();
    (recipe.config.links.duplicate, recipe.one_at_a_time) = (Ratio::NEVER, false);
    recipe.config.links.doubled.clear();
    recipe
        .faults
        .retain(|it| !matches!(it.fault, Fault::Link { fault: LinkFault::Duplicate(_), .. }));
    recipe
}

fn ordered(recipe: &Recipe) -> Recipe {
    let mut recipe = without_duplicates(recipe);
    recipe.config.links.fifo = true;
    recipe
}
