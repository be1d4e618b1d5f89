//! Limits, which bound a metric for a given phase and cluster part.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::{Amount, Measure, Meter, Tally};

/// The allowed range for a metric.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Limit {
    /// The name shown in reports and hints, such as `recovery`.
    pub name: String,
    /// The metric to check.
    pub measure: Measure,
    /// The phase to measure. Defaults to the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// The part whose counters and gauges are used. Defaults to all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<String>,
    /// What a counter is divided by: `user`, `try`, `second`, or another counter of that part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per: Option<String>,
    /// Whether to use the busiest node's counter instead of the sum across nodes.
    #[serde(default)]
    pub busiest: bool,
    /// The lowest allowed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Amount>,
    /// The highest allowed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Amount>,
    /// Whether every run must meet the limit individually, as well as in aggregate.
    #[serde(default)]
    pub each: bool,
    /// Whether a run that misses the limit fails with `LOAD-LIMIT`.
    #[serde(default)]
    pub required: bool,
    /// The rationale for the threshold.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// A template for reporting the measured value, such as `a crash is noticed after {} ms`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub says: String,
}

impl Limit {
    /// Creates a limit with no bounds yet.
    pub fn new(name: &str, measure: Measure) -> Self {
        Self {
            name: name.into(),
            measure,
            phase: None,
            part: None,
            per: None,
            busiest: false,
            at_least: None,
            at_most: None,
            each: false,
            required: false,
            why: String::new(),
            says: String::new(),
        }
    }

    /// Sets the lower bound.
    #[must_use]
    pub fn at_least(self, value: u64) -> Self {
        Self { at_least: Some(Amount::whole(value)), ..self }
    }

    /// Sets the upper bound.
    #[must_use]
    pub fn at_most(self, value: u64) -> Self {
        Self { at_most: Some(Amount::whole(value)), ..self }
    }

    /// Restricts the limit to one phase.
    #[must_use]
    pub fn during(self, phase: &str) -> Self {
        Self { phase: Some(phase.into()), ..self }
    }

    /// Makes any run that misses the limit fail.
    #[must_use]
    pub fn required(self) -> Self {
        Self { required: true, ..self }
    }

    /// The limit on a cost, with the name of that cost.
    #[doc(hidden)]
    pub fn on_cost(measure: Measure, at_most: Amount) -> Self {
        let name = measure.cost().map_or("", |cost| cost.id);
        Self { at_most: Some(at_most), ..Self::new(name, measure) }
    }

    /// Whether it limits a cost of all clusters of an exercise.
    #[doc(hidden)]
    pub fn is_cost(&self) -> bool {
        self.measure.cost().is_some()
    }

    /// Returns whether `value` is within the bounds.
    pub fn allows(&self, value: Amount) -> bool {
        self.at_least.is_none_or(|low| low <= value)
            && self.at_most.is_none_or(|high| value <= high)
    }

    /// Computes the metric from `tally`, or returns `None` if there was nothing to measure.
    pub fn value(&self, tally: &Tally, parts: &[(String, Vec<NodeId>)]) -> Option<Amount> {
        let part = parts.iter().find(|(name, _)| Some(name) == self.part.as_ref());
        let of = |meters: &BTreeMap<Meter, u64>, name: &str| -> Vec<u64> {
            let counts = |node: &Option<NodeId>| {
                part.is_none_or(|(_, nodes)| node.is_some_and(|node| nodes.contains(&node)))
            };
            let named = meters.iter().filter(|((known, node), _)| known == name && counts(node));
            named.map(|(_, value)| *value).collect()
        };
        let sum = |name: &str| of(&tally.counts, name).into_iter().fold(0, u64::saturating_add);
        let highest = |meters, name: &str| of(meters, name).into_iter().max().unwrap_or(0);
        let per_second = |count: u64| Amount::ratio(u128::from(count) * 1_000_000_000, tally.ns);
        let percent = |count: u64, of| Amount::ratio(u128::from(count) * 100, of);
        let millis = |nanos: Option<u64>| Amount::ratio(nanos?.into(), 1_000_000);
        match &self.measure {
            Measure::ServedPercent => percent(tally.latency.count(), tally.users),
            Measure::RefusedPercent => percent(tally.refused, tally.tries),
            Measure::TimedOutPercent => percent(tally.timed_out, tally.tries),
            Measure::Offered => per_second(tally.offered),
            Measure::Goodput | Measure::PeakGoodput => per_second(tally.goodput),
            Measure::MeanMs => millis(tally.latency.mean()),
            Measure::P50Ms => millis(tally.latency.quantile(1, 2)),
            Measure::P99Ms => millis(tally.latency.quantile(99, 100)),
            Measure::P999Ms => millis(tally.latency.quantile(999, 1_000)),
            Measure::TryP99Ms => millis(tally.try_latency.quantile(99, 100)),
            Measure::Gauge(name) => Some(Amount::whole(highest(&tally.gauges, name))),
            Measure::Count(name) => {
                let count = if self.busiest { highest(&tally.counts, name) } else { sum(name) };
                match self.per.as_deref() {
                    None => Some(Amount::whole(count)),
                    Some("second") => per_second(count),
                    Some("user") => Amount::ratio(count.into(), tally.users),
                    Some("try") => Amount::ratio(count.into(), tally.tries),
                    Some(other) => Amount::ratio(count.into(), sum(other)),
                }
            }
            _ => None, // a cost is not in a tally
        }
    }

    /// Returns the unit to print after a value, such as `% of users served`.
    pub fn unit(&self) -> String {
        let mut words = self.measure.to_string();
        words.extend(self.per.iter().map(|per| format!(" per {per}")));
        match (&self.part, self.busiest) {
            (Some(part), true) => words += &format!(" at the busiest {part}"),
            (Some(part), false) => words += &format!(" at the {part}"),
            (None, true) => words += " at the busiest node",
            (None, false) => {}
        }
        words.extend(self.phase.iter().map(|phase| format!(" in the phase {phase:?}")));
        words
    }

    /// Describes the allowed range, such as `at least 95`.
    pub fn bounds(&self) -> String {
        match (self.at_least, self.at_most) {
            (Some(low), Some(high)) => format!("{low} to {high}"),
            (Some(low), None) => format!("at least {low}"),
            (None, Some(high)) => format!("at most {high}"),
            (None, None) => "any value".into(),
        }
    }

    /// Describes a measured value together with the limit.
    pub fn sentence(&self, value: Option<Amount>) -> String {
        let (name, unit, bounds) = (&self.name, self.unit(), self.bounds());
        if let Some(most) = self.at_most.filter(|_| self.is_cost()).map(Amount::brief) {
            return match value {
                Some(it) if self.allows(it) => format!("{unit} {}, at most {most}", it.brief()),
                Some(it) => format!("{unit} {}, but at most {most}", it.brief()),
                None => format!("{unit}: not measured, at most {most}"),
            };
        }
        match value.map(|it| (self.allows(it), self.in_words(&it.to_string()))) {
            Some((true, said)) if !self.says.is_empty() => format!("{said} ({})", grouped(&bounds)),
            Some((false, said)) if !self.says.is_empty() => {
                format!("{name}: {said}, but the limit is {}", grouped(&bounds))
            }
            Some((true, said)) => format!("{name}: {said}, {bounds}"),
            Some((false, said)) => format!("{name}: {said}, but the limit is {bounds}"),
            None => format!("{name}: no {unit} could be measured; the limit is {bounds}"),
        }
    }

    /// A value or the bounds, with what they measure.
    #[doc(hidden)]
    pub fn in_words(&self, value: &str) -> String {
        match self.says.split_once("{}") {
            Some((before, after)) => format!("{before}{}{after}", grouped(value)),
            None => format!("{value} {}", self.unit()),
        }
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        let is_count = matches!(self.measure, Measure::Count(_));
        let is_of_nodes = is_count || matches!(self.measure, Measure::Gauge(_));
        let why = match self {
            _ if self.is_cost() => "uses a metric that is only available in exercises",
            Self { at_least: None, at_most: None, .. } => "needs `at_least` or `at_most`",
            Self { per: Some(_), .. } if !is_count => "sets `per`, which only applies to counters",
            Self { busiest: true, .. } if !is_count => {
                "sets `busiest`, which only applies to counters"
            }
            Self { part: Some(_), .. } if !is_of_nodes => {
                "sets `part`, which does not apply to client-side metrics"
            }
            _ if !self.says.is_empty() && !self.says.contains("{}") => "is missing `{}` in `says`",
            _ => return Ok(()),
        };
        Err(format!("the limit {:?} {why}", self.name))
    }
}

/// The text with commas in its long numbers.
fn grouped(text: &str) -> String {
    let word = |word: &str| {
        let mut word = word.to_owned();
        if word.len() > 4 && word.bytes().all(|it| it.is_ascii_digit()) {
            (1..word.len()).rev().skip(2).step_by(3).for_each(|at| word.insert(at, ','));
        }
        word
    };
    Vec::from_iter(text.split(' ').map(word)).join(" ")
}
