//! Recognises the most common reason why a handler does two different things with the same input.
//!
//! PROBLEM     "The run differs at event 417" helps nobody. In most cases, the handler has iterated
//!             over a `HashMap`, whose order differs from run to run.
//! IDEA        Such a handler does the same things in another order. Then the descriptions of the
//!             two attempts consist of the same characters.
//! CAVEATS     Two different numbers may consist of the same digits. So in rare cases, the advice
//!             blames a `HashMap` although there is none.

use splitbrain_core::SharedSort;

/// Returns advice if the descriptions of two attempts differ only in their order, and `None` if
/// they differ in another way. `place` is the line of code, or the handler. The advice can follow
/// the name of the node and a colon.
///
/// ```
/// let attempts = ["send 1 to n2, send 1 to n3", "send 1 to n3, send 1 to n2"];
/// let advice = splitbrain_sim::advice_on_order(attempts, "counter.rs:51");
/// let start = "HashMap iteration order differs between runs: use a BTreeMap";
/// assert_eq!(advice, Some(format!("{start} (counter.rs:51)")));
/// ```
pub fn advice_on_order(attempts: [&str; 2], place: &str) -> Option<String> {
    let [one, other] = attempts.map(|text| {
        let mut letters: Vec<char> = text.chars().collect();
        letters.shared_sort();
        letters
    });
    (one == other).then(|| format!("{ADVICE} ({place})"))
}

const ADVICE: &str = "HashMap iteration order differs between runs: use a BTreeMap";

/// Whether the description of a difference has the advice of [`advice_on_order`].
pub fn is_about_order(difference: &str) -> bool {
    difference.contains(ADVICE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_order_is_blamed_on_a_map() {
        assert!(advice_on_order(["[1, 2]", "[2, 1]"], "a.rs:7").is_some());
        assert_eq!(advice_on_order(["answer 17", "answer 18"], "a.rs:7"), None);
    }
}
