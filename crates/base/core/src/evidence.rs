//! Decides whether enough operations succeeded for a pass to mean something.
//!
//! A program that rejects every request never gives a wrong response, so it satisfies any checker.
//! Every engine therefore counts its operations here, and is inconclusive if [`Successes::gap`]
//! finds too few. A search adds up all of its runs first, because a correct node may serve almost
//! nothing in a single run with heavy faults.

use std::collections::BTreeMap;
use std::mem::discriminant;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::workload::Workload;
use crate::{ErrorCode, History, Operation, Outcome};

/// A success rate below one in this many is too low.
const RATE_MIN: u64 = 8;
/// With fewer successes than [`SMALL_SAMPLE`], the overall rate must be this high instead.
const SMALL_SAMPLE_RATE_MIN: u64 = 5;
const SMALL_SAMPLE: u64 = 100;
/// This many successes in each run are enough at any rate, as under overload or contention.
const PLENTY: u64 = 1_000;
/// A search with that many in total only needs this rate. If followers turn clients away, a correct
/// cluster of five serves at most a fifth of the requests, even without faults.
const LARGE_SEARCH_RATE_MIN: u64 = 20;
/// Fewer attempts than these say nothing about a rate, for one kind and for all kinds together.
const KIND_ATTEMPTS_MIN: u64 = 5;
const ATTEMPTS_MIN: u64 = 10;
/// A test that generates its own requests needs this many successes, unless it is very short.
const SUCCESSES_MIN: u64 = 10;
/// A search may have any rate if one in this many runs is strong evidence by itself.
const STRONG_RUN_RATE_MIN: u64 = 20;
/// Such a run has a good rate, and this many successes, so that its rate is not just luck.
const STRONG_RUN_SUCCESSES_MIN: u64 = 30;

/// How the operations of one or more runs have ended.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Successes {
    kinds: BTreeMap<String, Counts>,
    strong_runs: u64,
}

/// The numbers of operations.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Counts {
    /// All of them.
    pub sent: u64,
    /// Those that gave the checker a result, which includes errors such as "no such key".
    pub succeeded: u64,
    /// Those that the program declared to be unsupported.
    pub unsupported: u64,
}

impl Counts {
    /// Whether so few operations succeeded in this many runs that they prove nothing.
    pub const fn is_too_few(self, runs: u64) -> bool {
        let is_small = self.succeeded < SMALL_SAMPLE && self.sent >= ATTEMPTS_MIN;
        let rate_min = if is_small { SMALL_SAMPLE_RATE_MIN } else { RATE_MIN };
        self.is_below(rate_min, runs)
    }

    /// Describes them, given a noun in the singular.
    pub fn describe(self, noun: &str) -> String {
        match (self.succeeded, self.sent) {
            (0, 1) => format!("the only {noun} did not succeed"),
            (0, sent) => format!("none of {sent} {noun}s succeeded"),
            (succeeded, sent) => format!("only {succeeded} of {sent} {noun}s succeeded"),
        }
    }

    const fn is_below(self, one_in: u64, runs: u64) -> bool {
        let has_plenty = self.succeeded >= PLENTY.saturating_mul(runs);
        self.succeeded.saturating_mul(one_in) < self.sent && !has_plenty
    }

    const fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.succeeded += other.succeeded;
        self.unsupported += other.unsupported;
    }

    fn of<Response>(outcome: &Outcome<Response>) -> Self {
        let (has_succeeded, is_unsupported) = match outcome {
            Outcome::Ok(_) => (true, false),
            Outcome::Failed { code, .. } => (code.is_result(), *code == ErrorCode::NOT_SUPPORTED),
            Outcome::Unknown => (false, false),
        };
        Self { sent: 1, succeeded: has_succeeded.into(), unsupported: is_unsupported.into() }
    }
}

impl Successes {
    /// Counts a history without its final reads, which are repeated until they succeed.
    pub fn of_history<W: Workload>(history: &History<W>) -> Self {
        Self::of(history.operations.iter().filter(|operation| !operation.last))
    }

    /// Counts the operations of one run.
    pub fn of<'a, W: Workload>(operations: impl Iterator<Item = &'a Operation<W>>) -> Self {
        // Naming a request is slow, so that happens only once for each kind.
        let mut kinds = Vec::new();
        for Operation { request, outcome, .. } in operations {
            let key = (discriminant(request), W::is_query(request));
            match kinds.iter_mut().find(|(known, _, _)| *known == key) {
                Some((_, _, counts)) => Counts::add(counts, Counts::of(outcome)),
                None => kinds.push((key, request, Counts::of(outcome))),
            }
        }

        let mut successes = Self::default();
        for (_, request, counts) in kinds {
            successes.count(&kind_name::<W>(request), counts);
        }

        let is_large = successes.total().succeeded >= STRONG_RUN_SUCCESSES_MIN;
        successes.strong_runs = u64::from(is_large && successes.supported().gap(1).is_none());
        successes
    }

    /// Adds operations of one kind.
    pub fn count(&mut self, kind: &str, counts: Counts) {
        match self.kinds.get_mut(kind) {
            Some(known) => known.add(counts),
            None => _ = self.kinds.insert(kind.into(), counts),
        }
    }

    /// Adds the operations of other runs.
    pub fn add(&mut self, other: &Self) {
        for (kind, counts) in &other.kinds {
            self.count(kind, *counts);
        }
        self.strong_runs += other.strong_runs;
    }

    /// Whether nothing has been counted.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    /// Says what is missing, if the operations of this many runs are too little evidence.
    pub fn gap(&self, runs: u64) -> Option<String> {
        // Some correct protocols block under most faults, but work whenever the faults are light.
        let has_strong_runs =
            self.strong_runs > 0 && self.strong_runs * STRONG_RUN_RATE_MIN >= runs;
        if has_strong_runs && self.kinds.values().all(|counts| counts.succeeded > 0) {
            return None;
        }

        let total = self.total();
        let is_large_search = runs > 1 && total.succeeded >= PLENTY;
        let is_served = |counts: &Counts| !counts.is_below(LARGE_SEARCH_RATE_MIN, runs);
        if is_large_search && self.kinds.values().all(is_served) {
            return None;
        }

        if total.is_too_few(runs) {
            return Some(format!("{}, which is too few to check", total.describe("operation")));
        }

        let (kind, counts) = self.kinds.iter().find(|(_, counts)| {
            counts.sent >= KIND_ATTEMPTS_MIN && counts.is_below(RATE_MIN, runs)
        })?;
        let noun = format!("{} operation", kind.escape_debug());
        Some(format!("{}, which is too few to check", counts.describe(&noun)))
    }

    /// Like [`gap`](Self::gap), for a test that meant to send `planned` requests. A program that is
    /// very slow fails none of them, because it only gets a few.
    pub fn gap_in_plan(&self, runs: u64, planned: u64) -> Option<String> {
        let total = self.total();
        let is_stalled = total.succeeded < SUCCESSES_MIN.min(planned / 4);
        self.gap(runs).or_else(|| {
            is_stalled.then(|| format!("too few operations succeeded: {}", total.succeeded))
        })
    }

    /// The kinds that the program has declared to be unsupported, and that never succeeded.
    pub fn unsupported(&self) -> impl Iterator<Item = &str> {
        let kinds = self.kinds.iter().filter(|(_, counts)| is_unsupported(**counts));
        kinds.map(|(kind, _)| kind.as_str())
    }

    /// The same without the [unsupported](Self::unsupported) kinds. Some algorithms cannot offer
    /// all operations of their workload, as a register built on quorums has no compare-and-set.
    #[must_use]
    pub fn supported(&self) -> Self {
        let mut supported = self.clone();
        supported.kinds.retain(|_, counts| !is_unsupported(*counts));

        // One kind alone, such as reads without writes, leaves nothing to compare.
        if supported.kinds.len() > 1 { supported } else { self.clone() }
    }

    /// The counts of all kinds together.
    pub fn total(&self) -> Counts {
        let mut total = Counts::default();
        self.kinds.values().for_each(|counts| total.add(*counts));
        total
    }
}

const fn is_unsupported(counts: Counts) -> bool {
    counts.unsupported > 0 && counts.succeeded == 0
}

/// The request's `type` on the wire, or else the name of its variant.
fn kind_name<W: Workload>(request: &W::Request) -> String {
    let json = serde_json::to_value(request).unwrap_or_default();
    let name = match &json {
        Value::String(variant) => Some(variant.as_str()),
        Value::Object(fields) if fields.contains_key("type") => json["type"].as_str(),
        Value::Object(fields) if fields.len() == 1 => fields.keys().next().map(String::as_str),
        _ => None,
    };

    match (name, W::is_query(request)) {
        (Some(name), true) if W::HAS_TRANSACTIONS => format!("read-only {name}"),
        (Some(name), _) => name.into(),
        (None, true) => "read".into(),
        (None, false) => "write".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each kind has its name, its successes and its attempts.
    fn successes(kinds: &[(&str, u64, u64)]) -> Successes {
        let mut successes = Successes::default();
        for &(kind, succeeded, sent) in kinds {
            successes.count(kind, Counts { sent, succeeded, unsupported: 0 });
        }
        successes
    }

    #[track_caller]
    fn check(runs: u64, kinds: &[(&str, u64, u64)], expected: Option<&str>) {
        let gap = successes(kinds).gap(runs);
        assert_eq!(gap.as_deref().and_then(|gap| gap.split(',').next()), expected);
    }

    #[test]
    fn a_small_sample_needs_a_higher_rate() {
        check(1, &[("read", 22, 160)], Some("only 22 of 160 operations succeeded"));
        check(1, &[("read", 32, 160)], None);
        check(1, &[("read", 100, 800)], None);
        check(1, &[("read", 100, 801)], Some("only 100 of 801 operations succeeded"));
        check(1, &[("read", 1, 2), ("write", 0, 3)], None);
        check(1, &[], None);
    }

    #[test]
    fn a_thousand_successes_are_enough_for_one_run_but_not_for_many() {
        check(1, &[("txn", 1_000, 50_000)], None);
        check(200, &[("txn", 1_000, 50_000)], Some("only 1000 of 50000 operations succeeded"));
    }

    #[test]
    fn a_large_search_may_have_a_lower_rate_for_each_kind() {
        check(200, &[("read", 5_000, 45_000), ("cas", 800, 8_000)], None);
        check(
            200,
            &[("read", 5_000, 45_000), ("cas", 80, 8_000)],
            Some("only 5080 of 53000 operations succeeded"),
        );
    }

    #[test]
    fn a_few_strong_runs_make_up_for_a_low_rate_but_not_for_a_missing_kind() {
        let mut search = Successes { strong_runs: 5, ..successes(&[("txn", 900, 20_000)]) };
        assert_eq!(search.gap(100), None);
        assert!(search.gap(101).is_some());

        search.add(&successes(&[("cas", 0, 50)]));
        assert!(search.gap(100).is_some());
    }

    #[test]
    fn each_kind_must_succeed() {
        check(1, &[("read", 90, 90), ("cas", 0, 5)], Some("none of 5 cas operations succeeded"));
        check(1, &[("read", 90, 90), ("cas", 0, 4)], None);
        check(
            1,
            &[("read", 90, 90), ("add", 4, 80)],
            Some("only 4 of 80 add operations succeeded"),
        );
    }

    #[test]
    fn a_slow_program_cannot_pass_with_a_handful_of_operations() {
        let few = successes(&[("read", 4, 4)]);
        assert_eq!(few.gap_in_plan(1, 5), None);
        assert_eq!(few.gap_in_plan(1, 300).unwrap(), "too few operations succeeded: 4");
    }

    #[test]
    fn an_unsupported_kind_can_be_left_out_if_two_others_remain() {
        let unsupported = Counts { sent: 20, succeeded: 0, unsupported: 18 };
        let mut all = successes(&[("read", 40, 40)]);
        all.count("cas", unsupported);
        assert!(all.supported().gap(1).is_some());

        all.add(&successes(&[("write", 40, 40)]));
        assert!(all.gap(1).is_some());
        assert_eq!(all.supported().gap(1), None);
    }
}
