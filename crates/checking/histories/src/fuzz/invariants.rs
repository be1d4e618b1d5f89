//! Banks, long forks and rows in the wrong order: the definitions look at every pair of operations.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{Rng, Verdict};

use super::{Model, Outcome, Tally, below, number, without_bugs};
use crate::bank::{self, Balances, Bank};
use crate::causal_reverse::{self, Row, Rows};
use crate::long_fork::{self, Sighting, Sightings};

/// The models of histories that must satisfy a single rule.
pub(super) const MODELS: &[Model] = &[
    Model { name: "bank", run: |rng, count| run(rng, count, bank) },
    Model { name: "long-fork", run: |rng, count| run(rng, count, long_fork) },
    Model { name: "comments", run: |rng, count| run(rng, count, comments) },
];

/// The verdict of a judge, the findings that it should have, and the history in words.
type Judged = (Verdict, BTreeSet<&'static str>, String);

fn run(rng: &mut Rng, count: u64, judged: fn(&mut Rng) -> Judged) -> Outcome {
    let mut tally = Tally::default();
    for number in 0..count {
        let (verdict, expected, history) = judged(rng);
        let found: BTreeSet<&str> = verdict.findings.iter().map(|it| &*it.id).collect();
        if found != expected {
            return Err(format!(
                "history {number}: found {found:?}, expected {expected:?}: {history}"
            ));
        }
        tally.histories += 1;
        tally.invalid += u64::from(!expected.is_empty());
    }
    Ok(tally)
}

fn set<const N: usize>(all: [(&'static str, bool); N]) -> BTreeSet<&'static str> {
    all.into_iter().filter(|(_, is)| *is).map(|(id, _)| id).collect()
}

fn words(_: usize) -> String {
    String::new()
}

fn bank(rng: &mut Rng) -> Judged {
    let wrong = rng.below(3);
    let mut accounts = [3_i64, 3, 3];
    let reads = (0..1 + below(rng, 4)).map(|operation| {
        let (from, to) = (below(rng, 3), below(rng, 3));
        let amount = 1 + i64::from(number(below(rng, 3)));
        if accounts[from] >= amount || rng.below(8) < wrong {
            accounts[from] -= amount;
            accounts[to] += amount;
        }
        let mut of: BTreeMap<u32, Option<i64>> =
            (0..).zip(accounts).map(|(account, it)| (account, Some(it))).collect();
        if rng.below(6) < wrong {
            let account = number(below(rng, 3));
            match rng.below(4) {
                0 => drop(of.remove(&account)),
                1 => drop(of.insert(account, None)),
                _ => drop(of.insert(account, Some(i64::from(number(below(rng, 5)))))),
            }
        }
        Balances { operation, of }
    });
    let reads = reads.collect();
    let total = (rng.below(2) == 0).then_some(9);
    let accounts = ["a", "b", "c"].map(String::from).into();
    let bank = Bank { reads, accounts, total };
    let history = format!("{bank:?}");
    (bank::judge(&bank, &words), without_bugs(|| of_bank(&bank)), history)
}

/// A total is wrong if it is not the known total. If none is known, it is wrong if two reads found
/// different totals.
fn of_bank(bank: &Bank) -> BTreeSet<&'static str> {
    let whole = |it: &&Balances| (0..3).all(|account| matches!(it.of.get(&account), Some(Some(_))));
    let sum = |it: &Balances| -> i64 { it.of.values().flatten().sum() };
    let totals: Vec<i128> = bank.reads.iter().filter(whole).map(|it| i128::from(sum(it))).collect();
    let differs = |total: &i128| match bank.total {
        Some(right) => *total != right,
        None => totals.iter().any(|other| other != total),
    };
    // The most frequent total, and the greater one of two equally frequent ones. Only reads of all
    // accounts count, if there are any.
    let count = |total: i128, of: &[i128]| of.iter().filter(|other| **other == total).count();
    let any: Vec<i128> = bank.reads.iter().map(|it| i128::from(sum(it))).collect();
    let counted = if totals.is_empty() { &any } else { &totals };
    let most = counted.iter().max_by_key(|total| (count(**total, counted), **total)).copied();
    let right = bank.total.or(most);
    let lacks = |it: &Balances| {
        let is_nothing = it.of.values().any(Option::is_none);
        is_nothing || !whole(&it) && Some(i128::from(sum(it))) != right
    };
    let overdrawn = |it: &Balances| it.of.values().flatten().any(|balance| *balance < 0);
    set([
        ("BANK-TOTAL", totals.iter().any(differs)),
        ("BANK-OVERDRAWN", bank.reads.iter().any(overdrawn)),
        ("BANK-ACCOUNT", bank.reads.iter().any(lacks)),
    ])
}

fn long_fork(rng: &mut Rng) -> Judged {
    let keys: Vec<u32> = (0..4).collect();
    let mut order = keys.clone();
    rng.shuffle(&mut order);
    let wrong = rng.below(2);
    let reads = (0..2 + below(rng, 4)).map(|operation| {
        let first = if rng.below(4) == 0 { 1 } else { 0 };
        let written = below(rng, 5);
        let mut of: BTreeMap<u32, bool> = (first..3 + first)
            .map(|key| (key, order.iter().take(written).any(|it| *it == key)))
            .collect();
        if rng.below(6) < wrong {
            of.values_mut().for_each(|seen| *seen ^= rng.below(3) == 0);
        }
        Sighting { operation, of }
    });
    let reads = reads.collect();
    let written_twice = if rng.below(8) == 0 { vec![1] } else { Vec::new() };
    let keys = keys.iter().map(ToString::to_string).collect();
    let sightings = Sightings { reads, keys, written_twice };
    let history = format!("{sightings:?}");
    let expected = without_bugs(|| of_forks(&sightings));
    (long_fork::judge(sightings, &words), expected, history)
}

/// Compares any two reads of the same keys, on any two of these keys.
fn of_forks(sightings: &Sightings) -> BTreeSet<&'static str> {
    let keys = |it: &Sighting| -> Vec<u32> {
        let counts = |key: &u32| !sightings.written_twice.contains(key);
        it.of.keys().copied().filter(counts).collect()
    };
    let forked = sightings.reads.iter().any(|one| {
        sightings.reads.iter().any(|other| {
            let ahead = |one: &Sighting, other: &Sighting| {
                keys(one).into_iter().any(|key| one.of[&key] && !other.of[&key])
            };
            keys(one) == keys(other) && ahead(one, other) && ahead(other, one)
        })
    });
    set([("LONG-FORK", forked)])
}

fn comments(rng: &mut Rng) -> Judged {
    let mut writes: Vec<Row> = Vec::new();
    for operation in 0..2 + below(rng, 5) {
        let invoked = number(3 * operation + below(rng, 3));
        let acknowledged = (rng.below(5) > 0).then(|| invoked + 1 + number(below(rng, 9)));
        let row = if rng.below(12) == 0 { 0 } else { number(operation) };
        writes.push(Row { operation, row, invoked, acknowledged });
    }
    let wrong = rng.below(2);
    let read = |operation: usize| {
        let until = below(rng, writes.len() + 1);
        let seen = writes[..until].iter().filter(|_| rng.below(8) >= wrong).map(|it| it.row);
        (operation, seen.collect())
    };
    let reads = (7..9).map(read).collect();
    let names = (0..9).map(|row: u32| row.to_string()).collect();
    let rows = Rows { writes, reads, names };
    let history = format!("{rows:?}");
    (causal_reverse::judge(&rows, &words), without_bugs(|| of_rows(&rows)), history)
}

/// Compares each row that a read shows with each row that it lacks. The read is wrong if all writes
/// of the shown row were requested after a write of the missing row had been acknowledged.
fn of_rows(rows: &Rows) -> BTreeSet<&'static str> {
    let of = |row: u32| rows.writes.iter().filter(move |write| write.row == row);
    let precedes = |lacking: u32, shown: u32| {
        of(lacking).any(|one| {
            one.acknowledged.is_some_and(|end| of(shown).all(|other| end < other.invoked))
        })
    };
    let reversed = rows.reads.iter().any(|(_, seen)| {
        let lacking = rows.writes.iter().map(|write| write.row).filter(|row| !seen.contains(row));
        lacking.into_iter().any(|lacking| seen.iter().any(|shown| precedes(lacking, *shown)))
    });
    set([("CAUSAL-REVERSE", reversed)])
}
