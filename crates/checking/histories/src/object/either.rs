//! The verdict if a file does not say which of two objects it is a history of.

use splitbrain_core::Verdict;

/// The verdict for a history that is invalid as one object, but not as the other.
pub(super) fn either(name: &str, other: &str) -> Verdict {
    let why = format!(
        "the history is invalid for a {name}, but may be valid for a {other}. The file does not \
         name its data type: pass -m {name} or -m {other}"
    );
    Verdict { undecided: vec![why], ..Verdict::NOTHING }
}
