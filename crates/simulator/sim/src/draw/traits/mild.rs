//! Mild clusters: one or two faults, and much work that gets done.
//!
//! PROBLEM     Under many faults, half of the requests fail. Deep states are then rare, and the
//!             damage of a bug is small beside that of the faults.
//! IDEA        Aim a fault at a request or at the leader, and a second one at the recovery from the
//!             first. Then ask for more than correct answers: see ../../run/world/twin.rs.
//! RULES       Four kinds take turns: a plain one; one with requests after the time to settle; one
//!             that loses messages, and whose states are weighed; and one with an outage or a
//!             silence that is about as long as a timer of the program.
//! READ NEXT   habits.rs

use std::time::Duration;

use splitbrain_core::{Cut, CutMode, Fault, Key, Ratio, Rng, SharedSort, Target, Time, ms};

use super::outages::{KINDS, fault_of, requested};
use super::schedule::{add, any_node, between, brief, drop_random_faults};
use super::settings::{resize, with_time_to_recover};
use super::{Asked, habits};
use crate::recipe::declared::Habits;
use crate::recipe::stream;
use crate::{Config, Recipe};

/// The handlers that waiting may take in the average cluster, and in any.
const WAITING_USUAL: u64 = 30_000;
const WAITING_MAX: u64 = 2_000_000;

/// Draws the mild cluster with this seed and this number.
pub(super) fn draw(
    asked: &Asked<'_>,
    (seed, number): (u64, u64),
    plan: &dyn Fn(Config) -> Recipe,
) -> Recipe {
    let rng = &mut Key::new(seed).derive(stream::MILD).rng();
    let (usual, mut config) = (&asked.usual, asked.usual.clone());
    if asked.sizes.contains(&3) && config.nodes > 3 && rng.below(2) == 0 {
        resize(&mut config, 3);
    }
    (config.duration, config.operations) = (usual.duration * 8 / 5, usual.operations / 5 * 8);
    config.power_failures = false;
    let (loss, duplicate) = (config.links.loss, config.links.duplicate);
    (config.links.loss, config.links.duplicate) = (Ratio::NEVER, Ratio::NEVER);
    let mut recipe = plan(with_time_to_recover(config, usual));
    recipe.mild = true;
    drop_random_faults(&mut recipe);
    let until = Time::ZERO + usual.duration;
    recipe.faults.retain(|it| it.at < until);
    recipe.faults.iter_mut().for_each(|it| it.lasts = it.lasts.min(until.since(it.at)));
    let recovers_ms = u64::try_from(usual.settle.as_millis()).ok();
    if recipe.is_under_load() {
        (recipe.recovers_ms, recipe.rests) = (recovers_ms, true);
        aim(&mut recipe, until, None, rng);
    } else if let Some(declared) = asked.subject.declared() {
        let habits = habits::of(asked.subject, declared);
        aim(&mut recipe, until, habits.leader, rng);
        let period = period(&recipe, &declared.periods, habits, number / 4, rng);
        match (number % 4, period) {
            (0, _) => {}
            (2, _) => {
                (recipe.config.links.loss, recipe.config.links.duplicate) = (loss, duplicate);
                recipe.rests = true;
            }
            (3, Some(period)) => wait(&mut recipe, until, period, habits, rng),
            _ => {
                stretch(&mut recipe, until..until, usual.settle);
                recipe.recovers_ms = recovers_ms;
            }
        }
    }
    recipe.faults.shared_sort_by_key(|injection| injection.at);
    recipe
}

/// Adds a fault right after a request, and often a second one during it or right after it.
fn aim(recipe: &mut Recipe, until: Time, leader: Option<&str>, rng: &mut Rng) {
    let within = until.since(Time::ZERO) * 2 / 3;
    let mut at = requested(recipe, within, rng).max(requested(recipe, within, rng));
    let mut node = any_node(&recipe.config, rng);
    for _ in 0..rng.between(1, 2) {
        if at >= until || !has_outages(&recipe.config) {
            return;
        }
        let mut fault = fault_of(node, &recipe.config, rng);
        if let Some(role) = leader.filter(|_| rng.below(2) == 0) {
            fault = at_role(fault, Target::Role(role.into()));
        }
        let lasts = if rng.below(3) == 0 { brief(rng) } else { between(ms(300), ms(1_500), rng) };
        add(recipe, at, lasts.min(until.since(at)), fault);
        at += if rng.below(3) == 0 { brief(rng) } else { lasts + brief(rng) / 2 };
        if rng.below(2) == 0 {
            node = any_node(&recipe.config, rng);
        }
    }
}

fn has_outages(config: &Config) -> bool {
    KINDS.iter().any(|kind| config.faults.contains(kind))
}

fn at_role(fault: Fault, target: Target) -> Fault {
    match fault {
        Fault::Crash { moment, disk, .. } => Fault::Crash { target, moment, disk },
        Fault::Pause { .. } => Fault::Pause { target },
        Fault::Partition { .. } => {
            Fault::Partition { cut: Cut::Isolate(target), mode: CutMode::Drop }
        }
        other => other,
    }
}

/// The period for the cluster with this number among those that wait. The first ones have each
/// declared period twice. Later, a period is the rarer, the more it costs.
fn period(
    recipe: &Recipe,
    declared: &[Duration],
    habits: &Habits,
    number: u64,
    rng: &mut Rng,
) -> Option<Duration> {
    let mut all = [declared, &habits.periods].concat();
    rng.shuffle(&mut all);
    let is_affordable = |period: &Duration| {
        let cost = handlers(recipe, habits, *period * 4);
        cost <= WAITING_MAX && rng.below(cost.max(1)) < WAITING_USUAL
    };
    let first = usize::try_from(number / 2).ok().and_then(|at| declared.get(at));
    first.copied().or_else(|| all.into_iter().find(is_affordable))
}

/// The number of handlers that run in this time without requests, if each node talks to all.
fn handlers(recipe: &Recipe, habits: &Habits, time: Duration) -> u64 {
    let [nodes, observed] = [recipe.config.nodes, habits.nodes].map(|it| u64::from(it).pow(2));
    (habits.idle_handlers * nodes / observed.max(1)).saturating_mul(time.as_secs())
}

/// Lets about one to three periods pass from `at` on: with an outage, or without any request.
fn wait(recipe: &mut Recipe, at: Time, period: Duration, habits: &Habits, rng: &mut Rng) {
    let gap = period * *rng.pick(&[9, 11, 15, 22, 30]) / 10;
    let is_outage = has_outages(&recipe.config) && rng.below(4) > 0;
    // The others may get some requests in the meantime.
    let rest = recipe.config.duration.saturating_sub(at.since(Time::ZERO));
    let thinned = if is_outage && rng.below(2) == 0 { rest / 2 } else { Duration::ZERO };
    // Whatever repairs the damage may run only once in a period.
    recipe.config.settle = recipe.config.settle.max(period * 2);
    stretch(recipe, at..at + thinned, gap);
    let waiting = handlers(recipe, habits, gap + recipe.config.settle);
    recipe.config.events_max = recipe.config.events_max.saturating_add(waiting.saturating_mul(8));
    if is_outage {
        let fault = fault_of(any_node(&recipe.config, rng), &recipe.config, rng);
        add(recipe, at + brief(rng) / 4, thinned + gap, fault);
    }
}

/// Makes this part of the run longer by `more`. Its requests spread out, and later ones move.
fn stretch(recipe: &mut Recipe, part: std::ops::Range<Time>, more: Duration) {
    recipe.config.duration += more;
    let (last_at, length) = (recipe.last_at(), part.end.since(part.start).as_nanos());
    for planned in &mut recipe.operations {
        if planned.last {
            planned.at = last_at;
        } else if planned.at >= part.end {
            planned.at += more;
        } else if planned.at > part.start {
            let share = more.as_nanos() * planned.at.since(part.start).as_nanos() / length;
            planned.at += Duration::from_nanos(u64::try_from(share).unwrap_or(0));
        }
    }
}
