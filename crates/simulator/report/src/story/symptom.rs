//! What has gone wrong, as data: from the id of a finding, and the facts of its operations.

use splitbrain_core::workload::Fact;
use splitbrain_core::{End, Finding, OperationId};
use splitbrain_sim::{DEGRADED, GOAL_MISSED, GROWS, OPEN_WORK, RUNAWAY};

use crate::evidence::Evidence;

/// The kinds of errors that need different stories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Symptom {
    /// The element that this operation has added is missing.
    Lost(OperationId, u64),
    /// A counter is above the sum of all its adds.
    Surplus,
    /// An answer is wrong about which of two operations has known of the other.
    Relation,
    /// An element is listed before another one that its node already had.
    Misordered,
    /// Any other wrong answer, a broken rule, or a panic.
    Wrong,
    Runaway,
    NeedlessElection,
    /// No request gets an answer.
    Standstill,
    /// One request gets none.
    Unanswered,
    /// Work stays open, or a goal is missed.
    Unfinished,
    /// A field grows with the past requests.
    Growth,
}

impl Symptom {
    pub(super) fn of(
        evidence: &Evidence<'_>,
        finding: &Finding,
        facts: &[(OperationId, Fact)],
    ) -> Self {
        let mut own = facts.iter().copied().filter(|(id, _)| finding.operations.contains(id));
        let of_values = match &*finding.id {
            RUNAWAY => return Self::Runaway,
            "LIVE-NEEDLESS-ELECTION" => return Self::NeedlessElection,
            "LIVE-NO-PROGRESS" | "LIVE-UNAVAILABLE" | "LIVE-STANDSTILL" | DEGRADED => {
                return Self::Standstill;
            }
            "CHAT-FALSE-RELATION" => return Self::Relation,
            "CHAT-EFFECT-FIRST" => return Self::Misordered,
            "LIVE-UNANSWERED" => return Self::Unanswered,
            GOAL_MISSED | OPEN_WORK => return Self::Unfinished,
            GROWS => return Self::Growth,
            "SET-LOST" | "LEDGER-LOST" | "DHT-LOST" | "QUEUE-LOST" => own.find_map(|it| match it {
                (id, Fact::Adds(element)) => Some(Self::Lost(id, element)),
                _ => None,
            }),
            _ => own.rev().find_map(|(_, fact)| match fact {
                Fact::SeesCount(count) => {
                    is_surplus(evidence, facts, count).then_some(Self::Surplus)
                }
                _ => None,
            }),
        };
        of_values.unwrap_or(Self::Wrong)
    }

    /// Whether something that should happen does not.
    pub(super) const fn is_omission(self) -> bool {
        !matches!(
            self,
            Self::Surplus
                | Self::Relation
                | Self::Misordered
                | Self::Wrong
                | Self::Runaway
                | Self::Growth
        )
    }
}

/// Whether no missing add can explain this count.
fn is_surplus(evidence: &Evidence<'_>, facts: &[(OperationId, Fact)], count: i128) -> bool {
    let may_count = |id: &OperationId| {
        evidence.operations.get(id.index()).is_some_and(|it| it.end != End::Failed)
    };
    let mut amounts = facts.iter().filter_map(|(id, fact)| match fact {
        Fact::Counts(amount) if may_count(id) => Some(*amount),
        _ => None,
    });
    amounts.clone().fold(0, i128::saturating_add) < count && amounts.all(|amount| amount >= 0)
}
