//! The keys of those remarks of a [`Verdict`](crate::Verdict) that programs read, and their kinds.
//!
//! RULES       Whoever writes or reads such a remark names its key here. A key is compared as a
//!             whole: its words mean nothing to a program.

pub const WEAK: &str = "weak";
pub const WEAK_BECAUSE: &str = "this check is weak because";
pub const WEAKER_BECAUSE: &str = "this check is weaker because";
pub const NOT_TESTED: &str = "not tested";
pub const NEVER_EXPIRED: &str = "timers that never expired";
pub const NEVER_SENT: &str = "messages that were never sent";
pub const NOTE: &str = "note";
pub const PARTS: &str = "parts";
pub const HEADLINE: &str = "headline";
pub const FIELDS: &str = "fields";
pub const NOT_USED: &str = "not used";
pub const STRONGEST: &str = "strongest";
pub const ASSUMED: &str = "assumed";
pub const ADVICE: &str = "advice";
pub const HINT: &str = "hint";
pub const ORDER: &str = "order";
pub const OTHERWISE: &str = "otherwise";
pub const LADDER: &str = "ladder";
pub const CONFIRMED: &str = "payments confirmed";
pub const REVERSED: &str = "payments reversed";
pub const FOUND: &str = "values found";
pub const MISSED: &str = "values missed";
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
