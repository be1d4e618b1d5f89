//! Adds up the deploys in a test's runs, and says what they left untested.

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_stack_run::record::StepReport;
use splitbrain_term::text::{count, listed, plural};

/// For each step, the requests of all runs and the longest blockage in any of them.
#[derive(Clone, Default, serde::Serialize)]
pub(crate) struct DeployTotals(Vec<StepReport>);

impl DeployTotals {
    pub(super) fn add(&mut self, steps: &[StepReport]) {
        for (total, step) in self.0.iter_mut().zip(steps) {
            total.requests += step.requests;
            total.failed += step.failed;
            total.interrupted += step.interrupted;
            total.not_tested.retain(|it| step.not_tested.contains(it));
            if step.blocked_ms > total.blocked_ms {
                (total.blocked_ms, total.blocked_queries) = (step.blocked_ms, step.blocked_queries);
            }
        }
        self.0.extend(steps.iter().skip(self.0.len()).cloned());
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = (&'static str, String)> {
        self.0.iter().map(|it| {
            let requests = plural(it.requests, "request");
            let mut text = format!("{}: {} of {requests} failed", it.step, count(it.failed));
            if it.interrupted > 0 {
                text += &format!("; restarts interrupted {} more", count(it.interrupted));
            }
            if it.blocked_queries > 0 {
                let time = duration(it.blocked_ms * MS);
                text += &format!("; {} blocked for up to {time}", it.queries());
            }
            ("deploy", text)
        })
    }

    pub(super) fn gaps(&self, system: &System, is_real: bool) -> Vec<String> {
        if self.0.is_empty() {
            let gap = "the deploy: to test it, use --faults deploy";
            return system.deploy.first().map(|_| gap.into()).into_iter().collect();
        }
        let single =
            system.programs.iter().filter(|it| !it.versions.is_empty() && it.hosts.len() == 1);
        let mut gaps = Vec::from_iter(
            single.map(|it| format!("two versions of {} side by side: set copies = 2", it.name)),
        );
        for step in self.0.last().iter().filter(|it| !it.not_tested.is_empty()) {
            let calls = listed(&Vec::from_iter(step.not_tested.iter().take(3)));
            gaps.push(format!("calls that were not made after the deploy, such as {calls}"));
        }
        let one_way = system.deploy.iter().filter(|it| !it.rolls_back && !it.services.is_empty());
        let one_way = Vec::from_iter(one_way.map(|it| &it.name));
        if !one_way.is_empty() {
            gaps.push(format!("rolling back {}: set rollback = true", listed(&one_way)));
        }
        if !is_real && system.deploy.iter().any(|it| it.migration.is_some()) {
            gaps.push("the time to scan or rewrite a table: use 'splitbrain chaos'".into());
        }
        gaps.push("other faults during or after the deploy".into());
        gaps
    }
}
