//! `g-counter` and `pn-counter`: no add is lost, and no add counts twice.
//!
//! PROBLEM     A read of a counter returns one number, and some adds may or may not have happened.
//!             Which numbers are correct?
//! IDEA        A counter that only has to converge may show any subset of the adds that were
//!             requested before the read ended. A last read must include all acknowledged adds, and
//!             may include any subset of those with an unknown outcome. Both conditions give a set
//!             of possible sums, which is stored exactly, as ranges.
//! RULES       `COUNTER-WRONG`       a last read returns an impossible sum.
//!             `COUNTER-IMPOSSIBLE`  an earlier read returns a number that is not the sum of any
//!                                   adds requested by then.
//! CAVEATS     If the possible sums are too scattered for `Sums`, they are widened to one range.
//!             Reads within this range are undecided.

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::g_counter::{self, GCounter};
use splitbrain_core::workload::pn_counter::{self, PnCounter};
use splitbrain_core::{End, History, Operation, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::details::Details;

/// The explanation if a counter is larger than the sum of all adds.
pub const COUNTED_TWICE: &str = "an increment was counted twice";
/// The same, if some clients were told that their adds had failed.
const OR_REFUSED: &str = ", or an increment was applied although its client got an error";

impl Judge for GCounter {
    /// Finds `COUNTER-WRONG` and `COUNTER-IMPOSSIBLE`.
    fn judge(history: &History<Self>) -> Verdict {
        judge_typed(history, |operation| match (&operation.request, operation.response()) {
            (g_counter::Request::Add { delta }, _) => Access::Add(i128::from(*delta)),
            (_, Some(g_counter::Response::ReadOk { value })) => Access::Read(i128::from(*value)),
            _ => Access::Other,
        })
    }
}

impl Judge for PnCounter {
    /// Finds `COUNTER-WRONG` and `COUNTER-IMPOSSIBLE`.
    fn judge(history: &History<Self>) -> Verdict {
        judge_typed(history, |operation| match (&operation.request, operation.response()) {
            (pn_counter::Request::Add { delta }, _) => Access::Add(i128::from(*delta)),
            (_, Some(pn_counter::Response::ReadOk { value })) => Access::Read(i128::from(*value)),
            _ => Access::Other,
        })
    }
}

/// An operation on a counter.
pub enum Access {
    /// An add of this amount.
    Add(i128),
    /// A read that returned this value.
    Read(i128),
    /// Anything else, such as a read without a response.
    Other,
}

/// An operation from any source: a simulated run or a file.
pub struct Step {
    /// The index of the operation in the history.
    pub operation: usize,
    /// What it did.
    pub access: Access,
    /// Its positions in the order of all requests and responses.
    pub invoked: u32,
    /// `None` if it never completed.
    pub completed: Option<u32>,
    /// How it ended.
    pub end: End,
    /// Whether the operation belongs to the last phase.
    pub last: bool,
}

/// An add that may have happened.
struct Add {
    operation: usize,
    delta: i128,
    invoked: u32,
    /// The time of the acknowledgement, if there was one.
    acknowledged: Option<u32>,
}

/// A read with a response.
struct Read {
    operation: usize,
    value: i128,
    last: bool,
    invoked: u32,
    ended: u32,
}

fn judge_typed<W: Workload>(
    history: &History<W>,
    access: impl Fn(&Operation<W>) -> Access,
) -> Verdict {
    let step = |(at, operation): (usize, &Operation<W>)| Step {
        operation: at,
        access: access(operation),
        invoked: operation.invoked.order,
        completed: operation.completed.map(|stamp| stamp.order),
        end: operation.end(),
        last: operation.last,
    };
    judge(history.operations.iter().enumerate().map(step), history)
}

/// Judges the operations of one counter. `details` supplies the names and times for the sentences.
pub fn judge(steps: impl Iterator<Item = Step>, details: &dyn Details) -> Verdict {
    let (mut adds, mut reads, mut has_refused) = (Vec::new(), Vec::new(), false);
    for Step { operation, access, invoked, completed, end, last } in steps {
        let ended = completed.unwrap_or(u32::MAX);
        match access {
            Access::Add(delta) => {
                has_refused |= end == End::Failed;
                if end != End::Failed {
                    let acknowledged = (end == End::Ok).then_some(ended);
                    adds.push(Add { operation, delta, invoked, acknowledged });
                }
            }
            Access::Read(value) => reads.push(Read { operation, value, last, invoked, ended }),
            Access::Other => (),
        }
    }
    adds.sort_by_key(|add| add.invoked);
    let mut verdict = Verdict::default();
    let scattered = report_wrong(details, &adds, has_refused, &reads, &mut verdict)
        | report_impossible(details, &adds, &reads, &mut verdict);
    if scattered {
        verdict.undecided.push(
            "the reads cannot be checked because the counter has too many possible values".into(),
        );
    }
    if adds.iter().all(|add| add.acknowledged.is_none()) {
        verdict.undecided.push("no increment was acknowledged".into());
    } else if !reads.iter().any(|read| read.last) {
        verdict
            .undecided
            .push("no final read completed, so lost increments cannot be detected".into());
    }
    verdict
}

/// Judges the last reads. Returns whether one of them is undecided. `has_refused` is true if there
/// were other adds, which clients count as failed.
fn report_wrong(
    details: &dyn Details,
    adds: &[Add],
    has_refused: bool,
    reads: &[Read],
    verdict: &mut Verdict,
) -> bool {
    let mut cases = Cases::new("COUNTER-WRONG");
    let mut undecided = false;
    // Most last reads come after all adds. Then the sums are the same as for the previous read.
    let mut known: Option<((usize, usize), i128, Sums)> = None;
    for read in reads.iter().filter(|read| read.last) {
        let must = |add: &&Add| add.acknowledged.is_some_and(|end| end < read.invoked);
        let may = |add: &&Add| !must(add) && add.invoked < read.ended;
        let key = (adds.iter().filter(must).count(), adds.iter().filter(may).count());
        if known.as_ref().is_none_or(|known| known.0 != key) {
            let base = adds.iter().filter(must).map(|add| add.delta).sum();
            let mut sums = Sums::only(base);
            adds.iter().filter(may).for_each(|add| sums.maybe_add(add.delta));
            known = Some((key, base, sums));
        }
        let Some((_, base, sums)) = &known else { continue };
        match sums.contains(read.value) {
            Some(true) => continue,
            None => undecided = true,
            Some(false) => {
                let sentence = || {
                    let (process, on) =
                        (details.process(read.operation), details.on(read.operation));
                    let value = read.value;
                    let more = match key.1 {
                        0 => String::new(),
                        1 => format!(" ({sums} with 1 unconfirmed increment)"),
                        more => format!(" ({sums} with {more} unconfirmed increments)"),
                    };
                    // If no add is negative, a missing add cannot make the value too large.
                    let only_grows = adds.iter().all(|add| add.delta >= 0);
                    let is_above = sums.ranges.last().is_some_and(|(_, most)| *most < value);
                    let twice = match only_grows && is_above {
                        true if has_refused => format!(": {COUNTED_TWICE}{OR_REFUSED}"),
                        true => format!(": {COUNTED_TWICE}"),
                        false => String::new(),
                    };
                    format!(
                        "the final read by {process}{on} returned {value}, but the acknowledged \
                         increments total {base}{more}{twice}"
                    )
                };
                cases.add(sentence, evidence(read, adds.iter().filter(must)));
            }
        }
    }
    cases.into_verdict(verdict);
    undecided
}

/// Judges the reads before the last phase. Returns whether one of them is undecided.
fn report_impossible(
    details: &dyn Details,
    adds: &[Add],
    reads: &[Read],
    verdict: &mut Verdict,
) -> bool {
    let mut cases = Cases::new("COUNTER-IMPOSSIBLE");
    let mut undecided = false;
    let mut reads: Vec<&Read> = reads.iter().filter(|read| !read.last).collect();
    reads.sort_by_key(|read| read.ended);
    let mut sums = Sums::only(0);
    let mut begun = 0;
    for read in reads {
        while let Some(add) = adds.get(begun).filter(|add| add.invoked < read.ended) {
            sums.maybe_add(add.delta);
            begun += 1;
        }
        match sums.contains(read.value) {
            Some(true) => continue,
            None => undecided = true,
            Some(false) => {
                let sentence = || {
                    let (process, at) =
                        (details.process(read.operation), details.at_end(read.operation));
                    let who = match details.node(read.operation) {
                        Some(node) => format!("a read by {process} on {node} returned"),
                        None => format!("a read by {process} returned"),
                    };
                    let value = read.value;
                    format!(
                        "{who} {value}{at}, but the increments sent so far can only total {sums}"
                    )
                };
                cases.add(sentence, evidence(read, adds[..begun].iter()));
            }
        }
    }
    cases.into_verdict(verdict);
    undecided
}

/// The read, and before it the adds that it is compared with, if there are only a few.
fn evidence<'a>(read: &Read, adds: impl Iterator<Item = &'a Add>) -> Vec<usize> {
    const FEW: usize = 6;
    let mut operations: Vec<usize> = adds.map(|add| add.operation).take(FEW + 1).collect();
    if operations.len() > FEW {
        operations.clear();
    }
    operations.push(read.operation);
    operations
}

/// A set of integers, as ascending ranges that do not touch.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Sums {
    ranges: Vec<(i128, i128)>,
    /// Whether every number of the ranges is in the set.
    exact: bool,
}

impl Sums {
    /// The maximum number of ranges. Larger sets are widened to one range.
    const RANGES_MAX: usize = 4096;

    fn only(sum: i128) -> Self {
        Self { ranges: vec![(sum, sum)], exact: true }
    }

    /// Adds each sum plus `delta` to the set.
    fn maybe_add(&mut self, delta: i128) {
        if delta == 0 {
            return;
        }
        let mut moved =
            self.ranges.iter().map(|(low, high)| (low + delta, high + delta)).peekable();
        let mut stayed = self.ranges.iter().copied().peekable();
        let mut merged: Vec<(i128, i128)> = Vec::with_capacity(self.ranges.len() + 1);
        while let Some(next) = match (moved.peek(), stayed.peek()) {
            (Some(one), Some(other)) if one <= other => moved.next(),
            (Some(_), None) => moved.next(),
            _ => stayed.next(),
        } {
            match merged.last_mut() {
                Some(before) if next.0 <= before.1 + 1 => before.1 = before.1.max(next.1),
                _ => merged.push(next),
            }
        }
        self.ranges = merged;
        if self.ranges.len() > Self::RANGES_MAX {
            self.exact = false;
            self.ranges = vec![(self.ranges[0].0, self.ranges[self.ranges.len() - 1].1)];
        }
    }

    /// Whether the number is in the set. Returns `None` if this is undecided.
    fn contains(&self, value: i128) -> Option<bool> {
        let after = self.ranges.partition_point(|(low, _)| *low <= value);
        let within = after > 0 && value <= self.ranges[after - 1].1;
        (!within || self.exact).then_some(within)
    }
}

/// `3`, `3 or 5 to 9`. If there are many ranges, the middle ones are omitted.
impl std::fmt::Display for Sums {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        const SHOWN: usize = 4;
        for (at, (low, high)) in self.ranges.iter().enumerate() {
            let skipped = at + 1 < self.ranges.len() && at >= SHOWN;
            if skipped {
                continue;
            }
            f.write_str(match at {
                0 => "",
                _ if at > SHOWN => ", … or ",
                _ => " or ",
            })?;
            if low == high { write!(f, "{low}")? } else { write!(f, "{low} to {high}")? }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_those_of_all_parts() {
        let mut rng = splitbrain_core::Rng::new(7);
        for _ in 0..2_000 {
            let count = rng.below(9);
            let deltas: Vec<i128> = (0..count).map(|_| i128::from(rng.below(60)) - 25).collect();
            let mut sums = Sums::only(3);
            deltas.iter().for_each(|delta| sums.maybe_add(*delta));
            let part = |mask: u32| -> i128 {
                3 + (0..deltas.len())
                    .filter(|i| mask >> i & 1 == 1)
                    .map(|i| deltas[i])
                    .sum::<i128>()
            };
            let all: std::collections::BTreeSet<i128> = (0..1 << count).map(part).collect();
            for value in -300..500 {
                assert_eq!(sums.contains(value), Some(all.contains(&value)), "{value} {deltas:?}");
            }
            for pair in sums.ranges.windows(2) {
                assert!(pair[0].1 + 1 < pair[1].0, "ranges do not touch: {sums:?}");
            }
        }
    }

    #[test]
    fn scattered_sums_are_widened_and_say_so() {
        let mut sums = Sums::only(0);
        (0..40).for_each(|power| sums.maybe_add(2 << power));
        assert!(!sums.exact && sums.ranges.len() <= Sums::RANGES_MAX, "{}", sums.ranges.len());
        assert_eq!(sums.contains(-1), Some(false));
        assert_eq!(sums.contains(1), None);
    }

    #[test]
    fn shows_ranges() {
        let show =
            |ranges: &[(i128, i128)]| Sums { ranges: ranges.into(), exact: true }.to_string();
        assert_eq!(show(&[(3, 3)]), "3");
        assert_eq!(show(&[(3, 3), (5, 9)]), "3 or 5 to 9");
        let many: Vec<_> = (0..9).map(|n| (n * 10, n * 10)).collect();
        assert_eq!(show(&many), "0 or 10 or 20 or 30, … or 80");
    }
}
