//! Aggregates calls and gauges as they arrive, so that drawing the charts never rereads them.

use std::collections::BTreeMap;

use serde::Serialize;

use super::telemetry::{Call, LogLine, METRICS};

/// A chart has at most this many bars, so that it fits in a terminal next to its title.
const BARS_MAX: u64 = 40;
/// A bar covers a multiple of this time.
const STEP_US: u64 = 250_000;

#[derive(Serialize)]
pub(super) struct Chart {
    pub(super) title: String,
    pub(super) unit: String,
    pub(super) values: Vec<u64>,
    /// The value of a bar at full height.
    pub(super) scale: u64,
}

#[derive(Default)]
pub(super) struct Metrics {
    pub(super) requests: Series,
    pub(super) failures: Series,
    rejections: Series,
    response_times: Series,
    latencies: BTreeMap<String, Series>,
    /// By title and unit.
    gauges: BTreeMap<(String, String), Series>,
}

/// One value per step.
#[derive(Default)]
pub(super) struct Series(BTreeMap<u64, u64>);

impl Metrics {
    /// Counts a customer's request that has ended.
    pub(super) fn add_request(&mut self, at_us: u64, call: &Call) {
        *self.requests.at(at_us) += 1;
        *self.failures.at(at_us) += u64::from(!call.served);
        *self.rejections.at(at_us) += u64::from(call.served && !call.succeeded);
    }

    /// A call in flight may be added repeatedly.
    pub(super) fn add_latency(&mut self, at_us: u64, call: &Call) {
        let series = if call.is_request() {
            &mut self.response_times
        } else {
            self.latencies.entry(call.to.clone()).or_default()
        };
        series.raise(at_us, call.duration_us().div_ceil(1_000));
    }

    /// If the line is a gauge's sample, it applies until the next one, but at most for `valid_us`.
    pub(super) fn add_sample(&mut self, line: &LogLine, valid_us: u64) {
        if line.host == METRICS
            && let [title, unit, value] = Vec::from_iter(line.text.split('|'))[..]
            && let Ok(value) = value.parse()
        {
            let series = self.gauges.entry((title.into(), unit.into())).or_default();
            series.raise(line.at_us, value);
            (1..=valid_us / STEP_US).for_each(|it| *series.at(line.at_us + it * STEP_US) = value);
        }
    }

    /// Returns the time that each bar covers, and the charts.
    pub(super) fn charts(&self, end_us: u64) -> (u64, Vec<Chart>) {
        let bar_us = end_us.div_ceil(BARS_MAX).next_multiple_of(STEP_US);
        let bars = |series: &Series, combine: fn(u64, u64) -> u64| {
            let value = |bar| series.between(bar * bar_us, (bar + 1) * bar_us).fold(0, combine);
            Vec::from_iter((0..end_us.div_ceil(bar_us)).map(value))
        };
        let mut charts = vec![
            Chart::counts("Requests", bars(&self.requests, u64::saturating_add)),
            Chart::counts("5xx and timeouts", bars(&self.failures, u64::saturating_add)),
            Chart::counts("4xx", bars(&self.rejections, u64::saturating_add)),
            Chart::latencies("Response time".into(), bars(&self.response_times, u64::max)),
        ];
        for (server, series) in &self.latencies {
            charts.push(Chart::latencies(format!("Latency of {server}"), bars(series, u64::max)));
        }
        for ((title, unit), series) in &self.gauges {
            let unit = format!(" {unit}");
            charts.push(Chart { unit, ..Chart::counts(title, bars(series, u64::max)) });
        }
        (bar_us, charts)
    }
}

impl Series {
    pub(super) fn between(&self, from_us: u64, to_us: u64) -> impl Iterator<Item = u64> {
        self.0.range(from_us / STEP_US..to_us.div_ceil(STEP_US)).map(|it| *it.1)
    }

    fn at(&mut self, at_us: u64) -> &mut u64 {
        self.0.entry(at_us / STEP_US).or_default()
    }

    fn raise(&mut self, at_us: u64, value: u64) {
        let peak = self.at(at_us);
        *peak = value.max(*peak);
    }
}

impl Chart {
    pub(super) fn counts(title: &str, values: Vec<u64>) -> Self {
        Self {
            title: title.into(),
            unit: String::new(),
            scale: values.iter().copied().fold(1, u64::max),
            values,
        }
    }

    fn latencies(title: String, values: Vec<u64>) -> Self {
        // Without a minimum, a healthy server's two milliseconds would look alarming.
        Self {
            title,
            unit: " ms".into(),
            scale: values.iter().copied().fold(500, u64::max),
            values,
        }
    }

    /// The highest value with its unit, such as `1 session` or `3 sessions`.
    pub(super) fn peak(&self) -> String {
        let (peak, unit) = (self.values.iter().copied().max().unwrap_or(0), self.unit.as_str());
        let singular = unit.strip_suffix('s').filter(|_| peak == 1 && unit != " ms");
        format!("{peak}{}", singular.unwrap_or(unit))
    }
}
