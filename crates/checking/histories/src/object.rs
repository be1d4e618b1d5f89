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

mod contradictions;
mod either;
mod etcd;
mod guess;
mod initial;
mod invariants;
mod key_value;
mod linearizable;
mod logs;
mod losses;
mod misfits;
mod names;
mod queues;
mod recorded;
mod registers;
mod stream;
mod successes;
mod symptoms;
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
pub use losses::losses;
pub use misfits::{doubt, mostly_phantoms};
pub use stream::Stream;
pub use successes::evidence_gap;
pub use symptoms::symptom;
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
    facts: &'static [Fact],
}

/// Something that reading or judging the histories of some objects depends on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fact {
    /// `--initial` sets the initial value of each of its parts.
    Initial,
    /// Its histories are those of a `cas-register`.
    Register,
    /// Its values are not pairs of an independent key and a value.
    OwnKeys,
    /// A request without a value may change it.
    Valueless,
    /// Nothing is ever removed from it.
    OnlyGrows,
    /// Its transactions append to lists, which are empty at first.
    Lists,
    /// Its transactions write registers.
    Writes,
    /// It has accounts with balances.
    Balances,
    /// Its registers are judged by all consistency models.
    Ladder,
    /// Its histories look like those of this object, which is less strict.
    Like(&'static str),
    /// Its appends return the offset of the new entry.
    Offsets,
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

    /// Whether this holds of the object.
    pub fn is(&self, fact: Fact) -> bool {
        self.facts.contains(&fact)
    }

    /// The options in this question that the judge of the object has no use for.
    pub fn idle_options(&self, question: &Question<'_>) -> Vec<String> {
        let is_bank = self.is(Fact::Balances);
        let has_keys = self.models == Models::Transactions;
        let has_initial = self.is(Fact::Initial)
            || self.is(Fact::Ladder)
            || is_bank
            || self.models != Models::Own;
        let fits = |it: &&String| if it.ends_with("-keys") { has_keys } else { is_bank };
        let assumed =
            question.assumptions.iter().filter(|it| !fits(it)).map(|it| format!("--assume {it}"));
        let initial = (!has_initial && !question.initial.is_nil()).then(|| "--initial".to_owned());
        initial.into_iter().chain(assumed).collect()
    }

    /// Judges a history of the object.
    ///
    /// # Errors
    /// If the object does not understand an operation. The error names its line.
    ///
    /// ```
    /// use splitbrain_histories::object::{Object, Question};
    /// use splitbrain_histories::{Budget, Limits, Records, Value};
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
        let mut verdict = self.run_checker(question)?;
        contradictions::qualify(&mut verdict, self, question);
        Ok(verdict)
    }

    fn run_checker(&self, question: &Question<'_>) -> Result<Verdict, FileError> {
        if self.models == Models::Memory
            && let Some(verdict) = versions::judged(question)
        {
            return verdict;
        }
        if !self.is(Fact::OwnKeys) {
            misfits::check_keys(question.records)?;
        }
        let mut verdict = (self.judge)(question)?;
        if self.is(Fact::Initial) && !verdict.findings.is_empty() {
            match misfits::other_form(question) {
                Some(why) => doubt(&mut verdict, &why),
                None => verdict.remarks.extend(initial::hint(question, self.judge)),
            }
        }
        Ok(verdict)
    }
}

/// What most objects have in common.
const PLAIN: Object = Object {
    name: "",
    aliases: &[],
    about: "",
    workload: "",
    judge: |_| unreachable!("every data type has a checker"),
    models: Models::Own,
    facts: &[],
};

/// All objects.
pub const OBJECTS: &[Object] = &[
    Object {
        name: "register",
        about: "read/write registers; linearizable",
        workload: "register",
        judge: registers::memory,
        models: Models::Memory,
        facts: &[Fact::Initial, Fact::Register],
        ..PLAIN
    },
    Object {
        name: "cas-register",
        about: "registers with compare-and-set; linearizable",
        workload: "cas-register",
        judge: registers::memory,
        models: Models::Memory,
        facts: &[Fact::Initial, Fact::Register],
        ..PLAIN
    },
    Object {
        name: "multi-register",
        about: "linearizable registers that are read and written atomically",
        workload: "multi-register",
        judge: linearizable::multi_register,
        facts: &[Fact::Initial],
        ..PLAIN
    },
    Object {
        name: "key-value",
        aliases: &["kv"],
        about: "key-value strings: get, put, append, cas, delete, incr; linearizable",
        workload: "key-value",
        judge: key_value::judged,
        facts: &[Fact::Initial],
        ..PLAIN
    },
    Object {
        name: "versioned-kv",
        about: "versioned keys with conditional puts; linearizable",
        workload: "versioned-kv",
        judge: versions::conditional,
        ..PLAIN
    },
    Object {
        name: "set",
        about: "a set: add, remove, contains, read; linearizable",
        workload: "set",
        judge: linearizable::set,
        ..PLAIN
    },
    Object {
        name: "counter",
        about: "a counter: add, read; linearizable",
        workload: "counter",
        judge: linearizable::counter,
        facts: &[Fact::Like("pn-counter")],
        ..PLAIN
    },
    Object {
        name: "queue",
        aliases: &["fifo-queue"],
        about: "a FIFO queue; linearizable",
        workload: "queue",
        judge: queues::queue,
        facts: &[Fact::Like("unordered-queue")],
        ..PLAIN
    },
    Object {
        name: "unordered-queue",
        aliases: &["bag"],
        about: "an unordered queue; linearizable",
        workload: "queue",
        judge: queues::bag,
        ..PLAIN
    },
    Object {
        name: "total-queue",
        about: "a queue that delivers every element at least once, and is drained at the end",
        workload: "queue",
        judge: total_queue::judge,
        ..PLAIN
    },
    Object {
        name: "stack",
        about: "a LIFO stack; linearizable",
        workload: "stack",
        judge: linearizable::stack,
        ..PLAIN
    },
    Object {
        name: "mutex",
        about: "a mutex: acquire, release; linearizable",
        workload: "mutex",
        judge: linearizable::mutex,
        ..PLAIN
    },
    Object {
        name: "lock",
        about: "a linearizable lock with an owner and fencing tokens",
        workload: "lock",
        judge: linearizable::lock,
        ..PLAIN
    },
    Object {
        name: "log",
        about: "an append-only log; linearizable",
        workload: "log",
        judge: linearizable::log,
        facts: &[Fact::Offsets],
        ..PLAIN
    },
    Object {
        name: "lin-kv",
        about: "keyed registers; rejections are checked too; linearizable",
        workload: "lin-kv",
        judge: registers::memory,
        models: Models::Memory,
        facts: &[Fact::Register],
        ..PLAIN
    },
    Object {
        name: "ladder",
        about: "registers: checks every shared-memory model and reports the strongest that holds",
        workload: "lin-kv",
        judge: registers::rungs,
        facts: &[Fact::Ladder],
        ..PLAIN
    },
    Object {
        name: "set-full",
        aliases: &["g-set"],
        about: "a grow-only set: no lost or unexpected elements",
        workload: "g-set",
        judge: recorded::g_set,
        facts: &[Fact::OnlyGrows],
        ..PLAIN
    },
    Object {
        name: "broadcast",
        about: "messages that every node must receive",
        workload: "broadcast",
        judge: recorded::broadcast,
        facts: &[Fact::OnlyGrows],
        ..PLAIN
    },
    Object {
        name: "chat",
        about: "chat: all clients see the same order, and no reply before its parent",
        workload: "chat",
        judge: typed::chat,
        ..PLAIN
    },
    Object {
        name: "g-counter",
        about: "a grow-only counter that converges",
        workload: "g-counter",
        judge: recorded::count,
        ..PLAIN
    },
    Object {
        name: "pn-counter",
        about: "a counter that converges",
        workload: "pn-counter",
        judge: recorded::count,
        ..PLAIN
    },
    Object {
        name: "list-append",
        aliases: &["txn-list-append"],
        about: "transactions that read lists and append to them",
        workload: "txn-list-append",
        judge: transactions::appends,
        models: Models::Transactions,
        facts: &[Fact::Lists],
    },
    Object {
        name: "rw-register",
        aliases: &["txn-rw-register"],
        about: "transactions that read and write registers",
        workload: "txn-rw-register",
        judge: transactions::writes,
        models: Models::Transactions,
        facts: &[Fact::Writes],
    },
    Object {
        name: "bank",
        about: "accounts: transfers never change the total",
        workload: "bank",
        judge: invariants::bank,
        facts: &[Fact::Balances],
        ..PLAIN
    },
    Object {
        name: "ledger",
        about: "payments: no double spends, and accepted payments are never reversed",
        workload: "ledger",
        judge: typed::judge::<Ledger>,
        ..PLAIN
    },
    Object {
        name: "dht",
        about: "a distributed hash table: lookups return exactly the stored values",
        workload: "dht",
        judge: typed::judge::<Dht>,
        ..PLAIN
    },
    Object {
        name: "contracts",
        about: "smart contracts: transactions are totally ordered and conserve coins",
        workload: "contracts",
        judge: typed::judge::<Contracts>,
        ..PLAIN
    },
    Object {
        name: "long-fork",
        about: "write-once keys: all readers agree on the order of writes",
        workload: "long-fork",
        judge: invariants::long_fork,
        ..PLAIN
    },
    Object {
        name: "comments",
        aliases: &["causal-reverse"],
        about: "rows: a read that sees a row also sees all earlier ones",
        workload: "comments",
        judge: invariants::comments,
        facts: &[Fact::OnlyGrows],
        ..PLAIN
    },
    Object {
        name: "kafka",
        about: "multi-writer logs: readers never skip a message",
        workload: "kafka",
        judge: logs::kafka,
        facts: &[Fact::OwnKeys, Fact::Valueless],
        ..PLAIN
    },
    Object {
        name: "etcd",
        about: "etcd's keys with revisions: ranges, transactions, leases; linearizable",
        workload: "etcd",
        judge: etcd::etcd,
        facts: &[Fact::Valueless],
        ..PLAIN
    },
    Object {
        name: "unique-ids",
        about: "unique IDs",
        workload: "unique-ids",
        judge: recorded::unique_ids,
        facts: &[Fact::OnlyGrows],
        ..PLAIN
    },
    Object {
        name: "echo",
        about: "responses that echo the request",
        workload: "echo",
        judge: recorded::echoes,
        facts: &[Fact::OwnKeys],
        ..PLAIN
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
