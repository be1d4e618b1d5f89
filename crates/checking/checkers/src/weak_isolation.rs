//! Decides exactly whether transactions are read committed, read atomic or causally consistent.
//!
//! PROBLEM     If the order of a register's versions is unknown, a search for cycles finds little
//!             (rw_register.rs). But three weak isolation levels can be decided without this order,
//!             in a few seconds for a million reads and writes.
//! IDEA        Each level defines which transactions a reader must know. Suppose the reader knows
//!             T2, which writes x, but reads x from T1. Then T1 must be newer than T2. The level
//!             holds exactly if these conclusions, the order of each session, and the dependencies
//!             of reads on writes have no cycle [biswas2019 §3].
//! RULES       A reader must know these transactions:
//!             read committed   those that it has already read from in this transaction
//!                              (`NON-MONOTONIC-READ`);
//!             read atomic      all that it reads from, and all earlier ones of its session
//!                              (`FRACTURED-READ`);
//!             causal           also everything that these depend on (`CAUSAL-NO-ORDER`).
//!             At all levels, no transaction depends on itself (`CAUSAL-CYCLE`), and a read shows
//!             the last write of a transaction that happened: see within.rs.
//! CAVEATS     Only one transaction may write a value to a key. A read of a value with several
//!             writers is left out, and the verdict is unknown if the other reads are correct. Of a
//!             list, only the last element counts.
//! READ NEXT   memory/sessions.rs → weak_isolation/within.rs → memory/commit_order.rs

mod reason;
pub(crate) mod within;

use splitbrain_core::{Finding, Verdict};

use crate::budget::Budget;
use crate::memory::causality::topological;
use crate::memory::commit_order::{Commit, Overtaken, order_with, overtaken};
use crate::memory::sessions::{INITIAL, ReadFrom, Sessions};
use crate::transaction::Transactions;

use within::Order;

/// The required isolation level.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Level {
    /// A transaction reads only committed data, and nothing older than what it has already seen.
    ReadCommitted,
    /// A transaction is visible completely or not at all.
    ReadAtomic,
    /// The same, and everything that a visible transaction depends on is visible, too.
    Causal,
}

impl Level {
    /// All levels, the weakest first. Each implies the previous ones.
    pub const ALL: [Self; 3] = [Self::ReadCommitted, Self::ReadAtomic, Self::Causal];

    /// The name on a command line.
    ///
    /// ```
    /// use splitbrain_checkers::weak_isolation::Level;
    /// assert_eq!(Level::ReadAtomic.name(), "read-atomic");
    /// ```
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadCommitted => "read-committed",
            Self::ReadAtomic => "read-atomic",
            Self::Causal => "causal",
        }
    }
}

/// Judges a history of transactions over registers.
///
/// ```
/// use splitbrain_checkers::transaction::{MicroOp, Name, Seen, Transactions};
/// use splitbrain_checkers::weak_isolation::{Level, judge};
/// use splitbrain_checkers::Budget;
/// use splitbrain_core::{End, ProcessId, Validity};
///
/// // T0 writes x and y; T1 sees its y, and not its x.
/// let mut history = Transactions::default();
/// let x = history.key(Name::Text("x"));
/// let y = history.key(Name::Text("y"));
/// let value = history.value(Name::Integer(1));
/// let writes = [MicroOp::Write { key: x, value }, MicroOp::Write { key: y, value }];
/// let reads = [
///     MicroOp::Read { key: x, seen: Seen::Nothing },
///     MicroOp::Read { key: y, seen: Seen::Value(value) },
/// ];
/// for (process, ops) in [(0, writes), (1, reads)] {
///     let id = history.begin(ProcessId(process), process, &ops);
///     history.end(id, 2 + process, End::Ok, &ops);
/// }
/// let validity = |level| judge(&history, level, Budget::default()).validity();
/// assert_eq!(validity(Level::ReadCommitted), Validity::Valid);
/// assert_eq!(validity(Level::ReadAtomic), Validity::Invalid);
/// ```
pub fn judge(history: &Transactions, level: Level, budget: Budget) -> Verdict {
    let (sessions, mut verdict) = within::sessions(history, Order::OfSessions, &[]);
    if !verdict.findings.is_empty() {
        return verdict;
    }
    match one_order(history, &sessions, &[], level, budget) {
        Ok(finding) => verdict.findings.extend(finding),
        Err(why) => verdict.undecided.push(why),
    }
    verdict
}

/// Looks for an order of the transactions that satisfies the level. Returns `None` if there is one,
/// and otherwise the reason why there is none. `listed` has pairs of transactions whose order is
/// already known, by their numbers in the history.
///
/// # Errors
/// If the budget is too small. The message says how much is missing.
pub(crate) fn one_order(
    history: &Transactions,
    sessions: &Sessions,
    listed: &[(u32, u32)],
    level: Level,
    budget: Budget,
) -> Result<Option<Finding>, String> {
    let bytes = memory_bytes(sessions, level);
    if bytes > budget.memory_bytes {
        let limit = budget.memory_bytes;
        return Err(format!("the check needs up to {bytes} bytes, but the limit is {limit}"));
    }
    let order = topological(sessions);
    if order.len() < sessions.len() {
        return Ok(Some(reason::circular(history, sessions, &order)));
    }
    let mut node_of = vec![INITIAL; if listed.is_empty() { 0 } else { history.len() }];
    for node in sessions.nodes().filter(|_| !listed.is_empty()) {
        node_of[sessions.operation(node)] = node;
    }
    let listed = |visit: &mut dyn FnMut(Overtaken) -> bool| {
        let steps = listed.iter().map(|(older, newer)| {
            let [older, newer] = [older, newer].map(|id| node_of[*id as usize]);
            Overtaken { newer, older, reader: INITIAL }
        });
        steps.filter(|step| step.older != INITIAL && step.newer != INITIAL).all(visit)
    };
    let commit = order_with(sessions, &order, |visit| {
        let _ = listed(&mut *visit)
            && match level {
                Level::ReadCommitted => {
                    sessions.nodes().all(|node| read_committed(sessions, node, visit))
                }
                Level::ReadAtomic => {
                    sessions.nodes().all(|node| read_atomic(sessions, node, visit))
                }
                Level::Causal => overtaken(sessions, &order, visit),
            };
    });
    Ok(match commit {
        Commit::Exists => None,
        Commit::Cycle(steps) => Some(reason::finding(history, sessions, level, &steps)),
    })
}

/// The maximum memory of the search, in bytes: for each transaction, its steps and, if others still
/// need it, its clock.
fn memory_bytes(sessions: &Sessions, level: Level) -> u64 {
    let (nodes, width) = (sessions.len() as u64, sessions.count() as u64);
    match level {
        Level::ReadCommitted | Level::ReadAtomic => nodes * 48,
        Level::Causal => nodes * (4 * width + 48),
    }
}

/// Visits the conclusions for read committed: after a read from `older`, every read of a key that
/// `older` wrote must return this write or a newer one.
fn read_committed(
    sessions: &Sessions,
    node: u32,
    visit: &mut dyn FnMut(Overtaken) -> bool,
) -> bool {
    let reads = Reads::new(sessions, node);
    let mut first = 0;
    sessions.writers(node).iter().all(|older| {
        while reads.in_order[first].writer != *older {
            first += 1;
        }
        reads.of_others(sessions, *older, first, visit)
    })
}

/// Visits the conclusions for read atomic. They concern the transactions that this one reads from,
/// and the earlier ones of its session. A read of a key that one of them wrote must return this
/// write or a newer one.
fn read_atomic(sessions: &Sessions, node: u32, visit: &mut dyn FnMut(Overtaken) -> bool) -> bool {
    let reads = Reads::new(sessions, node);
    let own = reads.in_order.iter().all(|read| match sessions.own_latest(read.key, node) {
        Some(older) if older != read.writer => {
            visit(Overtaken { newer: read.writer, older, reader: node })
        }
        _ => true,
    });
    let mut writers = sessions.writers(node).iter();
    own && writers.all(|older| reads.of_others(sessions, *older, 0, visit))
}

/// The reads of one transaction.
struct Reads<'a> {
    node: u32,
    in_order: &'a [ReadFrom],
    /// If there are many reads: the key of each read and its position in `in_order`, sorted by key.
    by_key: Vec<(u32, usize)>,
}

impl<'a> Reads<'a> {
    fn new(sessions: &'a Sessions, node: u32) -> Self {
        const MANY: usize = 16;
        let in_order = sessions.reads(node);
        let mut by_key = Vec::new();
        if in_order.len() > MANY {
            by_key.extend(in_order.iter().enumerate().map(|(place, read)| (read.key, place)));
            by_key.sort_unstable();
        }
        Self { node, in_order, by_key }
    }

    /// Visits the reads, from position `from` on, of keys that `older` writes, if they return the
    /// value of another transaction. If a key is read several times, the first read is enough: its
    /// writer comes before that of the next read. Takes time proportional to the shorter of the two
    /// lists (these reads, and the keys that `older` writes), so all transactions together take
    /// O(n^1.5) [moldrup2025 §4].
    fn of_others(
        &self,
        sessions: &Sessions,
        older: u32,
        from: usize,
        visit: &mut dyn FnMut(Overtaken) -> bool,
    ) -> bool {
        let writes = sessions.writes(older);
        let mut tell = |read: &ReadFrom| {
            let step = Overtaken { newer: read.writer, older, reader: self.node };
            read.writer == older || visit(step)
        };
        let few = self.by_key.is_empty() || self.in_order.len() - from <= writes.len();
        if few {
            let mut reads = self.in_order[from..].iter();
            return reads.all(|read| writes.binary_search(&read.key).is_err() || tell(read));
        }
        writes.iter().all(|key| {
            let at = self.by_key.partition_point(|entry| *entry < (*key, from));
            let entries = self.by_key[at..].iter().take_while(|(other, _)| other == key);
            let mut reads = entries.map(|(_, place)| &self.in_order[*place]);
            reads.find(|read| read.writer != older).is_none_or(&mut tell)
        })
    }
}
