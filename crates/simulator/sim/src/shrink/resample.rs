//! Resampling: a recipe with a few of the operations and faults, at other times and with other
//! luck.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::{Injection, Rng, SharedSort, Time, ms};

use super::set_duration;
use crate::Recipe;

/// Returns a recipe with `size` of the operations and some of the faults of `recipe`. Their order
/// stays the same, but their times and the luck may change. If operations are `named`, about half
/// of the recipes contain them.
pub(super) fn resampled(
    recipe: &Recipe,
    size: usize,
    named: &BTreeSet<usize>,
    rng: &mut Rng,
) -> Recipe {
    let mut sample = recipe.clone();
    sample.luck = 1 + rng.below(1_000_000);
    let mut places: Vec<usize> = (0..recipe.operations.len()).collect();
    if rng.below(2) == 0 {
        rng.shuffle(&mut places);
    } else {
        let from = usize::try_from(rng.below(places.len() as u64)).unwrap_or(0);
        places.rotate_left(from);
    }
    if !named.is_empty() && rng.below(2) == 0 {
        places.shared_sort_by_key(|place| !named.contains(place));
    }
    places.truncate(size);
    places.shared_sort();
    sample.operations = places.iter().map(|at| recipe.operations[*at].clone()).collect();
    if rng.below(2) == 0 {
        // Faults that start at the same time belong together, such as the crashes of a power
        // failure.
        let moments: BTreeSet<Time> = recipe.faults.iter().map(|fault| fault.at).collect();
        let kept: BTreeSet<Time> = moments.into_iter().filter(|_| rng.below(2) == 0).collect();
        sample.faults.retain(|fault| kept.contains(&fault.at));
    }
    if rng.below(2) == 0 {
        retime(&mut sample, rng);
    }
    if !sample.operations.iter().any(|plan| plan.last) {
        // The old run ended with the finding. In the new run, the finding may come later.
        sample.config.duration += ms(1_000);
    }
    sample
}

/// Moves operations and faults to other times. Some are then close together, others far apart.
fn retime(recipe: &mut Recipe, rng: &mut Rng) {
    let mut times: BTreeSet<Time> = BTreeSet::new();
    times.extend(recipe.operations.iter().filter(|plan| !plan.last).map(|plan| plan.at));
    times.extend(recipe.faults.iter().map(|fault| fault.at));
    let mut now = Time::ZERO + ms(10);
    let mut moved = BTreeMap::new();
    for time in times {
        moved.insert(time, now);
        let gap = *rng.pick(&[0, 5, 50, 500]);
        now += Duration::from_micros(rng.between(0, gap * 1_000));
    }
    for plan in recipe.operations.iter_mut().filter(|plan| !plan.last) {
        plan.at = moved[&plan.at];
    }
    for fault in &mut recipe.faults {
        fault.at = moved[&fault.at];
    }
    let healed = recipe.faults.iter().map(Injection::ends).max();
    let ends = healed.map_or(now, |healed| healed.max(now));
    set_duration(recipe, ends.since(Time::ZERO));
}
