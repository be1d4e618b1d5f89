//! The results of the last benchmark. The learner commits this file.

use std::fmt::Write as _;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_term::text::{count, plural};

use crate::commands::database::Database;
use crate::commands::lab::paths;

pub(crate) const FILE: &str = "milestones/benchmark.toml";

const FORMAT_VERSION: u32 = 1;
const HEADER: &str = "# 'splitbrain check benchmark' writes this file.\n";

#[derive(Serialize, Deserialize)]
pub(crate) struct Benchmark {
    format_version: u32,
    /// The version of the code that was measured.
    pub(crate) code: String,
    pub(crate) machine: String,
    pub(crate) method: String,
    #[serde(rename = "result")]
    pub(crate) rows: Vec<Row>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Row {
    /// The system's name, unless it is the learner's database.
    pub(crate) peer: Option<String>,
    pub(crate) version: String,
    pub(crate) servers: usize,
    pub(crate) failover_ms: Option<u64>,
    #[serde(flatten)]
    pub(crate) figures: Figures,
}

/// What the client prints.
#[derive(Serialize, Deserialize)]
pub(crate) struct Figures {
    pub(crate) failed_requests: u64,
    pub(crate) write: Speed,
    pub(crate) read: Speed,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Speed {
    pub(crate) per_second: u64,
    p50_us: u64,
    p99_us: u64,
}

impl Benchmark {
    pub(super) const fn new(code: String, machine: String, method: String, rows: Vec<Row>) -> Self {
        Self { format_version: FORMAT_VERSION, code, machine, method, rows }
    }

    /// The saved results, which may be about earlier code.
    pub(crate) fn load(database: &Database) -> Result<Option<Self>> {
        let file = database.root.join(FILE);
        if !file.exists() {
            return Ok(None);
        }

        let benchmark: Self = toml::from_str(&splitbrain_runner::read_text(&file)?)
            .with_context(|| format!("failed to parse {}", file.display()))?;
        ensure!(
            benchmark.format_version <= FORMAT_VERSION,
            "{} was written by a newer version of splitbrain; upgrade to use it",
            file.display()
        );
        Ok(Some(benchmark))
    }

    pub(super) fn save(&self, database: &Database) -> Result<()> {
        let text = format!("{HEADER}{}", toml::to_string(self)?);
        paths::replace(&database.root.join(FILE), &text).map(drop)
    }

    /// The results for a terminal.
    pub(super) fn table(&self) -> String {
        let line = |name: &str, [writes, reads, write, read, failover]: [&str; 5]| {
            let line =
                format!("{name:16}{writes:>9}{reads:>10}{write:>17}{read:>16}{failover:>11}");
            format!("{}\n", line.trim_end())
        };
        let mut text = line("", ["writes/s", "reads/s", "write p50 / p99", "read p50 / p99", ""]);

        for rows in self.rows.chunk_by(|one, next| one.servers == next.servers) {
            let failover = if rows[0].failover_ms.is_some() { "failover" } else { "" };
            text += &line(&plural(rows[0].servers as u64, "server"), ["", "", "", "", failover]);

            for row in rows {
                let name = format!("  {}", row.name("yours"));
                text += &line(&name, row.cells().each_ref().map(String::as_str));
            }
        }

        for row in self.rows.iter().filter(|row| row.figures.failed_requests > 0) {
            _ = writeln!(text, "{}", row.failures("yours"));
        }
        text
    }
}

impl Row {
    /// `own` is what the learner's database is called.
    pub(crate) fn name(&self, own: &str) -> String {
        self.peer.as_ref().map_or_else(|| own.into(), |peer| format!("{peer} {}", self.version))
    }

    /// Writes and reads per second, their latencies, and the failover.
    pub(crate) fn cells(&self) -> [String; 5] {
        let Figures { write, read, .. } = &self.figures;
        let failover = self.failover_ms.map(|ms| format!("{} ms", count(ms))).unwrap_or_default();

        [count(write.per_second), count(read.per_second), write.latency(), read.latency(), failover]
    }

    /// A sentence about the requests that the figures leave out.
    pub(crate) fn failures(&self, own: &str) -> String {
        let requests = plural(self.figures.failed_requests, "failed request");
        let servers = plural(self.servers as u64, "server");
        format!("Not counted: {requests} to {} on {servers}.", self.name(own))
    }
}

impl Speed {
    fn latency(&self) -> String {
        let milliseconds = |us: u64| match us {
            ..1_000 => format!("0.{:02}", us / 10),
            1_000..10_000 => format!("{}.{}", us / 1_000, us % 1_000 / 100),
            _ => count(us / 1_000),
        };

        format!("{} / {} ms", milliseconds(self.p50_us), milliseconds(self.p99_us))
    }
}
