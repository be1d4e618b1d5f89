//! Finds the queries that had to wait for a migration's locks.
//!
//! Locks are not visible on the wire, so this goes by timing. A query counts as blocked if it
//! arrived during one of the migration's transactions, and then either got its response just as
//! that transaction ended, or timed out before then.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::{DeployStep, Role, System};
use splitbrain_stack_model::ids::{CallId, ConnectionId};
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::MS;

use crate::record::{Call, EntryKind, Record};

/// Events that are closer together than this count as simultaneous.
const TOLERANCE: u64 = 50 * MS;
/// How long the server may take to work through the queue once the lock is free.
const RELEASE_MAX: u64 = 500 * MS;
/// The SQLSTATEs for a statement timeout and a lock timeout.
const TIMEOUTS: [&str; 2] = ["57014", "55P03"];

pub(super) struct Blockage {
    /// The migration's statement that took the lock or waited for it.
    pub(super) statement: CallId,
    /// A statement of the transaction that the migration itself waited for.
    pub(super) holder: Option<CallId>,
    /// The blocked queries, in the order in which they arrived.
    pub(super) queries: Vec<CallId>,
    /// The time from the first of them to the end of the migration's transaction.
    pub(super) length: u64,
}

/// An explicit transaction, or a single statement outside one.
struct Transaction<'a> {
    first: &'a Call,
    calls: Vec<CallId>,
    end: u64,
}

pub(super) fn longest(
    system: &System,
    recipe: &Recipe,
    record: &Record,
    step: &DeployStep,
) -> Option<Blockage> {
    let migrations = [step.migration, step.down_migration];
    let (own, others): (Vec<_>, Vec<_>) =
        transactions(record).into_iter().partition(|it| migrations.contains(&Some(it.first.from)));
    let blockages = own.iter().filter(|it| it.may_block()).filter_map(|migration| {
        let queries = migration.arrivals(record).filter(|(_, query)| {
            let caller = system.program(query.from);
            (caller.is_service() || caller.role == Role::Client) && migration.has_blocked(query)
        });
        let queries = Vec::from_iter(queries.map(|it| it.0));
        let first = &record.calls[*queries.first()?];
        // One query that is slow anyway may have ended at that moment by coincidence.
        if queries.len() == 1 && recipe.long_polls.contains(&first.kind.name(system)) {
            return None;
        }
        let (statement, holder) = migration.cause(record, &others, first.sent);
        Some(Blockage { statement, holder, queries, length: migration.end - first.sent })
    });
    blockages.max_by_key(|it| it.length)
}

pub(super) fn changes_schema(call: &Call) -> bool {
    let signature = &call.kind.signature;
    signature.commit.is_none()
        && ["ALTER", "CREATE", "DROP", "RENAME"].iter().any(|it| signature.verb.starts_with(it))
}

fn transactions(record: &Record) -> Vec<Transaction<'_>> {
    let (mut all, mut open) = (Vec::new(), BTreeMap::<ConnectionId, Transaction<'_>>::new());
    for (id, call) in record.calls.iter_enumerated().filter(|it| !it.1.kind.signature.is_http()) {
        let new = || Transaction { first: call, calls: Vec::new(), end: 0 };
        let mut transaction = open.remove(&call.connection).unwrap_or_else(new);
        transaction.calls.push(id);
        transaction.end = call.ended.unwrap_or(record.now);
        let verb = &*call.kind.signature.verb;
        let stays_open = match call.class {
            CallClass::Write => false,
            CallClass::UncommittedWrite => true,
            CallClass::Control => !["COMMIT", "ROLLBACK", "END", "ABORT"].contains(&verb),
            _ => transaction.calls.len() > 1,
        };
        // An error aborts the transaction and releases its locks.
        if stays_open && !call.is_error() {
            open.insert(call.connection, transaction);
        } else {
            all.push(transaction);
        }
    }
    all.into_iter().chain(open.into_values()).collect()
}

fn mentions(call: &Call, word: &str) -> bool {
    call.text.to_ascii_lowercase().contains(word)
}

impl Transaction<'_> {
    /// `CREATE INDEX CONCURRENTLY` waits for slow queries, but they don't wait for it.
    fn may_block(&self) -> bool {
        self.end > self.first.sent + TOLERANCE && !mentions(self.first, " concurrently ")
    }

    /// The calls that reached their server while it was open.
    fn arrivals<'r>(&self, record: &'r Record) -> impl Iterator<Item = (CallId, &'r Call)> {
        let later = &record.entries[record.entries.partition_point(|it| it.at < self.first.sent)..];
        later.iter().take_while(|it| it.at < self.end).filter_map(|entry| match entry.kind {
            EntryKind::RequestReceived(id) => Some((id, &record.calls[id])),
            _ => None,
        })
    }

    fn has_blocked(&self, query: &Call) -> bool {
        let end = query.ended.unwrap_or(self.end);
        let was_released = (self.end - TOLERANCE..=self.end + RELEASE_MAX).contains(&end);
        let timed_out = query.outcome().is_none() || TIMEOUTS.contains(&query.code());
        query.to == self.first.to
            && end.min(self.end) > query.sent + TOLERANCE
            && (was_released || timed_out)
            && !query.is_blocking
            && !mentions(query, "sleep(")
    }

    /// The statement that blocked a query sent at this time, and the one that it waited for.
    fn cause(&self, record: &Record, others: &[Self], time: u64) -> (CallId, Option<CallId>) {
        let calls = self.calls.iter().map(|id| (*id, &record.calls[*id]));
        let waiting = calls.clone().find_map(|(id, call)| {
            // A query cannot have queued behind a wait that was already over.
            let end = Some(call.ended.unwrap_or(record.now)).filter(|end| *end > time)?;
            let slow = others.iter().filter(|_| end > call.sent + 2 * TOLERANCE);
            let holders = slow.filter(|it| {
                let is_released = it.end.abs_diff(end) <= TOLERANCE;
                it.first.to == call.to
                    && !it.first.is_housekeeping()
                    && it.first.sent + TOLERANCE < call.sent
                    && (is_released || call.is_error() && it.end > end)
            });
            let holder = holders.min_by_key(|it| it.first.sent)?;
            let query = holder.calls.iter().find(|it| record.calls[**it].is_work());
            Some((id, query.copied()))
        });
        waiting.unwrap_or_else(|| {
            let earlier = calls.filter(|it| it.1.sent <= time + 2 * TOLERANCE);
            let strongest =
                earlier.max_by_key(|it| (changes_schema(it.1), it.1.class.importance()));
            (strongest.map_or(self.calls[0], |it| it.0), None)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    fn count_blocked(calls: &str) -> usize {
        let system = system("deploy.v2.migrate = 'x {db}'");
        let long_polls = ["app → db: SELECT slow".into()].into();
        let recipe = Recipe { long_polls, ..Recipe::default() };
        let blockage = longest(&system, &recipe, &record(&system, 5_000, calls), &system.deploy[0]);
        blockage.map_or(0, |it| it.queries.len())
    }

    #[test]
    fn a_query_was_blocked_if_it_ended_with_the_migration_or_timed_out() {
        for (query, expected) in [
            ("db SELECT t: @1000 +950 ok", 1),
            ("db SELECT t: @1000 +949 ok", 0),
            ("db SELECT t: @1000 +1500 ok", 1),
            ("db SELECT t: @1000 +1501 ok", 0),
            ("db SELECT t: @1949 +60 ok", 1),
            ("db SELECT t: @1950 +60 ok", 0),
            ("db SELECT t: @500 +1500 ok", 1),
            ("db SELECT t: @499 +1500 ok", 0),
            ("db SELECT t: @1000 +100 lost 57014 55P03", 3),
            ("db SELECT t: @1000 +100 23505", 0),
            ("db SELECT slow: @1000 +1000 ok*2", 2),
            ("db SELECT slow: @1000 +1000 ok", 0),
            ("db SELECT pg_sleep(1): @1000 +1000 ok", 0),
            ("worker-1 GET /: @1000 +1000 ok", 0),
        ] {
            let calls = format!("migrate-v2 db ALTER t: @500 +1500 ok; app {query}");
            assert_eq!(count_blocked(&calls), expected, "{query}");
        }
    }

    #[test]
    fn a_wait_for_a_lock_is_only_blamed_if_a_query_arrived_before_it_ended() {
        let system = system("deploy.v2.migrate = 'x {db}'");
        let migration = "worker-1 db SELECT t: +1000 ok; migrate-v2 db LOCK t: @500 +500 ok; \
                         migrate-v2 db COMMIT: @2990 ok";

        for (query, is_blamed) in [("@900 +2100", true), ("@2000 +1000", false)] {
            let calls = format!("{migration}; app db SELECT t: {query} ok");
            let record = record(&system, 5_000, &calls);
            let blockage = longest(&system, &Recipe::default(), &record, &system.deploy[0]);
            assert_eq!(blockage.unwrap().holder.is_some(), is_blamed, "{query}");
        }
    }

    #[test]
    fn a_migration_holds_its_locks_until_it_commits_or_fails() {
        for (migration, expected) in [
            ("LOCK t: ok; migrate-v2 db COMMIT: @1990 ok", 1),
            ("LOCK t: 55P03; migrate-v2 db COMMIT: @1990 ok", 0),
            ("CREATE INDEX i: +2000 ok", 1),
            ("CREATE INDEX CONCURRENTLY i: +2000 ok", 0),
        ] {
            let calls = format!("migrate-v2 db {migration}; app db SELECT t: @1000 +1000 ok");
            assert_eq!(count_blocked(&calls), expected, "{migration}");
        }
    }
}
