//! Corrects the effects of writes when their transaction ends, or rolls back to a savepoint.

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{CallClass, DataEffect, Outcome, Response, TransactionStep};

use crate::record::{Call, Record};

/// The SQLSTATE of a statement that PostgreSQL skips after an earlier error.
const SKIPPED: &str = "25P02";

impl Call {
    /// What it did to its server's data, whether or not the caller was told.
    pub fn effect(&self) -> DataEffect {
        self.final_effect.unwrap_or_else(|| DataEffect::of(self.class, self.response.as_ref()))
    }

    /// Whether it only makes earlier writes permanent, which have their own effects.
    pub fn is_commit(&self) -> bool {
        self.kind.signature.commit.is_some()
    }
}

impl Record {
    /// Stores the response to a call, and applies it to the earlier writes of its transaction.
    pub fn set_response(&mut self, id: CallId, response: Response) {
        self.calls[id].response = Some(response);
        let call = &self.calls[id];
        if call.class == CallClass::UncommittedWrite || !call.steps.is_empty() {
            self.transactions.entry(call.connection).or_default();
        }
        let Some(transactions) = self.transactions.get_mut(&call.connection) else { return };
        for (write, effect) in transactions.add(id, call) {
            self.calls[write].final_effect = Some(effect);
        }
    }
}

/// The transactions of one connection.
#[derive(Clone, Default)]
pub struct Transactions {
    /// The writes that have not been undone, in order, starting with the committed ones.
    writes: Vec<CallId>,
    committed: usize,
    savepoints: Vec<Savepoint>,
}

#[derive(Clone)]
struct Savepoint {
    name: String,
    writes_before: usize,
}

impl Transactions {
    /// Returns the writes whose effect this call has decided.
    fn add(&mut self, id: CallId, call: &Call) -> Vec<(CallId, DataEffect)> {
        let Some(response) = &call.response else { return Vec::new() };
        let has_failed = response.outcome != Outcome::Success;

        // Redis only runs the commands of a transaction at its end.
        let queued = self.writes[self.committed..].iter().copied();
        let mut decided = Vec::from_iter(queued.zip(response.queued_effects.iter().copied()));

        let mut undone = Vec::new();
        if call.code() != SKIPPED {
            for step in &call.steps {
                undone.extend(self.apply(step, id, call, has_failed));
            }
        }

        // Implicit commits and the transactions of Redis and RabbitMQ have no steps.
        let has_steps = !call.steps.is_empty();
        match (call.class, &*call.kind.signature.verb) {
            (CallClass::Write, _) if has_failed && call.is_commit() => {
                undone.extend(self.roll_back());
            }
            (CallClass::Write, _) if !call.steps.contains(&TransactionStep::Commit) => {
                self.commit();
            }
            _ if has_steps => {}
            (CallClass::UncommittedWrite, _) => self.writes.push(id),
            (_, "DISCARD" | "ROLLBACK") => undone.extend(self.roll_back()),
            _ => {}
        }

        // A call with several statements is only undone if none of its writes is left.
        undone.retain(|write| self.writes.binary_search(write).is_err());
        decided.extend(undone.into_iter().map(|write| (write, DataEffect::RolledBack)));
        decided
    }

    /// Returns the writes that a SQL statement undoes.
    fn apply(
        &mut self,
        step: &TransactionStep,
        id: CallId,
        call: &Call,
        has_failed: bool,
    ) -> Vec<CallId> {
        match step {
            // Only the table that a call is named after is reported.
            TransactionStep::Write(table) if *table == call.resource => self.writes.push(id),
            TransactionStep::Write(_) => {}
            TransactionStep::Savepoint(name) => {
                let writes_before = self.writes.len();
                self.savepoints.push(Savepoint { name: name.clone(), writes_before });
            }
            TransactionStep::Release(name) => {
                if !has_failed && let Some(index) = self.savepoint(name) {
                    self.savepoints.truncate(index);
                }
            }
            TransactionStep::RollbackTo(name) => {
                if let Some(index) = self.savepoint(name) {
                    self.savepoints.truncate(index + 1);
                    return self.writes.split_off(self.savepoints[index].writes_before);
                }
            }
            TransactionStep::Commit if !has_failed => self.commit(),
            TransactionStep::Commit | TransactionStep::Rollback => return self.roll_back(),
        }
        Vec::new()
    }

    /// A savepoint hides any earlier one with the same name.
    fn savepoint(&self, name: &str) -> Option<usize> {
        self.savepoints.iter().rposition(|savepoint| savepoint.name == name)
    }

    fn commit(&mut self) {
        self.committed = self.writes.len();
        self.savepoints.clear();
    }

    fn roll_back(&mut self) -> Vec<CallId> {
        self.savepoints.clear();
        self.writes.split_off(self.committed)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::ids::{CallId, Side};
    use splitbrain_stack_model::protocol::DataEffect::{self, Changed, RolledBack, Unchanged};
    use splitbrain_stack_model::protocol::{CallClass, ConnectionDecoder, Protocol, ProtocolEvent};

    use crate::check::fixture::{record, system};
    use crate::record::{Call, Record};

    /// The effects of the writes that a Redis transaction has queued, given the reply to its end.
    fn queued_effects(end: &str, reply: &str) -> Vec<DataEffect> {
        let template = record(&system(""), 0, "app db X: lost").calls.pop().unwrap();
        let mut decoder = ConnectionDecoder::new(Protocol::named("redis"));
        let mut record = Record::default();
        let commands = format!("multi\r\nset a 1 xx\r\nrpush b 1\r\n{end}\r\n");
        for event in decoder.feed(Side::Caller, commands.as_bytes()) {
            let ProtocolEvent::Request(request) = event else { panic!() };
            let mut call = Call { class: request.class, ..template.clone() };
            call.kind.signature = request.signature;
            record.calls.push(call);
        }
        let replies = format!("+OK\r\n+QUEUED\r\n+QUEUED\r\n{reply}\r\n");
        for (index, event) in decoder.feed(Side::Callee, replies.as_bytes()).into_iter().enumerate()
        {
            let ProtocolEvent::Response(response) = event else { panic!() };
            record.set_response(CallId(index), response);
        }
        let queued = record.calls.iter().filter(|call| call.class == CallClass::UncommittedWrite);
        queued.map(Call::effect).collect()
    }

    #[test]
    fn the_end_of_a_redis_transaction_decides_what_its_writes_did() {
        assert_eq!(queued_effects("exec", "*2\r\n$-1\r\n:1"), [Unchanged, Changed]);
        assert_eq!(queued_effects("exec", "*-1"), [RolledBack; 2]);
        assert_eq!(queued_effects("discard", "+OK"), [RolledBack; 2]);
    }
}
