//! What the real function offers to a rule, and what it expects back.

use crate::types::Type;

/// The surroundings of the blank that a rule fills.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The values on offer.
    pub inputs: Vec<Input>,
    /// The type of the blank.
    pub gives: Type,
    /// Every identifier in the real source file. A name that is not among them cannot exist.
    pub other_words: Vec<String>,
}

/// A value that a rule may use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// A name or a whole expression, such as `from`, `self.voted_for` or `term_at(cx, index)`.
    pub text: String,
    /// Its type.
    pub ty: Type,
}
