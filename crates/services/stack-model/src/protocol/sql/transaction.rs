//! Follows a connection's transactions, to find the request that makes a write durable.

use super::classify::{Effect, Statement};
use crate::protocol::decoder::{CallClass, TransactionStep};
use crate::protocol::signature::Signature;

#[derive(Default)]
pub(crate) struct Transaction {
    /// Whether it started with `BEGIN`. An implicit transaction ends with its query or batch.
    is_explicit: bool,
    /// The write that the commit is named after.
    write: Option<Statement>,
}

impl Transaction {
    /// Classifies a query. It is named after its first write, or its most important statement.
    pub(crate) fn execute(&mut self, statements: &[Statement]) -> (Signature, CallClass) {
        let calls = statements.iter().map(|it| self.apply(it));
        let call = calls.reduce(|first, next| {
            if next.1.importance() <= first.1.importance() {
                return first;
            }

            let has_written = first.1 == CallClass::UncommittedWrite;
            (if has_written { first.0 } else { next.0 }, next.1)
        });
        call.unwrap_or((Signature::default(), CallClass::Housekeeping))
    }

    /// Makes later writes wait for a `COMMIT`.
    pub(crate) const fn begin(&mut self) {
        self.is_explicit = true;
    }

    /// Ends an implicit transaction, and returns the write that this commits.
    pub(crate) fn end_batch(&mut self) -> Option<Signature> {
        let write = self.write.take_if(|_| !self.is_explicit)?;
        (write.effect == Effect::Write).then_some(write.signature)
    }

    /// Adopts the status from `ReadyForQuery`, since an error may have skipped statements.
    pub(crate) fn set_status(&mut self, status: u8) {
        self.is_explicit = status != b'I';
        self.end_batch();
    }

    fn apply(&mut self, statement: &Statement) -> (Signature, CallClass) {
        // A certain write is a better name than a function call, which is better than a lock.
        let rank = |it: &Statement| (it.effect == Effect::Write, it.signature.verb != "SELECT");
        if matches!(statement.effect, Effect::Write | Effect::Lock)
            && self.write.as_ref().is_none_or(|it| rank(it) <= rank(statement))
        {
            self.write = Some(statement.clone());
        }
        let class = match statement.effect {
            Effect::Housekeeping => CallClass::Housekeeping,
            Effect::Read | Effect::Lock => CallClass::Read,
            Effect::Write if self.is_explicit => CallClass::UncommittedWrite,
            Effect::Write => CallClass::Write,
            Effect::Savepoint => CallClass::Control,
            Effect::Begin => {
                self.is_explicit = true;
                CallClass::Control
            }
            Effect::Rollback { chains } => {
                *self = Self { is_explicit: chains, write: None };
                CallClass::Control
            }
            Effect::Commit { chains } => {
                let was_explicit = std::mem::replace(&mut self.is_explicit, chains);
                match self.write.take() {
                    Some(it) => return (it.signature.committed_by("COMMIT"), CallClass::Write),
                    None if was_explicit => CallClass::Control,
                    None => CallClass::Write,
                }
            }
        };
        (statement.signature.clone(), class)
    }
}

/// `sql` is the statement's normalized text.
pub(super) fn step(statement: &Statement, sql: &str) -> Option<TransactionStep> {
    let name = || {
        let sql = sql.trim_end();
        let quoted = sql.rsplit(['"', '`']).nth(1);
        quoted.or(sql.rsplit(' ').next()).unwrap_or("").into()
    };
    Some(match (statement.effect, &*statement.signature.verb) {
        (Effect::Write, _) => TransactionStep::Write(statement.signature.resource.clone()),
        (Effect::Savepoint, "SAVEPOINT") => TransactionStep::Savepoint(name()),
        (Effect::Savepoint, "RELEASE") => TransactionStep::Release(name()),
        (Effect::Savepoint, _) => TransactionStep::RollbackTo(name()),
        (Effect::Rollback { .. }, _) => TransactionStep::Rollback,
        (Effect::Commit { .. }, _) => TransactionStep::Commit,
        _ => return None,
    })
}
