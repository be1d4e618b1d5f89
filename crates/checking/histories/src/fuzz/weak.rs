//! Weak isolation of transactions over registers: compares each judge with its definition.

pub(super) mod by_definition;

use splitbrain_core::{End, ProcessId, Rng, Validity};

use super::{Model, Outcome, Tally, below, number, without_bugs};
use crate::Budget;
use crate::transaction::{MicroOp, Name, Seen, Transactions};
use crate::weak_isolation::{Level, judge};

use by_definition::holds;

/// The weak levels of isolation.
pub(super) const MODELS: &[Model] = &[
    Model { name: "weak-read-committed", run: |rng, count| run(rng, count, Level::ReadCommitted) },
    Model { name: "weak-read-atomic", run: |rng, count| run(rng, count, Level::ReadAtomic) },
    Model { name: "weak-causal", run: |rng, count| run(rng, count, Level::Causal) },
];

fn run(rng: &mut Rng, count: u64, level: Level) -> Outcome {
    let mut tally = Tally::default();
    while tally.histories < count {
        let txns = random(rng);
        if txns.iter().all(|txn| txn.end != End::Ok) {
            continue;
        }
        let history = history(&txns);
        let holds = without_bugs(|| holds(&txns, level));
        let expected = if holds { Validity::Valid } else { Validity::Invalid };
        let verdict = judge(&history, level, Budget::default());
        let shown = |it: &splitbrain_core::OperationId| it.index() < txns.len();
        let mut findings = verdict.findings.iter();
        let is_shown =
            findings.all(|it| !it.operations.is_empty() && it.operations.iter().all(shown));
        if verdict.validity() != expected || !is_shown {
            let number = tally.histories;
            return Err(format!(
                "history {number}: expected {expected} for {level:?}, but the checker returned \
                 {verdict:?}: {txns:?}"
            ));
        }
        tally.histories += 1;
        tally.invalid += u64::from(!holds);
    }
    Ok(tally)
}

/// One read or write. A read with the value 0 shows nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Op {
    pub(crate) writes: bool,
    pub(crate) key: u32,
    pub(crate) value: i64,
}

/// A transaction: its process, its outcome, and its operations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Txn {
    pub(crate) process: u32,
    pub(crate) end: End,
    pub(crate) ops: Vec<Op>,
}

pub(crate) fn history(txns: &[Txn]) -> Transactions {
    let mut history = Transactions::default();
    let keys = ["x", "y", "z"].map(|key| history.key(Name::Text(key)));
    for (place, txn) in (0..).zip(txns) {
        let values: Vec<_> =
            txn.ops.iter().map(|op| history.value(Name::Integer(op.value))).collect();
        let ops: Vec<MicroOp<'_>> = txn
            .ops
            .iter()
            .zip(&values)
            .map(|(op, value)| {
                let key = keys[op.key as usize];
                match (op.writes, op.value) {
                    (true, _) => MicroOp::Write { key, value: *value },
                    (false, 0) => MicroOp::Read { key, seen: Seen::Nothing },
                    (false, _) => MicroOp::Read { key, seen: Seen::Value(*value) },
                }
            })
            .collect();
        let id = history.begin(ProcessId(txn.process), 2 * place, &ops);
        history.end(id, 2 * place + 1, txn.end, &ops);
    }
    history
}

/// A random history, in which most reads return a value that an earlier transaction wrote.
fn random(rng: &mut Rng) -> Vec<Txn> {
    let (sessions, keys) = (2 + below(rng, 2), 1 + below(rng, 3));
    let mut written: Vec<(u32, i64)> = Vec::new();
    let mut txns: Vec<Txn> = Vec::new();
    for place in 0..3 + below(rng, 4) {
        let mut ops: Vec<Op> = Vec::new();
        for at in 0..1 + below(rng, 4) {
            let key = number(below(rng, keys));
            if rng.below(2) == 0 {
                let value = i64::from(number(1 + place * 10 + at));
                ops.push(Op { writes: true, key, value });
                continue;
            }
            let of_key: Vec<i64> = written.iter().filter(|w| w.0 == key).map(|w| w.1).collect();
            let own = ops.iter().rev().find(|op| op.writes && op.key == key).map(|op| op.value);
            let value = match (own, rng.below(12)) {
                (Some(own), 1..) => own,
                (_, 0..3) | (None, _) if of_key.is_empty() => 0,
                (_, 0) => 1 + i64::from(number(below(rng, 40))),
                (_, 1..3) => 0,
                _ => *rng.pick(&of_key),
            };
            ops.push(Op { writes: false, key, value });
        }
        let end = match rng.below(12) {
            0 => End::Failed,
            1 => End::Unknown,
            _ => End::Ok,
        };
        if end != End::Failed || rng.below(6) == 0 {
            let last = |at: usize| {
                let op = ops[at];
                op.writes && !ops[at + 1..].iter().any(|o| o.writes && o.key == op.key)
            };
            let final_writes = (0..ops.len()).filter(|at| last(*at) || rng.below(20) == 0);
            written.extend(final_writes.map(|at| (ops[at].key, ops[at].value)));
        }
        let process = number(below(rng, sessions));
        txns.push(Txn { process, end, ops });
    }
    txns
}
