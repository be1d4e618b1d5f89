//! One plain error must not make a judge slow or undecided. These tests count work; the example
//! `errors` measures time.

use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain_core::{Rng, Validity, Verdict};
use splitbrain_histories::Budget;
use splitbrain_histories::fuzz::{Numbered, models};
use splitbrain_histories::linearizability::{Asked, Entry, Refutation, judge_object};
use splitbrain_histories::spec::{Counter, CounterCall, Spec};

use crate::store::{Flaw, Plan, judge, records};

fn judged(plan: Plan, model: &str, states: u64) -> Verdict {
    judge(plan.object, model, &records(&plan.text()), Budget { states, ..Budget::default() })
}

fn ids(verdict: &Verdict) -> Vec<&str> {
    verdict.findings.iter().map(|finding| &*finding.id).collect()
}

#[test]
fn a_read_of_a_value_that_nobody_wrote_is_found_among_timeouts() {
    let plan = Plan { timeouts: 10, values: Some(5), ..Plan::new("cas-register", 500) };
    assert_eq!(judged(plan, "", 100_000).validity(), Validity::Valid);
    let verdict = judged(Plan { flaw: Flaw::Phantom, ..plan }, "", 100_000);
    assert_eq!(ids(&verdict), ["LIN-PHANTOM-READ"]);
    assert!(verdict.findings[0].sentence.ends_with("found 999999, which nobody ever wrote there"));
    assert_eq!(verdict.findings[0].operations.len(), 1);
}

/// With a budget of nothing, only a refutation can find the error.
#[test]
fn no_linearizable_object_needs_a_search_for_a_plain_error() {
    let stale = ["register", "cas-register", "lin-kv", "multi-register", "key-value", "set", "log"];
    let elements = ["queue", "unordered-queue", "stack"];
    let phantoms = stale.iter().chain(&elements).map(|object| (*object, Flaw::Phantom));
    let counter = [("counter", Flaw::Phantom), ("counter", Flaw::Stale)];
    for (object, flaw) in phantoms.chain(stale.map(|object| (object, Flaw::Stale))).chain(counter) {
        for (operations, values) in [(200, None), (200, Some(5)), (1_500, None)] {
            let plan = Plan { timeouts: 10, clients: 40, values, ..Plan::new(object, operations) };
            assert!(judged(plan, "", 0).findings.is_empty(), "{plan:?}");
            let verdict = judged(Plan { flaw, ..plan }, "", 0);
            assert_eq!(verdict.findings.len(), 1, "{flaw:?} in {plan:?}: {verdict:?}");
            assert!(verdict.findings[0].operations.len() <= 6, "{plan:?}: {verdict:?}");
        }
    }
}

/// `refute-…` also checks that no refutation is wrong.
#[test]
fn most_random_errors_are_refuted() {
    for model in models("refute") {
        let tally = (model.run)(&mut Rng::new(3), 3_000).unwrap_or_else(|wrong| panic!("{wrong}"));
        assert!(tally.fast * 10 >= tally.invalid * 7, "{}: {tally:?}", model.name);
    }
}

/// A counter that counts its steps.
struct Counted(AtomicU64);

impl Spec for Counted {
    type State = i64;
    type Call = CounterCall;
    type Next = Option<i64>;

    fn initial(&self) -> i64 {
        Counter.initial()
    }

    fn step(&self, state: &i64, call: &CounterCall) -> Option<i64> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Counter.step(state, call)
    }

    fn is_pure(&self, call: &CounterCall) -> bool {
        Counter.is_pure(call)
    }

    fn refute(&self, entries: &[Entry<CounterCall>]) -> Option<Refutation> {
        Counter.refute(entries)
    }
}

/// The verdict and its explanation take at most three times the steps of the valid history.
#[test]
fn a_read_of_half_the_sum_costs_no_more_than_three_valid_histories() {
    // Forty adds overlap at any time, and they differ.
    let add = |at: u32| {
        let call = CounterCall::Add(i64::from(at) + 1);
        Entry { call, invoked: 2 * at, returned: Some(2 * at + 81) }
    };
    let judge = |sum| {
        let read = Entry { call: CounterCall::Read(sum), invoked: 50_000, returned: Some(50_001) };
        let history: Vec<_> = (0..2_000).map(add).chain([read]).collect();
        let counter = Counted(AtomicU64::new(0));
        let verdict =
            judge_object(&counter, &history, &Numbered, Budget::default(), Asked::Verdict);
        (verdict, counter.0.into_inner())
    };
    let ((valid, few), (invalid, more)) = (judge(2_001_000), judge(1_000_500));
    assert_eq!(valid.validity(), Validity::Valid);
    assert_eq!(
        invalid.findings[0].sentence,
        "no order explains the responses: operation 2000 returned 1000500, but the increments total \
         at least 2001000"
    );
    assert!(more <= 3 * few, "{more} steps, and {few} without the error");
}

#[test]
fn the_first_error_is_reported_even_if_only_a_later_one_is_refuted() {
    let calls = [CounterCall::Add(2), CounterCall::Add(3), CounterCall::Read(4)];
    let mut history = calls.map(|call| Entry { call, invoked: 0, returned: Some(1) }).to_vec();
    history[..2].iter_mut().for_each(|add| add.returned = Some(2));
    history.push(Entry { call: CounterCall::Read(77), invoked: 3, returned: Some(4) });
    assert_eq!(Counter.refute(&history).map(|refutation| refutation.at), Some(3));
    let verdict = judge_object(&Counter, &history, &Numbered, Budget::default(), Asked::Verdict);
    let rows: Vec<u32> = verdict.findings[0].operations.iter().map(|id| id.0).collect();
    assert!(rows.contains(&2) && !rows.contains(&3), "{verdict:?}");
}

/// The schedules of the weaker models exist, and take much longer to find than the error. A verdict
/// names the strongest model that holds only if they were searched.
#[test]
fn one_stale_read_in_many_transactions_starts_no_search_for_weaker_models() {
    let is_searched = |verdict: &Verdict| {
        verdict.remarks.iter().any(|(what, _)| what == "strongest model not violated")
    };
    for model in ["strict-serializable", "strong-session-serializable"] {
        for (operations, is_short) in [(60, true), (2_500, false)] {
            let plan = Plan { flaw: Flaw::Stale, ..Plan::new("rw-register", operations) };
            let verdict = judged(plan, model, u64::MAX);
            assert_eq!(ids(&verdict), ["TXN-NO-ORDER"], "{model}");
            assert_eq!(is_searched(&verdict), is_short, "{model}: {verdict:?}");
        }
    }
}
