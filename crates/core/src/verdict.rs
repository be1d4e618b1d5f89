//! The verdict of a judge on a run.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{EventId, OperationId};

/// One error in a run, with its evidence.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The stable name of this kind of error, such as `LIN-STALE-READ` or `SET-LOST`.
    /// `splitbrain explain ID` describes it.
    pub id: Cow<'static, str>,
    /// The error in one plain sentence.
    pub sentence: String,
    /// The operations that show the error, by their position in the history.
    #[serde(default)]
    pub operations: Vec<OperationId>,
    /// The events of the trace that show the error.
    #[serde(default)]
    pub events: Vec<EventId>,
    /// The reason why this is an error, as data for diagrams and reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
    /// The last event that made the answer of the last operation wrong, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turning_point: Option<TurningPoint>,
}

/// An event after which a request would have had a wrong answer, and before it a correct one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TurningPoint {
    /// The event.
    pub event: EventId,
    /// The correct answer.
    pub before: String,
    /// The wrong one.
    pub after: String,
}

/// The reason why a history is invalid, as data.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    /// No order of all operations explains their answers. `order` contains as many operations as
    /// possible, and `next` says why none of the others can follow.
    Stuck {
        /// The longest order of operations that explains their answers.
        order: Vec<Point>,
        /// The candidates for the next place in this order, each with the reason why it does not
        /// fit.
        next: Vec<Refused>,
    },
    /// A cycle of operations: each must come before the next, and the last before the first.
    Cycle(Vec<Edge>),
}

/// The instant at which an operation takes effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Point {
    /// The operation.
    pub operation: OperationId,
    /// The last request or answer before this instant, by its position among all requests and
    /// answers. If several operations take effect between this one and the next request or answer,
    /// they do so in the order of the list that contains their points.
    pub after: u32,
}

/// An operation that does not fit at the end of an order.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Refused {
    /// The operation.
    pub operation: OperationId,
    /// The reason in one plain sentence.
    pub why: String,
}

/// A dependency between two operations or transactions: one must come before the other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Edge {
    /// The operation that comes first.
    pub from: OperationId,
    /// The operation that comes after it.
    pub to: OperationId,
    /// The kind of the dependency, in the usual notation: `ww`, `wr`, `rw`, `process`, `realtime`.
    pub kind: Cow<'static, str>,
    /// The reads and writes that show the dependency, in one plain sentence.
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

    /// Adds operations that show the error.
    #[must_use]
    pub fn operations(mut self, operations: impl IntoIterator<Item = OperationId>) -> Self {
        self.operations.extend(operations);
        self
    }

    /// Adds events that show the error.
    #[must_use]
    pub fn events(mut self, events: impl IntoIterator<Item = EventId>) -> Self {
        self.events.extend(events);
        self
    }

    /// Adds the reason why this is an error, as data.
    #[must_use]
    pub fn proof(mut self, proof: Proof) -> Self {
        self.proof = Some(proof);
        self
    }
}

/// The result of a judgement: valid, invalid or undecided.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Validity {
    /// No error was found.
    Valid,
    /// The judge could not decide, or there was nothing to judge.
    Unknown,
    /// An error was found.
    Invalid,
}

impl Validity {
    /// The program's exit status: 0 valid, 1 invalid, 2 unknown.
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

/// The verdict of a judge on a run.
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
    /// The errors, worst first.
    pub findings: Vec<Finding>,
    /// The reasons why the judge could not decide, if it could not.
    #[serde(default)]
    pub undecided: Vec<String>,
    /// Remarks that do not affect the validity, such as `("stable after p50", "12ms")`.
    #[serde(default)]
    pub remarks: Vec<(String, String)>,
    /// For each value that all nodes must learn, the time until every read returned it, in
    /// nanoseconds. This time starts when the value is known: acknowledged, or returned by a read.
    #[serde(skip)]
    pub spread_ns: Vec<u64>,
    /// An instant for each operation. If the operations take effect at these instants, they give
    /// the recorded answers. The list is empty unless the history is valid and the caller has asked
    /// for the instants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub points: Vec<Point>,
}

impl Verdict {
    /// The empty verdict: valid, without remarks.
    pub const NOTHING: Self = Self {
        findings: Vec::new(),
        undecided: Vec::new(),
        remarks: Vec::new(),
        spread_ns: Vec::new(),
        points: Vec::new(),
    };

    /// Invalid if there is a finding; otherwise unknown if something is undecided; otherwise valid.
    pub const fn validity(&self) -> Validity {
        if !self.findings.is_empty() {
            Validity::Invalid
        } else if !self.undecided.is_empty() {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    /// The sum of the numbers in the remarks with this name, such as `("payments reversed", "3")`.
    pub fn count(&self, name: &str) -> u64 {
        let named = self.remarks.iter().filter(|(known, _)| known == name);
        named.filter_map(|(_, count)| count.parse::<u64>().ok()).sum()
    }

    /// Adds the verdict of another judge on the same run.
    pub fn merge(&mut self, other: Self) {
        self.findings.extend(other.findings);
        self.undecided.extend(other.undecided);
        self.remarks.extend(other.remarks);
        self.spread_ns.extend(other.spread_ns);
        self.points.extend(other.points);
    }
}
