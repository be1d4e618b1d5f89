//! A missed limit of a deployment: the worst cluster, its chart, and its run.
//!
//! IDEA        In the recipe that is kept, the limit is required. So the run fails by this limit
//!             wherever it is repeated, and `replay`, `view` and what-if need to know no exercise.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use splitbrain_core::{NodeId, Validity};
use splitbrain_report::chart::Chart;
use splitbrain_report::{Ink, Line};
use splitbrain_sim::measures::{LIMIT_MISSED, Limit, Measure, Measures, Reading};
use splitbrain_sim::{Detail, Effort, Recipe, RecipeError, Subject, run};
use splitbrain_term::text::count;

use crate::campaign::{Failure, Plan, Report, shrink_failure};
use crate::grade::Clusters;
use crate::grade::graded::{failed_in, first_missed};
use crate::runs;
use crate::terminal::session::Session;

/// The worst cluster for a limit.
pub(super) struct Missed {
    pub(super) reading: Reading,
    pub(super) seed: u64,
    /// The name of its deployment.
    deployment: String,
    chart: Chart,
    /// For a limit on a size at the end of the run, which no chart shows: that of each node.
    sizes: Vec<(NodeId, u64)>,
    /// Its run, unless only all clusters together miss the limit.
    pub(super) failure: Option<Failure>,
}

impl Missed {
    /// Runs the worst cluster again; `None` if no cluster has measured the limit.
    pub(super) fn of(
        (reading, clusters): (&Reading, &Clusters),
        subject: &dyn Subject,
        plan: &Plan,
        report: &Report,
    ) -> Result<Option<Self>, RecipeError> {
        let Some(seed) = reading.cluster() else { return Ok(None) };
        let recipe = requiring(plan.recipe(subject, seed), &reading.limit);
        let mut run = run(subject, &recipe, Detail::Verdict)?;
        let Some(measures) = run.measures.take() else { return Ok(None) };
        let deployment = recipe.deployment.as_ref().map(|it| it.name.clone()).unwrap_or_default();
        let limits = recipe.deployment.as_ref().map_or(&[][..], |it| &it.limits);
        // A ratio is no limit of this cluster, so the chart has no line for it.
        let ratio = clusters.ratios.get(&reading.limit.name);
        let chart = Chart::limited(&measures, ratio.is_none().then_some(&reading.limit), limits);
        let divided = ratio.and_then(|[above, _]| limits.iter().find(|it| it.name == *above));
        let sizes = sizes(&measures, &divided.unwrap_or(&reading.limit).measure);
        let failure = match &report.failure {
            Some(failure) => Some(failure.clone()),
            None if run.verdict.validity() != Validity::Invalid => None,
            None => {
                Some(shrink_failure(subject, recipe, run, Effort::NONE, &AtomicBool::new(false))?)
            }
        };
        Ok(Some(Self { reading: reading.clone(), seed, deployment, chart, sizes, failure }))
    }

    /// The chart in so many rows, or a bar for the size of each node.
    pub(super) fn picture(&self, rows: usize) -> Vec<Line> {
        const BAR: u64 = 50;
        let largest = self.sizes.iter().map(|(_, size)| *size).max().unwrap_or(0);
        if largest == 0 || self.sizes.len() >= rows {
            return self.chart.lines(rows);
        }
        let bars = self.sizes.iter().map(|(node, size)| {
            let bar: String = (0..size * BAR / largest).map(|_| '█').collect();
            let label = format!("{:<4}{:>11} ", node.to_string(), count(*size));
            Line::indented(4).then(Ink::Plain, label).then(Ink::Bars, bar)
        });
        [Line::indented(2).then(Ink::Dim, "bytes at the end of the run")]
            .into_iter()
            .chain(bars)
            .collect()
    }

    /// The limit that costs a search its medal, if one does.
    pub(super) fn limit<'a>(report: &Report, all: &'a [Reading]) -> Option<&'a Reading> {
        match &report.failure {
            Some(it) if it.finding.id == LIMIT_MISSED => failed_in(all, it.seed),
            Some(_) => None,
            None => first_missed(all),
        }
    }

    /// `the worst cluster, seed 3: the load triples`
    pub(super) fn place(&self) -> String {
        let which = if self.reading.limit.required { "the run" } else { "the worst run" };
        let mut text = format!("{which}, seed {}", self.seed);
        if !self.deployment.is_empty() {
            text += &format!(": {}", self.deployment);
        }
        text
    }

    /// The limit, the cluster and the moment at which things went wrong, for hints.
    pub(super) fn story(&self) -> Vec<String> {
        let moment = self.chart.moment().map(|at| format!("it begins at {at}"));
        [self.reading.to_string(), self.place()].into_iter().chain(moment).collect()
    }

    /// Keeps the run with its chart among these runs, if there is a run.
    pub(super) fn keep(&self, session: &Session, report: &Report) -> Option<io::Result<PathBuf>> {
        let failure = self.failure.as_ref()?;
        let report = Report { failure: Some(failure.clone()), ..report.clone() };
        let folder = session.keep_failure(&report, failure);
        Some(folder.and_then(|folder| runs::write_chart(&folder, &self.chart).map(|()| folder)))
    }
}

/// The value of each node, if the engine takes this measure only at the end of a run.
fn sizes(measures: &Measures, measure: &Measure) -> Vec<(NodeId, u64)> {
    let Measure::Gauge(name) = measure else { return Vec::new() };
    let is_size = ["disk-bytes", "state-bytes"].contains(&name.as_str());
    let named = measures.rest.gauges.iter().filter(|((known, _), _)| is_size && known == name);
    named.filter_map(|((_, node), size)| Some(((*node)?, *size))).collect()
}

fn requiring(mut recipe: Recipe, wanted: &Limit) -> Recipe {
    for limit in recipe.deployment.iter_mut().flat_map(|deployment| &mut deployment.limits) {
        limit.required |= Reading::new(limit, None).limit == *wanted;
    }
    recipe
}
