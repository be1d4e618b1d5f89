//! Models of single registers, applied to transactions.
//!
//! PROBLEM     Strict serializability implies that each register is linearizable. If a history is
//!             not strictly serializable, are its registers still linearizable?
//! IDEA        Look at each register by itself: everything that a transaction does to it happens at
//!             once. If each register is linearizable, all of them together are [herlihy1990 §3.2].
//! RULES       Linearizable: the operations of the transactions on each register are strictly
//!             serializable.
//!             A linearizable history satisfies all weaker models. Any other history is judged by
//!             the weaker model itself, if each transaction reads or writes one register, as
//!             memory.rs requires.
//! CAVEATS     If transactions touch several registers, the weaker models are undecided: they order
//!             the operations of one session, but do not define an order within a transaction.
//! READ NEXT   ../memory.rs

use splitbrain_core::workload::key_name;
use splitbrain_core::{OperationId, Validity, Verdict};

use super::{Explain, Infer, NOTHING_SHOWN, Options, key_text, together};
use crate::consistency::Model;
use crate::memory::{self, Access};
use crate::spec::RegisterCall;
use crate::transaction::{Key, MicroOp, Name, Seen, Transactions, Value};

/// How many registers a verdict reports.
const REPORTED: usize = 5;

/// Judges a history by a model that is not stronger than linearizability.
pub(super) fn judge<I: Explain>(
    history: &Transactions,
    model: Model,
    options: &Options,
    infer: Infer<I>,
) -> Verdict {
    let verdict = linearizable(history, options, infer);
    if model == Model::Linearizable || verdict.validity() == Validity::Valid {
        return verdict;
    }
    let weaker = match model {
        Model::Sequential => memory::Model::Sequential,
        Model::Causal => memory::Model::CausalMemory,
        Model::Pram => memory::Model::Pram,
        Model::WritesFollowReads => memory::Model::WritesFollowReads,
        Model::MonotonicReads => memory::Model::MonotonicReads,
        Model::MonotonicWrites => memory::Model::MonotonicWrites,
        Model::ReadYourWrites => memory::Model::ReadYourWrites,
        _ => return verdict,
    };
    let Some(accesses) = accesses(history) else {
        let why = format!(
            "{model} can only be checked if each transaction reads or writes one register, or if \
             each register is linearizable"
        );
        return Verdict { undecided: vec![why], ..Verdict::NOTHING };
    };
    memory::judge(&accesses, history, weaker, options.budget)
}

/// In accesses, keys and values have the numbers that the history has given them.
impl memory::Names for Transactions {
    fn key(&self, key: u64) -> String {
        match self.key_name(Key(small(key))) {
            Name::Integer(number @ 0..) => key_name(number.cast_unsigned()),
            name => name.to_string(),
        }
    }

    fn value(&self, value: u64) -> String {
        self.value_name(Value(small(value))).to_string()
    }

    fn nothing(&self, key: u64) -> String {
        Self::nothing(self, Key(small(key)))
    }
}

fn small(number: u64) -> u32 {
    u32::try_from(number).expect("keys and values have numbers of 32 bits")
}

fn linearizable<I: Explain>(history: &Transactions, options: &Options, infer: Infer<I>) -> Verdict {
    let strict = Options { models: vec![Model::StrictSerializable], ..options.clone() };
    let mut touched: Vec<Vec<OperationId>> = vec![Vec::new(); history.key_count()];
    for id in history.ids() {
        for op in history.ops(id) {
            let ids = &mut touched[op.key().index()];
            if ids.last() != Some(&id) {
                ids.push(id);
            }
        }
    }
    let mut verdict = Verdict::default();
    let mut is_shown = false;
    for (key, ids) in (0..).map(Key).zip(&touched) {
        // A history of these transactions alone is judged faster than the whole history, but
        // numbers them differently. So a violation is judged again with the original numbers.
        let mut of_key = together(&history.only(ids, |other| other == key), &strict, infer);
        if of_key.validity() == Validity::Invalid {
            of_key = together(&history.of_key(key), &strict, infer);
            for finding in &mut of_key.findings {
                let name = key_text(history, key);
                finding.sentence = format!("{name} checked alone: {}", finding.sentence);
            }
            verdict.findings.append(&mut of_key.findings);
        }
        let before = of_key.undecided.len();
        of_key.undecided.retain(|why| why != NOTHING_SHOWN);
        is_shown |= before == of_key.undecided.len();
        verdict.undecided.append(&mut of_key.undecided);
        if verdict.findings.len() >= REPORTED {
            break;
        }
    }
    if !is_shown {
        verdict.undecided.push(NOTHING_SHOWN.into());
    }
    verdict
}

/// The transactions as operations on registers, if each of them is one such operation.
fn accesses(history: &Transactions) -> Option<Vec<Access>> {
    let access = |id: OperationId| {
        let key = history.ops(id).next()?.key();
        Some(Access {
            process: history.process(id),
            key: u64::from(key.0),
            call: call(history, id)?,
            invoked: history.invoked(id),
            completed: history.completed(id),
            end: history.outcome(id),
            last: false,
        })
    };
    history.ids().map(access).collect()
}

fn call(history: &Transactions, id: OperationId) -> Option<RegisterCall> {
    let value = |value: Value| u64::from(value.0);
    let ops: Vec<MicroOp<'_>> = history.ops(id).collect();
    Some(match ops[..] {
        [MicroOp::Write { value: new, .. }] => RegisterCall::Write(value(new)),
        [MicroOp::Read { seen: Seen::Value(seen), .. }] => RegisterCall::Read(Some(value(seen))),
        [MicroOp::Read { seen: Seen::Nothing | Seen::Unknown, .. }] => RegisterCall::Read(None),
        [MicroOp::Read { key, seen }, MicroOp::Write { key: same, value: new }] if key == same => {
            match seen {
                Seen::Value(seen) => RegisterCall::Cas { from: value(seen), to: value(new) },
                Seen::Unknown => RegisterCall::Write(value(new)),
                Seen::Nothing | Seen::List(_) => return None,
            }
        }
        _ => return None,
    })
}
