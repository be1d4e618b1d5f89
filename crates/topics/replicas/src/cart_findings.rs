//! The findings that the judges of both carts report, and the words of their sentences.

use std::collections::BTreeSet;
use std::fmt::Display;

use splitbrain_checkers::cases::Cases;
use splitbrain_checkers::details::Details;
use splitbrain_core::workload::Workload;
use splitbrain_core::{History, Operation, Verdict};

/// The cases of each finding. The earlier kinds often cause the later ones.
pub(crate) struct Findings {
    misfits: Cases,
    pub(crate) phantom: Cases,
    pub(crate) version: Cases,
    pub(crate) lost: Cases,
    pub(crate) resurrected: Cases,
    pub(crate) wrong_removal: Cases,
    pub(crate) diverged: Cases,
}

impl Findings {
    pub(crate) const fn new() -> Self {
        Self {
            misfits: Cases::new("NODE-REPLY-WRONG"),
            phantom: Cases::new("CART-PHANTOM"),
            version: Cases::new("CART-VERSION"),
            lost: Cases::new("CART-LOST"),
            resurrected: Cases::new("CART-RESURRECTED"),
            wrong_removal: Cases::new("CART-WRONG-REMOVAL"),
            diverged: Cases::new("CART-DIVERGED"),
        }
    }

    /// Reports an answer whose type does not fit its request.
    pub(crate) fn misfit<W: Workload>(&mut self, history: &History<W>, at: usize) {
        let sentence = || format!("{} got a response of the wrong type", named(history, at));
        self.misfits.add(sentence, [at]);
    }

    /// Reports two last reads that differ, unless a client was changing the cart meanwhile.
    pub(crate) fn compare<W: Workload, T: Ord + Display>(
        &mut self,
        history: &History<W>,
        one: (usize, &BTreeSet<T>),
        other: (usize, &BTreeSet<T>),
    ) {
        let Some(odd) = one.1.symmetric_difference(other.1).next() else { return };
        let pair = if one.1.contains(odd) { [one.0, other.0] } else { [other.0, one.0] };
        let reads = pair.map(|at| &history.operations[at]);
        let is_harmless = |it: &Operation<W>| {
            W::is_query(&it.request)
                || reads.iter().all(|read| it.precedes(read))
                || reads.iter().all(|read| read.precedes(it))
        };
        if history.operations.iter().all(is_harmless) {
            let [has, lacks] = pair.map(|at| named(history, at));
            self.diverged.add(|| format!("{has} shows {odd}, but {lacks} does not"), pair);
        }
    }

    /// The verdict. It is undecided if the history could not have shown a loss.
    pub(crate) fn verdict<W: Workload>(self, history: &History<W>) -> Verdict {
        let Self { misfits, phantom, version, lost, resurrected, wrong_removal, diverged } = self;
        let mut verdict = Verdict::default();
        for cases in [misfits, phantom, version, lost, resurrected, wrong_removal, diverged] {
            cases.into_verdict(&mut verdict);
        }
        let answered = || history.operations.iter().filter(|it| it.response().is_some());
        if !answered().any(|it| it.last) {
            verdict.undecided.push("no final read completed".into());
        } else if answered().all(|it| W::is_query(&it.request)) {
            verdict.undecided.push("no cart update was acknowledged".into());
        }
        verdict
    }
}

/// An operation in a sentence: `remove x on n2 at 5ms`, `the last read on n1`.
pub(crate) fn named<W: Workload>(history: &History<W>, at: usize) -> String {
    let Operation { request, node, last, .. } = &history.operations[at];
    let (words, when) = (W::describe_request(request), history.at_end(at));
    match (last, W::is_query(request)) {
        (true, _) => format!("the last {words} on {node}"),
        (false, true) => format!("the {words} on {node}{when}"),
        (false, false) => format!("\"{words}\" on {node}{when}"),
    }
}

/// The first few items in braces.
pub(crate) fn braced(items: impl ExactSizeIterator<Item: Display>) -> String {
    const SHOWN: usize = 8;
    let count = items.len();
    let first = items.take(SHOWN).map(|it| it.to_string()).collect::<Vec<_>>().join(" ");
    if count > SHOWN { format!("{{{first} …}} ({count} in all)") } else { format!("{{{first}}}") }
}
