//! Numbers the database connections of a service when it matters which one a statement used.
//!
//! PROBLEM     With a pool, `BEGIN`, the writes and `COMMIT` can each go to a different connection.
//!             A timeline without connections then looks perfectly correct.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::ids::ConnectionId;
use splitbrain_stack_run::record::Record;

/// The SQLSTATE for a statement in a transaction that has already failed.
const IN_FAILED_TRANSACTION: &str = "25P02";

/// Numbers all connections on the links that mix up transactions or hold session locks.
pub(super) fn numbers(record: &Record) -> BTreeMap<ConnectionId, usize> {
    let (mut open, mut links) = (BTreeMap::new(), BTreeSet::new());
    for call in
        record.calls.iter().filter(|it| !it.kind.signature.is_http() && !it.is_file_operation())
    {
        let (signature, link) = (&call.kind.signature, (call.from, call.to));
        let matters = match signature.commit.unwrap_or(&signature.verb) {
            "BEGIN" | "START" | "MULTI" => {
                open.insert(call.connection, (link, call.parent)).is_some()
            }
            "COMMIT" | "EXEC" => {
                open.remove(&call.connection).is_none()
                    && signature.commit.is_none()
                    && call.is_durable_write()
            }
            "ROLLBACK" | "DISCARD" => {
                open.remove(&call.connection);
                false
            }
            // A write outside the transaction that its request has open.
            _ => {
                call.is_durable_write()
                    && call.parent.is_some()
                    && open.values().any(|it| *it == (link, call.parent))
            }
        };
        if !call.is_served() {
            open.remove(&call.connection);
        }
        if matters || call.code() == IN_FAILED_TRANSACTION || call.text.contains("advisory_unlock")
        {
            links.insert(link);
        }
    }
    let (mut numbers, mut counts) = (BTreeMap::new(), BTreeMap::new());
    for call in
        record.calls.iter().filter(|it| !it.is_housekeeping() && links.contains(&(it.from, it.to)))
    {
        numbers
            .entry(call.connection)
            .or_insert_with(|| *counts.entry(call.from).and_modify(|it| *it += 1).or_insert(1));
    }
    numbers
}
