//! A disk that a library's storage can own.
//!
//! Storage traits usually expect an object that owns its data, but `cx.disk` can only be borrowed,
//! and a record log would duplicate the library's types. [`Stored`] is instead a shared handle to
//! any value. It records each write as a closure, and after a crash it rebuilds the value by
//! replaying the writes that survived.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, TryLockError};

use splitbrain_core::opaque::OpaqueDisk;

/// A value of type `T` on a node's simulated disk. Clones are handles to the same value until the
/// node crashes.
///
/// ```
/// # use splitbrain_core::opaque::OpaqueDisk;
/// let mut disk = splitbrain::own::Stored::<Vec<&str>>::default();
/// let storage = disk.clone();
/// storage.write(|log| log.push("a"));
/// disk.end_sync(1); // the simulator does this at cx.sync()
/// storage.write(|log| log.push("b"));
/// assert_eq!((disk.read().len(), disk.synced().len()), (2, 1));
/// ```
#[derive(Default)]
pub struct Stored<T>(Arc<Shared<T>>);

#[derive(Default)]
struct Shared<T> {
    value: RwLock<T>,
    /// A value with so many of the writes. It catches up with the syncs when somebody looks at it.
    synced: RwLock<(T, usize)>,
    /// All writes, and the number of those that are durable.
    writes: RwLock<(Vec<Write<T>>, usize)>,
}

type Write<T> = Arc<dyn Fn(&mut T) + Send + Sync>;

impl<T> Stored<T> {
    /// Returns the current value, including unsynced writes.
    pub fn read(&self) -> impl Deref<Target = T> {
        reading(&self.0.value)
    }

    /// Atomically modifies the value. A crash may lose the write unless it has been synced.
    ///
    /// The closure is replayed after each crash, so it must have no other side effects.
    ///
    /// # Panics
    /// Panics if a guard returned by [`read`](Self::read) is still alive.
    #[track_caller]
    pub fn write<R>(&self, change: impl FnOnce(&mut T) -> R + Clone + Send + Sync + 'static) -> R {
        let result = change.clone()(&mut writing(&self.0.value));
        writing(&self.0.writes).0.push(Arc::new(move |value| _ = change.clone()(value)));
        result
    }

    /// Returns the value with only its synced writes applied, for use in assertions.
    pub fn synced(&self) -> impl Deref<Target = T> {
        let (writes, durable) = &*reading(&self.0.writes);
        if reading(&self.0.synced).1 < *durable {
            let (value, applied) = &mut *writing(&self.0.synced);
            writes[*applied..*durable].iter().for_each(|write| write(value));
            *applied = *durable;
        }
        First(reading(&self.0.synced))
    }

    /// The number of all writes, and of those that are durable.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let (writes, durable) = &*reading(&self.0.writes);
        (writes.len(), *durable)
    }
}

impl<T: Default + 'static> OpaqueDisk for Stored<T> {
    fn unsynced_writes(&self) -> u32 {
        let (all, durable) = self.counts();
        u32::try_from(all - durable).unwrap_or(u32::MAX)
    }

    fn end_sync(&mut self, writes: u32) {
        let (all, durable) = &mut *writing(&self.0.writes);
        *durable = all.len().min(*durable + writes as usize);
    }

    /// The handles of the crashed node keep the old value, so their last writes have no effect.
    fn lose_writes(&mut self, kept: u32, _: bool) {
        self.end_sync(kept);
        let (mut writes, durable) = std::mem::take(&mut *writing(&self.0.writes));
        writes.truncate(durable);
        let mut value = T::default();
        writes.iter().for_each(|write| write(&mut value));
        let (value, writes) = (RwLock::new(value), RwLock::new((writes, durable)));
        self.0 = Arc::new(Shared { value, writes, synced: RwLock::default() });
    }

    fn damage_record(&mut self, _: u64) -> bool {
        false
    }
}

impl<T> Clone for Stored<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for Stored<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Stored")
    }
}

struct First<'a, T>(RwLockReadGuard<'a, (T, usize)>);

impl<T> Deref for First<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

/// A run has one thread. So a lock that is taken would never be released, and a panic that has
/// poisoned one has crashed the node.
fn reading<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    match lock.try_read() {
        Err(TryLockError::WouldBlock) => panic!("the disk was read during a write"),
        Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
        Ok(guard) => guard,
    }
}

#[track_caller]
fn writing<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    match lock.try_write() {
        Err(TryLockError::WouldBlock) => {
            panic!("cannot write to the disk while a read() guard is held")
        }
        Err(TryLockError::Poisoned(poisoned)) => PoisonError::into_inner(poisoned),
        Ok(guard) => guard,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_keeps_a_prefix_and_cuts_off_the_old_handles() {
        for (kept, left) in [(0, "a"), (1, "ab"), (9, "abc")] {
            let mut disk = Stored::<String>::default();
            let old = disk.clone();
            "abc".chars().for_each(|letter| old.write(move |text| text.push(letter)));
            disk.end_sync(1);
            assert_eq!((&**disk.synced(), disk.unsynced_writes()), ("a", 2));
            disk.lose_writes(kept, false);
            old.write(|text| text.push('z'));
            assert_eq!((&**disk.read(), &**disk.synced(), disk.unsynced_writes()), (left, left, 0));
        }
    }

    #[test]
    #[should_panic(expected = "while a read() guard is held")]
    fn a_write_during_a_read_does_not_hang() {
        let disk = Stored::<u8>::default();
        let _read = disk.read();
        disk.write(|value| *value = 1);
    }
}
