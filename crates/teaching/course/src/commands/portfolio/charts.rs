//! The charts of the portfolio: throughput against machines, and latency under overload. Both show
//! runs that have decided a medal.

use std::fs;

use anyhow::{Context, Result};
use splitbrain_checkers::show::sheet::{self, Layer, Paint, Pen, Sheet};
use splitbrain_search::grade::Clusters;
use splitbrain_sim::{Cluster, Recipe, RecipeError, Subject, draw_deployed};
use splitbrain_term::text::count;

use super::claims::Claims;
use crate::commands::grading::rerun::Rerun;
use crate::commands::grading::scratch::Desk;
use crate::commands::lab::Lab;
use crate::folder::Folder;

/// The step and the exercise whose first deployment is an overload, the more telling one first.
pub(super) const OVERLOADS: [&str; 2] = ["store-overload", "overload"];

/// The numbers of machines with which the store was measured, each with its requests per second.
pub(super) fn throughputs(claims: &Claims) -> Vec<(u64, u64)> {
    let named = claims.exercises.iter().flat_map(|claim| &claim.readings);
    let points = named.filter_map(|it| {
        let machines = it.limit.name.strip_prefix("throughput-")?.parse().ok()?;
        Some((machines, it.value?.thousandths() / 1_000))
    });
    points.filter(|(machines, served)| *machines > 0 && *served > 0).collect()
}

/// `2.59`
pub(super) fn factor(value: u64, base: u64) -> String {
    let hundredths = value.saturating_mul(100) / base;
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

/// A bar for each number of machines, within the outline of perfect scaling.
#[expect(clippy::float_arithmetic, reason = "positions in a picture")]
pub(super) fn scaling(points: &[(u64, u64)]) -> Option<String> {
    const LEFT: f64 = 110.0;
    const BAR: f64 = 560.0;
    const TITLE: &str = "Throughput by machine count";
    let &(fewest, base) = points.first()?;
    let ideal = |machines: u64| base * machines / fewest;
    let most = points.iter().map(|(machines, served)| ideal(*machines).max(*served)).max()?;
    let wide = |value: u64| value as f64 / most as f64 * BAR;
    let (mut sheet, mut y) = (Sheet::default(), 44.0);
    sheet.text(Layer::Text, [20.0, 22.0], TITLE, Pen { size: 14, ..Pen::BOLD });
    for &(machines, served) in points {
        let outline = Paint::line("edge", 1.0).dashed(&[4, 3]);
        sheet.rect(Layer::Back, [LEFT, y, wide(ideal(machines)), 24.0], outline);
        sheet.rect(Layer::Front, [LEFT, y, wide(served), 24.0], Paint::new("green", ""));
        sheet.text(Layer::Text, [20.0, y + 12.0], &format!("{machines} machines"), Pen::PLAIN);
        let label = format!("{}/s, × {}", count(served), factor(served, base));
        let x = LEFT + wide(ideal(machines).max(served)) + 10.0;
        sheet.text(Layer::Text, [x, y + 12.0], &label, Pen::BOLD);
        y += 34.0;
    }
    let legend = "peak requests served per second; dashed: perfect scaling";
    sheet.text(Layer::Text, [LEFT, y + 6.0], legend, Pen::MUTED);
    Some(sheet::svg(&[sheet], [860.0, y + 24.0], TITLE))
}

/// Runs the first cluster of this exercise or step once more, for its chart.
pub(super) fn overload(lab: &Lab, folder: &'static Folder) -> Result<String> {
    let Clusters { seeds, config, variety, deployments, .. } = &folder.exercise.clusters;
    let deployment = deployments.first().context("it has no deployment")?;
    let recipe = draw_deployed(&Elsewhere(folder), deployment, *variety, config, seeds.start)?;
    let run = Desk::of(&lab.root)?.programs.join("overload.run");
    Rerun::new(lab, folder)?.rerun_in(&recipe, &run)?;
    fs::read_to_string(run.join("chart.svg")).context("the overload run has no chart")
}

/// The learner's program, of which a recipe needs only the names.
struct Elsewhere(&'static Folder);

impl Subject for Elsewhere {
    fn name(&self) -> &str {
        self.0.name
    }

    fn workload(&self) -> &'static str {
        &self.0.exercise.workload
    }

    fn cluster(&self, _: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        Err(RecipeError::Config("it runs in a separate process".into()))
    }
}
