//! Judges distributed hash tables: whether look-ups find what was stored, and nothing else.
//!
//! PROBLEM     A hash table on nodes that come and go promises little while they do: a look-up may
//!             miss a value. But it must never return a wrong value, and in the end nothing may be
//!             lost.
//! RULES       `DHT-FORGED`  a look-up returns a value that was never stored under this key.
//!             `DHT-LOST`    a last look-up does not find a value whose storage was acknowledged
//!                           before.
//!             `DHT-MISSED`  any other look-up does not find such a value. Only for a table that
//!                           promises to find every stored value at any time:
//!                           [`judge_every_look_up`].
//! CAVEATS     For all other tables, such look-ups are only counted.

use std::collections::BTreeMap;

use splitbrain_core::workload::dht::{self, Dht, Request, Response};
use splitbrain_core::{End, History, Operation, Stamp, Time, Verdict, remark};

use crate::Judge;
use crate::cases::Cases;

impl Judge for Dht {
    /// Finds `DHT-FORGED` and `DHT-LOST`.
    fn judge(history: &History<Self>) -> Verdict {
        Table::new(history).judge(false)
    }
}

/// Judges a table that finds every stored value at any time. Finds `DHT-MISSED`, too.
pub fn judge_every_look_up(history: &History<Dht>) -> Verdict {
    Table::new(history).judge(true)
}

/// A value that a client has stored.
struct Stored {
    operation: usize,
    value: u32,
    invoked: Stamp,
    acknowledged: Option<Stamp>,
}

/// All values of a history, by their keys.
struct Table<'a> {
    history: &'a History<Dht>,
    stored: BTreeMap<u32, Stored>,
}

impl<'a> Table<'a> {
    fn new(history: &'a History<Dht>) -> Self {
        let mut stored: BTreeMap<u32, Stored> = BTreeMap::new();
        for (operation, it) in history.operations.iter().enumerate() {
            let Request::Store { value } = it.request else { continue };
            let acknowledged = it.completed.filter(|_| it.end() == End::Ok);
            let invoked = it.invoked;
            let new = Stored { operation, value, invoked, acknowledged };
            let known = stored.entry(dht::hash(value)).or_insert(new);
            // The same value may be stored twice. The first acknowledgement counts.
            let earlier =
                |at: &Stamp| known.acknowledged.is_none_or(|known| at.order < known.order);
            if let Some(at) = acknowledged.filter(earlier) {
                (known.operation, known.acknowledged) = (operation, Some(at));
            }
        }
        Self { history, stored }
    }

    fn judge(&self, is_strict: bool) -> Verdict {
        let mut verdict = Verdict::default();
        self.report_forged(&mut verdict);
        let mut lost = Cases::new("DHT-LOST");
        let mut missed = Cases::new("DHT-MISSED");
        let (mut found, mut not_found, mut last) = (0_u32, 0_u32, 0_u32);
        for (operation, it, value, stored) in self.due() {
            match (it.last, value) {
                (true, _) => last += 1,
                (false, Some(_)) => found += 1,
                (false, None) => not_found += 1,
            }
            if value.is_none() && (it.last || is_strict) {
                let cases = if it.last { &mut lost } else { &mut missed };
                cases.add(|| self.told(it, stored), [stored.operation, operation]);
            }
        }
        lost.into_verdict(&mut verdict);
        missed.into_verdict(&mut verdict);
        if self.stored.values().all(|stored| stored.acknowledged.is_none()) {
            verdict.undecided.push("no value was stored".into());
        } else if last == 0 {
            let why = "no final lookup of a stored value completed, so lost values cannot be \
                       detected";
            verdict.undecided.push(why.into());
        }
        verdict.remarks.push((remark::FOUND.into(), found.to_string()));
        verdict.remarks.push((remark::MISSED.into(), not_found.to_string()));
        verdict
    }

    fn report_forged(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("DHT-FORGED");
        for (operation, it, key, value) in self.look_ups() {
            let stored = self.stored.get(&key);
            if let Some(value) = value
                && let Some(why) = wrong(it, key, value, stored)
            {
                let sentence = || format!("{} returned {value}, but {why}", who(it, key));
                let stored = stored.map(|stored| stored.operation);
                cases.add(sentence, stored.into_iter().chain([operation]));
            }
        }
        cases.into_verdict(verdict);
    }

    /// The answered look-ups: each with its index, its key and the value that it returned.
    fn look_ups(&self) -> impl Iterator<Item = (usize, &Operation<Dht>, u32, Option<u32>)> {
        self.history.operations.iter().enumerate().filter_map(|(operation, it)| {
            let Request::Find { key } = it.request else { return None };
            let Some(Response::FindOk { value }) = it.response() else { return None };
            Some((operation, it, key, *value))
        })
    }

    /// The answered look-ups of values whose storage had been acknowledged before.
    fn due(&self) -> impl Iterator<Item = (usize, &Operation<Dht>, Option<u32>, &Stored)> {
        self.look_ups().filter_map(|(operation, it, key, value)| {
            let stored = self.stored.get(&key)?;
            let is_due = stored.acknowledged?.order < it.invoked.order;
            is_due.then_some((operation, it, value, stored))
        })
    }

    /// `c1 stored 7 on n1 at 60ms, yet c2's look-up of #18c9 on n2 finds nothing`
    fn told(&self, it: &Operation<Dht>, stored: &Stored) -> String {
        let Operation { process, node, .. } = &self.history.operations[stored.operation];
        let at = stored.acknowledged.map_or(Time::ZERO, |stamp| stamp.at);
        let who = who(it, dht::hash(stored.value));
        format!("{process} stored {} on {node} at {at}, but {who} found nothing", stored.value)
    }
}

/// The reason why a look-up must not return this value, if there is one.
fn wrong(
    it: &Operation<Dht>,
    key: u32,
    value: u32,
    stored: Option<&Stored>,
) -> Option<&'static str> {
    match stored {
        _ if dht::hash(value) != key => Some("this value belongs to another key"),
        None => Some("nobody stored it"),
        Some(stored) if it.completed.is_some_and(|end| stored.invoked.order >= end.order) => {
            Some("it was stored later")
        }
        Some(_) => None,
    }
}

/// `c1's look-up of #18c9 on n2`
fn who(it: &Operation<Dht>, key: u32) -> String {
    format!("{}'s lookup of {} on {}", it.process, dht::name(key), it.node)
}
