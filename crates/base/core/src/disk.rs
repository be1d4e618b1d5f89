//! Persistent storage, the only part of a node that survives a crash.

mod change;

use std::fmt::Debug;
use std::hash::Hash;

use serde::{Deserialize, Serialize};

use crate::story::{Deed, report};

pub use change::Change;

/// A node's persistent storage. A write starts out *unsynced*, and a crash may lose it until
/// [`Context::sync`] makes it durable.
///
/// Only engines call these methods. Nodes use the methods on [`Wal`] instead.
///
/// [`Context::sync`]: crate::Context::sync
pub trait Disk: Clone + Eq + Hash + Debug + Default + 'static {
    /// Returns the number of writes that are not yet durable.
    fn unsynced(&self) -> u32;
    /// Makes the oldest `writes` unsynced writes durable.
    fn sync(&mut self, writes: u32);
    /// Simulates a crash that keeps only the oldest `kept` unsynced writes. If `torn` is set, the
    /// next write was partially written.
    fn crash(&mut self, kept: u32, torn: bool);
    /// Simulates bit rot by corrupting one durable record, selected by `pick`. Returns `false` if
    /// there are no records.
    fn rot(&mut self, pick: u64) -> bool;
    /// Whether an unsynced write removes the beginning of a log.
    #[doc(hidden)]
    fn is_compacting(&self) -> bool {
        false
    }
}

/// No disk: a crash loses everything.
impl Disk for () {
    fn unsynced(&self) -> u32 {
        0
    }
    fn sync(&mut self, _: u32) {}
    fn crash(&mut self, _: u32, _: bool) {}
    fn rot(&mut self, _: u64) -> bool {
        false
    }
}

/// Corruption that a [`Wal`] detects after a restart. Records are checksummed, so corruption is
/// always detected and corrupt data is never returned.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Damage {
    /// The last record was only partly written, and was dropped. It had not been synced, so no
    /// durable write is lost.
    TornTail,
    /// A synced log record is corrupt, so the log was truncated just before it.
    ///
    /// The lost entries may include some that the node has acknowledged. A node that carries on as
    /// if it had never received them can violate agreement [alagappan2018 §2].
    Log {
        /// The number of lost entries.
        lost: u32,
    },
    /// The register was corrupt and has been reset to its default value.
    Register,
}

/// A write-ahead log that stores a list of entries and one overwritable value, the *register*.
///
/// For example, Raft keeps its term and vote in the register and its entries in the log. The same
/// structure suits a Paxos acceptor or two-phase commit. Writes are visible immediately, but are
/// not durable until you call [`Context::sync`](crate::Context::sync).
///
/// ```
/// # use splitbrain_core::{Disk, Wal};
/// let mut disk: Wal<u64, &str> = Wal::default();
/// disk.append("a");
/// disk.sync(1);              // an engine does this at cx.sync()
/// disk.append("b");
/// disk.set(7);
/// disk.crash(1, false);      // the machine stops: one of two unsynced writes is on disk
/// assert_eq!((disk.log(), *disk.get()), (&["a", "b"][..], 0));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Wal<Register, Entry> {
    register: Register,
    log: Vec<Entry>,
    /// The steps that undo the unsynced writes, in the order of these writes. With these steps, a
    /// crash restores the durable data, so the disk needs no second copy of it. A sync removes the
    /// steps of the synced writes, so two synced disks with the same data are equal (`==`).
    undo: Vec<Undo<Register, Entry>>,
    damage: Option<Damage>,
    /// Whether a damaged record is still on the disk: no sync has replaced it yet.
    is_rotten: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Undo<Register, Entry> {
    Set(Register),
    Append,
    Truncate(Vec<Entry>),
    Discard(Vec<Entry>),
}

impl<Register: Default, Entry> Default for Wal<Register, Entry> {
    fn default() -> Self {
        let (register, log, undo) = (Register::default(), Vec::new(), Vec::new());
        Self { register, log, undo, damage: None, is_rotten: false }
    }
}

impl<Register, Entry> Wal<Register, Entry> {
    /// Returns the register's current value, even if it has not been synced.
    pub const fn get(&self) -> &Register {
        &self.register
    }

    /// Returns the log entries, including unsynced ones.
    pub fn log(&self) -> &[Entry] {
        &self.log
    }

    /// Overwrites the register.
    #[track_caller]
    pub fn set(&mut self, register: Register) {
        let old = std::mem::replace(&mut self.register, register);
        report(Deed::Write, String::new);
        self.undo.push(Undo::Set(old));
    }

    /// Appends an entry to the log.
    #[track_caller]
    pub fn append(&mut self, entry: Entry) {
        self.log.push(entry);
        report(Deed::Write, String::new);
        self.undo.push(Undo::Append);
    }

    /// Shortens the log to its first `length` entries. Does nothing if it is already that short.
    #[track_caller]
    pub fn truncate(&mut self, length: usize) {
        if length < self.log.len() {
            report(Deed::Write, String::new);
            self.undo.push(Undo::Truncate(self.log.split_off(length)));
        }
    }

    /// Removes up to `count` entries from the front of the log, for example after a snapshot. The
    /// remaining entries shift down to start at index 0.
    #[track_caller]
    pub fn discard(&mut self, count: usize) {
        if count > 0 && !self.log.is_empty() {
            let count = count.min(self.log.len());
            report(Deed::Write, String::new);
            self.undo.push(Undo::Discard(self.log.drain(..count).collect()));
        }
    }

    /// Returns the corruption that was detected at startup, if any.
    ///
    /// A corrupt log or register is reported on every restart until a sync completes. This lets a
    /// node record that it lost data, even if it crashes again while doing so.
    pub const fn damage(&self) -> Option<Damage> {
        self.damage
    }

    /// Returns a copy of the disk with the given functions applied to the register and to each
    /// entry, for example to rename nodes. Durable writes stay durable, and unsynced writes stay
    /// unsynced.
    #[must_use]
    pub fn map(
        &self,
        register: impl Fn(&Register) -> Register,
        entry: impl Fn(&Entry) -> Entry,
    ) -> Self {
        let entries = |entries: &[Entry]| entries.iter().map(&entry).collect();
        let undo = |undo: &Undo<Register, Entry>| match undo {
            Undo::Set(old) => Undo::Set(register(old)),
            Undo::Append => Undo::Append,
            Undo::Truncate(tail) => Undo::Truncate(entries(tail)),
            Undo::Discard(head) => Undo::Discard(entries(head)),
        };
        Self {
            register: register(&self.register),
            log: entries(&self.log),
            undo: self.undo.iter().map(undo).collect(),
            damage: self.damage,
            is_rotten: self.is_rotten,
        }
    }
}

impl<Register, Entry> Disk for Wal<Register, Entry>
where
    Register: Clone + Eq + Hash + Debug + Default + 'static,
    Entry: Clone + Eq + Hash + Debug + 'static,
{
    fn unsynced(&self) -> u32 {
        u32::try_from(self.undo.len()).unwrap_or(u32::MAX)
    }

    fn is_compacting(&self) -> bool {
        // A log may also be emptied, and written again.
        let mut length = self.log.len();
        self.undo.iter().rev().any(|undo| match undo {
            Undo::Set(_) => false,
            Undo::Append => {
                length -= 1;
                false
            }
            Undo::Truncate(tail) => {
                length += tail.len();
                length == tail.len()
            }
            Undo::Discard(_) => true,
        })
    }

    fn sync(&mut self, writes: u32) {
        self.undo.drain(..(writes as usize).min(self.undo.len()));
        self.is_rotten &= writes == 0;
    }

    fn crash(&mut self, kept: u32, torn: bool) {
        if !self.is_rotten {
            let is_torn = torn && (kept as usize) < self.undo.len();
            self.damage = is_torn.then_some(Damage::TornTail);
        }
        while self.undo.len() > kept as usize {
            match self.undo.pop() {
                Some(Undo::Set(register)) => self.register = register,
                Some(Undo::Append) => {
                    self.log.pop();
                }
                Some(Undo::Truncate(mut tail)) => self.log.append(&mut tail),
                Some(Undo::Discard(mut head)) => {
                    head.append(&mut self.log);
                    self.log = head;
                }
                None => break,
            }
        }
        self.undo.clear();
    }

    fn rot(&mut self, pick: u64) -> bool {
        let (records, register) = (self.log.len() as u64, Register::default() != self.register);
        if records + u64::from(register) == 0 {
            return false;
        }
        let victim = pick % (records + u64::from(register));
        if victim < records {
            let keep = usize::try_from(victim).unwrap_or(usize::MAX);
            let lost = u32::try_from(self.log.len() - keep).unwrap_or(u32::MAX);
            self.log.truncate(keep);
            self.damage = Some(Damage::Log { lost });
        } else {
            self.register = Register::default();
            self.damage = Some(Damage::Register);
        }
        self.is_rotten = true;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written() -> Wal<u64, char> {
        let mut disk = Wal::default();
        disk.append('a');
        disk.append('b');
        disk.set(1);
        disk.sync(3);
        disk.truncate(1);
        disk.append('c');
        disk.set(2);
        disk
    }

    #[test]
    fn a_crash_keeps_any_prefix_of_the_unsynced_writes() {
        let images = [("ab", 1), ("a", 1), ("ac", 1), ("ac", 2)];
        for (kept, (log, register)) in (0..).zip(images) {
            let mut disk = written();
            disk.crash(kept, false);
            assert_eq!(disk.log().iter().collect::<String>(), log, "{kept} writes kept");
            assert_eq!(*disk.get(), register);
            assert_eq!((disk.unsynced(), disk.damage()), (0, None));
        }
    }

    #[test]
    fn a_mapped_disk_crashes_as_the_other_does() {
        for kept in 0..=3 {
            let mut disk = written();
            let mut mapped = disk.map(|register| register + 10, char::to_ascii_uppercase);
            disk.crash(kept, false);
            mapped.crash(kept, false);
            assert_eq!(*mapped.get(), *disk.get() + 10, "{kept} writes kept");
            let upper: Vec<char> = disk.log().iter().map(char::to_ascii_uppercase).collect();
            assert_eq!(mapped.log(), upper);
        }
    }

    #[test]
    fn a_crash_brings_back_what_was_discarded() {
        for (kept, log) in [(0, "abcd"), (1, "cd"), (2, "cde"), (3, "")] {
            let mut disk: Wal<u64, char> = Wal::default();
            "abcd".chars().for_each(|entry| disk.append(entry));
            disk.sync(4);
            disk.discard(2);
            disk.append('e');
            disk.discard(9);
            disk.crash(kept, false);
            assert_eq!(disk.log().iter().collect::<String>(), log, "{kept} writes kept");
        }
    }

    #[test]
    fn a_torn_record_is_dropped_and_reported() {
        let mut disk = written();
        disk.crash(1, true);
        assert_eq!((disk.log(), disk.damage()), (&['a'][..], Some(Damage::TornTail)));
        let mut whole = written();
        whole.crash(3, true);
        assert_eq!(whole.damage(), None, "nothing was being written, so nothing is torn");
    }

    #[test]
    fn rot_is_noticed_and_never_returned_as_data() {
        let mut disk = written();
        disk.sync(3);
        assert!(disk.rot(1));
        assert_eq!((disk.log(), disk.damage()), (&['a'][..], Some(Damage::Log { lost: 1 })));
        assert!(disk.rot(1));
        assert_eq!((*disk.get(), disk.damage()), (0, Some(Damage::Register)));
        assert!(!Wal::<u64, u64>::default().rot(9), "an empty disk cannot rot");
    }

    #[test]
    fn rot_is_reported_at_every_start_until_a_sync() {
        let mut disk = written();
        disk.sync(3);
        assert!(disk.rot(1));
        for (kept, torn) in [(0, false), (0, true), (1, false)] {
            disk.append('x');
            disk.crash(kept, torn);
            assert_eq!(disk.damage(), Some(Damage::Log { lost: 1 }));
        }
        disk.append('y');
        disk.sync(1);
        assert!(disk.damage().is_some(), "the report stays until the next start");
        disk.crash(0, false);
        assert_eq!(disk.damage(), None);
    }

    #[test]
    fn equal_contents_are_equal_values_once_synced() {
        let mut one = written();
        one.sync(3);
        let mut other = Wal::default();
        for entry in ['a', 'c'] {
            other.append(entry);
        }
        other.set(2);
        other.sync(3);
        assert_eq!(one, other);
    }
}
