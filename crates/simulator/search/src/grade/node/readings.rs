//! The values of all limits of some clusters.

use splitbrain_sim::Subject;
use splitbrain_sim::measures::{Amount, Limit, Measure, Reading};

use crate::campaign::Report;
use crate::grade::Clusters;

/// The readings in the order of [`Clusters::all_limits`]. An estimated size counts as not measured.
pub(super) fn of(clusters: &Clusters, node: &dyn Subject, report: &Report) -> Vec<Reading> {
    let cost = |limit: &Limit| {
        let is_estimate = limit.measure == Measure::BytesPerMessage && node.estimates_sizes();
        Reading::new(limit, limit.measure.of(&report.metrics).filter(|_| !is_estimate))
    };
    let mut all = Vec::from_iter(clusters.limits.iter().filter(|it| it.is_cost()).map(cost));
    for (deployment, (_, pool)) in clusters.deployments.iter().zip(&report.pools) {
        let readings = pool.readings();
        all.extend(deployment.limits.iter().enumerate().map(|(at, limit)| {
            let found = readings.get(at);
            Reading::new(limit, found.and_then(|it| it.value)).in_cluster(found.map(|it| it.seed))
        }));
    }
    for limit in &clusters.limits {
        all.extend(clusters.ratios.get(&limit.name).map(|names| ratio(limit, names, &all)));
    }
    all
}

/// The value of one limit divided by that of another. Its cluster is that of the first.
fn ratio(limit: &Limit, names: &[String; 2], all: &[Reading]) -> Reading {
    let worst = Reading::worst_of_each(all);
    let [above, below] =
        names.each_ref().map(|name| worst.iter().find(|it| it.limit.name == *name));
    let value = |reading: Option<&&Reading>| reading?.value.map(Amount::thousandths);
    let ratio = || value(above)?.saturating_mul(1_000).checked_div(value(below)?);
    Reading::new(limit, ratio().map(Amount::from_thousandths))
        .in_cluster(above.and_then(|reading| reading.cluster()))
}
