//! Formats a dashboard for the terminal, as plain files, and as an image for the portfolio.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use splitbrain_checkers::show::place::escaped;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_term::text::{plural, shown, wrapped};

use super::dashboard::Dashboard;
use super::metrics::Chart;
use super::telemetry::Call;
use crate::commands::lab::paths;

const BLOCKS: [char; 9] = ['·', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// With more alerts than this, the summary would not fit on the screen.
const ALERTS_SHOWN: usize = 2;
const LINE_MAX: usize = 1_000;

impl Dashboard {
    pub(crate) const FILES: [&str; 5] =
        ["alerts.txt", "metrics.csv", "logs.txt", "traces.txt", "charts.svg"];

    pub(crate) fn save(&self, directory: &Path) -> Result<()> {
        let alerts = self.alerts.iter().map(|it| line(it.at_us, &it.check, &it.message));
        let logs = self.logs.iter().map(|it| line(it.at_us, &it.host, &it.text));
        let texts = [alerts.collect(), self.csv(), logs.collect(), self.trace_list(), self.svg()];
        let mut files = Self::FILES.into_iter().zip(texts);
        files.try_for_each(|(name, text)| paths::write(&directory.join(name), text))
    }

    /// Such as `3 alerts; 2 of 80 requests failed`.
    pub(crate) fn totals(&self) -> String {
        let requests = || self.traces.iter().filter_map(|it| it.request.as_ref());
        format!(
            "{}; {} of {} failed",
            plural(self.alerts.len() as u64, "alert"),
            requests().filter(|it| !it.served && !it.pending).count(),
            plural(requests().count() as u64, "request")
        )
    }

    /// The first alerts and the charts.
    pub(super) fn summary(&self) -> String {
        let mut text = String::new();
        for line in wrapped(&self.description, COLUMNS - 2, 3).iter().filter(|it| !it.is_empty()) {
            _ = writeln!(text, "  {line}");
        }
        let room = if self.description.is_empty() { ALERTS_SHOWN } else { 1 };
        for alert in self.alerts.iter().take(room) {
            let mut time = format!("{} s", seconds(alert.at_us));
            for line in wrapped(&alert.message, COLUMNS - 12, 3) {
                _ = writeln!(text, "{:>10}  {line}", std::mem::take(&mut time));
            }
        }
        _ = writeln!(text, "  In total: {}.\n", self.totals());
        text + &self.sparklines()
    }

    /// One row per chart, followed by the learner's actions and the time axis.
    pub(super) fn sparklines(&self) -> String {
        let mut text = String::new();
        for chart @ Chart { title, values, scale, .. } in &self.charts {
            let peak = chart.peak();
            let level = |value: &u64| usize::try_from((8 * value).div_ceil(*scale));
            let bars = String::from_iter(values.iter().flat_map(level).map(|it| BLOCKS[it]));
            _ = writeln!(text, "  {title:<20} {bars} max {peak}");
        }
        if !self.actions.is_empty() {
            let has_action = |bar| self.actions.iter().any(|it| it.at_us / self.bar_us == bar);
            let marks = (0..self.bars() as u64).map(|it| if has_action(it) { '▲' } else { ' ' });
            _ = writeln!(text, "  {:<20} {}", "Your actions", String::from_iter(marks).trim_end());
        }
        let width = self.bars().saturating_sub(1);
        _ = writeln!(text, "{:23}0{:>width$}", "", self.end());
        text
    }

    fn bars(&self) -> usize {
        self.charts.first().map_or(0, |it| it.values.len())
    }

    fn end(&self) -> String {
        format!("{} s", (self.bars() as u64 * self.bar_us + 500_000) / 1_000_000)
    }

    fn csv(&self) -> String {
        let mut text = String::from("Seconds");
        for Chart { title, unit, .. } in &self.charts {
            text += &if unit.is_empty() {
                format!(",{title}")
            } else {
                format!(",{title} (max{unit})")
            };
        }
        for bar in 0..self.bars() {
            _ = write!(text, "\n{}", seconds(bar as u64 * self.bar_us));
            text.extend(self.charts.iter().map(|it| format!(",{}", it.values[bar])));
        }
        text + "\n"
    }

    fn trace_list(&self) -> String {
        let row = |call: &Call, parties: String| {
            let millis = call.duration_us().div_ceil(1_000);
            let text = format!("{} → {} ({millis} ms)", call.request, call.response);
            line(call.start_us, &parties, &text)
        };
        let mut text = String::new();
        for trace in &self.traces {
            text += &match (&trace.request, trace.calls.first()) {
                (Some(request), _) => row(request, request.to.clone()),
                (None, Some(first)) => line(first.start_us, &first.from, "background work"),
                (None, None) => continue,
            };
            for call in &trace.calls {
                text += &row(call, format!("  {} → {}#{}", call.from, call.to, call.connection));
            }
            text.push('\n');
        }
        text
    }

    fn svg(&self) -> String {
        const ROW: u64 = 52;
        let (bars, end) = (self.bars() as u64, self.end());
        let mut values = vec![0; self.bars()];
        for (bar, value) in (0..).zip(&mut values) {
            *value = self.alerts.iter().filter(|it| it.at_us / self.bar_us == bar).count() as u64;
        }
        let alerts = Chart::counts("Alerts", values);
        let (height, mut body) = (ROW * (self.charts.len() as u64 + 1) + 24, String::new());
        for (row, chart) in (1..).zip([&alerts].into_iter().chain(&self.charts)) {
            let (base, peak, title) = (row * ROW, chart.peak(), escaped(&chart.title));
            _ = write!(
                body,
                "<text x='10' y='{y}'>{title}</text><text x='370' y='{y}' text-anchor='end'>max \
                 {peak}</text><path d='M10 {base}h360' stroke='#c4ccd6'/><path fill='{}' d='",
                if row == 1 { "#c73b00" } else { "#113eb2" },
                y = base - 34,
            );
            for (bar, value) in (0..).zip(&chart.values).filter(|it| *it.1 > 0) {
                let (left, top) = (10 + 360 * bar / bars, (28 * value).div_ceil(chart.scale));
                _ = write!(body, "M{left} {base}v-{top}h{}v{top}z", 360 / bars - 1);
            }
            body += "'/>\n";
        }
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' width='380' height='{height}' viewBox='0 0 380 \
             {height}' font-family='sans-serif' font-size='12' fill='#1b2330'><rect width='380' \
             height='{height}' fill='#fff'/>\n{body}<text x='10' y='{y}'>0</text><text x='370' \
             y='{y}' text-anchor='end'>{end}</text></svg>\n",
            y = height - 8
        )
    }
}

fn line(at_us: u64, source: &str, text: &str) -> String {
    format!("{:>7}  {source}: {}\n", seconds(at_us), shown(text, LINE_MAX))
}

pub(super) fn seconds(micros: u64) -> String {
    format!("{}.{:03}", micros / 1_000_000, micros / 1_000 % 1_000)
}
