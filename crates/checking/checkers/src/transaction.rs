//! Transactions as flat columns: the reads and writes of each transaction, with their results.
//!
//! PROBLEM     A million transactions that read lists of fifty elements contain a hundred million
//!             elements. If they are stored as they are in the file, they fill the memory before
//!             the judge starts.
//! IDEA        Keys and values are numbers, and a table stores each of their names once. A list
//!             only grows, so the result of one read is usually the beginning of another read of
//!             the same key. Only the longest list is stored, and each read is a length.
//! RULES       Transactions are numbered in the order in which they begin. A place is a position in
//!             the order of all invocations and completions. It decides which event came first.
//! CAVEATS     A list that is not the beginning of another one is stored in full. So the memory is
//!             bounded by the size of the input, whatever it contains.
//! READ NEXT   transaction/names.rs → transaction/lists.rs → list_append.rs → rw_register.rs

mod lists;
mod names;

use std::fmt;

use splitbrain_core::{End, OperationId, ProcessId};

pub use names::{Key, Name, Value};

use lists::Lists;
use names::Names;

/// The result of a read.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Seen<'a> {
    /// The result is unknown, because the transaction had no response.
    Unknown,
    /// The key had never been written: no value, or an empty list.
    Nothing,
    /// This value of a register.
    Value(Value),
    /// This list, oldest element first.
    List(&'a [Value]),
}

/// One read, write or append of a transaction: what Jepsen calls a micro-op.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum MicroOp<'a> {
    /// Reads a register or a list.
    Read {
        /// The key.
        key: Key,
        /// The result.
        seen: Seen<'a>,
    },
    /// Replaces the value of a register.
    Write {
        /// The key.
        key: Key,
        /// The new value.
        value: Value,
    },
    /// Adds an element to the end of a list.
    Append {
        /// The key.
        key: Key,
        /// The element.
        value: Value,
    },
}

impl MicroOp<'_> {
    /// The register or list that is read or written.
    pub const fn key(&self) -> Key {
        match *self {
            Self::Read { key, .. } | Self::Write { key, .. } | Self::Append { key, .. } => key,
        }
    }
}

/// A micro-op in twelve bytes. `form` is one of the constants, or the length of the list that a
/// read returned. In the second case, `value` is the number of the list.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Packed {
    pub(crate) key: u32,
    pub(crate) value: u32,
    pub(crate) form: u32,
}

impl Packed {
    pub(crate) const APPEND: u32 = u32::MAX;
    pub(crate) const WRITE: u32 = u32::MAX - 1;
    pub(crate) const READ_UNKNOWN: u32 = u32::MAX - 2;
    pub(crate) const READ_NOTHING: u32 = 0;
    pub(crate) const READ_VALUE: u32 = u32::MAX - 3;
    /// The lengths of lists are below this number.
    pub(crate) const LIST: u32 = u32::MAX - 4;

    /// Whether the micro-op is a read with a known result.
    pub(crate) const fn is_answered(&self) -> bool {
        self.form < Self::LIST || self.form == Self::READ_VALUE
    }
}

/// The place of a completion that never happened.
const NEVER: u32 = u32::MAX;

/// A history of transactions, in the order in which they began.
///
/// ```
/// use splitbrain_checkers::transaction::{MicroOp, Name, Seen, Transactions};
/// use splitbrain_core::{End, ProcessId};
///
/// let mut history = Transactions::default();
/// let x = history.key(Name::Text("x"));
/// let one = history.value(Name::Integer(1));
/// let append = MicroOp::Append { key: x, value: one };
/// let read = |seen| MicroOp::Read { key: x, seen };
/// let id = history.begin(ProcessId(0), 0, &[append, read(Seen::Unknown)]);
/// history.end(id, 1, End::Ok, &[append, read(Seen::List(&[one]))]);
/// assert_eq!(history.describe(id), "append 1 to x, read x [1]");
/// ```
#[derive(Clone, Default)]
pub struct Transactions {
    names: Names,
    lists: Lists,
    process: Vec<ProcessId>,
    invoked: Vec<u32>,
    completed: Vec<u32>,
    end: Vec<End>,
    first: Vec<u32>,
    count: Vec<u32>,
    ops: Vec<Packed>,
    /// For each key, the initial value of the register, if it is known.
    initial: Vec<Option<Value>>,
}

/// Methods that add transactions.
impl Transactions {
    /// Returns the number of a key.
    pub fn key(&mut self, name: Name<'_>) -> Key {
        self.names.key(name)
    }

    /// Returns the number of a value: of a list element, or of the contents of a register.
    pub fn value(&mut self, name: Name<'_>) -> Value {
        self.names.value(name)
    }

    /// Adds a transaction that a process requests at this place. Call this in the order of the
    /// places. The results of its reads are not known yet.
    ///
    /// # Panics
    /// If there are more than 4 billion transactions or micro-ops, or if a read returns a list of
    /// that length. The readers of histories prevent this.
    pub fn begin(&mut self, process: ProcessId, place: u32, ops: &[MicroOp<'_>]) -> OperationId {
        let id = OperationId(number(self.len()));
        self.process.push(process);
        self.invoked.push(place);
        self.completed.push(NEVER);
        self.end.push(End::Unknown);
        self.first.push(number(self.ops.len()));
        self.count.push(number(ops.len()));
        for op in ops {
            let packed = self.packed(op, End::Unknown);
            self.ops.push(packed);
        }
        id
    }

    /// Ends a transaction at this place. `ops` contains its micro-ops with the results of the
    /// reads. It is empty if the response does not contain them.
    ///
    /// The results of reads are not kept for a failed transaction: when a database rolls back a
    /// transaction, its responses lose their meaning. If the outcome is unknown, a read without a
    /// value counts as a read without a response.
    ///
    /// # Panics
    /// If the transaction does not exist. Also for the reasons of [`Self::begin`].
    pub fn end(&mut self, id: OperationId, place: u32, end: End, ops: &[MicroOp<'_>]) {
        let at = id.index();
        // A transaction cannot end before it begins. If its places say so, the transaction ends at
        // the place where it begins.
        self.completed[at] = place.max(self.invoked[at]);
        self.end[at] = end;
        if ops.is_empty() {
            return;
        }
        if ops.len() != self.count[at] as usize {
            self.first[at] = number(self.ops.len());
            self.count[at] = number(ops.len());
            self.ops.resize(self.ops.len() + ops.len(), Packed { key: 0, value: 0, form: 0 });
        }
        for (op, into) in ops.iter().zip(self.first[at] as usize..) {
            self.ops[into] = self.packed(op, end);
        }
    }

    /// Sets the initial values of registers. A read of the initial value then counts as a read of
    /// nothing, and the result of a read without a value counts as unknown. Returns the registers
    /// to which a transaction also wrote the initial value. Reads of this value there have no known
    /// source, so their results count as unknown.
    pub fn begin_with(&mut self, initial: impl Fn(Name<'_>) -> Option<Value>) -> Vec<Key> {
        let keys = 0..number(self.key_count());
        self.initial = keys.clone().map(|key| initial(self.key_name(Key(key)))).collect();
        let mut written = vec![false; self.initial.len()];
        for op in self.ops.iter().filter(|op| op.form == Packed::WRITE) {
            written[op.key as usize] |= self.initial[op.key as usize] == Some(Value(op.value));
        }
        for op in &mut self.ops {
            let Some(initial) = self.initial[op.key as usize] else { continue };
            let shows_it = op.form == Packed::READ_VALUE && op.value == initial.0;
            if op.form == Packed::READ_NOTHING || shows_it && written[op.key as usize] {
                op.form = Packed::READ_UNKNOWN;
            } else if shows_it {
                op.form = Packed::READ_NOTHING;
            }
        }
        keys.map(Key).filter(|key| written[key.index()]).collect()
    }

    fn packed(&mut self, op: &MicroOp<'_>, end: End) -> Packed {
        let (key, value, form) = match *op {
            MicroOp::Append { key, value } => (key, value.0, Packed::APPEND),
            MicroOp::Write { key, value } => (key, value.0, Packed::WRITE),
            MicroOp::Read { key, seen } => match seen {
                _ if end == End::Failed => (key, 0, Packed::READ_UNKNOWN),
                Seen::Nothing if end == End::Ok => (key, 0, Packed::READ_NOTHING),
                Seen::Unknown | Seen::Nothing => (key, 0, Packed::READ_UNKNOWN),
                Seen::Value(value) => (key, value.0, Packed::READ_VALUE),
                Seen::List(list) => {
                    let length = number(list.len());
                    assert!(length < Packed::LIST, "the parsers limit the input size");
                    (key, self.lists.intern(key, list), length)
                }
            },
        };
        Packed { key: key.0, value, form }
    }
}

/// Methods that return transactions.
impl Transactions {
    /// The number of transactions.
    pub fn len(&self) -> usize {
        self.process.len()
    }

    /// Whether there are no transactions.
    pub fn is_empty(&self) -> bool {
        self.process.is_empty()
    }

    /// All transactions, in the order in which they began.
    pub fn ids(&self) -> impl ExactSizeIterator<Item = OperationId> + use<> {
        (0..number(self.len())).map(OperationId)
    }

    /// The process that requested the transaction.
    pub fn process(&self, id: OperationId) -> ProcessId {
        self.process[id.index()]
    }

    /// The place of the request.
    pub fn invoked(&self, id: OperationId) -> u32 {
        self.invoked[id.index()]
    }

    /// The place of the response, or where the client gave up.
    pub fn completed(&self, id: OperationId) -> Option<u32> {
        Some(self.completed[id.index()]).filter(|place| *place != NEVER)
    }

    /// The outcome. It is unknown if the transaction did not end.
    pub fn outcome(&self, id: OperationId) -> End {
        self.end[id.index()]
    }

    /// The micro-ops, in order.
    pub fn ops(&self, id: OperationId) -> impl ExactSizeIterator<Item = MicroOp<'_>> {
        self.packed_ops(id).iter().map(|op| self.unpacked(*op))
    }

    /// The number of keys. Keys are numbered from 0.
    pub fn key_count(&self) -> usize {
        self.names.key_count()
    }

    /// The name of a key.
    pub fn key_name(&self, key: Key) -> Name<'_> {
        self.names.key_name(key)
    }

    /// The name of a value.
    pub fn value_name(&self, value: Value) -> Name<'_> {
        self.names.value_name(value)
    }

    /// Whether the initial values of registers are known.
    pub(crate) const fn begins_with_values(&self) -> bool {
        !self.initial.is_empty()
    }

    /// Describes the result of a read of the key before the first write.
    pub(crate) fn nothing(&self, key: Key) -> String {
        let initial = self.initial.get(key.index()).copied().flatten();
        initial.map_or_else(|| "nothing".into(), |value| self.value_name(value).to_string())
    }

    /// Describes a transaction: `append 5 to x, read y [1 4]`.
    pub fn describe(&self, id: OperationId) -> String {
        let words: Vec<String> = self.ops(id).map(|op| self.describe_op(&op)).collect();
        words.join(", ")
    }

    /// Describes a micro-op: `write x 5`, `read x nothing`, `read y [1 4]`.
    pub fn describe_op(&self, op: &MicroOp<'_>) -> String {
        let key = self.key_name(op.key());
        match *op {
            MicroOp::Append { value, .. } => format!("append {} to {key}", self.value_name(value)),
            MicroOp::Write { value, .. } => format!("write {key} {}", self.value_name(value)),
            MicroOp::Read { seen, .. } => match seen {
                Seen::Unknown => format!("read {key}"),
                Seen::Nothing => format!("read {key} {}", self.nothing(op.key())),
                Seen::Value(value) => format!("read {key} {}", self.value_name(value)),
                Seen::List(list) => format!("read {key} {}", self.describe_list(list)),
            },
        }
    }

    /// Describes a list: `[1 4 5]`. Of a long list, only the beginning and the end are shown.
    pub fn describe_list(&self, list: &[Value]) -> String {
        const SHOWN: usize = 8;
        let names = |part: &[Value]| {
            let names: Vec<_> = part.iter().map(|v| self.value_name(*v).to_string()).collect();
            names.join(" ")
        };
        if list.is_empty() {
            return "nothing".into();
        }
        if list.len() <= 2 * SHOWN {
            return format!("[{}]", names(list));
        }
        let (start, end) = (&list[..SHOWN], &list[list.len() - SHOWN..]);
        format!("[{} ... {}]", names(start), names(end))
    }

    /// Describes a list up to the element at `at`: `[3 8 ...]`.
    pub(crate) fn describe_until(&self, list: &[Value], at: usize) -> String {
        match list.split_at_checked(at + 1) {
            Some((shown, [_, ..])) => {
                let text = self.describe_list(shown);
                format!("{} ...]", text.strip_suffix(']').unwrap_or(&text))
            }
            _ => self.describe_list(list),
        }
    }

    /// Describes the part of a list around the element at `at`: `[... 3 8 ...]`.
    pub(crate) fn describe_around(&self, list: &[Value], at: usize) -> String {
        const SHOWN: usize = 4;
        let from = at.saturating_sub(SHOWN).min(list.len().saturating_sub(1));
        let to = list.len().min(at.saturating_add(SHOWN));
        let names: Vec<String> =
            list[from..to].iter().map(|value| self.value_name(*value).to_string()).collect();
        let before = if from > 0 { "... " } else { "" };
        let after = if to < list.len() { " ..." } else { "" };
        format!("[{before}{}{after}]", names.join(" "))
    }

    /// The first `length` elements of the list with this number.
    pub(crate) fn list(&self, list: u32, length: u32) -> &[Value] {
        if length == 0 { &[] } else { self.lists.list(list, length) }
    }

    /// Returns a history of some transactions, with only their micro-ops on some keys. The
    /// transactions are numbered by their position in `ids`.
    pub(crate) fn only(&self, ids: &[OperationId], keep: impl Fn(Key) -> bool) -> Self {
        let mut some = Self::default();
        for id in ids {
            let new = some.begin(self.process(*id), self.invoked(*id), &[]).index();
            some.completed[new] = self.completed[id.index()];
            some.end[new] = self.end[id.index()];
            for op in self.ops(*id).filter(|op| keep(op.key())) {
                let list = self.renumbered(op, &mut some);
                let key = some.key(self.key_name(op.key()));
                let value = list.first().copied().unwrap_or(Value(0));
                let op = match op {
                    MicroOp::Append { .. } => MicroOp::Append { key, value },
                    MicroOp::Write { .. } => MicroOp::Write { key, value },
                    MicroOp::Read { seen, .. } => {
                        let seen = match seen {
                            Seen::Value(_) => Seen::Value(value),
                            Seen::List(_) => Seen::List(&list),
                            Seen::Nothing | Seen::Unknown => seen,
                        };
                        MicroOp::Read { key, seen }
                    }
                };
                let packed = some.packed(&op, some.end[new]);
                some.ops.push(packed);
                some.count[new] += 1;
            }
        }
        some
    }

    /// Returns a history of all transactions, with only their micro-ops on this key.
    pub(crate) fn of_key(&self, key: Key) -> Self {
        let mut some = Self { ops: Vec::new(), ..self.clone() };
        for id in self.ids() {
            some.first[id.index()] = number(some.ops.len());
            some.ops.extend(self.packed_ops(id).iter().filter(|op| op.key == key.0));
            some.count[id.index()] = number(some.ops.len()) - some.first[id.index()];
        }
        some
    }

    /// Returns the values of a micro-op, with the numbers that they have in another history.
    fn renumbered(&self, op: MicroOp<'_>, other: &mut Self) -> Vec<Value> {
        let mut number = |value: &Value| other.value(self.value_name(*value));
        match op {
            MicroOp::Append { value, .. }
            | MicroOp::Write { value, .. }
            | MicroOp::Read { seen: Seen::Value(value), .. } => vec![number(&value)],
            MicroOp::Read { seen: Seen::List(list), .. } => list.iter().map(number).collect(),
            MicroOp::Read { .. } => Vec::new(),
        }
    }

    /// Counts the micro-ops that satisfy the condition. Also returns the first transaction that has
    /// one.
    pub(crate) fn count(&self, is_one: impl Fn(&Packed) -> bool) -> Option<(usize, OperationId)> {
        let of = |id: &OperationId| self.packed_ops(*id).iter().filter(|op| is_one(op)).count();
        let first = self.ids().find(|id| of(id) > 0)?;
        Some((self.ids().map(|id| of(&id)).sum(), first))
    }

    /// The approximate number of bytes that a judge needs for this history.
    pub(crate) fn bytes(&self) -> u64 {
        const PER_TRANSACTION: u64 = 120;
        const PER_MICRO_OP: u64 = 120;
        self.len() as u64 * PER_TRANSACTION + self.ops.len() as u64 * PER_MICRO_OP
    }

    /// The approximate size of this history in bytes, including the names of keys and values.
    pub fn kept_bytes(&self) -> u64 {
        const PER_TRANSACTION: u64 = 21;
        let ops = size_of_val(&self.ops[..]) as u64;
        self.len() as u64 * PER_TRANSACTION + ops + self.lists.bytes() + self.names.bytes()
    }

    /// The micro-ops in their packed form.
    pub(crate) fn packed_ops(&self, id: OperationId) -> &[Packed] {
        let first = self.first[id.index()] as usize;
        &self.ops[first..first + self.count[id.index()] as usize]
    }

    fn unpacked(&self, op: Packed) -> MicroOp<'_> {
        let key = Key(op.key);
        let seen = match op.form {
            Packed::APPEND => return MicroOp::Append { key, value: Value(op.value) },
            Packed::WRITE => return MicroOp::Write { key, value: Value(op.value) },
            Packed::READ_UNKNOWN => Seen::Unknown,
            Packed::READ_NOTHING => Seen::Nothing,
            Packed::READ_VALUE => Seen::Value(Value(op.value)),
            length => Seen::List(self.lists.list(op.value, length)),
        };
        MicroOp::Read { key, seen }
    }
}

impl fmt::Debug for Transactions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for id in self.ids() {
            let (process, end) = (self.process(id), self.outcome(id));
            let (from, to) = (self.invoked(id), self.completed(id));
            writeln!(f, "T{} {process} {from}..{to:?} {end:?}: {}", id.0, self.describe(id))?;
        }
        Ok(())
    }
}

/// Converts a count to 32 bits.
fn number(count: usize) -> u32 {
    u32::try_from(count).expect("readers limit the size of a history")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn integer(history: &mut Transactions, numbers: &[i64]) -> Vec<Value> {
        numbers.iter().map(|number| history.value(Name::Integer(*number))).collect()
    }

    #[test]
    fn reads_share_what_they_show() {
        let mut history = Transactions::default();
        let key = history.key(Name::Integer(-7));
        let lists = [&[1, 2][..], &[1], &[], &[1, 2, 3], &[1, 3], &[1, 3, 2], &[2]];
        for (place, list) in (0..).zip(lists) {
            let values = integer(&mut history, list);
            let seen = Seen::List(&values);
            let id = history.begin(ProcessId(0), 2 * place, &[MicroOp::Read { key, seen }]);
            history.end(id, 2 * place + 1, End::Ok, &[MicroOp::Read { key, seen }]);
        }
        let told: Vec<String> = history.ids().map(|id| history.describe(id)).collect();
        let expected = ["[1 2]", "[1]", "nothing", "[1 2 3]", "[1 3]", "[1 3 2]", "[2]"];
        assert_eq!(told, expected.map(|list| format!("read -7 {list}")));
        assert_eq!(history.lists.count(), 3, "[1 2 3], [1 3 2] and [2]");
    }

    #[test]
    fn reads_of_failed_or_open_transactions_show_nothing() {
        let mut history = Transactions::default();
        let key = history.key(Name::Text("x"));
        let values = integer(&mut history, &[1 << 40]);
        let read = |seen| [MicroOp::Read { key, seen }];
        for (end, seen) in [
            (End::Failed, Seen::List(&values)),
            (End::Unknown, Seen::Nothing),
            (End::Unknown, Seen::Value(values[0])),
            (End::Ok, Seen::Nothing),
        ] {
            let id = history.begin(ProcessId(3), 0, &read(Seen::Unknown));
            history.end(id, 1, end, &read(seen));
        }
        let told: Vec<String> = history.ids().map(|id| history.describe(id)).collect();
        assert_eq!(told, ["read x", "read x", "read x 1099511627776", "read x nothing"]);
    }

    #[test]
    fn a_response_may_have_other_micro_ops_than_its_request() {
        let mut history = Transactions::default();
        let key = history.key(Name::Text("x"));
        let value = history.value(Name::Text("a"));
        let id = history.begin(ProcessId(0), 0, &[]);
        let other = history.begin(ProcessId(1), 1, &[MicroOp::Write { key, value }]);
        history.end(id, 2, End::Ok, &[MicroOp::Append { key, value }]);
        assert_eq!(history.completed(other), None);
        assert_eq!(history.completed(id), Some(2));
        assert_eq!(history.describe(id), "append a to x");
        assert_eq!(history.describe(other), "write x a");
    }
}
