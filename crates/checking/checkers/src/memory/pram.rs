//! PRAM: each session sees the writes of every session in that session's order, and nothing more.
//!
//! PROBLEM     Replicas send their writes to each other through pipes that keep the order. That is
//!             cheap. What does it guarantee?
//! IDEA        Pipelined RAM, also called FIFO consistency (Lipton and Sandberg 1988): each session
//!             has one order of all writes and its own reads. This order keeps the order of every
//!             session, and each read returns the last write before it.
//! RULES       Decided by saturation, one session at a time: `PRAM-NO-ORDER`.
//! CAVEATS     The reads of other sessions do not count here. So a session may see an answer before
//!             its question.
//! READ NEXT   saturation.rs → session.rs

use splitbrain_core::Verdict;

use super::causal::{each_session, too_many_clocks};
use super::causality::Clocks;
use super::readings::Readings;
use super::saturation::Observer;
use crate::budget::Budget;

/// Judges PRAM: `PRAM-NO-ORDER`.
pub(crate) fn pram(readings: &Readings<'_>, budget: Budget) -> Verdict {
    let sessions = &readings.sessions;
    if Clocks::bytes(sessions) > budget.memory_bytes {
        let mut verdict = Verdict::default();
        verdict.undecided.push(too_many_clocks(sessions, budget));
        return verdict;
    }
    let mut order: Vec<u32> = sessions.nodes().collect();
    order.sort_by_key(|node| sessions.operation(*node));
    each_session(readings, budget, "PRAM-NO-ORDER", &order, |session| {
        (Observer::Alone(session), Clocks::of_sessions(sessions))
    })
}
