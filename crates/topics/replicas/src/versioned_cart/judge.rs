//! The judge of `versioned-cart`: each request finds the union of the siblings in its context.
//!
//! IDEA        The answer to a write gives the items and the ancestors of its version. So the judge
//!             can work out the siblings of any context, and their union [decandia2007 §4.4]. A
//!             removed item is in it only if a version with the item is concurrent, or adds it.
//! RULES       `CART-PHANTOM`      an answer has an item that nobody has added.
//!             `CART-VERSION`      two writes have one version, or a context is impossible.
//!             `CART-LOST`         an answer lacks an item of a sibling. Or a last read lacks an
//!                                 acknowledged version, or an addition that no removal has found.
//!             `CART-RESURRECTED`  an answer has an item that none of its siblings has.
//!             `CART-DIVERGED`     two last reads differ.
//! CAVEATS     If a sibling is from a write without an answer, the union is unknown. Before the
//!             last phase, a request may find versions of any age.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_checkers::Judge;
use splitbrain_core::{End, History, NodeId, Verdict};

use super::{Found, Request, Response, Version, VersionedCart};
use crate::cart_findings::{Findings, braced, named};

/// A version vector.
#[derive(Clone, Default)]
struct Vector(BTreeMap<NodeId, u64>);

/// An acknowledged write.
struct Write {
    at: usize,
    items: BTreeSet<u64>,
    /// The versions that it or an earlier write of its node has replaced.
    replaced: Vector,
    /// The number of acknowledged writes of its node, up to this one.
    rank: u64,
}

/// A judgement under way. Operations are given by their index in the history.
struct Inquiry<'a> {
    history: &'a History<VersionedCart>,
    answers: Vec<(usize, &'a Found)>,
    writes: BTreeMap<Version, Write>,
    /// The writes without an answer.
    in_doubt: Vec<usize>,
    /// For each item, the first addition and all removals that may have happened.
    added: BTreeMap<u64, usize>,
    removals: BTreeMap<u64, Vec<usize>>,
    findings: Findings,
}

impl Judge for VersionedCart {
    fn judge(history: &History<Self>) -> Verdict {
        let mut inquiry = Inquiry::new(history);
        let (mut first_last_read, mut has_removed) = (None, false);
        for (at, found) in std::mem::take(&mut inquiry.answers) {
            let (operation, context) = (&history.operations[at], Vector::of(&found.context));
            inquiry.check_phantoms(at, &found.items);
            if let Some(siblings) = inquiry.siblings(at, &context) {
                inquiry.check_union(at, &found.items, &siblings);
            }
            match operation.request {
                Request::Read if operation.last => {
                    inquiry.check_last(at, &found.items, &context);
                    let first = *first_last_read.get_or_insert((at, &found.items));
                    inquiry.findings.compare(history, first, (at, &found.items));
                }
                Request::Remove { item } => has_removed |= found.items.contains(&item),
                _ => (),
            }
        }
        let mut verdict = inquiry.findings.verdict(history);
        // A store whose writes never read would keep all other rules.
        if !has_removed {
            verdict.undecided.push("no remove request matched an item in the cart".into());
        }
        verdict
    }
}

impl<'a> Inquiry<'a> {
    fn new(history: &'a History<VersionedCart>) -> Self {
        let (answers, writes, in_doubt, added, removals) = Default::default();
        let findings = Findings::new();
        let mut new = Self { history, answers, writes, in_doubt, added, removals, findings };
        let operations = history.operations.iter().enumerate();
        for (at, operation) in operations.filter(|(_, it)| it.end() != End::Failed) {
            match operation.request {
                Request::Add { item } => _ = new.added.entry(item).or_insert(at),
                Request::Remove { item } => new.removals.entry(item).or_default().push(at),
                Request::Read => (),
            }
            match (operation.request == Request::Read, operation.response()) {
                (true, None) => (),
                (false, None) => new.in_doubt.push(at),
                (true, Some(Response::ReadOk { found })) => new.answers.push((at, found)),
                (false, Some(Response::WriteOk { found, version })) => {
                    new.note_write(at, found, *version);
                }
                _ => new.findings.misfit(history, at),
            }
        }
        let mut so_far = BTreeMap::<NodeId, (Vector, u64)>::new();
        for (version, write) in &mut new.writes {
            let (replaced, rank) = so_far.entry(version.node).or_default();
            replaced.join(write.replaced.versions());
            *rank += 1;
            (write.replaced, write.rank) = (replaced.clone(), *rank);
        }
        new
    }

    fn note_write(&mut self, at: usize, found: &'a Found, version: Version) {
        let (mut items, replaced) = (found.items.clone(), Vector::of(&found.context));
        match self.history.operations[at].request {
            Request::Add { item } => _ = items.insert(item),
            Request::Remove { item } => _ = items.remove(&item),
            Request::Read => (),
        }
        let name = |at| named(self.history, at);
        if let Some(other) = self.writes.get(&version) {
            let sentence = || format!("{} and {} both wrote {version}", name(other.at), name(at));
            self.findings.version.add(sentence, [other.at, at]);
        } else if replaced.has(version) {
            let sentence = || {
                format!(
                    "{} wrote {version}, but its causal context already includes that version",
                    name(at)
                )
            };
            self.findings.version.add(sentence, [at]);
        } else {
            self.writes.insert(version, Write { at, items, replaced, rank: 0 });
            self.answers.push((at, found));
        }
    }

    /// Whether `request` began before the operation `at` ended.
    fn may_affect(&self, request: usize, at: usize) -> bool {
        !self.history.operations[at].precedes(&self.history.operations[request])
    }

    fn check_phantoms(&mut self, at: usize, items: &BTreeSet<u64>) {
        let is_added = |item| self.added.get(item).is_some_and(|add| self.may_affect(*add, at));
        if let Some(item) = items.iter().find(|item| !is_added(*item)) {
            let name = named(self.history, at);
            let sentence = || format!("{name} found the item {item}, which no client had added");
            self.findings.phantom.add(sentence, [at]);
        }
    }

    /// The versions of a context that none of the others has replaced, if all are acknowledged.
    fn siblings(&mut self, at: usize, context: &Vector) -> Option<Vec<Version>> {
        let replaced = match self.replaced(at, context) {
            Ok(replaced) => replaced,
            Err(flaw) => {
                let (name, context) = (named(self.history, at), braced(context.versions()));
                self.findings.version.add(|| format!("{name} finds {context}: {flaw}"), [at]);
                return None;
            }
        };
        let of_node = |Version { node, number }| {
            (replaced.get(node)..number).map(move |before| Version { node, number: before + 1 })
        };
        let known = |version| self.writes.contains_key(&version).then_some(version);
        context.versions().flat_map(of_node).map(known).collect()
    }

    /// What the acknowledged writes of a context have replaced, or why the context is impossible.
    fn replaced(&self, at: usize, context: &Vector) -> Result<Vector, String> {
        let (mut replaced, mut unknown) = (Vector::default(), 0_u64);
        for last in context.versions() {
            let mut known = 0;
            let mut writes = self.writes.range(Version { number: 0, ..last }..=last);
            if let Some((version, write)) = writes.next_back() {
                if !self.may_affect(write.at, at) {
                    return Err(format!("a later request wrote {version}"));
                }
                replaced.join(write.replaced.versions());
                known = write.rank;
            }
            unknown = unknown.saturating_add(last.number - known);
        }
        if unknown > self.in_doubt.partition_point(|write| self.may_affect(*write, at)) as u64 {
            return Err("it includes more versions than the clients wrote".into());
        }
        let lacking = replaced.versions().find(|it| !context.has(*it));
        lacking.map_or(Ok(replaced), |it| Err(format!("their ancestor {it} is missing")))
    }

    fn check_union(&mut self, at: usize, items: &BTreeSet<u64>, siblings: &[Version]) {
        let name = || named(self.history, at);
        let writes = || siblings.iter().map(|version| &self.writes[version]);
        for (version, write) in siblings.iter().zip(writes()) {
            if let Some(item) = write.items.difference(items).next() {
                let sentence = || {
                    format!(
                        "{} saw {version} as its newest version, but is missing that version's \
                         item {item}",
                        name()
                    )
                };
                self.findings.lost.add(sentence, [write.at, at]);
            }
        }
        if let Some(item) = items.iter().find(|item| !writes().any(|it| it.items.contains(item))) {
            let sentence = || {
                let (name, newest) = (name(), braced(siblings.iter()));
                format!(
                    "{name} returned the item {item}, but none of its latest versions ({newest}) \
                     contains it"
                )
            };
            self.findings.resurrected.add(sentence, writes().map(|it| it.at).chain([at]));
        }
    }

    /// These rules hold even if the union is unknown.
    fn check_last(&mut self, at: usize, items: &BTreeSet<u64>, context: &Vector) {
        let (history, operations) = (self.history, &self.history.operations);
        for (version, write) in &self.writes {
            let flaw = match operations[write.at].request {
                _ if !operations[write.at].precedes(&operations[at]) => continue,
                _ if !context.has(*version) => "did not see that version",
                Request::Add { item }
                    if !items.contains(&item) && !self.may_be_removed(item, *version, at) =>
                {
                    "is missing the item, which nobody removed"
                }
                _ => continue,
            };
            let sentence = || {
                let [earlier, later] = [write.at, at].map(|it| named(history, it));
                format!("{earlier} wrote {version}, yet {later} {flaw}")
            };
            self.findings.lost.add(sentence, [write.at, at]);
        }
    }

    /// Whether a removal of the item may have found this version before the operation `at` ended.
    fn may_be_removed(&self, item: u64, version: Version, at: usize) -> bool {
        let has_found = |removal: usize| match self.history.operations[removal].response() {
            Some(Response::WriteOk { found, .. }) => Vector::of(&found.context).has(version),
            _ => true,
        };
        let mut removals = self.removals.get(&item).into_iter().flatten().rev();
        removals.any(|removal| self.may_affect(*removal, at) && has_found(*removal))
    }
}

impl Vector {
    fn of(versions: &[Version]) -> Self {
        let mut vector = Self::default();
        vector.join(versions.iter().copied());
        vector
    }

    fn get(&self, node: NodeId) -> u64 {
        self.0.get(&node).copied().unwrap_or(0)
    }

    fn has(&self, version: Version) -> bool {
        version.number <= self.get(version.node)
    }

    fn join(&mut self, versions: impl Iterator<Item = Version>) {
        for Version { node, number } in versions {
            self.0.insert(node, number.max(self.get(node)));
        }
    }

    /// The last version of each node.
    fn versions(&self) -> impl ExactSizeIterator<Item = Version> {
        self.0.iter().map(|(node, number)| Version { node: *node, number: *number })
    }
}
