//! The command-line options and the exercise's `proxy.toml`, as the CLI passes them on.

use std::net::SocketAddr;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;

#[derive(Deserialize)]
pub(crate) struct Settings {
    pub(crate) exercise: String,
    /// Whether the learner's file is still the starter code.
    pub(crate) is_unsolved: bool,
    pub(crate) compare: bool,
    /// The port for the learner's proxy. The naive proxy uses the next one, and 0 picks free ports.
    pub(crate) port: u16,
    /// The learner's own backends. If there are none, each proxy gets its own demo backends.
    pub(crate) backends: Vec<SocketAddr>,
    /// Where to save the SVG chart.
    pub(crate) chart: PathBuf,
    pub(crate) scenario: Scenario,
}

/// The contents of `proxy.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scenario {
    /// Describes the demo backends to the learner.
    pub(crate) description: String,
    /// How long a client waits. Later responses don't count as goodput.
    pub(crate) timeout_ms: u64,
    #[serde(rename = "backend")]
    pub(crate) backends: Vec<BackendGroup>,
    #[serde(rename = "phase")]
    pub(crate) phases: Vec<Phase>,
}

/// A number of identical demo backends.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct BackendGroup {
    pub(crate) count: usize,
    /// How many requests each backend handles at once. With no workers, it rejects everything.
    pub(crate) workers: usize,
    /// The mean of the exponentially distributed service time.
    pub(crate) work_ms: u64,
    pub(crate) stall_ms: u64,
    pub(crate) stall_every_ms: u64,
}

/// A period of constant load, and the targets that the learner's proxy must meet during it.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Phase {
    pub(crate) name: String,
    pub(crate) seconds: u64,
    /// Requests per second.
    pub(crate) rate: u64,
    pub(crate) min_goodput: Option<u64>,
    pub(crate) min_served_percent: Option<u64>,
    pub(crate) max_p99_ms: Option<u64>,
}

impl Scenario {
    pub(crate) const fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }

    pub(crate) fn duration(&self) -> Duration {
        Duration::from_secs(self.phases.iter().map(|phase| phase.seconds).sum())
    }

    /// Each phase with its start and end, measured from the start of the test.
    pub(crate) fn schedule(&self) -> impl Iterator<Item = (&Phase, Range<Duration>)> {
        self.phases.iter().scan(Duration::ZERO, |end, phase| {
            let start = *end;
            *end += Duration::from_secs(phase.seconds);
            Some((phase, start..*end))
        })
    }
}
