//! The writes of a [`Wal`] as data, for engines with a real disk.

use std::fmt::Debug;
use std::hash::Hash;

use serde::{Deserialize, Serialize};

use super::{Disk, Undo, Wal};

/// The combined effect of one or more writes to a [`Wal`]. The fields are applied in order.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Change<Register, Entry> {
    /// The new register, if it is overwritten.
    pub register: Option<Register>,
    /// The number of entries to remove from the front of the log.
    pub discard: u64,
    /// How many of the remaining entries to keep. The rest are truncated.
    pub keep: u64,
    /// The entries to append.
    pub append: Vec<Entry>,
}

impl<Register, Entry> Wal<Register, Entry>
where
    Register: Clone + Eq + Hash + Debug + Default + 'static,
    Entry: Clone + Eq + Hash + Debug + 'static,
{
    /// Returns the combined effect of the oldest `writes` unsynced writes.
    ///
    /// ```
    /// # use splitbrain_core::{Disk, Wal};
    /// let mut disk: Wal<u64, &str> = Wal::default();
    /// let mut copy = disk.clone();
    /// disk.append("a");
    /// disk.set(7);
    /// copy.redo(disk.change(2));
    /// disk.sync(2);
    /// assert_eq!(copy, disk);
    /// ```
    pub fn change(&self, writes: u32) -> Change<Register, Entry> {
        let count = (writes as usize).min(self.undo.len());
        if count < self.undo.len() {
            let mut earlier = self.clone();
            earlier.crash(writes, false);
            return self.changed(count, &earlier);
        }
        self.changed(count, self)
    }

    /// Returns the change that turns an empty disk into this one.
    pub fn state(&self) -> Change<Register, Entry> {
        let (register, append) = (Some(self.register.clone()), self.log.clone());
        Change { register, discard: 0, keep: 0, append }
    }

    /// Applies a change. The result is durable.
    pub fn redo(&mut self, change: Change<Register, Entry>) {
        let place = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
        self.log.drain(..place(change.discard).min(self.log.len()));
        self.log.truncate(place(change.keep));
        self.log.extend(change.append);
        if let Some(register) = change.register {
            self.register = register;
        }
    }

    /// The change that the first `count` unsynced writes make. `then` is the disk after these
    /// writes.
    fn changed(&self, count: usize, then: &Self) -> Change<Register, Entry> {
        let durable = self.undo.iter().fold(self.log.len(), |length, undo| match undo {
            Undo::Set(_) => length,
            Undo::Append => length.wrapping_sub(1), // a later step may undo the wrap-around
            Undo::Truncate(cut) | Undo::Discard(cut) => length.wrapping_add(cut.len()),
        });
        let (mut discard, mut keep, mut new) = (0, durable, 0);
        let mut register = None;
        for undo in &self.undo[..count] {
            match undo {
                Undo::Set(_) => register = Some(then.register.clone()),
                Undo::Append => new += 1,
                Undo::Truncate(cut) => {
                    let of_new = cut.len().min(new);
                    new -= of_new;
                    keep -= cut.len() - of_new;
                }
                Undo::Discard(cut) => {
                    let of_old = cut.len().min(keep);
                    keep -= of_old;
                    discard += of_old;
                    new -= cut.len() - of_old;
                }
            }
        }
        let append = then.log[then.log.len() - new..].to_vec();
        Change { register, discard: discard as u64, keep: keep as u64, append }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn changes_repeat_what_the_writes_did() {
        for seed in 0..2_000 {
            let mut rng = Key::new(seed).rng();
            let (mut disk, mut copy) = (Wal::<u64, u64>::default(), Wal::default());
            for step in 0..30 {
                let place = usize::try_from(rng.below(8)).unwrap();
                match rng.below(8) {
                    0 => disk.set(step),
                    1 => disk.truncate(place),
                    2 => disk.discard(place),
                    3 => {
                        let writes =
                            u32::try_from(rng.below(u64::from(disk.unsynced()) + 1)).unwrap();
                        copy.redo(disk.change(writes));
                        disk.sync(writes);
                        let mut durable = disk.clone();
                        durable.crash(0, false);
                        assert_eq!(copy, durable, "seed {seed}, step {step}");
                    }
                    _ => disk.append(step),
                }
            }
            let mut other = Wal::default();
            disk.sync(disk.unsynced());
            other.redo(disk.state());
            assert_eq!(other, disk);
        }
    }
}
