//! Why one transaction comes before another: the reads and appends that show it.

use splitbrain_core::{End, OperationId};

use crate::graph::Dependency;
use crate::isolation::{Explain, Why, key_text};
use crate::transaction::{Key, Packed, Transactions, Value};

use super::index::{Append, Index, NONE, NOTHING_READ, Read};

/// The maximum number of appends, and of reads, of each transaction that are searched for an
/// explanation.
const TRIED: usize = 1_000;

impl Explain for Index {
    fn why(&self, history: &Transactions, from: u32, kind: Dependency, to: u32) -> Why {
        let pair = Pair { history, index: self, from, to };
        let why = match kind {
            Dependency::Ww => pair.ww(),
            // If the outcome of a transaction is unknown, a wr edge may stand for an overwrite.
            Dependency::Wr => pair.wr().or_else(|| pair.ww()),
            _ => pair.rw(),
        };
        why.unwrap_or_else(|| {
            let phrase = format!("T{from} comes before T{to}");
            Why { sentence: phrase.clone(), phrase, key: None, witnesses: Vec::new() }
        })
    }
}

/// Two transactions. The first comes before the second.
struct Pair<'a> {
    history: &'a Transactions,
    index: &'a Index,
    from: u32,
    to: u32,
}

impl Pair<'_> {
    /// The appends of a transaction.
    fn appends(&self, transaction: u32) -> impl Iterator<Item = (u32, &Append)> {
        let ops = self.history.packed_ops(OperationId(transaction)).iter();
        let appends = ops.filter(|op| op.form == Packed::APPEND).take(TRIED);
        let appends = appends.filter(|op| !self.index.is_ambiguous(op.key));
        appends.filter_map(|op| Some((op.key, self.index.append(op.key, op.value)?)))
    }

    /// The reads of a transaction.
    fn reads(&self, transaction: u32) -> impl Iterator<Item = (u32, Read)> {
        let ops = self.history.packed_ops(OperationId(transaction)).iter();
        let reads = ops.filter(|op| op.form < Packed::LIST && !self.index.is_ambiguous(op.key));
        reads
            .take(TRIED)
            .map(move |op| (op.key, Read { transaction, list: op.value, length: op.form }))
    }

    fn name(&self, value: u32) -> String {
        self.history.value_name(Value(value)).to_string()
    }

    fn key(&self, key: u32) -> String {
        key_text(self.history, Key(key))
    }

    /// The part around `at` of the list that a read showed.
    fn shown(&self, read: &Read, at: u32) -> String {
        let list = self.history.list(read.list, read.length);
        self.history.describe_around(list, at as usize)
    }

    fn ww(&self) -> Option<Why> {
        let pairs = self.appends(self.to).flat_map(|(key, second)| {
            let firsts = self.appends(self.from).filter(move |(other, _)| *other == key);
            firsts.map(move |(_, first)| (key, first, second))
        });
        let ordered = pairs.filter(|(_, first, second)| first.place < second.place);
        let (key, first, second) = ordered.min_by_key(|(_, a, b)| b.place - a.place)?;
        let (from, to, name) = (self.from, self.to, self.key(key));
        let (a, b) = (self.name(first.value), self.name(second.value));
        let phrase = format!("T{to} appended {b} to {name} after T{from}'s {a}");
        if second.place == NONE {
            let read = self.witness(key, first.place)?;
            let sentence = format!(
                "T{to} appended {b} to {name} after T{from}'s {a}, because {} the new element \
                 and T{}'s read of {name} showed {}",
                self.unread(key, second),
                read.transaction,
                self.shown(&read, first.place),
            );
            return Some(self.because(phrase, sentence, key, &read));
        }
        let read = self.witness(key, second.place)?;
        let right = if second.place - first.place == 1 { "right " } else { "" };
        let sentence = format!(
            "T{to} appended {b} to {name} {right}after T{from}'s {a}: T{}'s read of {name} showed \
             {}",
            read.transaction,
            self.shown(&read, second.place),
        );
        Some(self.because(phrase, sentence, key, &read))
    }

    fn wr(&self) -> Option<Why> {
        let (from, to) = (self.from, self.to);
        let (key, read, append) = self.reads(to).find_map(|(key, read)| {
            let append = self.index.last_append(self.history, key, &read)?;
            (append.transaction == from).then_some((key, read, append))
        })?;
        let (name, a) = (self.key(key), self.name(append.value));
        let phrase = format!("T{to} read T{from}'s append of {a} to {name}");
        let sentence = format!(
            "T{to}'s read of {name} showed {}, ending with T{from}'s append of {a}",
            self.shown(&read, read.length),
        );
        Some(Why { phrase, sentence, key: Some(Key(key)), witnesses: Vec::new() })
    }

    fn rw(&self) -> Option<Why> {
        let (from, to) = (self.from, self.to);
        let pairs = self.reads(from).flat_map(|(key, read)| {
            let after = match self.index.version(self.history, key, &read) {
                Some(NOTHING_READ) => Some(0),
                Some(version) => Some(version + 1),
                None => None,
            };
            let missed = self.appends(to).filter(move |(other, append)| {
                *other == key && after.is_some_and(|after| append.place >= after)
            });
            missed.map(move |(_, append)| (key, read, append))
        });
        let (key, read, missed) = pairs.min_by_key(|(_, _, append)| append.place)?;
        let (name, b) = (self.key(key), self.name(missed.value));
        // A read in another order may show the element, and still end in an earlier version.
        let is_shown = self.history.list(read.list, read.length).contains(&Value(missed.value));
        let phrase = match is_shown {
            true => format!("T{from}'s read of {name} ends before T{to}'s append of {b}"),
            false => format!("T{from} missed T{to}'s append of {b} to {name}"),
        };
        if read.length == 0 {
            // Every append comes after an empty list, so no other read has to show it.
            let sentence =
                format!("T{from} read {name} as empty, so it ran before T{to} appended {b}");
            return Some(Why { phrase, sentence, key: Some(Key(key)), witnesses: Vec::new() });
        }
        let showed = format!("T{from}'s read of {name} showed {}", self.shown(&read, read.length));
        if missed.place == NONE {
            let sentence = format!(
                "{showed}, so it ran before T{to} appended {b} ({} that element)",
                self.unread(key, missed)
            );
            return Some(Why { phrase, sentence, key: Some(Key(key)), witnesses: Vec::new() });
        }
        let witness = self.witness(key, missed.place)?;
        let without = if is_shown { "whose last element is older than" } else { "without" };
        let sentence = format!(
            "{showed}, {without} the {b} that T{to} appended: T{}'s read of {name} showed {}",
            witness.transaction,
            self.shown(&witness, missed.place),
        );
        Some(self.because(phrase, sentence, key, &witness))
    }

    /// Says that an append is not among the versions of its list.
    fn unread(&self, key: u32, append: &Append) -> &'static str {
        let mut lists =
            self.index.shown(key).iter().map(|it| self.history.list(it.list, it.length));
        match lists.any(|list| list.contains(&Value(append.value))) {
            true => "the longest read lacks",
            false => "no read shows",
        }
    }

    fn because(&self, phrase: String, sentence: String, key: u32, read: &Read) -> Why {
        Why { phrase, sentence, key: Some(Key(key)), witnesses: vec![read.transaction] }
    }

    /// A read that shows a version, by a transaction that did not fail: preferably by one of the
    /// pair, otherwise the shortest read.
    fn witness(&self, key: u32, place: u32) -> Option<Read> {
        let shows = |read: &&Read| {
            let version = self.index.version(self.history, key, read);
            self.history.outcome(OperationId(read.transaction)) != End::Failed
                && self.index.is_beginning(key, read)
                && version.is_some_and(|version| version != NOTHING_READ && version >= place)
        };
        let reads = self.index.reads.of(key).iter().filter(shows);
        let is_other = |read: &Read| read.transaction != self.from && read.transaction != self.to;
        reads.min_by_key(|read| (is_other(read), read.length, read.transaction)).copied()
    }
}
