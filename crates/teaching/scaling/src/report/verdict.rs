//! Decides whether a run met each goal.

use std::ops::Range;

use crate::bad_day::BadDay;
use crate::checker::{Period, Rule};
use crate::design::Tier;
use crate::format::{duration, number, percent, period, rounded, tenths_of_percent};
use crate::goals::{self, ERRORS_MAX, Goal, SOLD_PERCENT};
use crate::pricing;
use crate::scenario::{DURATION, Product, SECOND, TICKETS};
use crate::setup::Setup;
use crate::simulation::{Run, Usage};
use crate::site::resource::Resource;

/// How many in 1,000 requests are on time once a site is back to normal.
const NORMAL: u64 = 990;

/// Whether a goal was met, unless the run couldn't tell, and what was measured.
type Result = (Option<bool>, String);

pub(super) fn check(run: &Run<'_>, goal: Goal) -> Result {
    let Run { setup, analysis, .. } = run;
    let (before, after) = split_at_crashes(run);
    let Rule { checked, broken, .. } = analysis.durability;
    let has_lost_everything = checked > 0 && broken == checked;
    match goal {
        Goal::Speed => check_phases(run, before),
        Goal::Crashes if !is_fast_enough(run) => (None, "it fails even without a crash".into()),
        Goal::Crashes => check_phases(run, after),
        Goal::Service => {
            let (_, wanted) = setup.day.and_then(BadDay::service).expect("the day has this goal");
            check_on_time(&analysis.phases[0], wanted)
        }
        Goal::Recovery => check_on_time(&analysis.phases[analysis.phases.len() - 1], NORMAL),
        Goal::FewErrors => {
            let total = analysis.sum(|interval| interval.total);
            let failed = analysis.sum(|interval| interval.failed);
            let tenths = (1_000 * failed).div_ceil(total.max(1));
            (Some(tenths <= ERRORS_MAX), tenths_of_percent(tenths))
        }
        Goal::OwnWrites | Goal::Freshness if has_lost_everything => {
            (None, "no write survived, so nothing was checked".into())
        }
        Goal::OwnWrites => check_rule(&analysis.own_writes, "missing"),
        Goal::Freshness => check_rule(&analysis.freshness, "late"),
        Goal::UniqueTickets if analysis.sales.broken > 0 => {
            let resold = rounded(analysis.sales.broken * setup.scale());
            (Some(false), format!("about {resold} sales were of a ticket that was already sold"))
        }
        Goal::UniqueTickets => check_rule(&analysis.sales, "sold twice"),
        Goal::SingleWrites => check_rule(&analysis.single_writes, "repeated"),
        Goal::Durability => check_durability(run),
        Goal::SellOut => {
            let sold = tickets_sold(run);
            let measured = format!("{} different tickets sold", number(sold));
            (Some(100 * sold >= SOLD_PERCENT * TICKETS), measured)
        }
        Goal::Budget => {
            let cost = pricing::cost(setup);
            (Some(cost <= setup.level.budget), format!("${}", number(cost)))
        }
    }
}

pub(super) fn is_won(run: &Run<'_>) -> bool {
    goals::of(run.setup).into_iter().all(|(goal, _)| check(run, goal).0 == Some(true))
}

/// Whether the site keeps up for as long as nothing crashes.
pub(crate) fn is_fast_enough(run: &Run<'_>) -> bool {
    let (before, _) = split_at_crashes(run);
    first_bad_phase(run, before).is_none()
}

pub(super) fn tickets_sold(run: &Run<'_>) -> u64 {
    (run.analysis.sales.checked - run.analysis.sales.broken) * run.setup.scale()
}

/// A slight overload may not make anyone slow within a run, but its queue would keep growing.
pub(super) fn first_bad_phase<'a>(run: &Run<'_>, phases: &'a [Period]) -> Option<&'a Period> {
    phases.iter().find(|phase| !phase.is_healthy() || busiest(run, &phase.span).percent > 100)
}

/// Workers may fall behind for a while, since the freshness goal covers them.
pub(super) fn busiest(run: &Run<'_>, span: &Range<u64>) -> Usage {
    let is_last = span.end == DURATION;
    let machines =
        run.setup.machines.iter().filter(|machine| machine.tier != Tier::Worker || is_last);
    let usages = machines.rev().map(|machine| run.usage(machine.id, span));
    usages.max_by_key(|usage| usage.percent).expect("a site has machines")
}

pub(super) fn describe(setup: &Setup, usage: &Usage) -> String {
    if usage.percent == 0 {
        return "nothing is running".into();
    }
    let name = setup.name(usage.machine.0);
    format!("{name}, {} at {}%", usage.resource.name(), number(usage.percent))
}

/// A nearly full uplink may overflow at any time, but never because of a crash.
fn split_at_crashes<'a>(run: &'a Run<'_>) -> (&'a [Period], &'a [Period]) {
    let phases = &run.analysis.phases;
    let usage = first_bad_phase(run, phases).map(|phase| busiest(run, &phase.span));
    let is_uplink =
        usage.is_some_and(|usage| usage.resource == Resource::Uplink && usage.percent > 100);
    phases.split_at(if is_uplink { phases.len() } else { 1 })
}

fn check_phases(run: &Run<'_>, phases: &[Period]) -> Result {
    let Some(bad) = first_bad_phase(run, phases) else {
        let p99 = phases.iter().map(|phase| phase.p99).max();
        return (p99.map(|_| true), format!("p99 {}", duration(p99.unwrap_or(0))));
    };
    let measured = if bad.failed > 0 {
        format!("{} failed", percent(bad.failed, bad.total))
    } else if bad.is_healthy() {
        describe(run.setup, &busiest(run, &bad.span))
    } else {
        format!("{} too slow", percent(bad.slow, bad.total))
    };
    (Some(false), format!("{measured} {}", period(&bad.span)))
}

/// `wanted` is how many in 1,000 requests must be on time.
fn check_on_time(phase: &Period, wanted: u64) -> Result {
    // Rounding up could make a miss look like a hit.
    let tenths = 1_000 * phase.on_time() / phase.total.max(1);
    let measured = format!("{} on time {}", tenths_of_percent(tenths), period(&phase.span));
    (Some(tenths >= wanted), measured)
}

fn check_durability(run: &Run<'_>) -> Result {
    let Run { setup, analysis, .. } = run;
    let Rule { checked, broken, .. } = analysis.durability;
    if broken == 0 {
        return check_rule(&analysis.durability, "lost");
    }
    let is_tolerated = setup.scenario.product == Product::Photos;
    let writes_per_second = checked * SECOND / DURATION;
    let lost = rounded(broken * setup.scale());
    (Some(is_tolerated && broken <= writes_per_second), format!("about {lost} were lost"))
}

fn check_rule(rule: &Rule, violation: &str) -> Result {
    let checked = number(rule.checked);
    match (rule.checked, rule.broken) {
        (0, _) => (None, "nothing succeeded, so nothing was checked".into()),
        (_, 0) => (Some(true), format!("in all {checked} samples")),
        (_, broken) => {
            (Some(false), format!("{violation} in {} of {checked} samples", number(broken)))
        }
    }
}
