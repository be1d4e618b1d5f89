//! Consistency models for reads and writes that are weaker than linearizability.
//!
//! PROBLEM     A store that answers from the nearest replica is not linearizable, and never claimed
//!             to be. What does it promise? Does it keep this promise?
//! IDEA        The models form a ladder: each forbids less than the one above it. Judge the history
//!             by all models. Report the strongest model that holds, and the operations that
//!             violate the next one.
//! RULES       *Linearizable*: one order of all operations, each between its request and its
//!             response [herlihy1990 §2].
//!             *Sequential*: one order of all operations that respects the order of each session
//!             (Lamport 1979).
//!             *Causal memory* (CM), *causal convergence* (CCv), *causal consistency* (CC):
//!             causal.rs [bouajjani2017 §3].
//!             *PRAM*: for each session, an order of its reads and all writes that respects the
//!             order of every session (Lipton and Sandberg 1988).
//!             *Session guarantees* (RYW, MR, MW, WFR): session.rs [terry1994 §3].
//!             *Eventual*: convergence.rs.
//!             Linearizable implies sequential and eventual. Sequential implies CM and CCv. CM
//!             implies CC, PRAM and WFR. CCv implies CC and all session guarantees. CC implies RYW.
//!             PRAM implies RYW, MR and MW.
//! CAVEATS     If a value was written to a key twice, a read of it does not show which write it
//!             saw. Then only linearizable, sequential and eventual are decided. For the other
//!             models, the judge reports violations that do not depend on the writer; otherwise the
//!             answer is unknown.
//! READ NEXT   memory/access.rs → readings.rs → sessions.rs → causality.rs → causal.rs →
//!             session.rs → ladder.rs

mod access;
mod causal;
pub(crate) mod causality;
pub(crate) mod commit_order;
mod convergence;
mod ladder;
mod linearizable;
mod pram;
pub(crate) mod proof;
mod readings;
pub(crate) mod rows;
mod saturation;
mod sequential;
mod session;
pub(crate) mod sessions;

use splitbrain_core::{End, Finding, Verdict};

use crate::budget::Budget;
use crate::cases::operation_id;

pub use access::Access;
pub use access::{Names, Plain};
pub use ladder::{Ladder, Rung, ladder};

use readings::Readings;
use session::{Guarantee, guarantee};

/// A consistency model for a history of reads and writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Model {
    /// Like a single copy: each operation takes effect between its request and its response.
    Linearizable,
    /// Like a single copy, but every client may lag behind.
    Sequential,
    /// CM: a write is seen only after everything it depends on, and each session sees one order of
    /// writes.
    CausalMemory,
    /// CCv: a write is seen only after everything it depends on, and all sessions agree on one
    /// order of writes.
    CausalConvergence,
    /// CC: a write is seen only after everything it depends on.
    Causal,
    /// All sessions see the writes of a session in the order in which it made them.
    Pram,
    /// WFR: a client that sees a write also sees everything that the writing session had read
    /// before.
    WritesFollowReads,
    /// MW: a client that sees a write also sees the earlier writes of the same session.
    MonotonicWrites,
    /// MR: a session that has seen a write continues to see it.
    MonotonicReads,
    /// RYW: a session sees its own writes.
    ReadYourWrites,
    /// In the end, all clients read the same values.
    Eventual,
}

impl Model {
    /// All models. Each comes before those that it implies.
    pub const ALL: [Self; 11] = [
        Self::Linearizable,
        Self::Sequential,
        Self::CausalMemory,
        Self::CausalConvergence,
        Self::Causal,
        Self::Pram,
        Self::WritesFollowReads,
        Self::MonotonicWrites,
        Self::MonotonicReads,
        Self::ReadYourWrites,
        Self::Eventual,
    ];

    /// The name on a command line.
    ///
    /// ```
    /// use splitbrain_checkers::memory::Model;
    /// assert_eq!(Model::MonotonicReads.name(), "monotonic-reads");
    /// ```
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::CausalMemory => "causal-memory",
            Self::CausalConvergence => "causal-convergence",
            Self::Causal => "causal",
            Self::Pram => "pram",
            Self::WritesFollowReads => "writes-follow-reads",
            Self::MonotonicWrites => "monotonic-writes",
            Self::MonotonicReads => "monotonic-reads",
            Self::ReadYourWrites => "read-your-writes",
            Self::Eventual => "eventual",
        }
    }

    /// The name in texts for people.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::CausalMemory => "causal memory (CM)",
            Self::CausalConvergence => "causal convergence (CCv)",
            Self::Causal => "causal consistency (CC)",
            Self::Pram => "PRAM",
            Self::WritesFollowReads => "writes follow reads (WFR)",
            Self::MonotonicWrites => "monotonic writes (MW)",
            Self::MonotonicReads => "monotonic reads (MR)",
            Self::ReadYourWrites => "read your writes (RYW)",
            Self::Eventual => "eventual",
        }
    }

    /// The models that directly follow from this one.
    const fn next(self) -> &'static [Self] {
        match self {
            Self::Linearizable => &[Self::Sequential, Self::Eventual],
            Self::Sequential => &[Self::CausalMemory, Self::CausalConvergence],
            Self::CausalMemory => &[Self::Causal, Self::Pram, Self::WritesFollowReads],
            Self::CausalConvergence => &[
                Self::Causal,
                Self::WritesFollowReads,
                Self::MonotonicWrites,
                Self::MonotonicReads,
            ],
            Self::Causal => &[Self::ReadYourWrites],
            Self::Pram => &[Self::MonotonicWrites, Self::MonotonicReads, Self::ReadYourWrites],
            Self::WritesFollowReads
            | Self::MonotonicWrites
            | Self::MonotonicReads
            | Self::ReadYourWrites
            | Self::Eventual => &[],
        }
    }

    /// Whether every history that satisfies this model also satisfies the other one.
    ///
    /// ```
    /// use splitbrain_checkers::memory::Model;
    /// assert!(Model::Sequential.implies(Model::Pram));
    /// assert!(!Model::CausalConvergence.implies(Model::Pram));
    /// ```
    pub fn implies(self, other: Self) -> bool {
        self == other || self.next().iter().any(|next| next.implies(other))
    }
}

/// Judges a history by one model. `names` has the words for its keys and values.
///
/// The verdict is valid, invalid with the violation, or unknown with the reason: the budget, values
/// that were written twice, or an empty history.
pub fn judge(accesses: &[Access], names: &dyn Names, model: Model, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    if !accesses.iter().any(|access| access.end == End::Ok) {
        verdict.undecided.push("no operation completed".into());
        return verdict;
    }
    match model {
        Model::Linearizable => return linearizable::linearizable(accesses, names, budget),
        Model::Eventual => return convergence::eventual(accesses, names),
        _ => (),
    }
    let readings = Readings::new(accesses, names);
    if let Some(finding) = thin_air(&readings) {
        verdict.findings.push(finding);
        return verdict;
    }
    let mut verdict = match model {
        Model::Linearizable | Model::Eventual => verdict,
        Model::Sequential => sequential::sequential(&readings, budget),
        Model::CausalMemory => causal::memory(&readings, budget),
        Model::CausalConvergence => causal::convergence(&readings, budget),
        Model::Causal => causal::consistency(&readings, budget),
        Model::Pram => pram::pram(&readings, budget),
        Model::WritesFollowReads => guarantee(&readings, Guarantee::WritesFollowReads, budget),
        Model::MonotonicWrites => guarantee(&readings, Guarantee::MonotonicWrites, budget),
        Model::MonotonicReads => guarantee(&readings, Guarantee::MonotonicReads, budget),
        Model::ReadYourWrites => guarantee(&readings, Guarantee::ReadYourWrites, budget),
    };
    if let (Some((count, what)), true) = (&readings.ambiguous, model != Model::Sequential) {
        verdict.undecided.push(format!(
            "{count} reads cannot be matched to a write because their values were written more \
             than once, such as {what}"
        ));
    }
    verdict
}

/// Finds a read of a value that nobody wrote. All models forbid this.
fn thin_air(readings: &Readings<'_>) -> Option<Finding> {
    let (read, failed) = readings.thin_air.first()?;
    let words = readings.accesses[*read].words(readings.names);
    let sentence = match failed {
        Some(_) => format!("{words}, though that write failed"),
        None => format!("{words}, which nobody ever wrote"),
    };
    let shown = failed.iter().chain([read]).map(|at| operation_id(*at));
    Some(Finding::new("READ-THIN-AIR", sentence).operations(shown))
}
