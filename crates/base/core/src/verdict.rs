//! Verdicts and findings: the results of checking a run.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{EventId, OperationId};

/// A violation found in a run, with its evidence.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// A stable identifier for this kind of violation, such as `LIN-STALE-READ` or `SET-LOST`. Run
    /// `splitbrain explain ID` for a description.
    pub id: Cow<'static, str>,
    /// A one-sentence description of the violation.
    pub sentence: String,
    /// The operations in the history that demonstrate the violation.
    #[serde(default)]
    pub operations: Vec<OperationId>,
    /// The trace events that demonstrate the violation.
    #[serde(default)]
    pub events: Vec<EventId>,
    /// A structured proof of the violation, for diagrams and reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
    /// The most recent event that turned the last operation's response from correct to wrong, if
    /// known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turning_point: Option<TurningPoint>,
}

/// The event at which the response to a request would have changed from correct to wrong.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TurningPoint {
    /// The event.
    pub event: EventId,
    /// The correct response, as it would have been before the event.
    pub before: String,
    /// The wrong response, as it would have been after the event.
    pub after: String,
}

/// A structured explanation of why a history is invalid.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    /// No ordering of all the operations is consistent with their responses.
    Stuck {
        /// The longest sequence of operations that is consistent with their responses.
        order: Vec<Point>,
        /// The operations that were candidates to come next, and why each was rejected.
        next: Vec<Refused>,
    },
    /// A cycle of operations: each must come before the next, and the last before the first.
    Cycle(Vec<Edge>),
}

/// A linearization point: the instant at which an operation takes effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Point {
    /// The operation.
    pub operation: OperationId,
    /// The position of the last invocation or completion before this instant. Points with the same
    /// position take effect in the order in which they are listed.
    pub after: u32,
}

/// An operation that cannot come next in an ordering.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Refused {
    /// The operation.
    pub operation: OperationId,
    /// A one-sentence explanation.
    pub why: String,
}

/// A dependency between two operations or transactions: one must come before the other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Edge {
    /// The operation that comes first.
    pub from: OperationId,
    /// The operation that comes after it.
    pub to: OperationId,
    /// The dependency type, in standard notation: `ww`, `wr`, `rw`, `process` or `realtime`.
    pub kind: Cow<'static, str>,
    /// A sentence describing the reads and writes that establish the dependency.
    pub why: String,
}

impl Finding {
    /// Creates a finding without evidence.
    pub fn new(id: &'static str, sentence: impl Into<String>) -> Self {
        Self {
            id: Cow::Borrowed(id),
            sentence: sentence.into(),
            operations: Vec::new(),
            events: Vec::new(),
            proof: None,
            turning_point: None,
        }
    }

    /// Adds operations that demonstrate the violation.
    #[must_use]
    pub fn operations(mut self, operations: impl IntoIterator<Item = OperationId>) -> Self {
        self.operations.extend(operations);
        self
    }

    /// Adds events that demonstrate the violation.
    #[must_use]
    pub fn events(mut self, events: impl IntoIterator<Item = EventId>) -> Self {
        self.events.extend(events);
        self
    }

    /// Attaches a structured proof.
    #[must_use]
    pub fn proof(mut self, proof: Proof) -> Self {
        self.proof = Some(proof);
        self
    }
}

/// The overall result of a check: valid, invalid or unknown.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Validity {
    /// No violation was found.
    Valid,
    /// The check was inconclusive, or there was nothing to check.
    Unknown,
    /// A violation was found.
    Invalid,
}

impl Validity {
    /// Returns the process exit status: 0 for valid, 1 for invalid and 2 for unknown.
    pub const fn exit_status(self) -> u8 {
        match self {
            Self::Valid => 0,
            Self::Invalid => 1,
            Self::Unknown => 2,
        }
    }
}

impl fmt::Display for Validity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown",
            Self::Invalid => "invalid",
        })
    }
}

/// The result of checking a run.
///
/// ```
/// # use splitbrain_core::{Finding, Validity, Verdict};
/// let mut verdict = Verdict::default();
/// assert_eq!(verdict.validity(), Validity::Valid);
/// verdict.undecided.push("no element was ever read".into());
/// assert_eq!(verdict.validity(), Validity::Unknown);
/// verdict.findings.push(Finding::new("SET-LOST", "5 was acknowledged and then lost"));
/// assert_eq!(verdict.validity(), Validity::Invalid);
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Verdict {
    /// The violations, most severe first.
    pub findings: Vec<Finding>,
    /// The reasons why the check was inconclusive, if any.
    #[serde(default)]
    pub undecided: Vec<String>,
    /// Warnings and statistics that do not affect validity, such as `("stable after p50", "12ms")`.
    #[serde(default)]
    pub remarks: Vec<(String, String)>,
    /// The propagation delay of each value that all nodes must learn, in nanoseconds. It runs from
    /// when the value is first acknowledged or read until every read returns it.
    #[serde(skip)]
    pub spread_ns: Vec<u64>,
    /// A linearization point for each operation, which together explain the recorded responses.
    /// Empty unless the history is valid and the caller requested them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub points: Vec<Point>,
}

impl Verdict {
    /// An empty verdict, which counts as valid.
    pub const NOTHING: Self = Self {
        findings: Vec::new(),
        undecided: Vec::new(),
        remarks: Vec::new(),
        spread_ns: Vec::new(),
        points: Vec::new(),
    };

    /// Returns `Invalid` if there are any findings, `Unknown` if there are none but something is
    /// undecided, and `Valid` otherwise.
    pub const fn validity(&self) -> Validity {
        if !self.findings.is_empty() {
            Validity::Invalid
        } else if !self.undecided.is_empty() {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    /// Sums the numeric values of all `remarks` named `name`, such as `("payments reversed", "3")`.
    pub fn count(&self, name: &str) -> u64 {
        let named = self.remarks.iter().filter(|(known, _)| known == name);
        named.filter_map(|(_, count)| count.parse::<u64>().ok()).sum()
    }

    /// Merges in another checker's verdict for the same run.
    pub fn merge(&mut self, other: Self) {
        self.findings.extend(other.findings);
        self.undecided.extend(other.undecided);
        self.remarks.extend(other.remarks);
        self.spread_ns.extend(other.spread_ns);
        self.points.extend(other.points);
    }
}
