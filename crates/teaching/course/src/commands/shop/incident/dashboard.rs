//! The alerts, charts, traces and logs of one run. The viewer reads them from `dashboard.json`.

use serde::Serialize;

use super::metrics::{Chart, Metrics};
use super::telemetry::{CUSTOMER, Call, LogLine, METRICS, SERVICE, Telemetry};
use super::traces::{Trace, Traces};
use crate::folder::Folder;
use crate::incident::{Scenario, Suspect};

#[derive(Default, Serialize)]
pub(crate) struct Dashboard {
    pub(super) exercise: &'static str,
    pub(super) title: String,
    pub(super) scenario: String,
    pub(super) description: String,
    pub(super) is_original: bool,
    pub(super) suspects: Vec<Suspect>,
    pub(super) without: Vec<String>,
    pub(crate) alerts: Vec<Alert>,
    pub(super) actions: Vec<Action>,
    pub(super) bar_us: u64,
    pub(super) charts: Vec<Chart>,
    pub(super) traces: Vec<Trace>,
    pub(super) logs: Vec<LogLine>,
}

#[derive(Clone, Serialize)]
pub(crate) struct Alert {
    pub(super) at_us: u64,
    pub(crate) check: String,
    pub(crate) message: String,
}

/// Something that the learner did during a shift.
#[derive(Clone, Serialize)]
pub(super) struct Action {
    pub(super) at_us: u64,
    pub(super) text: String,
}

impl Dashboard {
    pub(super) fn new(folder: &Folder, scenario: &Scenario, telemetry: &Telemetry) -> Self {
        let alerts = telemetry.script_log().filter_map(|line| {
            let (check, message) = line.text.split_once(": ")?;
            let alert = Alert { at_us: line.at_us, check: check.into(), message: message.into() };
            folder.settings.checks.contains_key(check).then_some(alert)
        });
        let last_call = telemetry.calls.iter().map(|it| it.start_us).max();
        let end_us = telemetry.finished_us().or(last_call).unwrap_or(0) + 1;
        // The scripts' other calls audit the shop, and are not production traffic.
        let is_script = |host: &str| [CUSTOMER, METRICS].contains(&host);
        let calls = telemetry.calls.iter().filter(|it| !is_script(&it.from) || it.is_request());
        let mut calls = Vec::from_iter(calls.filter(|it| it.start_us < end_us));
        calls.sort_by_key(|it| it.start_us);
        let (bar_us, charts) = metrics(&calls, &telemetry.logs).charts(end_us);
        Self {
            exercise: folder.name,
            title: folder.settings.title.clone(),
            scenario: scenario.name.clone(),
            description: scenario.description.clone(),
            is_original: false,
            suspects: Vec::new(),
            without: Vec::new(),
            alerts: alerts.collect(),
            actions: Vec::new(),
            bar_us,
            charts,
            traces: traces(&calls),
            logs: telemetry.logs.iter().filter(|it| !is_script(&it.host)).cloned().collect(),
        }
    }
}

fn metrics(calls: &[&Call], logs: &[LogLine]) -> Metrics {
    let mut metrics = Metrics::default();
    for call in calls.iter().filter(|it| it.is_request() || it.from.starts_with(SERVICE)) {
        metrics.add_latency(call.start_us, call);
        if call.is_request() {
            metrics.add_request(call.start_us, call);
        }
    }
    for line in logs {
        metrics.add_sample(line, 0);
    }
    metrics
}

fn traces(calls: &[&Call]) -> Vec<Trace> {
    let mut traces = Traces::default();
    for &call in calls {
        traces.add(call.clone());
    }
    traces.all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_grouped_into_traces_and_bars() {
        let rows = [
            ("customer", "app-1", None, 0),
            ("app-2", "db", None, 1),
            ("app-1", "db", Some(0), 2),
            ("app-2", "bank", None, 9),
            ("app-2", "db", None, 1_500),
        ];
        let calls = Vec::from_iter((0..).zip(rows).map(|(id, (from, to, parent, ms))| {
            let (from, to, start_us) = (from.into(), to.into(), ms * 1_000);
            Call { id, parent, from, to, start_us, end_us: start_us + 5_000, ..Call::default() }
        }));
        let calls = Vec::from_iter(&calls);
        let ids = |trace: &Trace| Vec::from_iter(trace.calls.iter().map(|it| it.id));
        assert_eq!(Vec::from_iter(traces(&calls).iter().map(ids)), [vec![2], vec![1, 3], vec![4]]);
        let (_, charts) = metrics(&calls, &[]).charts(40_000_000);
        let values = Vec::from_iter(charts.iter().map(|it| [it.values[0], it.values[1]]));
        assert_eq!(values, [[1, 0], [1, 0], [0, 0], [5, 0], [5, 0], [5, 5]]);
    }
}
