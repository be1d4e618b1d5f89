//! Pages for people that explain each finding, one page per id.

macro_rules! pages {
    ($($id:literal $(is $base:literal with $kind:literal)?)*) => {
        /// Every page, in the order of the ids.
        const PAGES: &[(&str, &str)] = &[$(($id, pages!(@page $id $($base $kind)?))),*];
    };
    (@page $id:literal) => { include_str!(concat!("explain/", $id, ".md")) };
    // The text about sessions or clocks is the same for all anomalies.
    (@page $id:literal $base:literal $kind:literal) => {
        concat!(
            "# ", $id, ": a ", $base, " that depends on ", $kind, " order\n\n",
            include_str!(concat!("explain/shared/", $kind, ".md")),
            include_str!(concat!("explain/", $base, ".md")),
        )
    };
}

pages! {
    "ALERT-FALSE"
    "ALERT-MISSED"
    "ALERT-STUCK"
    "ALWAYS-VIOLATED"
    "AVAILABILITY-LOW"
    "BANK-ACCOUNT"
    "BANK-BALANCE"
    "BANK-OVERDRAWN"
    "BANK-TOTAL"
    "BUDGET-WRONG"
    "CACHE-EXPIRED"
    "CACHE-FORGED"
    "CACHE-STALE"
    "CART-DIVERGED"
    "CART-LOST"
    "CART-PHANTOM"
    "CART-RESURRECTED"
    "CART-VERSION"
    "CART-WRONG-REMOVAL"
    "CAUSAL-CYCLE"
    "CAUSAL-DIVERGED"
    "CAUSAL-MEMORY"
    "CAUSAL-NO-ORDER"
    "CAUSAL-REVERSE"
    "CAUSAL-STALE"
    "CAUSAL-STALE-INITIAL"
    "CHAT-EFFECT-FIRST"
    "CHAT-FALSE-RELATION"
    "CHAT-ORDER-DIFFERS"
    "CHECK-FAILED"
    "CONTRACT-FORK"
    "CONTRACT-GAS"
    "CONTRACT-LOST"
    "CONTRACT-MONEY"
    "CONTRACT-PHANTOM"
    "CONTRACT-ROBBED"
    "CONTRACT-STATE"
    "CONTRACT-TWICE"
    "CONTRACT-WRONG"
    "CONTROLLER-STUCK"
    "COUNTER-IMPOSSIBLE"
    "COUNTER-WRONG"
    "DAILY-JOB"
    "DECISION-REFUSED"
    "DECISION-SPLIT"
    "DECISION-UNPROPOSED"
    "DEPLOY-BLOCKED"
    "DEPLOY-ERRORS"
    "DEPLOY-FAILED"
    "DHT-FORGED"
    "DHT-LOST"
    "DHT-MISSED"
    "ECHO-WRONG"
    "EVENTUAL-DIVERGED"
    "FRACTURED-READ"
    "FRAME-ENCODING"
    "FRAME-LENGTH"
    "FRAME-MISSED"
    "FRAME-WRONG"
    "G-nonadjacent"
    "G-nonadjacent-process" is "G-nonadjacent" with "process"
    "G-nonadjacent-realtime" is "G-nonadjacent" with "realtime"
    "G-single"
    "G-single-process" is "G-single" with "process"
    "G-single-realtime" is "G-single" with "realtime"
    "G0"
    "G0-process" is "G0" with "process"
    "G0-realtime" is "G0" with "realtime"
    "G1a"
    "G1b"
    "G1c"
    "G1c-process" is "G1c" with "process"
    "G1c-realtime" is "G1c" with "realtime"
    "G2-item"
    "G2-item-process" is "G2-item" with "process"
    "G2-item-realtime" is "G2-item" with "realtime"
    "ID-DUPLICATE"
    "INVARIANT-BROKEN"
    "JOB-WRONG-COUNT"
    "JOB-WRONG-FILES"
    "KAFKA-ABORTED-READ"
    "KAFKA-CIRCULAR-READ"
    "KAFKA-COMMIT-AHEAD"
    "KAFKA-DUPLICATE"
    "KAFKA-INCONSISTENT-OFFSET"
    "KAFKA-INT-NONMONOTONIC-POLL"
    "KAFKA-INT-NONMONOTONIC-SEND"
    "KAFKA-INT-POLL-SKIP"
    "KAFKA-LOST-WRITE"
    "KAFKA-NONMONOTONIC-POLL"
    "KAFKA-NONMONOTONIC-SEND"
    "KAFKA-PHANTOM"
    "KAFKA-POLL-SKIP"
    "KAFKA-PRECOMMITTED-READ"
    "KAFKA-UNSEEN"
    "LEASE-EARLY"
    "LEASE-LATE"
    "LEDGER-DOUBLE-SPEND"
    "LEDGER-FORK"
    "LEDGER-LOST"
    "LEDGER-PHANTOM"
    "LEDGER-REVERSED"
    "LIN-APPEND-ORDER"
    "LIN-APPLIED-TWICE"
    "LIN-FALSE-EMPTY"
    "LIN-FORK"
    "LIN-INVERSION"
    "LIN-LOST-WRITE"
    "LIN-NO-ORDER"
    "LIN-PHANTOM-READ"
    "LIN-QUEUE-ORDER"
    "LIN-STACK-ORDER"
    "LIN-STALE-READ"
    "LIN-TAKEN-TWICE"
    "LIVE-DEGRADED"
    "LIVE-GOAL-MISSED"
    "LIVE-LASSO"
    "LIVE-NEEDLESS-ELECTION"
    "LIVE-NEEDLESS-REFUSAL"
    "LIVE-NO-PROGRESS"
    "LIVE-OPEN-WORK"
    "LIVE-RUNAWAY"
    "LIVE-STANDSTILL"
    "LIVE-UNANSWERED"
    "LIVE-UNAVAILABLE"
    "LOAD-LIMIT"
    "LOCK-TOKEN-ORDER"
    "LOCK-TWO-HOLDERS"
    "LONG-FORK"
    "MACHINE-CALL"
    "MACHINE-SPIN"
    "MEMBER-NOT-BACK"
    "MEMBER-REMOVED"
    "MEMBER-UNANSWERED"
    "MEMBER-UNDETECTED"
    "NODE-DIGEST"
    "NODE-ENCODING"
    "NODE-GROWS"
    "NODE-NONDET"
    "NODE-NOT-ELECTED"
    "NODE-OLD-TERM"
    "NODE-PANIC"
    "NODE-REPLY-TWICE"
    "NODE-REPLY-UNKNOWN"
    "NODE-REPLY-WRONG"
    "NODE-SCENARIO"
    "NODE-SPIN"
    "NON-MONOTONIC-READ"
    "ONCE-DUPLICATE"
    "ONCE-LOST"
    "ONCE-REFUSED"
    "OWNER-CHANGED"
    "OWNER-DIFFERS"
    "OWNER-UNKNOWN"
    "PACKET-CHECKSUM"
    "PACKET-UNANSWERED"
    "PACKET-UNWANTED"
    "PACKET-WRONG"
    "PRAM-NO-ORDER"
    "PROTO-EXIT"
    "PROTO-FLOOD"
    "PROTO-MALFORMED"
    "PROTO-NO-INIT"
    "PROTO-REPLY"
    "PROTO-RESET"
    "PROTO-UNKNOWN-DEST"
    "PROTO-YIELD"
    "QUEUE-LOST"
    "QUEUE-PHANTOM"
    "RACE-BURST"
    "RACE-DATA"
    "RACE-ERROR"
    "RACE-RETRY"
    "RACE-SUCCESS"
    "RAFT-COMMIT"
    "RAFT-FORGOT"
    "RAFT-LOG"
    "RAFT-LOST-ENTRY"
    "RAFT-MEMBERS"
    "RAFT-NO-LEADER"
    "RAFT-STATE"
    "RAFT-TWO-LEADERS"
    "RAFT-VOTE"
    "READ-THIN-AIR"
    "SEQ-NO-ORDER"
    "SERVER-ANSWER"
    "SERVER-DOWN"
    "SERVER-SILENT"
    "SERVER-UNSYNCED"
    "SERVICE-FORGED"
    "SERVICE-REFUSED-WRITE"
    "SESSION-MR"
    "SESSION-MW"
    "SESSION-RYW"
    "SESSION-WFR"
    "SET-DUPLICATED"
    "SET-LOST"
    "SET-PHANTOM"
    "SPV-CHAIN"
    "SPV-FORGED"
    "SPV-HEADER"
    "SPV-MISSED"
    "SPV-PROOF"
    "STREAM-LOST"
    "STREAM-MEASURE"
    "STREAM-ORDER"
    "SUPERVISOR-INTENSITY"
    "SUPERVISOR-MISSED"
    "SUPERVISOR-NEEDLESS"
    "SUPERVISOR-ORDER"
    "TASK-PANIC"
    "TRAINING-DIVERGED"
    "TRAINING-WRONG-ANSWER"
    "TXN-NO-ORDER"
    "TXN-WRONG-ANSWER"
    "WAL-DAMAGE-IGNORED"
    "WAL-LOST"
    "WAL-MIXED"
    "WAL-PHANTOM"
    "WAL-REFUSED"
    "WATCH-GAP"
    "WATCH-ORDER"
    "WATCH-REFUSED"
    "WATCH-SILENT"
    "WATCH-STALE"
    "WATCH-STATE"
    "WATCH-TORN"
    "cyclic-versions"
    "dirty-update"
    "duplicate-elements"
    "future-read"
    "garbage-read"
    "incompatible-order"
    "internal"
    "lost-update"
}

/// Returns the page of a finding as Markdown: its meaning, its causes, real incidents, and the
/// usual fix.
///
/// ```
/// let page = splitbrain_checkers::explain("LIN-STALE-READ").expect("there is a page");
/// assert!(page.starts_with("# LIN-STALE-READ: a read of an old value"));
/// assert_eq!(splitbrain_checkers::explain("LIN-STAIL-READ"), None);
/// ```
pub fn explain(id: &str) -> Option<&'static str> {
    let at = PAGES.binary_search_by_key(&id, |(id, _)| id).ok()?;
    Some(PAGES[at].1)
}

/// The ids of all findings of the project, in alphabetical order.
pub fn ids() -> impl ExactSizeIterator<Item = &'static str> {
    PAGES.iter().map(|(id, _)| *id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_found_and_complete() {
        assert!(ids().is_sorted());
        for id in ids() {
            let page = explain(id).unwrap();
            assert!(page.starts_with(&format!("# {id}: ")), "{id} has a title");
            for part in ["How it happens", "Real incidents", "The usual fix"] {
                assert!(page.contains(&format!("\n## {part}\n")), "{id} says: {part}");
            }
            assert_eq!(page.matches("```").count() % 2, 0, "{id} closes its pictures");
            assert!(page.lines().all(|line| line.chars().count() <= 100), "{id} has short lines");
        }
        assert_eq!(explain(""), None);
        assert_eq!(explain("lin-stale-read"), None);
    }
}
