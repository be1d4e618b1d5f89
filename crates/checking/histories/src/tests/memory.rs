//! Histories that separate the models, and tests of the judges with a small budget. The definitions
//! and the implications are tested by the self-test kit: fuzz/memory.rs.

mod named;

use splitbrain_core::{Rng, Validity};

use crate::Budget;
use crate::fuzz::memory::{Shape, history};
use crate::memory::{Model, judge, ladder};

pub(crate) use named::failures;

#[test]
fn histories_get_the_expected_verdicts() {
    let failures = failures();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn judges_give_up_within_their_budget() {
    let mut rng = Rng::new(11);
    let shape = Shape { sessions: 4, operations: 40, keys: 3 };
    for (states, memory_bytes) in [(3, 1 << 20), (1_000, 64)] {
        let budget = Budget { states, memory_bytes, ..Budget::default() };
        let mut unknown = 0;
        for _ in 0..200 {
            let history = history(&mut rng, shape);
            for model in Model::ALL {
                let exact =
                    judge(&history, &crate::memory::Plain, model, Budget::default()).validity();
                let poor = judge(&history, &crate::memory::Plain, model, budget).validity();
                assert!(poor == exact || poor == Validity::Unknown, "{model:?}: {history:?}");
                unknown += u32::from(poor == Validity::Unknown);
            }
        }
        assert!(unknown > 100, "{unknown} with {budget:?}");
    }
}

#[test]
fn a_ladder_is_drawn() {
    let history = named::accesses(
        "c1 n1 |-w1-|   |-y/w1-|
         c2 n2                   |-y/r1-| |-rnil-|",
    );
    let drawn = ladder(&history, &crate::memory::Plain, Budget::default()).to_string();
    let expected = "\
╟ ✗ ╢ linearizable
╟ ✗ ╢ sequential
╟ ✗ ╢ causal memory (CM)
╟ ✗ ╢ causal convergence (CCv)
╟ ✗ ╢ causal consistency (CC)    CAUSAL-STALE-INITIAL: c2's read x = nothing, though it must \
        have seen c1's write x=1, because c1's write x=1 came before c1's write y=1 in the same \
        session, and c2's read y = 1 saw the value written by c1's write y=1, and c2's read y = 1 \
        came before c2's read x = nothing in the same session
╟ ✗ ╢ PRAM
╟ ✓ ╢ writes follow reads (WFR)
╟ ✗ ╢ monotonic writes (MW)      SESSION-MW: c2's read x = nothing misses c1's write x=1, although \
        its session had seen c1's write y=1, a later write by the same client
╟ ✓ ╢ monotonic reads (MR)
╟ ✓ ╢ read your writes (RYW)
╟ ? ╢ eventual                   no key was read twice after the system settled
strongest models that hold: writes follow reads (WFR), monotonic reads (MR), read your writes (RYW)
";
    assert_eq!(drawn, expected);
}
