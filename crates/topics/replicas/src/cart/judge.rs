//! The judge of `cart`: no node goes back on its answers, and the last reads honour all answers.
//!
//! IDEA        Each answer says of some additions that they are present, or gone. Go through the
//!             answers in their order, and remember this for each node and for the whole cluster.
//!             An answer is bound by the earlier ones of its node; a last read by those of all.
//! RULES       `CART-PHANTOM`        an answer has an addition that nobody made, or has it twice.
//!             `CART-LOST`           a read lacks a present addition that nobody has removed.
//!             `CART-RESURRECTED`    a read has an addition that was gone.
//!             `CART-WRONG-REMOVAL`  a removal makes one of these two mistakes, for its item.
//!             `CART-DIVERGED`       two last reads differ.
//! CAVEATS     A removal without an answer may take effect at any later time. So it excuses the
//!             absence of every addition of its item.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_checkers::Judge;
use splitbrain_core::{End, History, NodeId, Verdict};

use super::{Addition, Cart, Request, Response};
use crate::cart_findings::{Findings, named};

/// The requests of a history. All maps lead to the index of the first such operation.
#[derive(Default)]
struct Requests {
    /// The additions that may have happened.
    added: BTreeMap<Addition, usize>,
    /// Those that were requested twice, as a person can do on the stage. They are not judged.
    repeated: BTreeSet<Addition>,
    /// The additions that a removal has answered with.
    removed: BTreeMap<Addition, usize>,
    /// The items with a removal that has no answer.
    in_doubt: BTreeMap<u64, usize>,
}

/// What clients have been told about additions, and by which operation first.
#[derive(Default)]
struct Told {
    present: BTreeMap<Addition, usize>,
    gone: BTreeMap<Addition, usize>,
}

/// A judgement under way.
struct Inquiry<'a> {
    history: &'a History<Cart>,
    requests: Requests,
    findings: Findings,
}

impl Judge for Cart {
    fn judge(history: &History<Self>) -> Verdict {
        let operations = &history.operations;
        let mut answered: Vec<usize> =
            (0..operations.len()).filter(|at| operations[*at].end() == End::Ok).collect();
        answered.sort_by_key(|at| operations[*at].completed.map_or(u32::MAX, |end| end.order));
        let requests = Requests::of(history);
        let mut inquiry = Inquiry { history, requests, findings: Findings::new() };
        let (mut by_node, mut by_all) = (BTreeMap::<NodeId, Told>::new(), Told::default());
        let mut first_last_read = None;
        for at in answered {
            let operation = &operations[at];
            let Some(shown) = inquiry.shown(at) else { continue };
            let by_its_node = by_node.entry(operation.node).or_default();
            if operation.last && operation.request == Request::Read {
                inquiry.check(at, &shown, &by_all);
                let (first, cart) = first_last_read.get_or_insert_with(|| (at, shown.clone()));
                inquiry.findings.compare(history, (*first, cart), (at, &shown));
            }
            let vanished = inquiry.check(at, &shown, by_its_node);
            by_its_node.note_gone(at, &vanished);
            for told in [by_its_node, &mut by_all] {
                match operation.request {
                    Request::Remove { .. } => told.note_gone(at, &shown),
                    Request::Add(_) | Request::Read => told.note_present(at, &shown),
                }
            }
        }
        let mut verdict = inquiry.findings.verdict(history);
        // A last read is checked twice.
        verdict.findings.dedup();
        let repeated = inquiry.requests.repeated.first();
        verdict
            .undecided
            .extend(repeated.map(|it| format!("{it} was added twice with the same id")));
        verdict
    }
}

impl Requests {
    fn of(history: &History<Cart>) -> Self {
        let mut all = Self::default();
        let operations = history.operations.iter().enumerate();
        for (at, operation) in operations.filter(|(_, it)| it.end() != End::Failed) {
            match (&operation.request, operation.response()) {
                (Request::Add(addition), _) => {
                    let first = *all.added.entry(*addition).or_insert(at);
                    all.repeated.extend((first != at).then_some(*addition));
                }
                (Request::Remove { .. }, Some(Response::RemoveOk { removed })) => {
                    for addition in removed {
                        all.removed.entry(*addition).or_insert(at);
                    }
                }
                (Request::Remove { item }, _) => _ = all.in_doubt.entry(*item).or_insert(at),
                (Request::Read, _) => (),
            }
        }
        all
    }
}

impl Told {
    fn note_present(&mut self, at: usize, additions: &BTreeSet<Addition>) {
        for addition in additions {
            if !self.present.contains_key(addition) && !self.gone.contains_key(addition) {
                self.present.insert(*addition, at);
            }
        }
    }

    fn note_gone(&mut self, at: usize, additions: &BTreeSet<Addition>) {
        for addition in additions {
            self.present.remove(addition);
            self.gone.entry(*addition).or_insert(at);
        }
    }
}

impl Inquiry<'_> {
    /// The additions that an answer acknowledges, removes or lists, without the phantoms.
    fn shown(&mut self, at: usize) -> Option<BTreeSet<Addition>> {
        let (history, operation) = (self.history, &self.history.operations[at]);
        let (listed, item) = match (&operation.request, operation.response()?) {
            (Request::Add(addition), Response::AddOk) => (std::slice::from_ref(addition), None),
            (Request::Remove { item }, Response::RemoveOk { removed }) => (&**removed, Some(*item)),
            (Request::Read, Response::ReadOk { cart }) => (&**cart, None),
            _ => {
                self.findings.misfit(history, at);
                return None;
            }
        };
        let mut shown = BTreeSet::new();
        for addition in listed.iter().filter(|it| !self.requests.repeated.contains(it)) {
            let flaw = if !self.may_affect(self.requests.added.get(addition), at) {
                ", which nobody had added"
            } else if item.is_some_and(|item| item != addition.item) {
                ", which is a different item"
            } else if !shown.insert(*addition) {
                " twice"
            } else {
                continue;
            };
            let sentence = || format!("{} returns {addition}{flaw}", named(history, at));
            self.findings.phantom.add(sentence, [at]);
        }
        Some(shown)
    }

    /// Compares an answer with earlier ones. Returns the additions that have rightly vanished.
    fn check(&mut self, at: usize, shown: &BTreeSet<Addition>, told: &Told) -> BTreeSet<Addition> {
        let (history, operation) = (self.history, &self.history.operations[at]);
        let mut vanished = BTreeSet::new();
        let (low, high) = match operation.request {
            Request::Add(_) => return vanished,
            Request::Remove { item } => (item, item),
            Request::Read => (0, u64::MAX),
        };
        let is_earlier = |by: &usize| history.operations[*by].precedes(operation);
        for addition in shown {
            if let Some(by) = told.gone.get(addition).copied().filter(is_earlier) {
                self.report_resurrected(*addition, by, at);
            }
        }
        let asked = Addition { item: low, id: 0 }..=Addition { item: high, id: u64::MAX };
        for (addition, by) in told.present.range(asked) {
            if shown.contains(addition) || !is_earlier(by) {
                continue;
            }
            let Requests { removed, in_doubt, .. } = &self.requests;
            let removals = [removed.get(addition), in_doubt.get(&addition.item)];
            if removals.into_iter().any(|removal| self.may_affect(removal, at)) {
                vanished.insert(*addition);
            } else {
                self.report_missing(*addition, *by, at);
            }
        }
        vanished
    }

    /// Whether there is such a request, and it began before the operation `at` ended.
    fn may_affect(&self, request: Option<&usize>, at: usize) -> bool {
        let operations = &self.history.operations;
        request.is_some_and(|request| !operations[at].precedes(&operations[*request]))
    }

    fn report_resurrected(&mut self, addition: Addition, by: usize, at: usize) {
        let sentence = || {
            let [earlier, later] = [by, at].map(|it| named(self.history, it));
            let how = match self.history.operations[by].response() {
                Some(Response::RemoveOk { removed }) if removed.contains(&addition) => "removed",
                _ => "no longer found",
            };
            format!("{earlier} {how} {addition}, yet {later} found it")
        };
        match self.history.operations[at].request {
            Request::Remove { .. } => self.findings.wrong_removal.add(sentence, [by, at]),
            _ => self.findings.resurrected.add(sentence, [by, at]),
        }
    }

    fn report_missing(&mut self, addition: Addition, by: usize, at: usize) {
        let history = self.history;
        let (cases, flaw) = match history.operations[at].request {
            Request::Remove { .. } => (&mut self.findings.wrong_removal, "left it out"),
            _ => (&mut self.findings.lost, "missed it"),
        };
        let sentence = || {
            let earlier = &history.operations[by];
            let how = if earlier.request == Request::Read { "shown" } else { "acknowledged" };
            let (node, later) = (earlier.node, named(history, at));
            format!("{node} had {how} {addition}, and nobody removed it, yet {later} {flaw}")
        };
        cases.add(sentence, [by, at]);
    }
}
