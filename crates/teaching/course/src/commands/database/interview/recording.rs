//! What the clients saw in a saved run, and what the servers printed. Times are in milliseconds.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::ops::Range;
use std::path::Path;

use anyhow::Result;
use serde::Deserialize;
use splitbrain_term::text::{listed, shown};

use crate::commands::page_columns;

/// The time that one column of the chart stands for.
const COLUMN_MS: u64 = 100;
/// How long a client waits before it gives up. The file doesn't say when it began to connect.
const TIMEOUT_MS: u64 = 700;
const NO_RESPONSE: &str = "no response";
const LINES_MAX: usize = 6;

/// A part of `calls.json`.
#[derive(Deserialize)]
pub(super) struct Recording {
    calls: Vec<Call>,
    logs: Vec<Line>,
    #[serde(skip)]
    servers: Vec<String>,
}

#[derive(Deserialize)]
struct Call {
    from: String,
    to: String,
    request: String,
    response: String,
    succeeded: bool,
    end_us: u64,
}

#[derive(Deserialize)]
struct Line {
    at_us: u64,
    host: String,
    text: String,
}

impl Recording {
    pub(super) fn read(run: &Path, servers: usize) -> Result<Self> {
        let mut recording: Self = serde_json::from_slice(&std::fs::read(run.join("calls.json"))?)?;
        recording.calls.retain(|call| call.from.starts_with("client"));

        recording.servers = match servers {
            1 => vec!["db".into()],
            _ => (1..=servers).map(|number| format!("db-{number}")).collect(),
        };
        Ok(recording)
    }

    /// The servers that acknowledged a write in this period.
    pub(super) fn writers(&self, period: &Range<u64>) -> BTreeSet<&str> {
        self.writes(period).map(|call| call.to.as_str()).collect()
    }

    pub(super) fn longest_pause(&self, period: &Range<u64>) -> u64 {
        let times = self.writes(period).map(Call::end_ms).chain([period.start, period.end]);
        let times = Vec::from_iter(BTreeSet::from_iter(times));

        times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0)
    }

    /// One row for each server. The faults last from the start of the period until `healed`.
    pub(super) fn chart(&self, period: &Range<u64>, healed: u64) -> String {
        let columns =
            || (period.start / COLUMN_MS..period.end / COLUMN_MS).map(|it| it * COLUMN_MS);
        let faults = String::from_iter(columns().take_while(|time| *time < healed).map(|_| '━'));
        let mut text = format!("  faults  {faults}\n");

        for server in &self.servers {
            let row = String::from_iter(columns().map(|time| self.symbol(server, time)));
            _ = writeln!(text, "  {server:6}  {}", row.trim_end());
        }

        text + "          █ a write succeeded  ▄ only a read did  x error  · no response\n"
    }

    /// The last line that each server printed before this time.
    pub(super) fn last_lines(&self, time: u64) -> String {
        let last = |server: &String| {
            self.logs.iter().rfind(|line| line.host == *server && line.at_us / 1_000 < time)
        };
        let lines = self.servers.iter().filter_map(last);

        lines.map(|line| fitted(&format!("  {} last printed: {}", line.host, line.text))).collect()
    }

    /// The first and last lines that the servers printed in this period.
    pub(super) fn lines(&self, period: &Range<u64>) -> String {
        let printed = self.logs.iter().filter(|line| period.contains(&(line.at_us / 1_000)));
        let mut lines = Vec::from_iter(printed.map(|Line { at_us, host, text }| {
            fitted(&format!("  {:>4}ms  {host}: {text}", at_us / 1_000 - period.start))
        }));

        if lines.len() > LINES_MAX + 1 {
            let middle = LINES_MAX / 2..lines.len() - LINES_MAX / 2;
            let gap = format!("          ({} more lines)\n", middle.len());
            lines.splice(middle, [gap]);
        }
        lines.concat()
    }

    fn writes(&self, period: &Range<u64>) -> impl Iterator<Item = &Call> {
        self.calls.iter().filter(|call| call.is_write() && period.contains(&call.end_ms()))
    }

    /// The best that a server did for any client in one column.
    fn symbol(&self, server: &str, time: u64) -> char {
        let column = time..time + COLUMN_MS;
        let own = || self.calls.iter().filter(|call| call.to == server);
        let ended = || own().filter(|call| column.contains(&call.end_ms()));

        if ended().any(Call::is_write) {
            '█'
        } else if ended().any(|call| call.succeeded) {
            '▄'
        } else if ended().any(|call| call.response != NO_RESPONSE) {
            'x'
        } else if own().any(|call| call.was_waiting_at(time)) {
            '·'
        } else {
            ' '
        }
    }
}

impl Call {
    /// Whether it is a write that has succeeded.
    fn is_write(&self) -> bool {
        self.succeeded && ["SET ", "DEL ", "INCR "].iter().any(|it| self.request.starts_with(it))
    }

    fn was_waiting_at(&self, time: u64) -> bool {
        self.response == NO_RESPONSE && (time..time + TIMEOUT_MS).contains(&self.end_ms())
    }

    const fn end_ms(&self) -> u64 {
        self.end_us / 1_000
    }
}

pub(super) fn names(servers: &BTreeSet<&str>) -> String {
    if servers.is_empty() { "no server".into() } else { listed(&Vec::from_iter(servers)) }
}

fn fitted(line: &str) -> String {
    shown(line, page_columns()) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chart_and_the_figures_only_count_writes_that_succeeded() {
        let call = |request: &str, response: &str, end_ms: u64| Call {
            from: "client-1".into(),
            to: "db".into(),
            request: request.into(),
            response: response.into(),
            succeeded: response == "OK",
            end_us: end_ms * 1_000,
        };
        let calls = vec![
            call("SET x 1", "OK", 50),
            call("GET x", "OK", 150),
            call("SET x 2", "TRYAGAIN", 250),
            call("SET x 3", NO_RESPONSE, 450),
            call("INCR count", "OK", 650),
        ];
        let recording = Recording { calls, logs: Vec::new(), servers: vec!["db".into()] };

        assert!(recording.chart(&(0..700), 500).contains("  db      █▄x·· █\n"));
        assert_eq!(recording.longest_pause(&(0..700)), 600);
        assert!(recording.writers(&(100..600)).is_empty());
    }
}
