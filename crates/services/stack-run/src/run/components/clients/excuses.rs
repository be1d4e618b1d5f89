//! How recipes up to version 4 decide from a client's output whether a fault made it fail.
//!
//! This determines whether the client is repeated, so those recipes need it to keep their digests.
//! New runs use `check/client_failure.rs` instead.

#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use regex_lite::Regex;
use splitbrain_stack_model::time::MS;

use crate::record::Call;

/// A call that is still open after this long counts as hit.
const HUNG_AFTER: u64 = 100 * MS;
/// A call that took longer than this may explain a timeout.
const SLOW_AFTER: u64 = 200 * MS;
/// How many of the last lines are searched for a test runner's summary.
const SUMMARY_LINES: usize = 40;

/// The summary of a test runner or load generator, and the errors that faults cause.
static PATTERNS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    [
        r"^(Ran \d+ tests?|not ok |--- FAIL|FAILED |FAILURES!|Tests?( run| result)?: )|\d (tests? )?(failed|failing|failures?)\b|^\S+ fail \d|thresholds? .*(crossed|failed)",
        r"(?i)connection ?(error|reset|refused|closed|aborted)|econn|epipe|broken ?pipe|timed? ?out|disconnected|hang up|fetch failed|empty reply|\beof\b|(status|http|error|got)\D{0,12}50[0-4]\b",
    ]
    .map(|it| Regex::new(it).expect("the patterns are valid"))
});

/// `calls` and `lines` are the client's, and `error` is the line that explains its exit.
pub(super) fn is_caused_by_fault(
    calls: &[&Call],
    lines: &[&str],
    error: Option<&str>,
    now: u64,
) -> bool {
    let is_hit =
        |call: &Call| !call.is_served() && (call.ended.is_some() || call.sent + HUNG_AFTER < now);
    let last_served = calls.iter().rfind(|it| it.is_served()).map_or(0, |it| it.sent);
    let hit = Vec::from_iter(calls.iter().filter(|it| is_hit(it)));
    if hit.iter().any(|it| it.ended.is_none_or(|end| end >= last_served)) {
        return true;
    }
    let [summary, fault_error] = &*PATTERNS;
    if !lines.iter().rev().take(SUMMARY_LINES).any(|it| summary.is_match(it)) {
        return !hit.is_empty() && error.is_some_and(|it| fault_error.is_match(it));
    }
    let is_retried = |call: &Call| {
        let mut later = calls.iter().filter(|it| it.sent > call.sent && it.is_served());
        later.any(|it| it.text == call.text || call.is_housekeeping())
    };
    let is_slow = calls.iter().any(|it| it.ended.is_some_and(|end| end > it.sent + SLOW_AFTER));
    let shows_fault =
        (is_slow || !hit.is_empty()) && lines.iter().any(|it| fault_error.is_match(it));
    let shows_status = hit
        .iter()
        .any(|call| !call.code().is_empty() && lines.iter().any(|it| it.contains(call.code())));
    let is_assertion = lines.iter().any(|it| it.to_lowercase().contains("assert"));
    shows_fault || shows_status || hit.iter().any(|it| !is_assertion || !is_retried(it))
}

/// Whether the client reports the conflict that a correct server returns to a retry, after the
/// response to the first attempt was lost. For a retried DELETE, that status is 404.
pub(super) fn reports_rejected_retry(calls: &[&Call], lines: &[&str]) -> bool {
    calls.iter().any(|retry| {
        matches!((&*retry.kind.signature.verb, retry.code()), (_, "409") | ("DELETE", "404"))
            && lines.iter().any(|it| it.contains(retry.code()))
            && calls.iter().any(|it| !it.is_served() && it.text == retry.text)
    })
}

/// Whether a test runner reports a timeout or a latency threshold. A fault anywhere in the system
/// can cause those, even if all of the client's own requests succeeded.
pub(super) fn missed_deadline(lines: &[&str]) -> bool {
    static DEADLINE: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r"(?i)test timed out|exceeded timeout|timeout of \d+ms exceeded|^(E|FAILED) .*(timed out|timeouterror|: timeout)|thresholds on metrics '(\w+_(duration|waiting)[^,']*(, )?)+' ";
        Regex::new(pattern).expect("the pattern is valid")
    });
    lines.iter().any(|it| DEADLINE.is_match(it))
}
