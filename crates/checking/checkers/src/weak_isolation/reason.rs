//! Explains step by step why no order of the transactions exists.

use std::borrow::Cow;

use splitbrain_core::{Edge, Finding, Proof, SharedSort};

use super::Level;
use crate::cases::operation_id;
use crate::memory::proof::{Step, Why, causal_steps, shortest};
use crate::memory::sessions::{INITIAL, Sessions};
use crate::transaction::{Key, MicroOp, Seen, Transactions, Value};

/// The finding for transactions that depend on themselves: a short cycle through a transaction that
/// is missing from `order`.
pub(super) fn circular(history: &Transactions, sessions: &Sessions, order: &[u32]) -> Finding {
    const TRIED: usize = 64;
    let mut in_order = vec![false; sessions.len()];
    order.iter().for_each(|node| in_order[*node as usize] = true);
    let missing = sessions.nodes().filter(|node| !in_order[*node as usize]);
    let cycle = |node| shortest(sessions, node, node, causal_steps(sessions));
    let steps = missing.filter_map(cycle).take(TRIED).min_by_key(Vec::len).unwrap_or_default();
    show("CAUSAL-CYCLE", history, sessions, &steps)
}

/// The finding for a level, with steps that form a cycle.
pub(super) fn finding(
    history: &Transactions,
    sessions: &Sessions,
    level: Level,
    steps: &[Step],
) -> Finding {
    let id = match level {
        Level::ReadCommitted => "NON-MONOTONIC-READ",
        Level::ReadAtomic => "FRACTURED-READ",
        Level::Causal => "CAUSAL-NO-ORDER",
    };
    show(id, history, sessions, steps)
}

fn show(id: &'static str, history: &Transactions, sessions: &Sessions, steps: &[Step]) -> Finding {
    let words: Vec<String> = steps.iter().map(|step| words(history, sessions, step)).collect();
    let mut shown: Vec<usize> = Vec::new();
    for step in steps {
        shown.extend([step.from, step.to].map(|node| sessions.operation(node)));
        if let Why::Older { reader } = step.why
            && reader != INITIAL
        {
            let way = shortest(sessions, step.from, reader, causal_steps(sessions));
            let way = way.unwrap_or_default().into_iter().map(|step| step.to);
            shown.extend(way.map(|node| sessions.operation(node)));
        }
    }
    shown.shared_sort();
    shown.dedup();
    let id_of = |node: u32| operation_id(sessions.operation(node));
    let edges = steps.iter().zip(&words).map(|(step, why)| Edge {
        from: id_of(step.from),
        to: id_of(step.to),
        kind: Cow::Borrowed(match step.why {
            Why::Session => "process",
            Why::ReadFrom => "wr",
            Why::Replaced => "rw",
            Why::Older { .. } => "ww",
        }),
        why: why.clone(),
    });
    let proof = Proof::Cycle(edges.collect());
    Finding::new(id, words.join("; and "))
        .operations(shown.into_iter().map(operation_id))
        .proof(proof)
}

/// A step in words.
fn words(history: &Transactions, sessions: &Sessions, step: &Step) -> String {
    let name = |node: u32| format!("T{}", sessions.operation(node));
    let (from, to) = (name(step.from), name(step.to));
    match step.why {
        Why::Session => {
            let process = history.process(operation_id(sessions.operation(step.from)));
            format!("{process} ran {from} before {to}")
        }
        Why::ReadFrom => {
            let key = common_key(sessions, step.to, step.from, |_| true);
            match key {
                Some(key) => {
                    format!("{} from {from}", read(history, sessions, (step.to, key, step.from)))
                }
                None => format!("{to} reads from {from}"),
            }
        }
        Why::Replaced => {
            let of = |key: u32| sessions.writes(step.to).contains(&key);
            let key = common_key(sessions, step.from, INITIAL, of).unwrap_or(0);
            let read = read(history, sessions, (step.from, key, INITIAL));
            format!("yet {read}, and {to} also wrote that key")
        }
        Why::Older { reader: INITIAL } => format!("a list shows {from} before {to}"),
        Why::Older { reader } => {
            let of = |key: u32| sessions.writes(step.from).contains(&key);
            let key = common_key(sessions, reader, step.to, of).unwrap_or(0);
            let read = read(history, sessions, (reader, key, step.to));
            let way = shortest(sessions, step.from, reader, causal_steps(sessions));
            let way: Vec<String> =
                way.unwrap_or_default().iter().map(|step| words(history, sessions, step)).collect();
            let because = way.join(", and ");
            format!(
                "{read} from {to}, so {from} must precede {to}: {} had already seen {from}'s \
                 write to that key, because {because}",
                name(reader)
            )
        }
    }
}

/// A key that `reader` reads from `writer` and that `of` accepts.
fn common_key(
    sessions: &Sessions,
    reader: u32,
    writer: u32,
    of: impl Fn(u32) -> bool,
) -> Option<u32> {
    let mut reads = sessions.reads(reader).iter();
    reads.find(|read| read.writer == writer && of(read.key)).map(|read| read.key)
}

/// `T3's read of x shows 5`: the read of the key by `node` that shows the write of `writer`.
fn read(
    history: &Transactions,
    sessions: &Sessions,
    (node, key, writer): (u32, u32, u32),
) -> String {
    let id = operation_id(sessions.operation(node));
    let is_of_writer = |value: Value| {
        let mut ops = history.ops(operation_id(sessions.operation(writer)));
        ops.any(|op| match op {
            MicroOp::Write { key: other, value: written }
            | MicroOp::Append { key: other, value: written } => other.0 == key && written == value,
            MicroOp::Read { .. } => false,
        })
    };
    let shows = |seen: &Seen<'_>| match seen {
        Seen::Unknown => false,
        Seen::Nothing | Seen::List([]) => writer == INITIAL,
        Seen::Value(value) | Seen::List([.., value]) => writer != INITIAL && is_of_writer(*value),
    };
    let of_key = |op| match op {
        MicroOp::Read { key: other, seen } if other.0 == key => Some(seen),
        _ => None,
    };
    let reads = || history.ops(id).filter_map(of_key);
    let seen = reads().find(shows).or_else(|| reads().next());
    let value = match seen {
        Some(Seen::Value(value)) => history.value_name(value).to_string(),
        Some(Seen::List([.., value])) => history.value_name(*value).to_string(),
        _ => history.nothing(Key(key)),
    };
    format!("T{}'s read of {} shows {value}", id.0, history.key_name(Key(key)))
}
