//! The plainest error in a list: a read lacks an element that was acknowledged before it began.
//!
//! IDEA        The judge of transactions finds it, too, but as a cycle. Here it gets the name that
//!             it has for a register.
//! RULES       `LIN-LOST-WRITE`  no read has ever shown the element.
//!             `LIN-STALE-READ`  another read has.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::key_name;
use splitbrain_core::workload::store::Store;
use splitbrain_core::workload::txn_list_append::{Op, Response, TxnListAppend};
use splitbrain_core::{Finding, Operation, Outcome};

use super::Seen;
use crate::cases::operation_id;

/// The first such read, if there is one.
pub(super) fn first(
    all: &[Operation<Store>],
    lists: &[Option<Seen<TxnListAppend>>],
) -> Option<Finding> {
    let (mut appends, mut reads) = (BTreeMap::<u64, Vec<(usize, u64)>>::new(), Vec::new());
    for (at, seen) in lists.iter().enumerate() {
        let Some((_, Outcome::Ok(Response::TxnOk { txn }))) = seen else { continue };
        for op in txn {
            match op {
                Op::Append { key, element } => {
                    appends.entry(*key).or_default().push((at, *element));
                }
                Op::Read { key, list } => {
                    reads.push((at, *key, list.as_deref().unwrap_or_default()));
                }
            }
        }
    }
    let (read, key, (append, element)) = reads.iter().find_map(|&(read, key, list)| {
        let shown: BTreeSet<&u64> = list.iter().collect();
        let is_missing =
            |(at, it): &&(usize, u64)| all[*at].precedes(&all[read]) && !shown.contains(it);
        Some((read, key, *appends.get(&key)?.iter().find(is_missing)?))
    })?;
    let was_shown = reads.iter().any(|(_, of, list)| *of == key && list.contains(&element));
    let (writer, reader, key) = (&all[append], &all[read], key_name(key));
    let sentence = format!(
        "{}'s 'append {key} {element}' on {} was acknowledged at {}, but is missing from {}'s \
         read of {key} on {}, which began at {}",
        writer.process,
        writer.node,
        writer.completed?.at,
        reader.process,
        reader.node,
        reader.invoked.at
    );
    let finding =
        Finding::new(if was_shown { "LIN-STALE-READ" } else { "LIN-LOST-WRITE" }, sentence);
    Some(finding.operations([append, read].map(operation_id)))
}
