//! Formats the failure messages for [`Context::agree`] assertions.
//!
//! "This node reported 2 for subject 3" is accurate but unhelpful, so an assertion's name may be
//! followed by a template: `one leader per term: n{value} leads in term {subject}`. If the values
//! count up from 0, the template can name each one, as in `{value:abort|commit}`. Templates are
//! expanded only on failure, so they add no cost to a passing assertion.
//!
//! [`Context::agree`]: crate::Context::agree

use crate::NodeId;

/// Returns an assertion's name without its message template.
///
/// ```
/// # use splitbrain_core::rule_name;
/// assert_eq!(rule_name("one leader per term: n{value} leads"), "one leader per term");
/// assert_eq!(rule_name("one leader: for ever"), "one leader: for ever");
/// ```
pub fn rule_name(rule: &str) -> &str {
    parts(rule).map_or(rule, |(name, _)| name)
}

/// Describes a violation in which a node reports `value` for `subject`, after node `by` reported
/// `other`.
///
/// ```
/// # use splitbrain_core::{NodeId, broken_rule};
/// let rule = "one leader per term: n{value} leads in term {subject}";
/// assert_eq!(
///     broken_rule(rule, 3, 2, NodeId(0), 1),
///     "it reports \"n2 leads in term 3\", but n1 had reported \"n1 leads in term 3\"",
/// );
/// assert_eq!(
///     broken_rule("one block: {value} comes first", 0, u64::MAX, NodeId(0), 7),
///     "it reports \"1844…1615 comes first\", but n1 had reported \"7 comes first\"",
/// );
/// assert_eq!(
///     broken_rule("one leader per term", 3, 2, NodeId(0), 1),
///     "this node reported 2 for subject 3, but n1 reported 1",
/// );
/// assert_eq!(
///     broken_rule("one decision: {value:abort|commit}", 3, 1, NodeId(0), 0),
///     "it reports \"commit\", but n1 had reported \"abort\"",
/// );
/// ```
pub fn broken_rule(rule: &str, subject: u64, value: u64, by: NodeId, other: u64) -> String {
    let Some((_, sentence)) = parts(rule) else {
        return contradiction(subject, value, by, other);
    };
    let sentence = sentence.replace("{subject}", &short_hashes(&subject.to_string()));
    let report = |value| with_value(&sentence, value);
    format!("it reports {:?}, but {by} had reported {:?}", report(value), report(other))
}

/// Abbreviates each hash in `text` to its first and last four digits, which is enough to tell
/// hashes apart and to find them in a message.
///
/// ```
/// # use splitbrain_core::short_hashes;
/// let vote = "Vote { view: 0, digest: 16560389498784024669 }";
/// assert_eq!(short_hashes(vote), "Vote { view: 0, digest: 1656…4669 }");
/// assert_eq!(short_hashes("9007199254740992 is no hash"), "9007199254740992 is no hash");
/// ```
pub fn short_hashes(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(begin) = rest.find(|c: char| c.is_ascii_digit()) {
        let (before, number) = rest.split_at(begin);
        let end = number.find(|c: char| !c.is_ascii_digit()).unwrap_or(number.len());
        let (number, after) = number.split_at(end);
        out.push_str(before);
        if end > DIGITS_MAX {
            out.extend([&number[..4], "…", &number[end - 4..]]);
        } else {
            out.push_str(number);
        }
        rest = after;
    }
    out + rest
}

/// The sentence with this value in place of `{value}` or `{value:WORD|WORD}`.
fn with_value(sentence: &str, value: u64) -> String {
    let filled = || {
        let (before, rest) = sentence.split_once(VALUE)?;
        let (words, after) = rest.split_once('}')?;
        let mut words = words.strip_prefix(':').unwrap_or_default().split('|');
        let word = words.nth(usize::try_from(value).ok()?).filter(|word| !word.is_empty());
        let value = word.map_or_else(|| short_hashes(&value.to_string()), Into::into);
        Some(format!("{before}{value}{after}"))
    };
    filled().unwrap_or_else(|| sentence.into())
}

const VALUE: &str = "{value";

/// The maximum number of digits of a number that people can compare at a glance. Nearly every
/// 64-bit hash has more.
const DIGITS_MAX: usize = 16;

/// The name and the sentence of a rule that has both.
fn parts(rule: &str) -> Option<(&str, &str)> {
    rule.split_once(": ").filter(|(_, sentence)| sentence.contains(VALUE))
}

/// Like [`broken_rule`], for an assertion without a message template. Very large numbers are
/// omitted, because they are hashes that would mean nothing to the reader.
///
/// ```
/// # use splitbrain_core::{NodeId, contradiction};
/// let votes = contradiction(3, 2, NodeId(0), 1);
/// assert_eq!(votes, "this node reported 2 for subject 3, but n1 reported 1");
/// let hashes = contradiction(u64::MAX, u64::MAX, NodeId(0), u64::MAX - 1);
/// assert_eq!(hashes, "this node's value differs from the one that n1 reported");
/// ```
pub fn contradiction(subject: u64, value: u64, by: NodeId, other: u64) -> String {
    /// Nearly every 64-bit hash is larger. Terms, ids and counters are smaller.
    const NUMBER_MAX: u64 = 1 << 53;
    let about =
        if subject > NUMBER_MAX { String::new() } else { format!(" for subject {subject}") };
    if value.max(other) > NUMBER_MAX {
        format!("this node's value{about} differs from the one that {by} reported")
    } else {
        format!("this node reported {value}{about}, but {by} reported {other}")
    }
}
