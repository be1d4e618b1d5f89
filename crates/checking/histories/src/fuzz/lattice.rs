//! Compares the verdicts on consistency models of transactions with each other, with the
//! definitions of the models, and with the judge of registers that are accessed together.
//!
//! PROBLEM     A history that is valid under a model is valid under every weaker one. If a tool
//!             says otherwise, its users trust neither answer.
//! IDEA        For each history, compare a model with a weaker one. If the definition of the model
//!             is short enough to try every order, compare the verdict with that, too.
//! RULES       If a history is valid under a model, it is valid under every weaker one. If it is
//!             invalid under a model, it is invalid under every stronger one.
//!             It is invalid under a model exactly if the definition of the model does not hold.
//!             A history of registers is strictly serializable exactly if the judge of registers
//!             that are accessed together accepts it.

use splitbrain_core::{End, Rng, Validity};

use super::by_force::linearizable;
use super::txn::by_definition::{
    Op, Shows, Strong, Txn, serializable, snapshot_isolated, transactions,
};
use super::txn::{random, view};
use super::{Model, Numbered, Outcome, Tally, below, weak, without_bugs};
use crate::Budget;
use crate::consistency::Model as Promise;
use crate::isolation::Options;
use crate::linearizability::{Asked, Entry, judge_object};
use crate::spec::{Access, MultiRegister, MultiRegisterCall};
use crate::transaction::Transactions;
use crate::weak_isolation::Level;
use crate::{list_append, rw_register};

/// The lattice of models, for transactions on lists and on registers.
pub(super) const MODELS: &[Model] = &[
    Model { name: "lattice-lists", run: |rng, count| run(rng, count, Shows::All) },
    Model { name: "lattice-registers", run: |rng, count| run(rng, count, Shows::Last) },
];

fn run(rng: &mut Rng, count: u64, shows: Shows) -> Outcome {
    let mut tally = Tally::default();
    for number in 0..count {
        let (txns, _) = without_bugs(|| random(rng));
        let history = transactions(&txns, shows);
        // For lists, the weak levels have no definition here.
        let defined = if shows == Shows::Last { DEFINED } else { &DEFINED[..SCHEDULED] };
        let of = if rng.below(4) == 0 { Promise::ALL } else { defined };
        let model = *rng.pick(of);
        let said = said(&history, shows, model);
        let is_weaker = |other: &Promise| *other != model && model.is_at_least(*other);
        let weaker: Vec<Promise> = Promise::ALL.iter().copied().filter(is_weaker).collect();
        let agree = match weaker[..] {
            [] => Ok(()),
            _ => agree(&history, shows, (model, said), weaker[below(rng, weaker.len())]),
        };
        let agree = agree.and_then(|()| {
            if !defined.contains(&model) {
                tally.invalid += u64::from(said == Validity::Invalid);
                return Ok(());
            }
            // If the reads do not even fit read committed, the definition of views does not apply.
            if model == Promise::ConsistentView
                && !without_bugs(|| known(&txns, Level::ReadCommitted))
            {
                return Ok(());
            }
            let holds = without_bugs(|| holds(&txns, shows, model));
            tally.invalid += u64::from(!holds);
            if shows == Shows::Last && model == Promise::StrictSerializable {
                tally.fast += 1;
                together(&txns, holds)?;
            }
            if (said == Validity::Invalid) == holds || said == Validity::Unknown && !holds {
                return Err(format!(
                    "{model}: the checker returned {said}, but the definition evaluates to {holds}"
                ));
            }
            Ok(())
        });
        agree.map_err(|wrong| format!("history {number}: {wrong}, in\n{history:?}"))?;
        tally.histories += 1;
    }
    Ok(tally)
}

/// The verdict of the judge of transactions about a model.
fn said(history: &Transactions, shows: Shows, model: Promise) -> Validity {
    let options = Options::expecting(vec![model]);
    match shows {
        Shows::All => list_append::judge(history, &options).validity(),
        Shows::Last => rw_register::judge(history, &options).validity(),
    }
}

/// Checks that the verdicts about a model and a weaker one do not contradict each other.
fn agree(
    history: &Transactions,
    shows: Shows,
    (model, strong): (Promise, Validity),
    weaker: Promise,
) -> Result<(), String> {
    let weak = said(history, shows, weaker);
    let valid = strong == Validity::Valid && weak != Validity::Valid;
    let invalid = weak == Validity::Invalid && strong != Validity::Invalid;
    if valid || invalid {
        return Err(format!(
            "inconsistent verdicts: {strong} for {model}, but {weak} for the weaker model \
             {weaker}"
        ));
    }
    Ok(())
}

/// How many of the first models in `DEFINED` are defined by a schedule.
const SCHEDULED: usize = 7;

/// The models whose definition can be tested by trying every order.
const DEFINED: &[Promise] = &[
    Promise::StrictSerializable,
    Promise::StrongSessionSerializable,
    Promise::Serializable,
    Promise::StrongSnapshotIsolation,
    Promise::StrongSessionSnapshotIsolation,
    Promise::SnapshotIsolation,
    Promise::ConsistentView,
    Promise::CausalCerone,
    Promise::ReadAtomic,
];

fn holds(txns: &[Txn], shows: Shows, model: Promise) -> bool {
    match model {
        Promise::StrictSerializable => serializable(txns, Strong::Realtime, shows),
        Promise::StrongSessionSerializable => serializable(txns, Strong::Session, shows),
        Promise::StrongSnapshotIsolation => snapshot_isolated(txns, Strong::Realtime, shows),
        Promise::StrongSessionSnapshotIsolation => snapshot_isolated(txns, Strong::Session, shows),
        Promise::SnapshotIsolation => snapshot_isolated(txns, Strong::No, shows),
        Promise::ConsistentView => view::consistent(txns, shows),
        Promise::CausalCerone => known(txns, Level::Causal),
        Promise::ReadAtomic => known(txns, Level::ReadAtomic),
        _ => serializable(txns, Strong::No, shows),
    }
}

/// Weak isolation, with each transaction in a session of its own.
fn known(txns: &[Txn], level: Level) -> bool {
    let op = |op: &Op| match op {
        Op::Write(key, value) => weak::Op { writes: true, key: u32::from(*key), value: *value },
        Op::Read(key, seen) => {
            let value = seen.last().copied().unwrap_or(0);
            weak::Op { writes: false, key: u32::from(*key), value }
        }
    };
    let alone = (0..).zip(txns).map(|(process, txn)| weak::Txn {
        process,
        end: txn.end,
        ops: txn.ops.iter().map(op).collect(),
    });
    weak::by_definition::holds(&alone.collect::<Vec<_>>(), level)
}

/// Checks that the judge of registers that are accessed together accepts the history exactly if it
/// is strictly serializable.
fn together(txns: &[Txn], strict: bool) -> Result<(), String> {
    let happened = txns.iter().filter(|txn| txn.end != End::Failed);
    let history: Vec<Entry<MultiRegisterCall>> = happened
        .map(|txn| {
            let access = |op: &Op| match op {
                Op::Write(key, value) => {
                    Some(Access::Write { key: u64::from(*key), value: value.unsigned_abs() })
                }
                Op::Read(..) if txn.end != End::Ok => None,
                Op::Read(key, seen) => {
                    let value = seen.last().map(|value| value.unsigned_abs());
                    Some(Access::Read { key: u64::from(*key), value })
                }
            };
            let returned = (txn.end == End::Ok).then_some(txn.completed);
            let call = txn.ops.iter().filter_map(access).collect();
            Entry { call, invoked: txn.invoked, returned }
        })
        .collect();
    let registers = MultiRegister::default();
    let budget = Budget::default();
    let verdict = judge_object(&registers, &history, &Numbered, budget, Asked::Verdict);
    let explained = without_bugs(|| linearizable(&registers, &history));
    if explained == strict && (verdict.validity() == Validity::Valid) == strict {
        return Ok(());
    }
    let said = verdict.validity();
    Err(format!(
        "results disagree: strictly serializable: {strict}, multi-register checker: {said}, brute \
         force: {explained}"
    ))
}
