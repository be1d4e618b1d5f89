//! `broadcast` and `g-set`: an added element stays, and every node eventually shows it.
//!
//! PROBLEM     Replicas that exchange their elements may lag for a while, so a read that lacks an
//!             element proves nothing. When is an element lost?
//! IDEA        An element is *known* from the moment when its add is acknowledged, or when a read
//!             that shows it ends, whichever comes first. At the end of a run all faults are
//!             healed, the cluster has time to settle, and every client reads. Each of these last
//!             reads must show every element that was known before the read began.
//! RULES       `SET-LOST`        an element was known, then missing from a last read.
//!             `SET-PHANTOM`     a read shows an element that was not added before, or whose add
//!                               failed.
//!             `SET-DUPLICATED`  one read shows an element twice.
//! CAVEATS     Stricter than Jepsen's set-full, which the terms come from: see
//!             docs/reference/differences.md.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::broadcast::{self, Broadcast};
use splitbrain_core::workload::g_set::{self, GSet};
use splitbrain_core::{End, History, Operation, SharedSort, Stamp, Time, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::details::Details;

impl Judge for Broadcast {
    /// Finds `SET-LOST`, `SET-PHANTOM` and `SET-DUPLICATED`.
    fn judge(history: &History<Self>) -> Verdict {
        judge_typed(history, |operation| match (&operation.request, operation.response()) {
            (broadcast::Request::Broadcast { message }, _) => Access::Add(*message),
            (_, Some(broadcast::Response::ReadOk { messages })) => Access::Read(messages),
            _ => Access::Other,
        })
    }
}

impl Judge for GSet {
    /// Finds `SET-LOST`, `SET-PHANTOM` and `SET-DUPLICATED`.
    fn judge(history: &History<Self>) -> Verdict {
        judge_typed(history, |operation| match (&operation.request, operation.response()) {
            (g_set::Request::Add { element }, _) => Access::Add(*element),
            (_, Some(g_set::Response::ReadOk { value })) => Access::Read(value),
            _ => Access::Other,
        })
    }
}

/// An operation on a set.
pub enum Access<'a> {
    /// An add of this element.
    Add(u64),
    /// A read that returned these elements.
    Read(&'a [u64]),
    /// Anything else, such as a read without a response.
    Other,
}

/// An operation from any source: a simulated run or a file.
pub struct Step<'a> {
    /// The index of the operation in the history.
    pub operation: usize,
    /// What it did.
    pub access: Access<'a>,
    /// When it was requested.
    pub invoked: Stamp,
    /// When it completed, if it did.
    pub completed: Option<Stamp>,
    /// How it ended.
    pub end: End,
    /// Whether the operation belongs to the last phase.
    pub last: bool,
}

/// A read with a response.
struct Read<'a> {
    operation: usize,
    last: bool,
    invoked: Stamp,
    /// The end of the read. If the history has no end time for a read, the read ends after
    /// everything else.
    ended: Stamp,
    shown: &'a [u64],
}

/// The facts in a history about one element.
struct Element {
    value: u64,
    /// The first add that may have happened, with the time of its request.
    added: Option<(Stamp, usize)>,
    /// An add that failed.
    failed: Option<usize>,
    /// The end of the first acknowledged add.
    acknowledged: Option<(Stamp, usize)>,
    /// The end of the first read that showed it.
    seen: Option<(Stamp, usize)>,
    /// The request times of two reads: the latest read that showed the element, and the latest read
    /// that did not.
    present: Option<Stamp>,
    absent: Option<Stamp>,
    /// The number of last reads that should have shown the element and did not, and the first of
    /// these reads.
    missing: usize,
    missing_first: usize,
}

impl Element {
    const fn new(value: u64) -> Self {
        Self {
            value,
            added: None,
            failed: None,
            acknowledged: None,
            seen: None,
            present: None,
            absent: None,
            missing: 0,
            missing_first: 0,
        }
    }

    /// The moment when the element first became known, and the operation that made it known.
    fn known(&self) -> Option<(Stamp, usize)> {
        [self.acknowledged, self.seen].into_iter().flatten().min_by_key(|known| known.0.order)
    }
}

/// Judges a typed history as a history of one set.
pub(crate) fn judge_typed<W: Workload>(
    history: &History<W>,
    access: impl Fn(&Operation<W>) -> Access<'_>,
) -> Verdict {
    let operations = history.operations.iter().enumerate();
    let steps = operations.map(|(at, operation)| Step {
        operation: at,
        access: access(operation),
        invoked: operation.invoked,
        completed: operation.completed,
        end: operation.end(),
        last: operation.last,
    });
    judge(steps, history)
}

/// Judges the operations of one set. `details` supplies the names and times for the texts of the
/// findings.
pub fn judge<'a>(steps: impl Iterator<Item = Step<'a>>, details: &dyn Details) -> Verdict {
    let mut elements = BTreeMap::new();
    let mut reads = Vec::new();
    for step in steps {
        match step.access {
            Access::Add(value) => note_add(&mut elements, value, &step),
            Access::Read(shown) => reads.push(Read {
                operation: step.operation,
                last: step.last,
                invoked: step.invoked,
                ended: step.completed.unwrap_or(Stamp { order: u32::MAX, at: Time::MAX }),
                shown,
            }),
            Access::Other => (),
        }
    }
    let mut set = Set { elements: elements.into_values().collect(), reads, details };
    let mut verdict = Verdict::default();
    let odd = set.match_reads();
    set.report_lost(&mut verdict);
    set.report_phantoms(&odd.phantoms, &mut verdict);
    set.report_duplicated(&odd.duplicated, &mut verdict);
    set.report_undecided(&mut verdict);
    set.report_remarks(&odd, &mut verdict);
    verdict
}

fn note_add(elements: &mut BTreeMap<u64, Element>, value: u64, step: &Step<'_>) {
    let at = step.operation;
    let element = elements.entry(value).or_insert_with(|| Element::new(value));
    match step.end {
        End::Failed => {
            element.failed.get_or_insert(at);
            return;
        }
        End::Ok => {
            let end = step.completed.unwrap_or(step.invoked);
            if element.acknowledged.is_none_or(|(known, _)| end.order < known.order) {
                element.acknowledged = Some((end, at));
            }
        }
        End::Unknown => (),
    }
    if element.added.is_none_or(|(first, _)| step.invoked.order < first.order) {
        element.added = Some((step.invoked, at));
    }
}

/// Finds an element by its value.
enum Index {
    /// The position of each value, or `usize::MAX` if it is missing. Most values are small numbers.
    Table(Vec<usize>),
    /// The values in ascending order.
    Sorted(Vec<u64>),
}

impl Index {
    fn new(elements: &[Element]) -> Self {
        let largest = elements.last().map_or(0, |element| element.value);
        match usize::try_from(largest) {
            Ok(largest) if largest / 8 < elements.len() + 64 => {
                let mut table = vec![usize::MAX; largest + 1];
                for (position, element) in elements.iter().enumerate() {
                    table[usize::try_from(element.value).unwrap_or(largest)] = position;
                }
                Self::Table(table)
            }
            _ => Self::Sorted(elements.iter().map(|element| element.value).collect()),
        }
    }

    fn get(&self, value: u64) -> Option<usize> {
        match self {
            Self::Table(table) => {
                let position = *table.get(usize::try_from(value).ok()?)?;
                (position != usize::MAX).then_some(position)
            }
            Self::Sorted(values) => values.binary_search(&value).ok(),
        }
    }
}

/// Values that a read should not have shown, each with the first read that did.
#[derive(Default)]
struct Odd {
    /// Shown, but not added before.
    phantoms: BTreeMap<u64, usize>,
    /// Shown twice by one read.
    duplicated: BTreeMap<u64, usize>,
}

/// All added elements in ascending order, and all answered reads in the order of their requests.
struct Set<'a> {
    elements: Vec<Element>,
    reads: Vec<Read<'a>>,
    details: &'a dyn Details,
}

impl Set<'_> {
    /// Finds out which reads showed which elements, and returns the values that they should not
    /// have shown.
    fn match_reads(&mut self) -> Odd {
        let mut odd = Odd::default();
        let index = Index::new(&self.elements);
        let order = |known: Option<(Stamp, usize)>| known.map_or(u32::MAX, |known| known.0.order);
        let added: Vec<u32> = self.elements.iter().map(|e| order(e.added)).collect();
        // For each element: the moment when it became known, according to the reads so far; the
        // last read that showed it; and the last read that did not. Reads are counted from 1.
        let mut known: Vec<u32> = self.elements.iter().map(|e| order(e.known())).collect();
        let mut present = vec![0; added.len()];
        let mut absent = vec![0; added.len()];
        for (number, read) in (1..).zip(&self.reads) {
            for value in read.shown {
                let Some(found) = index.get(*value) else {
                    odd.phantoms.entry(*value).or_insert(number - 1);
                    continue;
                };
                if present[found] == number {
                    odd.duplicated.entry(*value).or_insert(number - 1);
                }
                present[found] = number;
                if added[found] >= read.ended.order {
                    odd.phantoms.entry(*value).or_insert(number - 1);
                }
                let element = &mut self.elements[found];
                if order(element.seen) > read.ended.order {
                    element.seen = Some((read.ended, read.operation));
                    known[found] = order(element.known());
                }
            }
            for found in 0..added.len() {
                if present[found] == number || added[found] >= read.ended.order {
                    continue;
                }
                absent[found] = number;
                // Every operation that ended before this read began has been processed. So `known`
                // is complete.
                if read.last && known[found] < read.invoked.order {
                    let element = &mut self.elements[found];
                    if element.missing == 0 {
                        element.missing_first = number - 1;
                    }
                    element.missing += 1;
                }
            }
        }
        let invoked = |number: usize| Some(self.reads[number.checked_sub(1)?].invoked);
        for (found, element) in self.elements.iter_mut().enumerate() {
            element.present = invoked(present[found]);
            element.absent = invoked(absent[found]);
        }
        odd
    }

    fn report_lost(&self, verdict: &mut Verdict) {
        let mut lost: Vec<_> = self.elements.iter().filter(|e| e.missing > 0).collect();
        // Worst first: acknowledged elements before elements that were only seen, and elements that
        // are missing everywhere before those that are missing in some reads.
        lost.shared_sort_by_key(|e| (e.acknowledged.is_none(), Reverse(e.missing), e.value));
        let mut cases = Cases::new("SET-LOST");
        for element in lost {
            let Some(known) = element.known() else { continue };
            let (when, how) = element
                .acknowledged
                .map_or((known, "seen by"), |acknowledged| (acknowledged, "acknowledged to"));
            let sentence = || {
                let (who, at) = (self.details.process(when.1), self.details.at_end(when.1));
                let value = self.details.value(element.value);
                let missing = self.missing_where(element, known.0);
                format!("{value} was {how} {who}{at}, yet {missing}")
            };
            let named = Some(when.1).filter(|named| *named != known.1);
            let lacking = self.reads[element.missing_first].operation;
            cases.add(sentence, named.into_iter().chain([known.1, lacking]));
        }
        cases.into_verdict(verdict);
    }

    /// Says where an element is missing: `no last read on n2 or n3 shows it`.
    fn missing_where(&self, element: &Element, known: Stamp) -> String {
        let last = || self.reads.iter().filter(|read| read.last);
        if element.missing > 1 && element.missing == last().count() {
            return "no final read shows it".into();
        }
        let lacks = |read: &&Read<'_>| {
            known.order < read.invoked.order && !read.shown.contains(&element.value)
        };
        // Sorted by length first, so that n2 comes before n10.
        let node = |read: &Read<'_>| self.details.node(read.operation).map(|it| (it.len(), it));
        let lacking: BTreeSet<_> = last().filter(lacks).map(node).collect();
        let showing: BTreeSet<_> = last().filter(|read| !lacks(read)).map(node).collect();
        let never: Option<Vec<String>> =
            lacking.difference(&showing).map(|node| Some(node.as_ref()?.1.clone())).collect();
        match never {
            Some(never) if !never.is_empty() && last().filter(lacks).count() > 1 => {
                format!("no final read on {} shows it", never.join(" or "))
            }
            _ => {
                let read = self.reads[element.missing_first].operation;
                let (process, on) = (self.details.process(read), self.details.on(read));
                format!("the final read by {process}{on} does not show it")
            }
        }
    }

    fn report_phantoms(&self, phantoms: &BTreeMap<u64, usize>, verdict: &mut Verdict) {
        let mut cases = Cases::new("SET-PHANTOM");
        for (value, number) in phantoms {
            let read = &self.reads[*number];
            let element = self.elements.binary_search_by_key(value, |element| element.value);
            let (added, failed) = element.map_or((None, None), |found| {
                (self.elements[found].added, self.elements[found].failed)
            });
            let (why, other) = match (added, failed) {
                (Some((_, at)), _) => {
                    let before = self.details.invoked(at).map_or_else(
                        || "which no client had tried to add yet".into(),
                        |time| format!("which no client had tried to add before {time}"),
                    );
                    (before, Some(at))
                }
                (None, Some(at)) => ("though its add had failed".into(), Some(at)),
                (None, None) => ("which nobody ever added".into(), None),
            };
            let sentence = || {
                let (value, at) = (self.details.value(*value), self.details.at_end(read.operation));
                let process = self.details.process(read.operation);
                match self.details.node(read.operation) {
                    Some(node) => format!("{node} returned {value} to {process}{at}, {why}"),
                    None => format!("{process} saw {value}{at}, {why}"),
                }
            };
            cases.add(sentence, other.into_iter().chain([read.operation]));
        }
        cases.into_verdict(verdict);
    }

    fn report_duplicated(&self, duplicated: &BTreeMap<u64, usize>, verdict: &mut Verdict) {
        let mut cases = Cases::new("SET-DUPLICATED");
        for (value, number) in duplicated {
            let read = &self.reads[*number];
            let sentence = || {
                let (process, on) =
                    (self.details.process(read.operation), self.details.on(read.operation));
                let (at, name) = (self.details.at_end(read.operation), self.details.value(*value));
                let count = read.shown.iter().filter(|shown| *shown == value).count();
                format!("one read by {process}{on}{at} shows {name} {count} times")
            };
            cases.add(sentence, [read.operation]);
        }
        cases.into_verdict(verdict);
    }

    fn report_undecided(&self, verdict: &mut Verdict) {
        if self.elements.iter().all(|element| element.known().is_none()) {
            verdict.undecided.push("no element was ever acknowledged or seen".into());
        } else if !self.reads.iter().any(|read| read.last) {
            let why = "no final read completed, so lost elements cannot be detected";
            verdict.undecided.push(why.into());
        }
    }

    /// Counts the elements that are stable, lost or never read (in Jepsen's terms), and measures
    /// the delays.
    fn report_remarks(&self, odd: &Odd, verdict: &mut Verdict) {
        let order = |stamp: Option<Stamp>| stamp.map_or(0, |stamp| u64::from(stamp.order) + 1);
        let (mut stable, mut lost) = (Vec::new(), Vec::new());
        let mut never_read = 0;
        for element in &self.elements {
            let since = |last: Option<Stamp>| {
                let known = element.known().map_or(Time::MAX, |(known, _)| known.at);
                last.map_or(Time::ZERO, |last| last.at).since(known)
            };
            if element.missing > 0 {
                lost.push(since(element.present));
            } else if order(element.absent) < order(element.present) {
                stable.push(since(element.absent));
            } else {
                never_read += 1;
            }
        }
        let stale = stable.iter().filter(|delay| !delay.is_zero()).count();
        if self.elements.iter().all(|element| element.known().is_none()) {
            return;
        }
        let mut count = |name: &str, count: usize| {
            if count > 0 {
                verdict.remarks.push((format!("elements {name}"), count.to_string()));
            }
        };
        count("added", self.elements.len());
        count("never read", never_read);
        count("lost", lost.len());
        count("duplicated", odd.duplicated.len());
        count("phantom", odd.phantoms.len());
        count("stable", stable.len());
        let has_no_time = |read: &Read<'_>| self.details.completed(read.operation).is_none();
        if self.reads.iter().any(has_no_time) {
            return; // Without times there are no durations to report.
        }
        count("stale", stale);
        let nanos = |delay: &Duration| u64::try_from(delay.as_nanos()).unwrap_or(u64::MAX);
        verdict.spread_ns.extend(stable.iter().map(nanos));
        report_quantiles("stable after", stable, verdict);
        report_quantiles("lost after", lost, verdict);
    }
}

/// Reports the distribution of a duration, from the fastest case (p0) to the slowest (max).
fn report_quantiles(name: &str, mut delays: Vec<Duration>, verdict: &mut Verdict) {
    delays.sort_unstable();
    let Some(last) = delays.len().checked_sub(1) else { return };
    for (part, percent) in [("p0", 0), ("p50", 50), ("p95", 95), ("p99", 99), ("max", 100)] {
        let delay = Time::ZERO + delays[last * percent / 100];
        verdict.remarks.push((format!("{name} {part}"), delay.to_string()));
    }
}
