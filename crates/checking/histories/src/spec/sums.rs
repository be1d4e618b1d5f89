//! Refutes the sums that a counter returns, by the least and the greatest sum that is possible.
//!
//! PROBLEM     With forty clients, a search has to try too many subsets of the pending adds.
//! IDEA        A sum is at least the initial one or an earlier answer, plus the increments that
//!             certainly lie between the two, plus the decrements that may. The greatest possible
//!             sum is the least one with all signs reversed.
//! RULES       A sum is a multiple of the greatest common divisor of the adds.
//!             If all adds have the same sign, no two of them return the same sum.
//! CAVEATS     If the counter may wrap around, nothing is refuted.

use std::collections::BTreeMap;

use crate::linearizability::refute::{Event, events};
use crate::linearizability::{Entry, Refutation};

/// Refutes a history. `read` returns the number that a call adds, and the sum that it returns.
pub(super) fn refute<Call>(
    entries: &[Entry<Call>],
    read: impl Fn(&Call) -> (i64, Option<i64>),
) -> Option<Refutation> {
    let deltas = || entries.iter().map(|entry| read(&entry.call).0);
    deltas().try_fold(0_i64, |sum, delta| sum.checked_add(delta.checked_abs()?))?;
    let divisor = deltas().map(i64::abs).fold(0, common_divisor);
    let is_one_way = deltas().all(|delta| delta >= 0) || deltas().all(|delta| delta <= 0);
    let mut bounds = [1, -1].map(|sign| Bound { sign, ..Bound::default() });
    let mut returned: BTreeMap<i64, usize> = BTreeMap::new();
    events(entries).find_map(|event| {
        let (Event::Request(at) | Event::Response(at)) = event;
        let (delta, sum) = read(&entries[at].call);
        if event == Event::Request(at) {
            let returns = entries[at].returned.is_some();
            bounds.iter_mut().for_each(|bound| bound.request(at, delta, returns));
            return None;
        }
        let beyond = bounds.iter_mut().find_map(|bound| bound.response(at, delta, sum));
        let sum = sum?;
        let wrong = |other: Option<usize>, why: String| {
            Refutation::new(at, other, move |words| {
                let other = other.map_or(String::new(), |other| words.operation(other).what);
                format!("{} returned {sum}, {why}{other}", words.operation(at).what)
            })
        };
        beyond.or_else(|| {
            if divisor > 1 && sum % divisor != 0 {
                return Some(wrong(
                    None,
                    format!("but every increment is a multiple of {divisor}"),
                ));
            }
            let other = (is_one_way && delta != 0).then(|| returned.insert(sum, at))??;
            Some(wrong(Some(other), "as did ".into()))
        })
    })
}

fn common_divisor(one: i64, other: i64) -> i64 {
    if other == 0 { one } else { common_divisor(other, one % other) }
}

/// The least possible sum, if all numbers are multiplied by `sign`.
#[derive(Default)]
struct Bound {
    sign: i128,
    /// The sums of the increments that have begun and will return, and that have returned.
    up: [i128; 2],
    /// The sums of the decrements that have begun, and that have returned.
    down: [i128; 2],
    /// The best of the answers so far: without the increments that had begun by its response, and
    /// with them. Both are without the decrements that had returned by its request.
    floors: [Floor; 2],
    /// By pending entry: the floor at its request, and the decrements that had returned by then.
    pending: BTreeMap<usize, (Floor, i128)>,
}

/// A number, and the entry and the sum from which it follows, unless it is the initial state.
type Floor = (i128, Option<(usize, i64)>);

impl Bound {
    fn request(&mut self, at: usize, delta: i64, returns: bool) {
        let delta = self.sign * i128::from(delta);
        self.down[0] += delta.min(0);
        if returns {
            self.up[0] += delta.max(0);
            let [(without, answer), with] = self.floors;
            self.pending.insert(at, (higher((without + self.up[1], answer), with), self.down[1]));
        }
    }

    fn response(&mut self, at: usize, delta: i64, sum: Option<i64>) -> Option<Refutation> {
        let ((floor, earlier), down) = self.pending.remove(&at)?;
        let delta = self.sign * i128::from(delta);
        self.up[1] += delta.max(0);
        self.down[1] += delta.min(0);
        let sum = sum?;
        let (signed, least) = (self.sign * i128::from(sum), floor + self.down[0]);
        for (floor, up) in self.floors.iter_mut().zip([self.up[0], 0]) {
            *floor = higher(*floor, (signed - down - up, Some((at, sum))));
        }
        let (limit, most) = (self.sign * least, if self.sign > 0 { "least" } else { "most" });
        (signed < least).then(|| {
            Refutation::new(at, earlier.map(|(entry, _)| entry), move |words| {
                let since = earlier.map_or(String::new(), |(entry, sum)| {
                    format!("{} had returned {sum}, and since then ", words.operation(entry).what)
                });
                let what = words.operation(at).what;
                format!("{what} returned {sum}, but {since}the increments total at {most} {limit}")
            })
        })
    }
}

/// The higher floor, or the first of two equal ones.
const fn higher(one: Floor, other: Floor) -> Floor {
    if other.0 > one.0 { other } else { one }
}
