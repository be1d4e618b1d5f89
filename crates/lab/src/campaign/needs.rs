//! Says whether a failure needs a network that the program may not have.
//!
//! PROBLEM     A library for TCP fails on links that reorder and duplicate. Its user looks for a
//!             bug where there is only an assumption.
//! IDEA        Run the smallest recipe without duplicates, and on ordered links. Any change of
//!             timing can hide a race, so each is tried with other random delays, too.

use splitbrain_core::{Fault, LinkFault, Ratio};
use splitbrain_sim::{Delivery, Detail, Recipe, Subject, alike, run};

use super::Failure;
use crate::screen::ADVICE;

/// The number of other random delays.
const LUCKS: u64 = 40;

/// Adds a remark to the failure if it needs reordered or duplicated messages.
pub(super) fn with_needs(subject: &dyn Subject, mut failure: Failure) -> Failure {
    let is_unordered = subject.assumptions().is_some_and(|it| it.links == Delivery::Unordered);
    let Some(shrunk) = failure.shrunk.as_mut().filter(|_| is_unordered) else { return failure };
    let fails = |recipe: &Recipe| {
        let run = run(subject, recipe, Detail::Verdict);
        run.is_ok_and(|run| run.verdict.findings.iter().any(|it| alike(&it.id, &shrunk.finding.id)))
    };
    let may_fail = |recipe: &Recipe| {
        let lucky = |more| {
            let mut other = recipe.clone();
            other.luck = other.luck.wrapping_add(more);
            other
        };
        (0..=LUCKS).any(|more| fails(&lucky(more)))
    };
    let (small, found) = (&shrunk.recipe, &failure.recipe);
    if may_fail(&ordered(small)) || fails(&ordered(found)) {
        return failure;
    }
    let what = if fails(&without_duplicates(small)) { "reordered" } else { "duplicated" };
    let advice = format!(
        "this run needs {what} messages. If your links rule that out, as TCP does, declare it \
         with .links(Delivery::Ordered)"
    );
    shrunk.run.verdict.remarks.push((ADVICE.into(), advice));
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
