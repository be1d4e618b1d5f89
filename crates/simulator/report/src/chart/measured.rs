//! The chart of a run: which of its measures are shown.

use std::collections::BTreeMap;

use splitbrain_core::{NodeId, SharedSort, Time};
use splitbrain_sim::measures::{Amount, Limit, Measure, Measures, Tally};
use splitbrain_sim::{Recipe, RecipeError, Subject, run_unjudged};

use super::{Axis, Chart, Panel, Span};

/// The maximum number of steps: about one for each column of a terminal.
const STEPS_MAX: u64 = 60;
/// The maximum numbers of gauges, and of counters whose limits are kept.
const GAUGES_MAX: usize = 2;
const COUNTERS_MAX: usize = 1;

/// The measures of a run, in the steps of its chart.
struct Steps<'a> {
    measures: &'a Measures,
    step_ms: u64,
    tallies: Vec<Tally>,
}

impl Chart {
    /// The chart of a run. For a limit that it has `missed`, the chart also has that measure, its
    /// bound, and the fault or the load with which things went wrong.
    pub fn of(measures: &Measures, missed: Option<&Limit>) -> Self {
        Self::limited(measures, missed, &[])
    }

    /// The same for a recipe, which runs once more, without a trace. The chart also has a counter
    /// that the deployment limits. Without a deployment, it is empty.
    ///
    /// # Errors
    /// When the program cannot run the recipe.
    pub fn of_run(
        subject: &dyn Subject,
        recipe: &Recipe,
        missed: Option<&Limit>,
    ) -> Result<Self, RecipeError> {
        let measures = run_unjudged(subject, recipe)?.0.unwrap_or_default();
        let limits = recipe.deployment.as_ref().map_or(&[][..], |it| &it.limits);
        Ok(Self::limited(&measures, missed, limits))
    }

    /// Charts a run under load, with its limits and the one that it missed.
    pub fn limited(measures: &Measures, missed: Option<&Limit>, limits: &[Limit]) -> Self {
        let steps = Steps::new(measures);
        let mut chart = Self::along(Axis::Seconds, steps.step_ms);
        chart.panels = steps.panels(missed, limits);
        for rows in measures.rows.chunk_by(|one, other| one.phase == other.phase) {
            let (from, name) = (rows[0].at.as_millis(), rows[0].phase.clone());
            let lasts: u64 = rows.iter().map(|row| row.tally.ns).sum();
            chart.phases.push(Span { from, to: from + lasts / 1_000_000, name });
        }
        if chart.phases.len() == 1 {
            chart.phases.clear();
        }
        let chart = chart.with_faults(&measures.faults);
        let Some(trouble) = missed.and_then(|it| measures.trouble_begins(it)) else { return chart };
        match measures.cause_of(trouble) {
            Some((at, cause)) => chart.mark(at, &format!("{}: {cause}", seconds(at))),
            None if trouble == Time::ZERO => chart.mark(trouble, "degraded from the start"),
            None => chart.mark(trouble, &format!("degrades at {}", seconds(trouble))),
        }
    }
}

impl<'a> Steps<'a> {
    fn new(measures: &'a Measures) -> Self {
        let lengths = || measures.rows.iter().map(|row| row.tally.ns);
        let row = lengths().max().unwrap_or(0).max(1_000_000);
        let step = lengths().sum::<u64>().div_ceil(row * STEPS_MAX).max(1) * row;
        let same = measures.rows.chunk_by(|a, b| a.at.as_nanos() / step == b.at.as_nanos() / step);
        let tallies = same.map(|rows| rows.iter().map(|row| &row.tally).collect()).collect();
        Self { measures, step_ms: step / 1_000_000, tallies }
    }

    /// The panels, the most telling one first.
    fn panels(&self, missed: Option<&Limit>, limits: &[Limit]) -> Vec<Panel> {
        let measure = missed.map(|limit| &limit.measure);
        let (name, tail) = match measure {
            Some(Measure::P999Ms) => ("p99.9", Measure::P999Ms),
            Some(Measure::MeanMs) => ("mean", Measure::MeanMs),
            Some(Measure::TryP99Ms) => ("try p99", Measure::TryP99Ms),
            _ => ("p99", Measure::P99Ms),
        };
        let bounded = |panel: Panel, shown: &[Measure]| {
            let limit = missed.filter(|limit| shown.contains(&limit.measure));
            Panel { bound: limit.and_then(bound), ..panel }
        };
        let load = Panel::new("").unit("/s").line("offered", self.of(Measure::Offered));
        let load = load.bars("goodput", self.of(Measure::Goodput));
        let latency = Panel::new("latency").unit("ms").line(name, self.of(tail.clone()));
        let latency = latency.bars("p50", self.of(Measure::P50Ms));
        let mut panels = vec![
            bounded(load, &[Measure::Offered, Measure::Goodput, Measure::PeakGoodput]),
            bounded(latency, &[tail, Measure::P50Ms]),
        ];
        // A counter or a gauge that misses its limit shows more than the latency does.
        if let Some(panel) = missed.and_then(|limit| self.of_nodes(limit)) {
            panels.insert(1, panel);
        }
        let is_other = |limit: &&Limit| Some(&limit.measure) != measure;
        let counters = limits.iter().filter(|limit| matches!(limit.measure, Measure::Count(_)));
        let counters = counters.filter(is_other).filter_map(|limit| self.of_nodes(limit));
        panels.extend(self.gauges(measure));
        panels.extend(counters.take(COUNTERS_MAX));
        panels.extend(missed.and_then(|limit| self.share(limit)));
        // A job that an operator has ordered has no users.
        if panels[0].peak() == 0 && panels.iter().any(|panel| panel.peak() > 0) {
            panels.retain(|panel| panel.peak() > 0);
        }
        panels
    }

    fn of(&self, measure: Measure) -> Vec<Option<Amount>> {
        self.values(&Limit::new("", measure))
    }

    fn values(&self, limit: &Limit) -> Vec<Option<Amount>> {
        self.tallies.iter().map(|tally| limit.value(tally, &self.measures.parts)).collect()
    }

    /// The panel of a limit on a share of the users or of the tries.
    fn share(&self, limit: &Limit) -> Option<Panel> {
        let (name, title) = match limit.measure {
            Measure::ServedPercent => ("served", "of the users"),
            Measure::RefusedPercent => ("refused", "of the tries"),
            Measure::TimedOutPercent => ("timed out", "of the tries"),
            _ => return None,
        };
        let panel = Panel::new(title).unit("%").bars(name, self.values(limit));
        Some(Panel { bound: bound(limit), ..panel })
    }

    /// The panel of a limit on a counter or a gauge, unless that is known only at the end.
    fn of_nodes(&self, limit: &Limit) -> Option<Panel> {
        let (Measure::Count(name) | Measure::Gauge(name)) = &limit.measure else { return None };
        let place = match (&limit.part, limit.busiest) {
            (part, true) => format!("busiest {}", part.as_deref().unwrap_or("node")),
            (part, false) => part.clone().unwrap_or_default(),
        };
        let (mut shown, mut bound) = (limit.clone(), bound(limit));
        // A limit on the sum of a whole run says nothing about one step.
        if matches!(limit.measure, Measure::Count(_)) && limit.per.is_none() {
            (shown.per, bound) = (Some("second".into()), None);
        }
        let panel = match shown.per.as_deref() {
            None => Panel::new(&place),
            Some("second") => Panel::new(&place).unit("/s"),
            Some(per) => Panel::new(format!("per {per} {place}").trim_end()),
        };
        Some(Panel { bound, ..panel.bars(name, self.values(&shown)) }).filter(|it| it.peak() > 0)
    }

    /// The panels of the highest gauges, besides the one that is `shown`.
    fn gauges(&self, shown: Option<&Measure>) -> Vec<Panel> {
        let mut peaks: BTreeMap<&str, (u64, Option<NodeId>)> = BTreeMap::new();
        for ((name, node), value) in self.tallies.iter().flat_map(|tally| &tally.gauges) {
            let peak = peaks.entry(name.as_ref()).or_default();
            *peak = (*peak).max((*value, *node));
        }
        let mut peaks = Vec::from_iter(peaks);
        peaks.retain(|(name, _)| shown != Some(&Measure::Gauge((*name).into())));
        peaks.shared_sort_by_key(|(_, (peak, _))| u64::MAX - peak);
        let panel = |(name, (_, node)): (&str, (u64, Option<NodeId>))| {
            let title = node.map(|node| format!("most at {node}")).unwrap_or_default();
            Panel::new(&title).bars(name, self.of(Measure::Gauge(name.into())))
        };
        peaks.into_iter().take(GAUGES_MAX).map(panel).collect()
    }
}

fn bound(limit: &Limit) -> Option<u64> {
    limit.at_most.or(limit.at_least).map(Amount::thousandths)
}

/// `10.2s`
fn seconds(at: Time) -> String {
    format!("{}.{}s", at.as_millis() / 1_000, at.as_millis() / 100 % 10).replace(".0s", "s")
}
