//! The symptom of a wrong history in an engineer's words: writes were lost, a request was executed
//! twice, or reads were stale.
//!
//! PROBLEM     A judge reports the first rule that a history breaks. A store that has lost all its
//!             data breaks that against cycles of writes, and its owner reads about locks.
//! IDEA        Look for a read that misses a write which was acknowledged before it began. What
//!             later reads show tells a loss from a delay.
//! RULES       1. A symptom explains a finding, and never makes one.
//!             2. A write that some read shows after the miss was not lost.
//!             3. A miss at another node than the write's own may be a delay. It is a loss only if
//!                that node has crashed and is not heard again, or if the list goes on without it.
//!             4. If the history does not tell, there is no symptom.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::workload::{Access, Workload};
use crate::{DiskLoss, End, Fault, Finding, History, Injection, NodeId, OperationId, Target};

/// An operation of any workload.
#[derive(Clone, Debug)]
pub struct Step {
    /// Its keys, each with what it does there.
    pub accesses: Vec<(u64, Access)>,
    /// Its node. If that is not known, all operations have the same.
    pub node: NodeId,
    /// The positions of its request and of its end among all of them.
    pub order: RangeInclusive<u32>,
    /// The same two on the clock of the faults.
    pub times: RangeInclusive<u64>,
    /// Whether its client has got the result.
    pub is_answered: bool,
    /// Whether it belongs to the last phase.
    pub is_last: bool,
}

/// A fault of any engine.
#[derive(Clone, Debug)]
pub struct Outage {
    /// Its name within a sentence: `a kill of n1`.
    pub words: String,
    /// The node that has stopped, if it is a crash.
    pub crashed: Option<NodeId>,
    /// Its beginning and its end.
    pub times: RangeInclusive<u64>,
}

/// What has happened.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Acknowledged writes are gone.
    Lost,
    /// One request had its effect twice.
    Twice,
    /// Reads have missed writes that were not lost.
    Stale,
}

/// A symptom with its first case.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
pub struct Symptom {
    /// What has happened.
    pub kind: Kind,
    /// The number of writes to which it has happened.
    pub writes: usize,
    /// One of these writes.
    pub write: OperationId,
    /// The read that shows it.
    pub read: OperationId,
    /// The fault between the two.
    pub fault: Option<String>,
}

/// A write that a read misses, or shows twice. Operations are their positions.
#[derive(Clone, Copy)]
struct Case {
    kind: Kind,
    write: usize,
    read: usize,
}

/// The accesses of one key, each with its operation, in the order of their requests.
struct Key<'a> {
    steps: &'a [Step],
    outages: &'a [Outage],
    /// The first write of each value; `None` if there are several.
    writers: BTreeMap<u64, Option<usize>>,
    reads: Vec<(usize, &'a [u64])>,
    /// For each value, the places in `reads` that show it.
    shown: BTreeMap<u64, Vec<usize>>,
    /// For each node, the place of its last read.
    last_at: BTreeMap<NodeId, usize>,
}

impl Symptom {
    /// The symptom behind the worst finding of a workload's history.
    pub fn of<W: Workload>(
        history: &History<W>,
        faults: &[Injection],
        finding: &Finding,
    ) -> Option<Self> {
        let step = |it: &crate::Operation<W>| {
            let (accesses, end) = (W::accesses(it), it.completed.unwrap_or(it.invoked));
            let is_read = accesses.iter().any(|(_, access)| matches!(access, Access::Finds(_)));
            Step {
                is_answered: it.end() == End::Ok || is_read,
                accesses,
                node: it.node,
                order: it.invoked.order..=end.order,
                times: it.invoked.at.as_nanos()..=end.at.as_nanos(),
                is_last: it.last,
            }
        };
        let steps: Vec<Step> = history.operations.iter().map(step).collect();
        Self::among(&steps, &faults.iter().map(Outage::of).collect::<Vec<_>>(), finding)
    }

    /// The same for operations in the order of their requests.
    pub fn among(steps: &[Step], outages: &[Outage], finding: &Finding) -> Option<Self> {
        let mut keys: BTreeMap<u64, Vec<(usize, &Access)>> = BTreeMap::new();
        for (at, step) in steps.iter().enumerate() {
            step.accesses.iter().for_each(|(key, it)| keys.entry(*key).or_default().push((at, it)));
        }
        let mut cases = Vec::new();
        for accesses in keys.values().filter(|_| !finding.operations.is_empty()) {
            Key::new(steps, outages, accesses).find_cases(accesses, &mut cases);
        }
        // Many models allow stale reads, so these must be what the finding is about.
        let is_named = |case: &Case| finding.operations.iter().any(|it| it.index() == case.read);
        let named = cases.iter().filter(|case| case.kind != Kind::Stale || is_named(case));
        let first = named.min_by_key(|case| (case.kind, !is_named(case), case.read))?;
        let alike = cases.iter().filter(|case| case.kind == first.kind);
        let writes: BTreeSet<usize> = alike.map(|case| case.write).collect();
        let (write, read) = (&steps[first.write], &steps[first.read]);
        let between = outages.iter().filter(|outage| outage.is_between(write, read));
        let is_likely = |it: &Outage| it.crashed.is_some() == (first.kind == Kind::Lost);
        let is_own = |it: &Outage| first.kind == Kind::Lost && it.crashed == Some(write.node);
        let fault = between.min_by_key(|it| (!is_own(it), !is_likely(it)));
        let id = |at: usize| u32::try_from(at).ok().map(OperationId);
        Some(Self {
            kind: first.kind,
            writes: writes.len(),
            write: id(first.write)?,
            read: id(first.read)?,
            fault: fault.map(|outage| outage.words.clone()),
        })
    }

    /// The words after the name of the program: `has lost acknowledged writes after a kill of n1`.
    pub fn headline(&self) -> String {
        let what = match (self.kind, self.writes) {
            (Kind::Lost, 1) => "lost an acknowledged write",
            (Kind::Lost, _) => "lost acknowledged writes",
            (Kind::Twice, 1) => "executed a request twice",
            (Kind::Twice, _) => "executed requests twice",
            (Kind::Stale, 1) => "served a stale read",
            (Kind::Stale, _) => "served stale reads",
        };
        self.fault.iter().fold(what.into(), |what, fault| format!("{what} after {fault}"))
    }

    /// The first case in a sentence. `told` describes an operation.
    pub fn sentence(&self, told: &dyn Fn(OperationId) -> String) -> String {
        let (write, read) = (told(self.write), told(self.read));
        let case = match self.kind {
            Kind::Lost => {
                format!("{write} was acknowledged, but {read} and all later reads missed it")
            }
            Kind::Twice => format!("{write} was sent once, but {read} returned it twice"),
            Kind::Stale => {
                format!("{write} was acknowledged before {read} began, but that read missed it")
            }
        };
        match self.writes - 1 {
            0 => case,
            1 => format!("{case}; 1 more write is affected"),
            more => format!("{case}; {more} more writes are affected"),
        }
    }

    /// The id of the page that explains it.
    pub const fn page(&self) -> &'static str {
        match self.kind {
            Kind::Lost => "LIN-LOST-WRITE",
            Kind::Twice => "duplicate-elements",
            Kind::Stale => "LIN-STALE-READ",
        }
    }

    /// Whether the id of a finding says the same.
    pub fn is_in(&self, id: &str) -> bool {
        id.contains(match self.kind {
            Kind::Lost => "LOST",
            Kind::Twice => "TWICE",
            Kind::Stale => "STALE",
        })
    }
}

impl Outage {
    fn of(injection: &Injection) -> Self {
        let (noun, target) = match &injection.fault {
            Fault::Crash { target, disk: DiskLoss::KeepAll, .. } => ("a kill", Some(target)),
            Fault::Crash { target, .. } => ("a crash", Some(target)),
            Fault::Pause { target } => ("a pause", Some(target)),
            Fault::Slow { target, .. } => ("a slowdown", Some(target)),
            Fault::Disk { target, .. } => ("a disk fault", Some(target)),
            Fault::Clock { target, .. } => ("a clock fault", Some(target)),
            Fault::Lie { target, .. } => ("a lie", Some(target)),
            Fault::Partition { .. } => ("a partition", None),
            Fault::Link { .. } => ("a bad link", None),
        };
        let node = if let Some(Target::Node(node)) = target { Some(*node) } else { None };
        Self {
            words: node.iter().fold(noun.into(), |noun, node| format!("{noun} of {node}")),
            crashed: node.filter(|_| matches!(injection.fault, Fault::Crash { .. })),
            times: injection.at.as_nanos()..=injection.ends().as_nanos(),
        }
    }

    const fn is_between(&self, write: &Step, read: &Step) -> bool {
        *self.times.start() <= *read.times.end() && *write.times.start() <= *self.times.end()
    }
}

impl<'a> Key<'a> {
    fn new(steps: &'a [Step], outages: &'a [Outage], accesses: &[(usize, &'a Access)]) -> Self {
        let (writers, reads, shown, last_at) = Default::default();
        let mut key = Self { steps, outages, writers, reads, shown, last_at };
        for &(at, access) in accesses {
            let values = match access {
                Access::Puts(value) | Access::Appends(value) | Access::Adds(value) => {
                    key.writers.entry(*value).and_modify(|it| *it = None).or_insert(Some(at));
                    continue;
                }
                Access::Finds(value) => value.as_slice(),
                Access::Lists(elements) => elements,
            };
            if steps[at].is_answered {
                values
                    .iter()
                    .for_each(|it| key.shown.entry(*it).or_default().push(key.reads.len()));
                key.last_at.insert(steps[at].node, key.reads.len());
                key.reads.push((at, values));
            }
        }
        key
    }

    fn find_cases(&self, accesses: &[(usize, &Access)], cases: &mut Vec<Case>) {
        let mut puts = Vec::new();
        for &(write, access) in accesses {
            let (Access::Puts(value) | Access::Appends(value) | Access::Adds(value)) = *access
            else {
                continue;
            };
            let shown = self.shown.get(&value).map_or(&[][..], Vec::as_slice);
            let is_list = matches!(access, Access::Appends(_));
            let is_own = self.writers[&value].is_some();
            let twice = shown.windows(2).find(|pair| is_own && is_list && pair[0] == pair[1]);
            match (twice, access) {
                (Some(twice), _) => {
                    cases.push(Case { kind: Kind::Twice, write, read: self.reads[twice[0]].0 });
                }
                _ if !is_own || !self.steps[write].is_answered => {}
                (None, Access::Puts(_)) => puts.push((write, value)),
                (None, _) => cases.extend(self.of_element(write, shown, is_list)),
            }
        }
        self.of_register(&puts, cases);
    }

    /// The case of an element that the reads at these places show.
    fn of_element(&self, write: usize, shown: &[usize], is_list: bool) -> Option<Case> {
        let end = self.steps[write].order.end();
        let after = self.reads.partition_point(|(read, _)| self.steps[*read].order.start() < end);
        let lacking = (after..self.reads.len()).find(|at| shown.binary_search(at).is_err())?;
        let gone = after.max(shown.last().map_or(0, |last| last + 1));
        let case = |kind, at: usize| Case { kind, write, read: self.reads[at].0 };
        let goes_on = || {
            let newest = self.reads.last()?.1.last()?;
            let newer = &self.steps[(*self.writers.get(newest)?)?];
            Some(is_list && newer.order.start() > end)
        };
        if gone < self.reads.len() && (self.is_gone(write, gone) || goes_on() == Some(true)) {
            return Some(case(Kind::Lost, gone));
        }
        (is_list && lacking < gone).then(|| case(Kind::Stale, lacking))
    }

    /// The cases of a register with these acknowledged writes and their values.
    fn of_register(&self, puts: &[(usize, u64)], cases: &mut Vec<Case>) {
        let by_end: BTreeMap<u32, (usize, u64)> =
            puts.iter().map(|put| (*self.steps[put.0].order.end(), *put)).collect();
        let (mut ended, mut newest) = (by_end.into_iter().peekable(), None);
        for (at, (read, found)) in self.reads.iter().enumerate() {
            while let Some((_, put)) =
                ended.next_if(|(end, _)| end < self.steps[*read].order.start())
            {
                newest = newest.max(Some(put));
            }
            let Some((write, value)) = newest.filter(|(write, _)| self.lacks(found, *write)) else {
                continue;
            };
            let own = self.steps[write].node;
            let returns =
                self.shown.get(&value).and_then(|it| it.last()).is_some_and(|it| *it > at);
            let is_elsewhere = self.steps[*read].node != own;
            let is_last = self.lacks(self.reads[self.reads.len() - 1].1, write);
            let has_crashed = self.has_crashed(write, *read);
            let is_heard = self.last_at.get(&own).is_some_and(|last| *last > at);
            let is_kept = is_elsewhere && is_heard && !self.lacks_at(own, write);
            let is_lost = has_crashed && !(is_elsewhere && is_heard)
                || is_last && self.is_gone(write, at) && self.lacks_at(own, write);
            let kind = if is_lost && !returns { Kind::Lost } else { Kind::Stale };
            cases.extend((returns || is_lost || is_kept).then_some(Case {
                kind,
                write,
                read: *read,
            }));
        }
    }

    /// Whether what a register has shown is older than a write.
    fn lacks(&self, found: &[u64], write: usize) -> bool {
        let Some(value) = found.first() else { return true };
        let older = self.writers.get(value).copied().flatten().map(|older| &self.steps[older]);
        older.is_some_and(|it| it.is_answered && it.order.end() < self.steps[write].order.start())
    }

    /// Whether the last read of a register at this node lacks a write.
    fn lacks_at(&self, node: NodeId, write: usize) -> bool {
        self.last_at.get(&node).is_none_or(|last| self.lacks(self.reads[*last].1, write))
    }

    /// Whether a write is lost, if all reads from this place on lack it (rule 3).
    fn is_gone(&self, write: usize, from: usize) -> bool {
        let own = self.last_at.get(&self.steps[write].node).filter(|last| **last >= from);
        let (read, _) = self.reads[own.copied().unwrap_or(self.reads.len() - 1)];
        self.has_crashed(write, read) || own.is_some() && self.steps[read].is_last
    }

    /// Whether the node of a write has crashed before a read.
    fn has_crashed(&self, write: usize, read: usize) -> bool {
        let (write, read) = (&self.steps[write], &self.steps[read]);
        self.outages.iter().any(|it| it.crashed == Some(write.node) && it.is_between(write, read))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the headline for operations that follow one another, such as `1+5` (n1 appends 5),
    /// `1=5` (it puts 5), `2?5` (n2 finds 5), `2[5,6` (it lists them) and `1!` (n1 is killed).
    #[track_caller]
    fn check(history: &str, expected: &str) {
        let (mut steps, mut outages) = (Vec::new(), Vec::new());
        for (at, word) in (0..).zip(history.split(' ')) {
            let node = NodeId(word[..1].parse::<u16>().unwrap() - 1);
            let values: Vec<u64> = word[2..].split(',').flat_map(str::parse).collect();
            let times = u64::from(at)..=u64::from(at);
            let access = match &word[1..2] {
                "+" => Access::Appends(values[0]),
                "=" => Access::Puts(values[0]),
                "?" => Access::Finds(values.first().copied()),
                "[" => Access::Lists(values),
                _ => {
                    outages.push(Outage { words: "a kill".into(), crashed: Some(node), times });
                    continue;
                }
            };
            let (accesses, order) = (vec![(0, access)], 2 * at..=2 * at + 1);
            steps.push(Step { accesses, node, order, times, is_answered: true, is_last: false });
        }
        let finding = Finding::new("X", "").operations((0..9).map(OperationId));
        let symptom = Symptom::among(&steps, &outages, &finding);
        assert_eq!(symptom.map(|it| it.headline()).unwrap_or_default(), expected, "{history}");
    }

    #[test]
    fn a_loss_is_told_from_a_delay() {
        check("1+1 1+2 1[1,2 1! 1[", "lost acknowledged writes after a kill");
        check("1+1 2+2 2[2", "lost an acknowledged write");
        check("1=1 1=2 1! 1?1 1=3 1?3", "lost an acknowledged write after a kill");
        check("1=1 1=2 1! 2?1", "lost an acknowledged write after a kill");
        check("1+1 2[ 2[1", "served a stale read");
        check("1=1 1=2 2?1 1?2", "served a stale read");
        check("1=1 1=2 2?1 1=3 1?3", "served a stale read");
        check("1=1 1=2 1! 2?1 1=3 1?3", "served a stale read after a kill");
        check("1+1 1! 1[1,1", "executed a request twice after a kill");
    }

    #[test]
    fn a_history_that_does_not_tell_has_no_symptom() {
        for history in ["1=1 2?", "1+1 2[", "1=1 1?1 1=2 2?2", "1+1 1+1 1[1,1", "1=1 1=2 1=1 1?1"] {
            check(history, "");
        }
    }
}
