//! What has gone wrong, as data: from the id of a finding, and the facts of its operations.

use splitbrain_core::workload::Fact;
use splitbrain_core::{End, EventId, Finding, OperationId};
use splitbrain_sim::{GOAL_MISSED, OPEN_WORK, RUNAWAY};

use crate::report::evidence::Evidence;

/// The kinds of errors that need different stories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Symptom {
    /// The element that this operation has added is missing.
    Lost(OperationId, u64),
    /// An answer shows this element twice.
    Doubled(u64),
    /// A counter is above the sum of all its adds.
    Surplus,
    /// A cache has answered with an old row.
    OldRow {
        key: u64,
        value: u64,
    },
    /// An answer is wrong about which of two operations has known of the other.
    Relation,
    /// Any other wrong answer, or a broken rule.
    Wrong,
    Panic(EventId),
    Runaway,
    NeedlessElection,
    /// No request gets an answer.
    Standstill,
    /// One request gets none.
    Unanswered,
    /// Work stays open, or a goal is missed.
    Unfinished,
}

impl Symptom {
    pub(super) fn of(
        evidence: &Evidence<'_>,
        finding: &Finding,
        facts: &[(OperationId, Fact)],
    ) -> Self {
        let mut own = facts.iter().copied().filter(|(id, _)| finding.operations.contains(id));
        let of_values = match (&*finding.id, &*finding.events) {
            (RUNAWAY, _) => return Self::Runaway,
            ("NODE-PANIC", [panic]) => return Self::Panic(*panic),
            ("LIVE-NEEDLESS-ELECTION", _) => return Self::NeedlessElection,
            ("LIVE-NO-PROGRESS" | "LIVE-UNAVAILABLE" | "LIVE-STANDSTILL", _) => {
                return Self::Standstill;
            }
            ("CHAT-FALSE-RELATION", _) => return Self::Relation,
            ("LIVE-UNANSWERED", _) => return Self::Unanswered,
            (GOAL_MISSED | OPEN_WORK, _) => return Self::Unfinished,
            ("SET-LOST" | "LEDGER-LOST" | "DHT-LOST" | "QUEUE-LOST", _) => {
                own.find_map(|it| match it {
                    (id, Fact::Adds(element)) => Some(Self::Lost(id, element)),
                    _ => None,
                })
            }
            (id, _) => own.rev().find_map(|(_, fact)| match (id, fact) {
                ("LEDGER-DOUBLE-SPEND" | "duplicate-elements", Fact::SeesTwice(element)) => {
                    Some(Self::Doubled(element))
                }
                ("CACHE-STALE" | "CACHE-EXPIRED", Fact::Reads { key, value }) => {
                    Some(Self::OldRow { key, value })
                }
                (_, Fact::SeesCount(count)) => {
                    is_surplus(evidence, facts, count).then_some(Self::Surplus)
                }
                _ => None,
            }),
        };
        of_values.unwrap_or(Self::Wrong)
    }

    /// Whether something that should happen does not.
    pub(super) const fn is_omission(self) -> bool {
        matches!(
            self,
            Self::Lost(..)
                | Self::Standstill
                | Self::Unanswered
                | Self::Unfinished
                | Self::NeedlessElection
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
