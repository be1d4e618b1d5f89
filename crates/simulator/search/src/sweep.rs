//! A sweep: one cluster under ten loads, from a light one to overload.
//!
//! PROBLEM     The latency at one load says little. People want to know at which load it rises, and
//!             what happens beyond that load. Nobody knows this load beforehand.
//! IDEA        Double the rate until the goodput stops growing, and narrow this place down. Then
//!             measure ten even rates, up to about one and a half times the best goodput.
//! RULES       The result depends on the seed, and not on the number of threads.
//! CAVEATS     No judge reads the answers: under overload, that takes longer than the run. Each
//!             rate runs for some seconds, so a node that slows down with time looks too good.
//! READ NEXT   sweep/screen.rs → chart.rs

mod screen;

use std::time::Duration;

use splitbrain_core::{Finding, NodeId, ms, side_by_side};
use splitbrain_sim::deployment::{Deployment, Load};
use splitbrain_sim::measures::{Amount, Measure, Tally};
use splitbrain_sim::{RecipeError, Subject, Variety, draw_deployed, run_unjudged};

use crate::campaign::{Control, Plan};
use crate::campaign::{takes_time, value};

/// The number of rates.
const RATES: u32 = 10;
/// The first rate of the search, and the one at which it gives up.
const SEARCH: (u32, u32) = (20, 2_000_000);
/// The time of a handler in a node that takes no time by itself.
const HANDLER_US: u64 = 1_000;
/// The time without users at the beginning, in which nodes can elect a leader.
const START: Duration = ms(3_000);
/// The name of the phase that counts.
const MEASURED: &str = "measured";

/// Goodput and latency at ten rates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sweep {
    program: String,
    seed: u64,
    nodes: u16,
    /// The deployment, without phases.
    deployment: Deployment,
    /// The measured time at each rate.
    lasts: Duration,
    points: Vec<Point>,
}

/// The cluster at one rate.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Point {
    rate: u32,
    nodes: u16,
    tally: Tally,
    /// A panic, a broken assertion, or a run that does not end.
    finding: Option<Finding>,
}

/// What is the same at all rates.
struct Bench<'a> {
    subject: &'a dyn Subject,
    plan: &'a Plan,
    deployment: Deployment,
    control: Control<'a>,
}

impl Sweep {
    /// Sweeps the first seed of the plan in this deployment, without its phases, incidents, orders
    /// and limits. Each rate is measured for as long as it `lasts`, or else for up to eight
    /// seconds. If no node takes any time, each handler takes a millisecond. Returns `None` if it
    /// was stopped.
    ///
    /// # Errors
    /// When the program cannot run in this deployment.
    pub fn run(
        subject: &dyn Subject,
        plan: &Plan,
        deployment: &Deployment,
        lasts: Option<Duration>,
        control: Control<'_>,
    ) -> Result<Option<Self>, RecipeError> {
        let mut deployment = deployment.clone();
        (deployment.incidents, deployment.orders, deployment.limits) = Default::default();
        deployment.load.get_or_insert_with(Load::default).phases.clear();
        let mut bench = Bench { subject, plan, deployment, control };
        if !takes_time(&bench.probe(SEARCH.0)?.tally) {
            bench.deployment.machines.handler_us = HANDLER_US;
        }
        let step = round(bench.best_goodput()? * 3 / 2 / RATES);
        let lasts = lasts.unwrap_or_else(|| lasting(step * RATES, 400..=50_000, ms(8_000)));
        // The longest runs begin first.
        let rates: Vec<u32> = (1..=RATES).rev().map(|number| number * step).collect();
        let measure = |rate: &u32| bench.measure(*rate, lasts);
        let points = side_by_side(&rates, plan.threads, measure, |_| control.is_stopped());
        let mut points = points.collect::<Result<Vec<_>, _>>()?;
        points.reverse();
        Ok((!control.is_stopped()).then(|| Self {
            program: subject.name().into(),
            seed: plan.seeds.start,
            nodes: points[0].nodes,
            deployment: bench.deployment,
            lasts,
            points,
        }))
    }

    /// The highest goodput, in users per second; `None` if nobody was served, or if the goodput
    /// still grows at the highest rate.
    pub fn capacity(&self) -> Option<u64> {
        let best = self.points.iter().map(Point::goodput).max().filter(|best| *best > 0)?;
        (self.points.last()?.rate < SEARCH.1).then_some(best.into())
    }

    /// The first rate at which a node has panicked or broken an assertion, and this finding.
    pub fn finding(&self) -> Option<(u32, &Finding)> {
        self.points.iter().find_map(|point| Some((point.rate, point.finding.as_ref()?)))
    }
}

impl Bench<'_> {
    /// The highest goodput that a search finds.
    fn best_goodput(&self) -> Result<u32, RecipeError> {
        let (mut rate, mut best) = (SEARCH.0, self.probe(SEARCH.0)?.goodput());
        let goes_on = |rate: u32| rate < SEARCH.1 && !self.control.is_stopped();
        while goes_on(rate) {
            let (before, goodput) = (best, self.probe(rate * 2)?.goodput());
            best = best.max(goodput);
            if goodput * 10 <= before * 13 {
                break;
            }
            rate *= 2;
        }
        // Overload may bring the goodput to zero. The best one is then between the last two rates.
        for step in [rate / 2, rate / 4] {
            let goodput = if goes_on(rate) { self.probe(rate + step)?.goodput() } else { 0 };
            if goodput > best {
                (rate, best) = (rate + step, goodput);
            }
        }
        Ok(best)
    }

    fn probe(&self, rate: u32) -> Result<Point, RecipeError> {
        self.measure(rate, lasting(rate, 300..=10_000, ms(2_000)))
    }

    fn measure(&self, rate: u32, lasts: Duration) -> Result<Point, RecipeError> {
        let load = self.deployment.load.clone().unwrap_or_default();
        let waits = ms(load.timeout_ms);
        let load = load.phase("start", START, 0).phase("warm", (lasts / 4).max(ms(1)), rate);
        let deployment = self.deployment.clone().under(load.phase(MEASURED, lasts, rate));
        let Plan { config, seeds, .. } = self.plan;
        let mut recipe =
            draw_deployed(self.subject, &deployment, Variety::None, config, seeds.start)?;
        // The run ends when the last user has an answer or not.
        (recipe.config.settle, recipe.config.grace) = (Duration::ZERO, waits);
        recipe.operations.clear();
        let (measures, findings) = run_unjudged(self.subject, &recipe)?;
        // An overloaded cluster need not answer.
        let finding = findings.into_iter().find(|it| it.id != "LIVE-NO-PROGRESS");
        let tally = measures.unwrap_or_default().tally(Some(MEASURED));
        Ok(Point { rate, nodes: recipe.config.nodes, tally, finding })
    }
}

impl Point {
    fn value(&self, measure: Measure) -> Option<Amount> {
        value(&self.tally, measure)
    }

    fn goodput(&self) -> u32 {
        let goodput = self.value(Measure::Goodput).unwrap_or_default().thousandths();
        u32::try_from((goodput + 500) / 1_000).unwrap_or(u32::MAX)
    }

    /// The node that is busy for the longest time, and this time in per cent of the whole.
    fn busiest(&self) -> Option<(NodeId, u64)> {
        let busy = self.tally.counts.iter().filter(|((name, _), _)| name == "busy-us");
        let ((_, node), micros) = busy.rev().max_by_key(|(_, micros)| **micros)?;
        Some((
            (*node)?,
            (micros.saturating_mul(100_000) + self.tally.ns / 2) / self.tally.ns.max(1),
        ))
    }
}

/// The `usual` duration, or the nearest one in which this rate brings so many users.
fn lasting(rate: u32, users: std::ops::RangeInclusive<u64>, usual: Duration) -> Duration {
    let takes = |users: &u64| ms(users * 1_000 / u64::from(rate));
    usual.clamp(takes(users.start()), takes(users.end())).max(ms(200))
}

/// A round number, at least this one.
fn round(least: u32) -> u32 {
    let round =
        splitbrain_report::chart::round_up(least.into(), &[10, 12, 15, 20, 25, 30, 40, 50, 60, 80]);
    u32::try_from(round).unwrap_or(least)
}
