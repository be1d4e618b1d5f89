//! Tests of the judges with too small a budget. They are here and not among the unit tests because
//! the searches are long, and the library is optimised here.

use std::ops::Range;

use splitbrain_core::Validity;
use splitbrain_histories::Budget;
use splitbrain_histories::fuzz::Numbered;
use splitbrain_histories::linearizability::{Asked, Entry, judge_object};
use splitbrain_histories::spec::{Keyed, KeyedCall, Register, RegisterCall};

/// Creates an operation with these positions of its request and response.
fn done<Call>(call: Call, invoked: u32, returned: u32) -> Entry<Call> {
    Entry { call, invoked, returned: Some(returned) }
}

/// Late refusals of all these values. If the register holds one of them, that is an error. Only
/// a search finds.
fn naming(values: Range<u64>) -> impl Iterator<Item = Entry<RegisterCall>> {
    values.map(|value| done(RegisterCall::Refused(value), 200, 201))
}

#[test]
fn out_of_budget_is_unknown() {
    let write = |value, at| done(RegisterCall::Write(value), at, 100 + at);
    let mut history: Vec<_> = (0..20).map(|at| write(u64::from(at % 10), at)).collect();
    history.extend(naming(0..10));
    let judge =
        |budget| judge_object(&Register::default(), &history, &Numbered, budget, Asked::Verdict);
    let few = Budget { states: 1_000, ..Budget::default() };
    assert_eq!(judge(few).validity(), Validity::Unknown);
    let small = Budget { memory_bytes: 20_000, ..Budget::default() };
    assert_eq!(judge(small).validity(), Validity::Unknown);
    assert_eq!(judge(Budget::default()).validity(), Validity::Invalid);
}

/// A hard key gets the budget that the easy keys leave. The verdict does not depend on the number
/// of threads.
#[test]
fn keys_share_their_budget() {
    let on = |key, call| KeyedCall { key, call };
    let hard = |key| {
        let write = move |at| done(on(key, RegisterCall::Write(u64::from(at % 6))), at, 100 + at);
        let named = naming(0..6).map(move |it| done(on(key, it.call), 200, 201));
        (0..12).map(write).chain(named)
    };
    let easy = |key| [done(on(key, RegisterCall::Write(1)), 0, 1)];
    let judge = |history: &[_], states, threads| {
        let budget = Budget { states, threads, ..Budget::default() };
        judge_object(&Keyed(Register::default()), history, &Numbered, budget, Asked::Verdict)
    };
    let alone: Vec<_> = hard(0).collect();
    let validity = |states| judge(&alone, states, 1).validity();
    let enough =
        (10..).map(|power| 1 << power).find(|states| validity(*states) != Validity::Unknown);
    let states = 2 * enough.expect("some budget is enough");
    let history: Vec<_> = hard(0).chain((1..20).flat_map(easy)).collect();
    assert_eq!(judge(&history, states, 1).validity(), Validity::Invalid);
    let history: Vec<_> = (0..4).flat_map(hard).chain((4..9).flat_map(easy)).collect();
    for states in [states / 8, states, states * 3, states * 8] {
        let verdict = judge(&history, states, 1);
        assert!([2, 5, 40].iter().all(|threads| judge(&history, states, *threads) == verdict));
    }
}
