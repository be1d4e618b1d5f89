//! The metrics that a limit can apply to.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Amount;
use super::metrics::{Histogram, Metrics};

/// A metric: either a time series from a deployment, or a cost measured across an exercise's runs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Measure {
    /// The percentage of users for whom an attempt succeeded in time.
    ServedPercent,
    /// The percentage of attempts that returned an error.
    RefusedPercent,
    /// The percentage of attempts that timed out.
    TimedOutPercent,
    /// The offered load, in attempts per second.
    Offered,
    /// The number of users served per second.
    Goodput,
    /// The mean latency from a user's arrival to the response, including retries. Like the
    /// percentiles, it excludes users who were never served.
    MeanMs,
    /// The median latency.
    P50Ms,
    /// The 99th percentile latency.
    P99Ms,
    /// The 99.9th percentile latency.
    P999Ms,
    /// The 99th percentile latency of successful attempts, excluding any earlier failed ones.
    TryP99Ms,
    /// The sum of a counter over the nodes.
    Count(String),
    /// The highest value of a gauge at any node.
    Gauge(String),
    /// The highest goodput of any phase. With increasing arrival rates, this measures capacity.
    PeakGoodput,
    /// Cost: messages between nodes per successful operation.
    MessagesPerOperation,
    /// Cost: messages between nodes per update.
    MessagesPerUpdate,
    /// Cost: average size of a message between nodes, in bytes.
    BytesPerMessage,
    /// Cost: disk syncs of all nodes per successful operation.
    SyncsPerOperation,
    /// Cost: messages per node and second without client requests.
    IdleMessagesPerSecond,
    /// Cost: operations without a successful answer, in percent.
    UnansweredPercent,
    /// Cost: confirmed payments that were reversed later, in percent.
    ReversedPercent,
    /// Cost: median time until all nodes know a message, in milliseconds.
    SpreadP50Ms,
    /// Cost: 99th percentile of the time until all nodes know a message, in milliseconds.
    SpreadP99Ms,
    /// Cost: median latency of operations, in milliseconds.
    LatencyP50Ms,
    /// Cost: 99th percentile of the latency of operations, in milliseconds.
    LatencyP99Ms,
}

/// The words for a measure that is a cost.
#[derive(Debug)]
pub struct Cost {
    /// The measure.
    pub measure: Measure,
    /// Its name in files and in hints.
    pub id: &'static str,
    name: &'static str,
    /// Its unit, as short as a learner can understand it.
    pub unit: &'static str,
    /// Its description in one phrase.
    pub meaning: &'static str,
}

/// All costs.
#[rustfmt::skip]
pub static COSTS: [Cost; 11] = [
    cost(Measure::MessagesPerOperation, "messages-per-operation", "messages per operation", "messages/op",
        "messages between nodes per successful operation"),
    cost(Measure::MessagesPerUpdate, "messages-per-update", "messages per update", "messages/update",
        "messages between nodes per update"),
    cost(Measure::BytesPerMessage, "bytes-per-message", "bytes per message", "bytes/message",
        "average size of a message between nodes, in bytes"),
    cost(Measure::SyncsPerOperation, "syncs-per-operation", "syncs per operation", "syncs/op",
        "disk syncs per successful operation, across all nodes"),
    cost(Measure::IdleMessagesPerSecond, "idle-messages-per-second", "idle messages per node per second", "idle messages/s",
        "messages per node per second while no client sends requests"),
    cost(Measure::UnansweredPercent, "unanswered-percent", "percent unanswered", "% unanswered",
        "percentage of operations without a successful response"),
    cost(Measure::ReversedPercent, "reversed-percent", "percent of payments reversed", "% reversed",
        "percentage of confirmed payments that were later reversed"),
    cost(Measure::SpreadP50Ms, "spread-p50-ms", "median time to reach all nodes (ms)", "ms spread p50",
        "median time for a message to reach all nodes, in milliseconds"),
    cost(Measure::SpreadP99Ms, "spread-p99-ms", "p99 time to reach all nodes (ms)", "ms spread p99",
        "p99 time for a message to reach all nodes, in milliseconds"),
    cost(Measure::LatencyP50Ms, "latency-p50-ms", "median latency (ms)", "ms latency p50",
        "median latency of operations, in milliseconds"),
    cost(Measure::LatencyP99Ms, "latency-p99-ms", "p99 latency (ms)", "ms latency p99",
        "p99 operation latency, in milliseconds"),
];

type Text = &'static str;

const fn cost(measure: Measure, id: Text, name: Text, unit: Text, meaning: Text) -> Cost {
    Cost { measure, id, name, unit, meaning }
}

impl Measure {
    /// Its words, if it is a cost.
    #[doc(hidden)]
    pub fn cost(&self) -> Option<&'static Cost> {
        COSTS.iter().find(|cost| cost.measure == *self)
    }

    /// The value of a cost. `None` if there was nothing to measure, or this is no cost.
    #[doc(hidden)]
    pub fn of(&self, metrics: &Metrics) -> Option<Amount> {
        let per = |total: u64, by: u64| Amount::ratio(total.into(), by);
        let millis = |of: &Histogram, part| {
            Some(Amount::from_thousandths(of.quantile(part, 100)?.div_ceil(1_000)))
        };
        match self {
            Self::MessagesPerOperation => per(metrics.messages, metrics.ok),
            Self::MessagesPerUpdate => per(metrics.messages, metrics.updates),
            Self::BytesPerMessage => per(metrics.bytes, metrics.messages.max(1)),
            Self::SyncsPerOperation => per(metrics.syncs, metrics.ok),
            Self::IdleMessagesPerSecond => {
                per(metrics.idle_messages.saturating_mul(1_000), metrics.idle_node_ns / 1_000_000)
            }
            Self::UnansweredPercent => {
                per(metrics.operations.saturating_sub(metrics.ok) * 100, metrics.operations)
            }
            Self::ReversedPercent => per(metrics.reversed * 100, metrics.confirmed),
            Self::SpreadP50Ms => millis(&metrics.spread, 50),
            Self::SpreadP99Ms => millis(&metrics.spread, 99),
            Self::LatencyP50Ms => millis(&metrics.latency, 50),
            Self::LatencyP99Ms => millis(&metrics.latency, 99),
            _ => None,
        }
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ServedPercent => "% of users served",
            Self::RefusedPercent => "% of tries refused",
            Self::TimedOutPercent => "% of tries timed out",
            Self::Offered => "tries per second",
            Self::Goodput => "users served per second",
            Self::PeakGoodput => "peak number of users served per second",
            Self::MeanMs => "ms mean latency",
            Self::P50Ms => "ms median latency",
            Self::P99Ms => "ms p99 latency",
            Self::P999Ms => "ms p99.9 latency",
            Self::TryP99Ms => "ms p99 of successful tries",
            Self::Count(name) | Self::Gauge(name) => name,
            _ => self.cost().expect("all others are costs").name,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_are_ratios_of_sums() {
        let mut metrics = Metrics {
            ok: 4,
            updates: 3,
            messages: 10,
            operations: 5,
            idle_messages: 30,
            idle_node_ns: 20_000_000_000,
            ..Metrics::default()
        };
        metrics.latency.record(15_000_000);
        metrics.spread.record(7_000_000);
        let of = |measure: Measure| measure.of(&metrics).map(Amount::thousandths);
        assert_eq!(of(Measure::MessagesPerOperation), Some(2_500));
        assert_eq!(of(Measure::MessagesPerUpdate), Some(3_333));
        assert_eq!(of(Measure::IdleMessagesPerSecond), Some(1_500));
        assert_eq!(of(Measure::LatencyP50Ms), Some(15_000));
        assert_eq!(of(Measure::SpreadP99Ms), Some(7_000));
        assert_eq!(of(Measure::UnansweredPercent), Some(20_000));
        assert_eq!(Measure::MessagesPerOperation.of(&Metrics::default()), None);
    }

    #[test]
    fn a_cost_has_one_name() {
        for Cost { measure, id, .. } in &COSTS {
            assert_eq!(serde_json::to_value(measure).unwrap(), *id);
        }
    }
}
