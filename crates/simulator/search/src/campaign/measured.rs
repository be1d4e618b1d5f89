//! The part of a report that covers deployments: their measures and their limits.
//!
//! IDEA        A limit that the clusters miss together is a failure like any other: the finding
//!             `LOAD-LIMIT` in the worst of them. One cluster is shown: the one that has failed, or
//!             else the first.
//! READ NEXT   measured/screen.rs → chart.rs; session/measured.rs

mod bottleneck;
mod screen;

use serde_json::{Value, json};
use splitbrain_core::account::Account;
use splitbrain_core::remark::NOTE;
use splitbrain_core::{Finding, Validity};
use splitbrain_report::chart::Chart;
use splitbrain_sim::measures::{
    Amount, LIMIT_MISSED, Limit, Measure, Measures, Pool, Reading, Tally,
};
use splitbrain_sim::{Detail, Effort, Recipe, RecipeError, Run, Subject, run};

use super::{Control, Failure, Found, Plan, Report, examine, is_under_load, stopwatch, traced};
use crate::account::Asked;
use bottleneck::bottleneck;
pub(crate) use screen::share;

/// The run whose chart is shown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shown {
    pub(crate) recipe: Recipe,
    run: Run,
    measures: Measures,
    missed: Option<Limit>,
}

impl Found {
    /// The report with an account of what was asked for. It is a failure if the runs together miss
    /// a limit of their deployment.
    pub(super) fn held_to(
        self,
        asked: &Asked,
        subject: &dyn Subject,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Report, RecipeError> {
        let Self { mut report, effects, first, is_late, long_run } = self;

        let is_stopped = control.is_stopped() && report.failure.is_none();
        if !subject.deployments().is_empty() && !is_stopped {
            let failed = report.failure.as_ref().map(|failure| failure.seed);
            let seed = failed.or(report.missed().map(|reading| reading.seed));
            let recipe = plan.recipe(subject, seed.unwrap_or(plan.seeds.start));
            let run = match first.filter(|_| recipe.seed == plan.seeds.start) {
                Some(run) => run,
                None => run(subject, &recipe, Detail::Verdict)?,
            };
            report = report.showing(subject, recipe, run)?;
        }

        let mut account = effects.account(subject.deployments(), &plan.config, asked);
        account.notes.extend(effects.notes(subject));
        let limited: u64 = report.pools.iter().map(|(_, pool)| pool.clusters()).sum();
        if let (1.., others @ 1..) = (limited, report.worlds.saturating_sub(limited)) {
            let text = format!(
                "metrics cover the first {limited} runs; another {others} tested other conditions"
            );
            account.notes.insert(0, (NOTE.into(), text));
        }
        if let Some(why) = long_run {
            account.pass_over("a long fault-free run", why);
        }
        if is_late {
            account
                .pass_over("additional runs", "the time budget ran out because the node is slow");
        }

        Ok(report.with_account(account))
    }
}

impl Report {
    /// The same verdict with this account. A search that has ended early has no gaps to name.
    #[must_use]
    pub fn with_account(mut self, mut account: Account) -> Self {
        if self.validity() != Validity::Valid {
            (account.missing, account.idle, account.notes) = Default::default();
        } else if !account.missing.is_empty() {
            self.undecided = (self.worlds, None);
        }
        Self { account, ..self }
    }

    /// Runs one recipe again. A failure that has a story is shrunk, if `effort` allows that.
    ///
    /// # Errors
    /// When the recipe cannot be run.
    pub fn replay(
        subject: &dyn Subject,
        recipe: Recipe,
        effort: Effort,
    ) -> Result<Self, RecipeError> {
        let elapsed = stopwatch();
        let Some(deployment) = recipe.deployment.clone() else {
            let failure = examine(subject, recipe, effort)?;
            let report = Self::of(subject, &failure.run, elapsed());
            let failure = (failure.run.verdict.validity() == Validity::Invalid).then_some(failure);
            return Ok(Self { failure, ..report });
        };

        let run = run(subject, &recipe, Detail::Verdict)?;
        let mut report = Self::of(subject, &run, elapsed());
        if run.verdict.validity() == Validity::Invalid {
            report.failure = Some(examine(subject, recipe.clone(), effort)?);
        }
        if let Some(measures) = &run.measures {
            report.pools =
                vec![(deployment.name, Pool::of(recipe.seed, measures, &deployment.limits))];
        }
        report.showing(subject, recipe, run)
    }

    /// The measures of the cluster that has failed, or else of the first one.
    pub fn measures(&self) -> Option<&Measures> {
        self.shown.as_ref().map(|shown| &shown.measures)
    }

    /// The sum of all clusters.
    pub fn tally(&self) -> Tally {
        self.measured_pools().map(|(_, pool)| pool.tally()).collect()
    }

    /// The limits of all deployments, with their values.
    pub fn readings(&self) -> Vec<Reading> {
        self.measured_pools().flat_map(|(_, pool)| pool.readings()).collect()
    }

    /// The chart of the cluster that has failed, or else of the first one.
    pub fn chart(&self) -> Option<Chart> {
        let Shown { recipe, measures, missed, .. } = self.shown.as_ref()?;
        let deployment = recipe.deployment.as_ref()?;
        let title = format!("{}, {}", self.program, caption(recipe));
        Some(Chart::limited(measures, missed.as_ref(), &deployment.limits).titled(&title))
    }

    /// The run of the chart, with a trace.
    pub(crate) fn traced(&self, subject: &dyn Subject) -> Result<Option<Run>, RecipeError> {
        match (&self.failure, &self.shown) {
            (Some(failure), _) => Ok(Some(failure.run.clone())),
            (None, Some(shown)) => traced(subject, &shown.recipe, shown.run.clone()).map(Some),
            (None, None) => Ok(None),
        }
    }

    /// Whether the chart explains the verdict, and no story does.
    pub(crate) fn is_charted(&self) -> bool {
        self.shown.as_ref().is_some_and(|shown| match &self.failure {
            // A run that is too long for a whole trace has no history, either.
            Some(failure) => {
                failure.finding.id == LIMIT_MISSED
                    || (is_under_load(&shown.recipe) && failure.smallest().1.history.is_none())
            }
            None => is_under_load(&shown.recipe),
        })
    }

    /// Adds the figures of the deployments to the verdict's JSON, if there is a chart.
    pub(super) fn describe_deployments(&self, value: &mut Value) {
        let Some(chart) = self.chart() else { return };
        let reading = |reading: &Reading| {
            let Reading { limit, value, seed, .. } = reading;
            json!({ "limit": limit, "value": value, "holds": reading.holds(), "worst_seed": seed })
        };
        let pool = |(name, pool): &(String, Pool)| {
            let limits: Vec<Value> = pool.readings().iter().map(reading).collect();
            let (clusters, figures) = (pool.clusters(), figures(pool.tally()));
            json!({ "name": name, "clusters": clusters, "figures": figures, "limits": limits })
        };
        value["deployments"] = self.measured_pools().map(pool).collect();
        value["bottleneck"] = json!(self.measures().and_then(bottleneck));
        value["goes_wrong_ms"] = json!(chart.moment().map(splitbrain_core::Time::as_millis));
    }

    /// The deployments that have had a run.
    fn measured_pools(&self) -> impl Iterator<Item = &(String, Pool)> {
        self.pools.iter().filter(|(_, pool)| pool.clusters() > 0)
    }

    /// The first limit that the clusters miss together, if there is no other verdict.
    fn missed(&self) -> Option<Reading> {
        let is_complete = self.failure.is_none() && self.worlds == self.wanted;
        self.readings().into_iter().find(|reading| is_complete && !reading.holds())
    }

    /// Adds the cluster that is shown. If a limit is missed, this cluster becomes the failure.
    fn showing(
        mut self,
        subject: &dyn Subject,
        recipe: Recipe,
        mut run: Run,
    ) -> Result<Self, RecipeError> {
        let measures = run.measures.take().unwrap_or_default();
        let limits = recipe.deployment.iter().flat_map(|deployment| &deployment.limits);
        let is_missed = |limit: &&Limit| !measures.value(limit).is_some_and(|it| limit.allows(it));
        let mut missed = limits.filter(|limit| limit.required).find(is_missed).cloned();
        if let Some(Reading { limit, value, .. }) = self.missed() {
            let since = measures.trouble_begins(&limit).map(|at| format!("; degrades at {at}"));
            let sentence = limit.sentence(value) + &since.unwrap_or_default();
            let finding = Finding::new(LIMIT_MISSED, sentence);
            let mut run = traced(subject, &recipe, run.clone())?;
            run.verdict.findings = vec![finding.clone()];
            let (seed, recipe) = (recipe.seed, recipe.clone());
            self.failure = Some(Failure { seed, finding, recipe, run, shrunk: None });
            missed = Some(limit);
        }
        Ok(Self { shown: Some(Shown { recipe, run, measures, missed }), ..self })
    }
}

/// `seed 3: the load triples`
fn caption(recipe: &Recipe) -> String {
    match recipe.deployment.as_ref().filter(|deployment| !deployment.name.is_empty()) {
        Some(deployment) => format!("seed {}: {}", recipe.seed, deployment.name),
        None => format!("seed {}", recipe.seed),
    }
}

/// A measure of the users.
pub(crate) fn value(tally: &Tally, measure: Measure) -> Option<Amount> {
    Limit::new("", measure).value(tally, &[])
}

/// What has happened to the users, as JSON.
pub(crate) fn figures(tally: &Tally) -> Value {
    let number = |measure| {
        value(tally, measure)
            .and_then(|amount| json!(amount).as_str()?.parse::<serde_json::Number>().ok())
    };
    json!({
        "users": tally.users,
        "served": tally.latency.count(),
        "tries": tally.tries,
        "refused": tally.refused,
        "timed_out": tally.timed_out,
        "served_percent": number(Measure::ServedPercent),
        "offered": number(Measure::Offered),
        "goodput": number(Measure::Goodput),
        "mean_ms": number(Measure::MeanMs),
        "p50_ms": number(Measure::P50Ms),
        "p99_ms": number(Measure::P99Ms),
        "p999_ms": number(Measure::P999Ms),
    })
}

/// Whether any node has taken time for a handler or for work.
pub(crate) fn takes_time(tally: &Tally) -> bool {
    tally.counts.keys().any(|(name, _)| name == "busy-us")
}
