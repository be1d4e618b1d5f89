//! The costs of a run: messages, bytes, time.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use splitbrain_core::workload::Workload;
use splitbrain_core::{ErrorCode, Operation, Outcome};

use super::journal::Peer;
use crate::protocol::{Head, shown};

/// The number of messages that were sent, and their bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Traffic {
    /// From a node to a node.
    pub between_nodes: u64,
    /// From a node to a service, or back.
    pub with_services: u64,
    /// From a client to a node, or back, including the host's own first messages.
    pub with_clients: u64,
    /// The bytes of the messages between nodes, and with services.
    pub server_bytes: u64,
}

impl Traffic {
    pub(crate) const fn count(&mut self, from: Peer, to: Peer, bytes: usize) {
        match (from, to) {
            (Peer::Node(_), Peer::Node(_)) => {
                self.between_nodes += 1;
                self.server_bytes += bytes as u64;
            }
            (Peer::Client(_) | Peer::Host, _) | (_, Peer::Client(_) | Peer::Host) => {
                self.with_clients += 1;
            }
            _ => {
                self.with_services += 1;
                self.server_bytes += bytes as u64;
            }
        }
    }

    /// All messages except those of clients. Maelstrom counts them as the servers' messages.
    pub const fn servers(&self) -> u64 {
        self.between_nodes + self.with_services
    }

    /// All messages.
    pub const fn all(&self) -> u64 {
        self.servers() + self.with_clients
    }
}

/// The costs of a run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Metrics {
    /// Messages while requests were sent. Messages while the cluster settles do not count here,
    /// because they would be attributed to operations that did not cause them.
    pub traffic: Traffic,
    /// Messages of the whole run.
    pub traffic_in_all: Traffic,
    /// Successful operations before the last phase.
    pub operations: u64,
    /// The number of these operations that are not queries.
    pub updates: u64,
    /// The requests before the last phase that were refused or not answered.
    pub refusals: Refusals,
    /// The outcomes of the operations, including the last phase.
    pub outcomes: Outcomes,
    /// The latencies of the successful operations, by the type of the request.
    pub latencies: BTreeMap<String, Latencies>,
    /// How long the cluster took to settle after all faults were healed; `None` if it did not
    /// settle.
    pub settled_after: Option<Duration>,
    /// How long the whole run took.
    pub took: Duration,
}

/// The number of requests that were refused or not answered.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Refusals {
    /// The number of requests that were answered with an error. In `lin-kv`, the errors for a
    /// missing key and for a failed compare-and-set are regular answers, and do not count.
    pub refused: u64,
    /// The text of the first error.
    pub first: Option<String>,
    /// The number of requests without an answer.
    pub unanswered: u64,
}

impl Refusals {
    pub(crate) fn refuse(&mut self, code: ErrorCode, text: &str) {
        self.refused += 1;
        self.first.get_or_insert_with(|| match text {
            "" => code.to_string(),
            text => shown(text.as_bytes()),
        });
    }
}

/// The number of operations with each outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Outcomes {
    /// Successful operations.
    pub ok: u64,
    /// Operations that did not happen, and queries without a result.
    pub failed: u64,
    /// Operations whose outcome is unknown.
    pub unknown: u64,
}

impl Outcomes {
    /// All operations.
    pub const fn all(&self) -> u64 {
        self.ok + self.failed + self.unknown
    }

    pub(crate) fn count<R>(&mut self, outcome: &Outcome<R>) {
        match outcome {
            Outcome::Ok(_) => self.ok += 1,
            Outcome::Failed { .. } => self.failed += 1,
            Outcome::Unknown => self.unknown += 1,
        }
    }
}

/// Quantiles of the time from a request to its answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Latencies {
    /// The number of operations.
    pub count: u64,
    /// Half of the operations took at most this time.
    pub p50: Duration,
    /// 95 of 100 took at most this time.
    pub p95: Duration,
    /// 99 of 100 took at most this time.
    pub p99: Duration,
    /// The longest time.
    pub max: Duration,
}

impl Latencies {
    fn of(mut spans: Vec<Duration>) -> Self {
        spans.sort_unstable();
        let at = |percent: usize| {
            let rank = (spans.len() * percent).div_ceil(100).max(1);
            spans.get(rank - 1).copied().unwrap_or_default()
        };
        Self { count: spans.len() as u64, p50: at(50), p95: at(95), p99: at(99), max: at(100) }
    }
}

impl Metrics {
    /// Messages between servers for each operation of the main phase, in hundredths: 250 means 2.5.
    pub fn messages_per_operation(&self) -> Option<u64> {
        (self.traffic.servers() * 100).checked_div(self.operations)
    }

    pub(crate) fn count<W: Workload>(&mut self, operations: &[Operation<W>]) {
        let mut spans: BTreeMap<String, Vec<Duration>> = BTreeMap::new();
        for operation in operations {
            self.outcomes.count(&operation.outcome);
            if let (Some(completed), Outcome::Ok(_)) = (operation.completed, &operation.outcome) {
                let json = serde_json::to_string(&operation.request).unwrap_or_default();
                let kind = Head::parse(&json).map_or_else(|_| "?".into(), |h| h.kind.into_owned());
                spans.entry(kind).or_default().push(completed.at - operation.invoked.at);
            }
        }
        let of = |(kind, spans)| (kind, Latencies::of(spans));
        self.latencies = spans.into_iter().map(of).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_ranks() {
        let of = |range: std::ops::RangeInclusive<u64>| {
            Latencies::of(range.map(Duration::from_millis).collect())
        };
        let ms = Duration::from_millis;
        let hundred = of(1..=100);
        assert_eq!((hundred.p50, hundred.p95, hundred.p99), (ms(50), ms(95), ms(99)));
        assert_eq!((of(7..=7).p50, of(7..=7).max), (ms(7), ms(7)));
        assert_eq!(Latencies::of(Vec::new()), Latencies::default());
    }
}
