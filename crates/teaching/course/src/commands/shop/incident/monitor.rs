//! The dashboard of a shift, which grows with each batch of telemetry.
//!
//! The viewer polls a small `dashboard.json`. Traces and logs are appended to `updates.jsonl`
//! instead, so that neither side handles the old ones again.

mod terminal;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::dashboard::{Action, Alert, Dashboard};
use super::metrics::Metrics;
use super::telemetry::{CUSTOMER, Call, LogLine, METRICS};
use super::traces::Traces;
use crate::commands::lab::paths;

/// Another company runs this machine, so only the shop's calls to it are visible.
const PARTNER: &str = "partner";
/// A gauge keeps its value for this long, which bridges the time between its samples.
const SAMPLE_VALID_US: u64 = 5_000_000;
/// Without a minimum, a single busy session would fill its chart.
const SCALE_MIN: u64 = 5;

#[derive(Default)]
pub(crate) struct Monitor {
    title: String,
    now_us: u64,
    has_ended: bool,
    machines: Vec<Machine>,
    alerts: Vec<Alert>,
    actions: Vec<Action>,
    metrics: Metrics,
    traces: Traces,
    /// Includes the lines that the learner does not see.
    logs: Vec<LogLine>,
    requests_in_flight: usize,
    published: Published,
}

#[derive(Default)]
struct Published {
    file: PathBuf,
    bytes: usize,
    logs: usize,
    outdated_traces: BTreeSet<usize>,
}

#[derive(Deserialize)]
struct Batch {
    now_us: u64,
    calls: Vec<Call>,
    logs: Vec<LogLine>,
    machines: Vec<Machine>,
}

#[derive(Deserialize, Serialize)]
struct Machine {
    name: String,
    state: String,
    restarts: u64,
    release: u64,
    role: Option<String>,
}

impl Monitor {
    pub(crate) fn new(title: &str) -> Self {
        Self { title: title.into(), ..Self::default() }
    }

    /// Adds a live run's response to a `telemetry` request.
    pub(crate) fn update(&mut self, response: Value) -> Result<()> {
        let Batch { now_us, mut calls, logs, mut machines } =
            serde_json::from_value(response).context("failed to read the telemetry")?;
        machines.retain(|it| it.name != PARTNER);
        calls.retain(|call| call.is_request() || machines.iter().any(|it| it.name == call.from));
        // A worker may wait on several queues. Its work belongs to the wait that has just ended.
        calls.retain(|it| !(it.blocking && it.pending));
        calls.sort_by_key(Call::active_since_us);
        (self.now_us, self.machines) = (now_us, machines);
        self.requests_in_flight = calls.iter().filter(|it| it.pending && it.is_request()).count();
        for mut call in calls {
            // If calls counted from their start, the latest bars would never show a timeout.
            if call.pending {
                call.response = "in progress".into();
            } else if call.is_request() {
                self.metrics.add_request(call.end_us, &call);
            }
            if !call.blocking {
                self.metrics.add_latency(call.end_us, &call);
            }
            self.published.outdated_traces.insert(self.traces.add(call));
        }
        for line in logs {
            self.metrics.add_sample(&line, SAMPLE_VALID_US);
            self.logs.push(line);
        }
        Ok(())
    }

    pub(crate) fn alert(&mut self, at_us: u64, check: &str, message: &str) {
        self.alerts.push(Alert { at_us, check: check.into(), message: message.into() });
    }

    pub(crate) fn action(&mut self, at_us: u64, text: &str) {
        self.actions.push(Action { at_us, text: text.into() });
    }

    pub(crate) const fn end(&mut self) {
        self.has_ended = true;
    }

    /// A host's log lines with their times, even if the dashboard hides them.
    pub(crate) fn lines_of(&self, host: &str) -> impl Iterator<Item = (u64, &str)> {
        self.logs.iter().filter(move |it| it.host == host).map(|it| (it.at_us, &*it.text))
    }

    /// Updates the files that the viewer reads.
    pub(crate) fn publish(&mut self, directory: &Path) -> Result<()> {
        let file = directory.join("updates.jsonl");
        if self.published.file != file || !file.is_file() {
            paths::write(&file, "")?;
            let outdated_traces = (0..self.traces.all.len()).collect();
            self.published = Published { file, outdated_traces, ..Published::default() };
        }
        self.append_update().context("failed to update the dashboard")?;
        let mut overview = json!(self.overview());
        overview["live"] = json!({
            // A resumed shift writes its updates again, and an open page must then start over.
            "writer": std::process::id(),
            "bytes": self.published.bytes,
            "now_us": self.now_us,
            "has_ended": self.has_ended,
            "machines": self.machines,
        });
        paths::replace(&directory.join("dashboard.json"), &overview.to_string()).map(drop)
    }

    /// Copies everything so far.
    pub(crate) fn dashboard(&self) -> Dashboard {
        let logs = self.visible_logs(0).cloned().collect();
        Dashboard { traces: self.traces.all.clone(), logs, ..self.overview() }
    }

    /// The dashboard without its traces and logs.
    fn overview(&self) -> Dashboard {
        let (bar_us, mut charts) = self.metrics.charts(self.now_us + 1);
        for chart in &mut charts {
            chart.scale = chart.scale.max(SCALE_MIN);
        }
        let (title, alerts) = (self.title.clone(), self.alerts.clone());
        let actions = self.actions.clone();
        Dashboard {
            exercise: "shift",
            title,
            alerts,
            actions,
            bar_us,
            charts,
            ..Dashboard::default()
        }
    }

    fn visible_logs(&self, first: usize) -> impl DoubleEndedIterator<Item = &LogLine> {
        self.logs[first..].iter().filter(|it| ![CUSTOMER, METRICS, PARTNER].contains(&&*it.host))
    }

    /// Each line is a pair: the changed traces with their indices, and the new log lines.
    fn append_update(&mut self) -> Result<()> {
        let outdated = self.published.outdated_traces.iter();
        let traces = Vec::from_iter(outdated.map(|it| (it, &self.traces.all[*it])));
        let logs = Vec::from_iter(self.visible_logs(self.published.logs));
        if traces.is_empty() && logs.is_empty() {
            return Ok(());
        }
        let line = serde_json::to_string(&(traces, logs))? + "\n";
        File::options().append(true).open(&self.published.file)?.write_all(line.as_bytes())?;
        self.published.bytes += line.len();
        self.published.logs = self.logs.len();
        self.published.outdated_traces.clear();
        Ok(())
    }
}
