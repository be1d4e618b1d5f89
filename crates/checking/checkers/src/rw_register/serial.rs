//! Finds a strictly serial order of a long history, in about linear time.
//!
//! PROBLEM     The exact search for an order (isolation/schedule.rs) needs memory that grows with
//!             the square of the number of transactions. But most long histories are valid, and few
//!             of their transactions overlap.
//! IDEA        Run the transactions one after another, as a judge of linearizability does. The next
//!             one is among those that began before any waiting one ended. It must read the current
//!             values, and must not replace a value that another transaction still has to read. The
//!             state then depends only on the set of transactions that have run [biswas2019 §4], so
//!             no set is tried twice.
//! RULES       An order counts only after `explains` has run it on plain registers.
//! CAVEATS     This search only proves that a history is valid. If it finds no order within its
//!             limits, the other checks decide.

use std::collections::VecDeque;

use splitbrain_core::{End, OperationId, Rng};

use super::index::{self, Index, NOTHING};
use crate::isolation::ByKey;
use crate::table::Table;
use crate::transaction::{Packed, Transactions};

/// The search may look at this number of open transactions for each one that it has put in order.
const STEPS_PER_TRANSACTION: u64 = 2_000;
/// The steps that the search may take in addition.
const STEPS_AT_FIRST: u64 = 100_000;
/// The number of past choices that the search can take back.
const CHOICES_KEPT: usize = 1_000;

/// Whether some order of the transactions that happened respects real time and explains all reads.
/// `false` means that none was found.
pub(super) fn exists(history: &Transactions, index: &Index, happened: &[bool]) -> bool {
    let order = Search::new(history, index, happened).order();
    order.is_some_and(|order| explains(history, &order))
}

/// An access to a register. Values are given by their nodes in the index.
#[derive(Clone, Copy)]
struct Touch {
    key: u32,
    read: Option<u32>,
    wrote: Option<u32>,
}

/// The transactions that have not run yet.
#[derive(Clone, Default)]
struct Waiting {
    /// Those that may run next, as far as real time is concerned: the end and the number of each,
    /// sorted by end.
    open: Vec<(u32, u32)>,
    /// The place of the first of the others in `Search::by_begin`.
    later: usize,
}

/// A state in which several transactions can run next.
struct Choice {
    waiting: Waiting,
    /// The length of the order in this state.
    done: usize,
    /// The number of open transactions that were tried.
    tried: usize,
}

struct Search<'a> {
    history: &'a Transactions,
    /// By transaction.
    touches: ByKey<Touch>,
    by_begin: Vec<u32>,
    /// By value: the number of transactions that still have to read it.
    readers: Vec<u32>,
    /// By key: its value.
    current: Vec<u32>,
    /// The values that the transactions in `order` have replaced.
    replaced: Vec<u32>,
    order: Vec<u32>,
    /// A hash of the set of transactions in `order`.
    set: u64,
    waiting: Waiting,
}

impl<'a> Search<'a> {
    fn new(history: &'a Transactions, index: &Index, happened: &[bool]) -> Self {
        let mut readers = vec![0; index.version_count()];
        let mut touches = Vec::with_capacity(index.accesses.all().len());
        let mut current = Vec::new();
        for key in 0..index.accesses.keys() {
            let node = |value: Option<u32>| index.node(key, value?);
            current.push(node(Some(NOTHING)).expect("each register begins without a value"));
            for access in index.accesses.of(key) {
                let touch = Touch { key, read: node(access.read), wrote: node(access.wrote) };
                touch.read.inspect(|read| readers[*read as usize] += 1);
                touches.push((access.transaction, touch));
            }
        }
        let touches =
            ByKey::new(history.len(), Touch { key: 0, read: None, wrote: None }, &touches);
        let ids = history.ids().filter(|id| happened[id.index()]);
        let mut by_begin: Vec<u32> = ids.map(|id| id.0).collect();
        by_begin.sort_by_key(|id| history.invoked(OperationId(*id)));
        let (replaced, order, waiting) = (Vec::new(), Vec::new(), Waiting::default());
        Self { history, touches, by_begin, readers, current, replaced, order, set: 0, waiting }
    }

    /// Searches depth first. Of several possible transactions, it first tries the one that ends
    /// first.
    fn order(mut self) -> Option<Vec<u32>> {
        let mut choices: VecDeque<Choice> = VecDeque::new();
        let mut visited: Table<u64, ()> = Table::default();
        let (mut steps, mut longest, mut tried) = (0, 0, 0);
        while self.order.len() < self.by_begin.len() {
            self.admit();
            longest = longest.max(self.order.len() as u64);
            steps += self.waiting.open.len() as u64;
            if steps > STEPS_AT_FIRST + STEPS_PER_TRANSACTION * longest {
                return None;
            }
            let open = &self.waiting.open;
            if let Some(at) = open.iter().position(|(_, id)| self.is_harmless(*id)) {
                self.run(at);
                continue;
            }
            let is_new = tried > 0 || visited.insert(self.set, ()).is_none();
            let mut possible = (tried..open.len()).filter(|at| self.can_run(open[*at].1));
            if let Some(at) = possible.next().filter(|_| is_new) {
                if possible.next().is_some() {
                    let (waiting, done) = (self.waiting.clone(), self.order.len());
                    choices.push_back(Choice { waiting, done, tried: at + 1 });
                    choices.drain(..choices.len().saturating_sub(CHOICES_KEPT));
                }
                self.run(at);
                tried = 0;
            } else {
                let choice = choices.pop_back()?;
                while self.order.len() > choice.done {
                    self.undo();
                }
                (self.waiting, tried) = (choice.waiting, choice.tried);
            }
        }
        Some(self.order)
    }

    /// Opens the transactions that began before the first open one ended.
    fn admit(&mut self) {
        let Waiting { open, later } = &mut self.waiting;
        while let Some(&id) = self.by_begin.get(*later) {
            if open.first().is_some_and(|(end, _)| *end < self.history.invoked(OperationId(id))) {
                break;
            }
            let entry = (ended(self.history, id), id);
            open.insert(open.partition_point(|other| *other < entry), entry);
            *later += 1;
        }
    }

    /// Whether the transaction reads the current values, and replaces none that is still needed.
    fn can_run(&self, id: u32) -> bool {
        self.touches.of(id).iter().all(|touch| {
            let current = self.current[touch.key as usize];
            let others = self.readers[current as usize] > u32::from(touch.read.is_some());
            touch.read.is_none_or(|read| read == current) && !(touch.wrote.is_some() && others)
        })
    }

    /// Whether the transaction can run, and no other transaction has to run before it. A write
    /// forces a choice only if somebody reads it, and if it could replace another value instead.
    fn is_harmless(&self, id: u32) -> bool {
        let is_read = |wrote: u32| self.readers[wrote as usize] > 0;
        let chooses = |touch: &Touch| touch.read.is_none() && touch.wrote.is_some_and(is_read);
        !self.touches.of(id).iter().any(chooses) && self.can_run(id)
    }

    /// Runs the open transaction at this place.
    fn run(&mut self, at: usize) {
        let (_, id) = self.waiting.open.remove(at);
        for touch in self.touches.of(id) {
            touch.read.inspect(|read| self.readers[*read as usize] -= 1);
            if let Some(wrote) = touch.wrote {
                self.replaced.push(std::mem::replace(&mut self.current[touch.key as usize], wrote));
            }
        }
        self.set ^= hash(id);
        self.order.push(id);
    }

    /// Takes back the last transaction of the order.
    fn undo(&mut self) {
        let id = self.order.pop().expect("a choice is never beyond the end of the order");
        self.set ^= hash(id);
        for touch in self.touches.of(id).iter().rev() {
            touch.read.inspect(|read| self.readers[*read as usize] += 1);
            if touch.wrote.is_some() {
                self.current[touch.key as usize] = self.replaced.pop().expect("`run` has kept it");
            }
        }
    }
}

/// Whether the order respects real time, and each acknowledged read shows the last write before it.
fn explains(history: &Transactions, order: &[u32]) -> bool {
    let mut values = vec![NOTHING; history.key_count()];
    let mut last_begin = 0;
    order.iter().all(|&id| {
        let is_acknowledged = history.outcome(OperationId(id)) == End::Ok;
        last_begin = last_begin.max(history.invoked(OperationId(id)));
        let fits = |op: &Packed| {
            let value = &mut values[op.key as usize];
            if op.form == Packed::WRITE {
                *value = op.value;
            }
            !is_acknowledged || index::seen(op).is_none_or(|seen| seen == *value)
        };
        last_begin <= ended(history, id) && history.packed_ops(OperationId(id)).iter().all(fits)
    })
}

/// When the transaction ended. A transaction of unknown outcome never ends.
fn ended(history: &Transactions, id: u32) -> u32 {
    let id = OperationId(id);
    history.completed(id).filter(|_| history.outcome(id) == End::Ok).unwrap_or(u32::MAX)
}

fn hash(id: u32) -> u64 {
    Rng::new(u64::from(id)).next_u64()
}

#[cfg(test)]
mod tests {
    use splitbrain_core::{ProcessId, Validity};

    use super::*;
    use crate::isolation::{MANY, Options, is_exact};
    use crate::rw_register::judge;
    use crate::transaction::{MicroOp, Name, Seen};

    /// Transaction `n` runs at the instant `10 n + 100`, and overlaps with some of its neighbours.
    /// One read in `stale` shows the value before the last one.
    fn history(seed: u64, length: u32, stale: u64) -> Transactions {
        let (mut rng, mut history) = (Rng::new(seed), Transactions::default());
        let keys = [0, 1, 2].map(|key| history.key(Name::Integer(key)));
        let mut held = [[Seen::Nothing; 2]; 3];
        let mut all = Vec::new();
        for number in 0..length {
            let mut ops = Vec::new();
            for place in 0..rng.between(1, 3) {
                let key = *rng.pick(&keys);
                let [old, last] = held[key.index()];
                if rng.below(2) == 0 {
                    let name = i64::from(number) * 3 + place.cast_signed();
                    let value = history.value(Name::Integer(name));
                    held[key.index()] = [last, Seen::Value(value)];
                    ops.push(MicroOp::Write { key, value });
                } else {
                    let seen = if rng.below(stale) == 0 { old } else { last };
                    ops.push(MicroOp::Read { key, seen });
                }
            }
            let [before, after] = [0; 2].map(|_| u32::try_from(rng.below(40)).unwrap());
            let end = if rng.below(10) == 0 { End::Unknown } else { End::Ok };
            all.push((number * 10 + 100 - before, number * 10 + 100 + after, number, end, ops));
        }
        all.sort_by_key(|(began, ..)| *began);
        for (began, ended, number, end, ops) in all {
            let id = history.begin(ProcessId(number), began, &ops);
            history.end(id, ended, end, &ops);
        }
        history
    }

    #[test]
    fn finds_an_order_exactly_if_the_exact_search_does() {
        let mut valid = [0; 2];
        for seed in 0..2_000 {
            let history = history(seed, 10, 8);
            let verdict = judge(&history, &Options::default());
            let (index, happened) = Index::new(&history);
            let found = exists(&history, &index, &happened);
            assert_eq!(found, verdict.findings.is_empty(), "seed {seed}: {verdict:?}");
            valid[usize::from(found)] += 1;
        }
        assert!(valid.iter().all(|count| *count > 200), "{valid:?}");
    }

    #[test]
    fn a_history_beyond_the_exact_search_is_decided() {
        let length = u32::try_from(MANY).unwrap() * 10;
        let verdict = judge(&history(1, length, u64::MAX), &Options::default());
        assert!(verdict.validity() == Validity::Valid && is_exact(&verdict), "{verdict:?}");
        let verdict = judge(&history(1, length, 500), &Options::default());
        assert_eq!(verdict.validity(), Validity::Invalid);
    }
}
