//! The keys of those remarks of a [`Verdict`](crate::Verdict) that programs read, and their kinds.
//!
//! RULES       Whoever writes or reads such a remark names its key here. A key is compared as a
//!             whole: its words mean nothing to a program.

/// Why a pass proves little.
pub const WEAK: &str = "weak";
/// The same, as the beginning of a sentence.
pub const WEAK_BECAUSE: &str = "this check is weak because";
/// Why a pass proves less than usual.
pub const WEAKER_BECAUSE: &str = "this check is weaker because";
/// Something that was asked for and had no effect.
pub const NOT_TESTED: &str = "not tested";
/// The kinds of timers that expired in no run.
pub const NEVER_EXPIRED: &str = "timers that never expired";
/// The kinds of messages that were sent in no run.
pub const NEVER_SENT: &str = "messages that were never sent";
/// Any other limit of the verdict.
pub const NOTE: &str = "note";
/// Which nodes belong to which part of a deployment.
pub const PARTS: &str = "parts";
/// The failure in a few plain words.
pub const HEADLINE: &str = "headline";
/// How the fields of a history file were read.
pub const FIELDS: &str = "fields";
/// The input that the checker ignored.
pub const NOT_USED: &str = "not used";
/// The strongest models that the history satisfies.
pub const STRONGEST: &str = "strongest";
/// An assumption that the verdict depends on.
pub const ASSUMED: &str = "assumed";
/// What to change in the node or its test.
pub const ADVICE: &str = "advice";
/// A likely mistake in the history or the options.
pub const HINT: &str = "hint";
/// Whether the order of the lines and that of the timestamps agree.
pub const ORDER: &str = "order";
/// What the checker would find without an assumption.
pub const OTHERWISE: &str = "otherwise";
/// A drawing of all models, with their verdicts.
pub const LADDER: &str = "ladder";
/// The number of payments that were confirmed.
pub const CONFIRMED: &str = "payments confirmed";
/// The number of confirmed payments that were reversed.
pub const REVERSED: &str = "payments reversed";
/// The number of lookups that found their value.
pub const FOUND: &str = "values found";
/// The number of lookups that missed their value.
pub const MISSED: &str = "values missed";
/// The strongest model for which no anomaly was found.
pub const STRONGEST_KEPT: &str = "strongest model not violated";

/// What a remark means for the reader of a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The verdict says less than it seems to.
    Weakness,
    /// The strongest model, an assumption, or advice: always worth showing.
    Notice,
    /// A drawing of all models.
    Ladder,
    /// A figure or a detail.
    Detail,
}

/// The kind of the remarks with this key.
pub fn kind(key: &str) -> Kind {
    match key {
        WEAK | WEAK_BECAUSE | WEAKER_BECAUSE | NOT_TESTED | NEVER_EXPIRED | NEVER_SENT | NOTE => {
            Kind::Weakness
        }
        STRONGEST | STRONGEST_KEPT | ASSUMED | HINT | ORDER | OTHERWISE | FIELDS | NOT_USED => {
            Kind::Notice
        }
        LADDER => Kind::Ladder,
        _ => Kind::Detail,
    }
}
