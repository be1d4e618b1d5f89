//! The calls and log lines of a scenario, as `splitbrain sim` saves them.
//!
//! The script that plays the customers also audits the shop. It reports through its log, with the
//! lines `CHECK: message` for an alert, `measured LIMIT VALUE` for a cost, and finally `finished`.

use serde::{Deserialize, Serialize};
use splitbrain_sim::measures::Amount;

use crate::incident::Latency;

pub(super) const CUSTOMER: &str = "customer";
/// An optional client that samples gauges, and prints each sample as `TITLE|UNIT|VALUE`.
pub(super) const METRICS: &str = "metrics";
/// The prefix of the names of the service's instances.
pub(super) const SERVICE: &str = "app";

#[derive(Deserialize)]
pub(super) struct Telemetry {
    pub(super) digest: String,
    pub(super) calls: Vec<Call>,
    pub(super) logs: Vec<LogLine>,
}

#[derive(Clone, Default, Deserialize, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "it mirrors the JSON")]
pub(super) struct Call {
    pub(super) id: usize,
    pub(super) parent: Option<usize>,
    pub(super) from: String,
    pub(super) to: String,
    pub(super) connection: u64,
    pub(super) request: String,
    pub(super) response: String,
    pub(super) succeeded: bool,
    /// Whether it got a response other than a server error.
    pub(super) served: bool,
    pub(super) start_us: u64,
    pub(super) end_us: u64,
    /// In a shift, whether it is still in flight.
    #[serde(default)]
    pub(super) pending: bool,
    /// In a shift, whether it is meant to wait, as a worker does for its next job.
    #[serde(default)]
    pub(super) blocking: bool,
}

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct LogLine {
    pub(super) at_us: u64,
    pub(super) host: String,
    pub(super) text: String,
}

impl Call {
    pub(super) const fn duration_us(&self) -> u64 {
        self.end_us.saturating_sub(self.start_us)
    }

    /// Its start, or its end if it only waited for work.
    pub(super) const fn active_since_us(&self) -> u64 {
        if self.blocking { self.end_us } else { self.start_us }
    }

    pub(super) fn is_request(&self) -> bool {
        self.from == CUSTOMER && self.to.starts_with(SERVICE)
    }
}

impl Telemetry {
    pub(super) fn script_log(&self) -> impl Iterator<Item = &LogLine> {
        self.logs.iter().filter(|it| it.host == CUSTOMER)
    }

    /// When the script reached its end, if it did.
    pub(super) fn finished_us(&self) -> Option<u64> {
        self.script_log().find(|it| it.text == "finished").map(|it| it.at_us)
    }

    pub(super) fn measured(&self, limit: &str) -> Option<Amount> {
        let prefix = format!("measured {limit} ");
        self.script_log().find_map(|it| it.text.strip_prefix(&prefix)?.parse().ok())
    }

    /// The median duration in milliseconds of these requests.
    pub(super) fn median_latency(&self, latency: &Latency) -> Option<Amount> {
        let requests = self
            .calls
            .iter()
            .filter(|it| it.is_request() && it.request.starts_with(&latency.request));
        let requests = requests.filter(|it| it.start_us < 1_000 * latency.before_ms);
        let mut durations = Vec::from_iter(requests.map(Call::duration_us));
        durations.sort_unstable();
        durations.get(durations.len() / 2).map(|it| Amount::whole(it.div_ceil(1_000)))
    }
}
