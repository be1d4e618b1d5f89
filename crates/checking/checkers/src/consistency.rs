//! Consistency models under Jepsen's names: which models are stronger than others, and which
//! anomalies each model forbids.
//!
//! PROBLEM     A history shows a G-single. Does the database still provide the model that it
//!             promises: read committed, repeatable read, or snapshot isolation?
//! IDEA        The models form a lattice: a stronger model forbids everything that a weaker one
//!             forbids. Each model lists only the anomalies that it forbids in addition to the
//!             weaker models. An anomaly rules out a model, and with it all stronger models.
//! RULES       The names, the arrows and the anomalies are those of Jepsen's map of consistency
//!             models and of Elle [kingsbury2020 §3].
//! CAVEATS     Some models forbid behaviour that no history of reads and writes by key can show, or
//!             that has no named anomaly. Such a model is violated if a weaker model is violated.
//!             It holds if a stronger model holds. Otherwise it is undecided: see
//!             [`Model::is_judged`].
//! READ NEXT   anomaly.rs → list_append.rs

use std::fmt;
use std::str::FromStr;

use crate::anomaly::{Anomalies, Anomaly};

macro_rules! models {
    ($($(#[$judged:ident])? $model:ident $name:literal $($alias:literal)* :
        $($weaker:ident)* ! $($forbids:ident)*;)*) => {
        /// A consistency model.
        ///
        /// ```
        /// use splitbrain_checkers::consistency::Model;
        ///
        /// let model: Model = "PL-SI".parse().unwrap();
        /// assert_eq!(model, Model::SnapshotIsolation);
        /// assert_eq!(model.name(), "snapshot-isolation");
        /// assert!(model.is_at_least(Model::ReadCommitted));
        /// assert!(!model.is_at_least(Model::Serializable));
        /// ```
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[expect(missing_docs, reason = "see jepsen.io/consistency")]
        pub enum Model {
            $($model,)*
        }

        impl Model {
            /// All models. Each comes before the weaker ones.
            pub const ALL: &'static [Self] = &[$(Self::$model),*];

            /// Jepsen's name.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$model => $name,)*
                }
            }

            /// Other accepted names.
            pub const fn aliases(self) -> &'static [&'static str] {
                match self {
                    $(Self::$model => &[$($alias),*],)*
                }
            }

            /// The next weaker models.
            const fn weaker(self) -> &'static [Self] {
                match self {
                    $(Self::$model => &[$(Self::$weaker),*],)*
                }
            }

            /// The anomalies that this model forbids in addition to the weaker models.
            const fn forbids(self) -> &'static [Anomaly] {
                match self {
                    $(Self::$model => &[$(Anomaly::$forbids),*],)*
                }
            }

            /// Whether the judges search for everything that this model forbids, as far as reads
            /// and writes by key can show it. If not, a history without findings proves nothing.
            pub const fn is_judged(self) -> bool {
                match self {
                    $(Self::$model => models!(@judged $($judged)?),)*
                }
            }
        }
    };
    (@judged) => { false };
    (@judged judged) => { true };
}

models! {
    #[judged]
    StrictSerializable "strict-serializable" "strong-serializable" "PL-SS":
        Serializable Linearizable SnapshotIsolation StrongSnapshotIsolation
        StrongSessionSerializable SessionSerializable
        ! G1 G1cRealtime G2Realtime;
    #[judged]
    StrongSessionSerializable "strong-session-serializable":
        Serializable StrongSessionSnapshotIsolation ! G1Process G2Process;
    SessionSerializable "session-serializable": OneCopySerializable ! ;
    OneCopySerializable "1SR": ! ;
    #[judged]
    Serializable "serializable" "conflict-serializable" "PL-3":
        RepeatableRead UpdateSerializable SnapshotIsolation ViewSerializable ! G1 G2 Internal;
    ViewSerializable "view-serializable": ! ;
    UpdateSerializable "update-serializable" "PL-3U": ForwardConsistentView ! G1;
    #[judged]
    StrongSnapshotIsolation "strong-snapshot-isolation":
        StrongSessionSnapshotIsolation StrongReadCommitted
        ! Internal G1Realtime GNonadjacentRealtime;
    #[judged]
    StrongSessionSnapshotIsolation "strong-session-snapshot-isolation":
        SnapshotIsolation StrongSessionReadCommitted ! Internal G1Process GNonadjacentProcess;
    #[judged]
    SnapshotIsolation "snapshot-isolation" "PL-SI":
        ForwardConsistentView MonotonicAtomicView MonotonicSnapshotRead ParallelSnapshotIsolation
        Prefix ! Internal G1 GNonadjacent;
    ParallelSnapshotIsolation "parallel-snapshot-isolation" "PSI":
        CausalCerone UpdateAtomic ! Internal G1a;
    Prefix "prefix": CausalCerone ! Internal G1a;
    #[judged]
    RepeatableRead "repeatable-read" "PL-2.99":
        CursorStability MonotonicAtomicView ! G1 G2Item LostUpdate;
    ForwardConsistentView "forward-consistent-view" "PL-FCV": ConsistentView ! G1;
    #[judged]
    ConsistentView "consistent-view" "PL-2+": CursorStability MonotonicView ! G1 GSingle;
    #[judged]
    CausalCerone "causal-cerone": ReadAtomic ! Internal G1a;
    UpdateAtomic "update-atomic": ReadAtomic ! LostUpdate;
    #[judged]
    ReadAtomic "read-atomic": MonotonicAtomicView ! Internal G1a FutureRead;
    CursorStability "cursor-stability" "PL-CS": ReadCommitted ! G1 LostUpdate;
    MonotonicView "monotonic-view" "PL-2L": ReadCommitted ! G1;
    MonotonicSnapshotRead "monotonic-snapshot-read" "PL-MSR": ReadCommitted ! G1;
    #[judged]
    MonotonicAtomicView "monotonic-atomic-view": ReadCommitted ! ;
    #[judged]
    StrongReadCommitted "strong-read-committed" "strong-PL-2":
        StrongSessionReadCommitted StrongReadUncommitted ! G1cRealtime;
    #[judged]
    StrongSessionReadCommitted "strong-session-read-committed" "strong-session-PL-2":
        ReadCommitted StrongSessionReadUncommitted ! G1cProcess;
    #[judged]
    ReadCommitted "read-committed" "PL-2": ReadUncommitted ! G1;
    #[judged]
    StrongReadUncommitted "strong-read-uncommitted" "strong-PL-1":
        StrongSessionReadUncommitted ! G0Realtime;
    #[judged]
    StrongSessionReadUncommitted "strong-session-read-uncommitted" "strong-session-PL-1":
        ReadUncommitted ! G0Process;
    #[judged]
    ReadUncommitted "read-uncommitted" "PL-1":
        ! G0 DuplicateElements CyclicVersions GarbageRead;
    Linearizable "linearizable": Sequential ! ;
    Sequential "sequential": Causal ! ;
    Causal "causal": WritesFollowReads Pram ! ;
    Pram "PRAM": MonotonicReads MonotonicWrites ReadYourWrites ! ;
    WritesFollowReads "writes-follow-reads": ! ;
    MonotonicReads "monotonic-reads": ! ;
    MonotonicWrites "monotonic-writes": ! ;
    ReadYourWrites "read-your-writes": ! ;
}

/// For each model, one bit per model that it implies, including itself. The loop runs backwards,
/// because weaker models come last.
const IMPLIED: [u64; Model::ALL.len()] = {
    let mut implied = [0; Model::ALL.len()];
    let mut at = implied.len();
    while at > 0 {
        at -= 1;
        implied[at] = 1 << at;
        let mut weaker = Model::ALL[at].weaker();
        while let [first, rest @ ..] = weaker {
            implied[at] |= implied[*first as usize];
            weaker = rest;
        }
    }
    implied
};

impl Model {
    /// Whether every history that satisfies this model also satisfies the other one.
    pub const fn is_at_least(self, other: Self) -> bool {
        IMPLIED[self as usize] >> other as usize & 1 == 1
    }

    /// All anomalies that no history of this model can show.
    pub fn forbidden(self) -> Anomalies {
        let weaker = Self::ALL.iter().filter(|model| self.is_at_least(**model));
        let direct: Anomalies = weaker.flat_map(|model| model.forbids()).copied().collect();
        direct.implying()
    }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Model {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let called = |model: &&Self| model.name() == name || model.aliases().contains(&name);
        Self::ALL.iter().find(called).copied().ok_or_else(|| {
            let names: Vec<&str> = Self::ALL.iter().map(|model| model.name()).collect();
            format!("unknown consistency model {name:?}; expected one of {}", names.join(", "))
        })
    }
}

/// The models that are violated by a set of anomalies, and the models that may still hold.
///
/// ```
/// use splitbrain_checkers::anomaly::{Anomalies, Anomaly};
/// use splitbrain_checkers::consistency::{Boundary, Model};
///
/// let boundary = Boundary::of(Anomalies::from_iter([Anomaly::G2Item]));
/// assert_eq!(boundary.not, [Model::RepeatableRead]);
/// assert_eq!(boundary.also_not.last(), Some(&Model::Serializable));
/// assert_eq!(boundary.strongest, [Model::StrongSnapshotIsolation]);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Boundary {
    /// The weakest models that are violated.
    pub not: Vec<Model>,
    /// The other violated models.
    pub also_not: Vec<Model>,
    /// The strongest models that are not violated, among those that are judged completely.
    pub strongest: Vec<Model>,
}

impl Boundary {
    /// Returns the boundary for these anomalies.
    pub fn of(anomalies: Anomalies) -> Self {
        Self::beyond(anomalies, &[])
    }

    /// Returns the boundary for these anomalies, if the models in `broken` are violated for another
    /// reason.
    pub fn beyond(anomalies: Anomalies, broken: &[Model]) -> Self {
        let shown = anomalies.implied();
        let directly = |model: &&Model| {
            broken.contains(model) || model.forbids().iter().any(|a| shown.has(*a))
        };
        let direct =
            Model::ALL.iter().filter(directly).fold(0, |all, model| all | 1 << *model as u8);
        let violated = |model: Model| IMPLIED[model as usize] & direct != 0;
        let (impossible, possible): (Vec<Model>, Vec<Model>) =
            Model::ALL.iter().partition(|model| violated(**model));
        let is_weakest = |model: &Model| {
            !impossible.iter().any(|other| other != model && model.is_at_least(*other))
        };
        let (not, also_not) = impossible.iter().partition(|model| is_weakest(model));
        let judged: Vec<Model> = possible.into_iter().filter(|model| model.is_judged()).collect();
        let is_strongest =
            |model: &Model| !judged.iter().any(|other| other != model && other.is_at_least(*model));
        let strongest = judged.iter().copied().filter(is_strongest).collect();
        Self { not, also_not, strongest }
    }

    /// Whether a model certainly holds: no violation was found, and this model or a stronger one is
    /// judged completely.
    pub fn holds(&self, model: Model) -> bool {
        self.strongest.iter().any(|stronger| stronger.is_at_least(model))
    }

    /// All violated models.
    pub fn impossible(&self) -> Vec<Model> {
        self.not.iter().chain(&self.also_not).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn not(anomalies: &[Anomaly]) -> Vec<&'static str> {
        let boundary = Boundary::of(anomalies.iter().copied().collect());
        boundary.not.iter().map(|model| model.name()).collect()
    }

    fn all(anomaly: Anomaly) -> Vec<&'static str> {
        let boundary = Boundary::of(Anomalies::from_iter([anomaly]));
        let mut all: Vec<_> = boundary.not.iter().chain(&boundary.also_not).collect();
        all.sort();
        all.iter().map(|model| model.name()).collect()
    }

    #[test]
    fn every_name_is_understood_and_none_is_taken_twice() {
        for model in Model::ALL {
            assert_eq!(model.name().parse(), Ok(*model));
            for alias in model.aliases() {
                assert_eq!(alias.parse(), Ok(*model));
            }
        }
        assert!("stricct-snappshot-isolation".parse::<Model>().unwrap_err().contains("PRAM"));
    }

    #[test]
    fn stronger_models_come_first_and_the_lattice_has_no_cycle() {
        for (at, model) in Model::ALL.iter().enumerate() {
            for weaker in model.weaker() {
                let place = Model::ALL.iter().position(|other| other == weaker).unwrap();
                assert!(at < place, "{model} is stronger than {weaker}");
            }
        }
    }

    /// The expected values come from Elle's tests of its lattice.
    #[test]
    fn anomalies_rule_out_what_they_should() {
        assert_eq!(not(&[]), [""; 0]);
        assert_eq!(not(&[Anomaly::CyclicVersions]), ["read-uncommitted"]);
        assert_eq!(not(&[Anomaly::G0]), ["read-uncommitted"]);
        assert_eq!(not(&[Anomaly::G1a]), ["read-committed"]);
        assert_eq!(not(&[Anomaly::Internal]), ["read-atomic"]);
        assert_eq!(not(&[Anomaly::Internal, Anomaly::G2]), ["read-atomic"]);
        assert_eq!(not(&[Anomaly::LostUpdate]), ["update-atomic", "cursor-stability"]);
        assert_eq!(not(&[Anomaly::GSingle]), ["repeatable-read", "consistent-view"]);
        assert_eq!(not(&[Anomaly::GNonadjacent]), ["snapshot-isolation", "repeatable-read"]);
        assert_eq!(not(&[Anomaly::GSingleRealtime]), ["strong-snapshot-isolation"]);
        assert_eq!(not(&[Anomaly::G1cProcess]), ["strong-session-read-committed"]);
        assert_eq!(
            all(Anomaly::GSingleRealtime),
            ["strict-serializable", "strong-snapshot-isolation"]
        );
        let internal = [
            "strict-serializable",
            "strong-session-serializable",
            "serializable",
            "strong-snapshot-isolation",
            "strong-session-snapshot-isolation",
            "snapshot-isolation",
            "parallel-snapshot-isolation",
            "prefix",
            "causal-cerone",
            "update-atomic",
            "read-atomic",
        ];
        assert_eq!(all(Anomaly::Internal), internal);
    }

    #[test]
    fn models_forbid_what_they_should() {
        let forbidden: Vec<&str> =
            Model::ReadCommitted.forbidden().iter().map(Anomaly::id).collect();
        let expected = [
            "duplicate-elements",
            "cyclic-versions",
            "garbage-read",
            "G0",
            "incompatible-order",
            "dirty-update",
            "G1a",
            "G1b",
            "future-read",
            "G1c",
            "G1",
        ];
        assert_eq!(forbidden, expected);
        assert_eq!(
            Model::StrictSerializable.forbidden(),
            Anomaly::ALL.iter().copied().collect(),
            "strict serializability forbids everything"
        );
    }

    #[test]
    fn the_strongest_that_holds_is_told() {
        let strongest = |anomalies: &[Anomaly]| -> Vec<&str> {
            let boundary = Boundary::of(anomalies.iter().copied().collect());
            boundary.strongest.iter().map(|model| model.name()).collect()
        };
        assert_eq!(strongest(&[]), ["strict-serializable"]);
        assert_eq!(
            strongest(&[Anomaly::G2ItemRealtime]),
            ["strong-session-serializable", "strong-snapshot-isolation"]
        );
        assert_eq!(strongest(&[Anomaly::GSingle]), ["causal-cerone", "strong-read-committed"]);
        assert_eq!(strongest(&[Anomaly::G0]), [""; 0]);
    }
}
