//! Findings as lines for a terminal, and as a drawing.
//!
//! PROBLEM     "Not serializable" convinces nobody. A colleague wants to see which client read
//!             which value, and which step was impossible.
//! IDEA        A finding contains its proof as data. All forms show the same things: the operations
//!             that matter, on one line per client; the longest order that was possible, or the
//!             cycle; and a plain sentence for each step.
//! RULES       The same verdict gives the same bytes. Texts from files are escaped. Colour is never
//!             the only sign.
//! CAVEATS     If there are many operations, only the last ones are drawn, and the drawing says so.
//!             The horizontal positions are ranks, not times, because a history may have no times.
//! READ NEXT   lines.rs → drawing.rs → sheet.rs

mod drawing;
mod lines;
pub mod place;
pub mod sheet;
pub mod theme;

use std::collections::BTreeSet;

use splitbrain_core::{End, Finding, OperationId, Proof};

pub use drawing::drawing;
pub use lines::lines;

/// An operation, or a transaction, in the form in which it is shown.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Shown {
    /// The process that sent the request: `c1`.
    pub lane: String,
    /// The request and the response: `read x → 3`.
    pub text: String,
    /// The time of the request: its position in the order of all requests and responses.
    pub invoked: u32,
    /// The time of the response, or when the client gave up. `None` if neither happened.
    pub completed: Option<u32>,
    /// The outcome.
    pub end: End,
}

/// The maximum number of operations in a drawing.
const DRAWN_MAX: usize = 28;

/// Returns the operations that a finding concerns, in the order of their requests: those that it
/// names, and those of its proof. If the proof is the longest possible order, these are only the
/// operations that cannot continue it.
fn matter(finding: &Finding) -> Vec<OperationId> {
    let mut matter: BTreeSet<OperationId> = finding.operations.iter().copied().collect();
    match &finding.proof {
        Some(Proof::Cycle(edges)) => matter.extend(edges.iter().flat_map(|e| [e.from, e.to])),
        Some(Proof::Stuck { next, .. }) => matter.extend(next.iter().map(|next| next.operation)),
        None => (),
    }
    matter.into_iter().collect()
}

/// Returns the name of a transaction, such as `T7`, if it belongs to the cycle or if the sentence
/// mentions it. The number is its index in the history, as in the sentences of the judges.
fn cycle_name(finding: &Finding, operation: OperationId) -> Option<String> {
    let name = format!("T{}", operation.0);
    let in_cycle = match &finding.proof {
        Some(Proof::Cycle(edges)) => edges.iter().any(|edge| edge.from == operation),
        _ => false,
    };
    let is_letter = |c: char| c.is_alphanumeric() || c == '_';
    let is_named = || finding.sentence.split(|c| !is_letter(c)).any(|word| word == name);
    (in_cycle || is_named()).then_some(name)
}

/// Returns the kind of finding in a few words: `saw one half, missed the other`.
///
/// ```
/// use splitbrain_checkers::show::title;
///
/// assert_eq!(title("G-single"), Some("saw one half, missed the other"));
/// assert_eq!(title("G-unheard-of"), None);
/// ```
pub fn title(id: &str) -> Option<&'static str> {
    let first = crate::explain(id)?.lines().next()?;
    Some(first.split_once(": ")?.1)
}

#[cfg(test)]
mod tests;
