//! The objects that a history can be about, by name, each with its judge.
//!
//! PROBLEM     A file says `:f :cas, :value [1 2]`. Only the object (a register, a queue, a lock)
//!             defines what this means, and whether the answer is correct.
//! IDEA        Use a table of objects. Each object converts records for its judge, and reports the
//!             line of a record that it does not understand.
//! RULES       If the user names no object, the functions and values of the history decide.
//!             A failed operation did not happen. An operation with an unknown outcome may have
//!             happened at any later time, or never.
//! READ NEXT   object/names.rs → object/linearizable.rs → object/typed.rs → object/stream.rs

mod either;
mod etcd;
mod guess;
mod initial;
mod invariants;
mod linearizable;
mod logs;
mod losses;
mod misfits;
mod names;
mod queues;
mod recorded;
mod registers;
mod stream;
mod total_queue;
mod transactions;
mod typed;
mod versions;

use splitbrain_core::workload::contracts::Contracts;
use splitbrain_core::workload::dht::Dht;
use splitbrain_core::workload::ledger::Ledger;
use splitbrain_core::{OperationId, Verdict};

use crate::record::Record;
use crate::show::Shown;
use crate::{Budget, FileError, Value, consistency, memory};

pub use guess::{guess, judge_guessed};
#[doc(hidden)]
pub use losses::losses;
#[doc(hidden)]
pub use misfits::doubt;
pub use stream::Stream;
pub use transactions::ASSUMPTIONS;

/// A history, and the options for judging it.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The operations, in the order in which they began.
    pub records: &'a [Record],
    /// The initial value of a register, or of each register. `nil` by default.
    pub initial: &'a Value,
    /// The consistency models that the history should satisfy. If there are none, the object's own
    /// model applies.
    pub models: &'a [String],
    /// The assumptions about the registers of transactions, or about a bank: some of
    /// [`ASSUMPTIONS`].
    pub assumptions: &'a [String],
    /// The limits of the judge.
    pub budget: Budget,
}

/// An object, with the judge of its histories.
#[derive(Clone, Copy, Debug)]
pub struct Object {
    /// The name, as for the option `-m`.
    pub name: &'static str,
    /// Other names.
    pub aliases: &'static [&'static str],
    /// A short description.
    pub about: &'static str,
    /// The workload of its histories in splitbrain's own format.
    pub workload: &'static str,
    judge: fn(&Question<'_>) -> Result<Verdict, FileError>,
    models: Models,
}

/// The consistency models that can be selected for an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Models {
    /// Only its own model.
    Own,
    /// The models for reads and writes of a shared memory.
    Memory,
    /// The models for transactions.
    Transactions,
}

impl Object {
    /// Returns the object with this name.
    pub fn named(name: &str) -> Option<&'static Self> {
        OBJECTS.iter().find(|object| object.name == name || object.aliases.contains(&name))
    }

    /// The consistency models that can be selected for this object. Its own model comes first.
    pub fn models(&self) -> Vec<&'static str> {
        match self.models {
            Models::Own => Vec::new(),
            Models::Memory => memory::Model::ALL.iter().map(|model| model.name()).collect(),
            Models::Transactions => {
                let judged = consistency::Model::ALL.iter().filter(|model| model.is_judged());
                judged.map(|model| model.name()).collect()
            }
        }
    }

    /// Whether the consistency model with this name can be selected for this object.
    pub fn takes(&self, model: &str) -> bool {
        match self.models {
            Models::Own => false,
            Models::Memory => self.models().contains(&model.to_lowercase().as_str()),
            Models::Transactions => model.parse::<consistency::Model>().is_ok(),
        }
    }

    /// Whether `--initial` sets the initial value of each of its parts.
    fn begins_with_values(&self) -> bool {
        let is_register = self.name.contains("register") || self.name == "key-value";
        is_register && self.models != Models::Transactions
    }

    /// Judges a history of the object.
    ///
    /// # Errors
    /// If the object does not understand an operation. The error names its line.
    ///
    /// ```
    /// use splitbrain_check::object::{Object, Question};
    /// use splitbrain_check::{Budget, Limits, Records, Value};
    ///
    /// let file = "{:process 0, :type :invoke, :f :generate, :value nil}
    ///             {:process 0, :type :ok, :f :generate, :value 7}
    ///             {:process 0, :type :invoke, :f :generate, :value nil}
    ///             {:process 0, :type :ok, :f :generate, :value 7}";
    /// let records = Records::open(file.as_bytes(), Limits::default()).expect("a history");
    /// let records: Vec<_> = records.map(|record| record.expect("no error")).collect();
    /// let budget = Budget::default();
    /// let (initial, models, assumptions) = (&Value::Nil, &[], &[]);
    /// let question = Question { records: &records, initial, models, assumptions, budget };
    /// let object = Object::named("unique-ids").expect("there is one");
    /// let verdict = object.judge(&question).expect("it means something");
    /// assert_eq!(verdict.findings[0].id, "ID-DUPLICATE");
    /// ```
    pub fn judge(&self, question: &Question<'_>) -> Result<Verdict, FileError> {
        if self.models == Models::Memory
            && let Some(verdict) = versions::judged(question)
        {
            return verdict;
        }
        if !matches!(self.name, "echo" | "kafka") {
            misfits::check_keys(question.records)?;
        }
        let mut verdict = (self.judge)(question)?;
        if self.begins_with_values() && !verdict.findings.is_empty() {
            match misfits::other_form(question) {
                Some(why) => doubt(&mut verdict, &why),
                None => verdict.remarks.extend(initial::hint(question, self.judge)),
            }
        }
        Ok(verdict)
    }
}

/// All objects.
pub const OBJECTS: &[Object] = &[
    Object {
        name: "register",
        aliases: &[],
        about: "registers, read and written; linearizable",
        workload: "register",
        judge: registers::memory,
        models: Models::Memory,
    },
    Object {
        name: "cas-register",
        aliases: &[],
        about: "registers with compare-and-set; linearizable",
        workload: "cas-register",
        judge: registers::memory,
        models: Models::Memory,
    },
    Object {
        name: "multi-register",
        aliases: &[],
        about: "registers that are read and written atomically; linearizable",
        workload: "multi-register",
        judge: linearizable::multi_register,
        models: Models::Own,
    },
    Object {
        name: "key-value",
        aliases: &["kv"],
        about: "strings with keys: get, put, append, cas, delete; linearizable",
        workload: "key-value",
        judge: linearizable::key_value,
        models: Models::Own,
    },
    Object {
        name: "set",
        aliases: &[],
        about: "a set: add, remove, contains, read; linearizable",
        workload: "set",
        judge: linearizable::set,
        models: Models::Own,
    },
    Object {
        name: "counter",
        aliases: &[],
        about: "a counter: add, read; linearizable",
        workload: "counter",
        judge: linearizable::counter,
        models: Models::Own,
    },
    Object {
        name: "queue",
        aliases: &["fifo-queue"],
        about: "a queue, first in first out; linearizable",
        workload: "queue",
        judge: queues::queue,
        models: Models::Own,
    },
    Object {
        name: "unordered-queue",
        aliases: &["bag"],
        about: "a queue without an order; linearizable",
        workload: "queue",
        judge: queues::bag,
        models: Models::Own,
    },
    Object {
        name: "total-queue",
        aliases: &[],
        about: "a queue that delivers every element at least once, and is drained at the end",
        workload: "queue",
        judge: total_queue::judge,
        models: Models::Own,
    },
    Object {
        name: "stack",
        aliases: &[],
        about: "a stack, last in first out; linearizable",
        workload: "stack",
        judge: linearizable::stack,
        models: Models::Own,
    },
    Object {
        name: "mutex",
        aliases: &[],
        about: "a mutex: acquire, release; linearizable",
        workload: "mutex",
        judge: linearizable::mutex,
        models: Models::Own,
    },
    Object {
        name: "lock",
        aliases: &[],
        about: "a lock that its holder releases, with fencing tokens; linearizable",
        workload: "lock",
        judge: linearizable::lock,
        models: Models::Own,
    },
    Object {
        name: "log",
        aliases: &[],
        about: "a log that is only appended to; linearizable",
        workload: "log",
        judge: linearizable::log,
        models: Models::Own,
    },
    Object {
        name: "lin-kv",
        aliases: &[],
        about: "registers with keys; refusals are judged, too; linearizable",
        workload: "lin-kv",
        judge: registers::memory,
        models: Models::Memory,
    },
    Object {
        name: "ladder",
        aliases: &[],
        about: "registers: all consistency models of a shared memory, and the strongest that holds",
        workload: "lin-kv",
        judge: registers::rungs,
        models: Models::Own,
    },
    Object {
        name: "set-full",
        aliases: &["g-set"],
        about: "a set that only grows: no element is lost at the end, and none is invented",
        workload: "g-set",
        judge: recorded::g_set,
        models: Models::Own,
    },
    Object {
        name: "broadcast",
        aliases: &[],
        about: "messages that every node must receive",
        workload: "broadcast",
        judge: recorded::broadcast,
        models: Models::Own,
    },
    Object {
        name: "chat",
        aliases: &[],
        about: "messages in one order for all clients, replies after the messages they answer",
        workload: "chat",
        judge: typed::chat,
        models: Models::Own,
    },
    Object {
        name: "g-counter",
        aliases: &[],
        about: "a counter that only grows and converges",
        workload: "g-counter",
        judge: recorded::count,
        models: Models::Own,
    },
    Object {
        name: "pn-counter",
        aliases: &[],
        about: "a counter that converges",
        workload: "pn-counter",
        judge: recorded::count,
        models: Models::Own,
    },
    Object {
        name: "list-append",
        aliases: &["txn-list-append"],
        about: "transactions that read lists and append to them",
        workload: "txn-list-append",
        judge: transactions::appends,
        models: Models::Transactions,
    },
    Object {
        name: "rw-register",
        aliases: &["txn-rw-register"],
        about: "transactions that read and write registers",
        workload: "txn-rw-register",
        judge: transactions::writes,
        models: Models::Transactions,
    },
    Object {
        name: "bank",
        aliases: &[],
        about: "accounts: transfers never change the total",
        workload: "bank",
        judge: invariants::bank,
        models: Models::Own,
    },
    Object {
        name: "ledger",
        aliases: &[],
        about: "payments: each coin is spent once, and accepted payments stay",
        workload: "ledger",
        judge: typed::judge::<Ledger>,
        models: Models::Own,
    },
    Object {
        name: "dht",
        aliases: &[],
        about: "a distributed hash table: look-ups find what was stored, and nothing else",
        workload: "dht",
        judge: typed::judge::<Dht>,
        models: Models::Own,
    },
    Object {
        name: "contracts",
        aliases: &[],
        about: "a ledger with programs: one order of transactions, and no coin appears or disappears",
        workload: "contracts",
        judge: typed::judge::<Contracts>,
        models: Models::Own,
    },
    Object {
        name: "long-fork",
        aliases: &[],
        about: "keys that are written once: all readers agree on the order of writes",
        workload: "long-fork",
        judge: invariants::long_fork,
        models: Models::Own,
    },
    Object {
        name: "comments",
        aliases: &["causal-reverse"],
        about: "rows: a read with a later row has all earlier ones",
        workload: "comments",
        judge: invariants::comments,
        models: Models::Own,
    },
    Object {
        name: "kafka",
        aliases: &[],
        about: "logs with many writers, whose readers skip no message",
        workload: "kafka",
        judge: logs::kafka,
        models: Models::Own,
    },
    Object {
        name: "etcd",
        aliases: &[],
        about: "etcd's keys with revisions: ranges, transactions, leases; linearizable",
        workload: "etcd",
        judge: etcd::etcd,
        models: Models::Own,
    },
    Object {
        name: "unique-ids",
        aliases: &[],
        about: "ids without duplicates",
        workload: "unique-ids",
        judge: recorded::unique_ids,
        models: Models::Own,
    },
    Object {
        name: "echo",
        aliases: &[],
        about: "answers that repeat the request",
        workload: "echo",
        judge: recorded::echoes,
        models: Models::Own,
    },
];

/// Returns the operation in the form in which it is shown: `c1`, `read → 7`.
///
/// # Panics
/// If the operation does not exist.
pub fn shown(records: &[Record], operation: OperationId) -> Shown {
    let record = &records[operation.index()];
    Shown {
        lane: record.process.to_string(),
        text: names::described(record),
        invoked: record.invoked.order,
        completed: record.completed.map(|moment| moment.order),
        end: record.end,
    }
}

/// The request of an operation in words, and its answer or its error, which may be empty.
pub fn in_words(record: &Record) -> (String, String) {
    let error = if record.error.is_nil() { String::new() } else { record.error.to_string() };
    let (request, answer) = match record.asked.list().filter(|_| &*record.function == "txn") {
        None => names::asked_and_answered(record),
        Some(asked) => {
            // The answer to a transaction is what its reads have found.
            let done = record.answered.list().filter(|_| record.end == splitbrain_core::End::Ok);
            let done = done.unwrap_or_default().iter().map(|op| names::micro_op(op, true));
            let asked: Vec<String> = asked.iter().map(|op| names::micro_op(op, false)).collect();
            let found: Vec<String> = done.filter(|op| !asked.contains(op)).collect();
            (asked.join(", "), found.join(", "))
        }
    };
    (request, if answer.is_empty() { error } else { answer })
}

#[cfg(test)]
mod tests;
