//! Files that forget, for tests: after a power cut, any part of what was not synced is missing.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use splitbrain_core::Rng;

use super::files::Files;
use super::frame::MARK_FILE;

/// The bytes that a disk writes at once.
const SECTOR: usize = 8;

/// A folder in memory. All copies are the same folder.
#[derive(Clone, Default, Debug)]
pub(super) struct Forgetful(Rc<RefCell<World>>);

#[derive(Default, Debug)]
struct World {
    contents: Vec<Content>,
    /// The names as a running system sees them, and as they are on the disk.
    names: BTreeMap<String, usize>,
    durable_names: BTreeMap<String, usize>,
    /// The changes of names since they were synced.
    unsynced: Vec<Change>,
    /// The file that was created last.
    current: usize,
    /// The number of changes until the power fails.
    left: u64,
    /// The mark, and what a power cut may leave of it: any earlier one.
    marks: Vec<Vec<u8>>,
}

#[derive(Default, Debug)]
struct Content {
    bytes: Vec<u8>,
    synced: usize,
}

#[derive(Clone, Debug)]
enum Change {
    Name(String, usize),
    Rename(String, String),
    Remove(String),
}

fn apply(names: &mut BTreeMap<String, usize>, change: &Change) {
    match change {
        Change::Name(name, file) => {
            names.insert(name.clone(), *file);
        }
        Change::Rename(from, to) => {
            if let Some(file) = names.remove(from) {
                names.insert(to.clone(), file);
            }
        }
        Change::Remove(name) => {
            names.remove(name);
        }
    }
}

impl World {
    /// Counts a change. After the last one, nothing works.
    fn step(&mut self) -> io::Result<()> {
        self.left = self.left.checked_sub(1).ok_or_else(|| io::Error::other("no power"))?;
        Ok(())
    }

    fn change(&mut self, change: Change) -> io::Result<()> {
        self.step()?;
        apply(&mut self.names, &change);
        self.unsynced.push(change);
        Ok(())
    }
}

impl Forgetful {
    /// Lets this number of changes succeed.
    pub(super) fn fail_after(&self, changes: u64) {
        self.0.borrow_mut().left = changes;
    }

    /// Restarts the server. Either only its process was killed: then the system still has
    /// everything. Or the power was cut.
    pub(super) fn restart(&self, rng: &mut Rng) {
        let world = &mut *self.0.borrow_mut();
        if rng.below(3) == 0 {
            return;
        }
        world.marks.truncate(usize::try_from(rng.below(world.marks.len() as u64 + 1)).unwrap_or(0));
        for Content { bytes, synced } in &mut world.contents {
            let unsynced = (bytes.len() - *synced) as u64;
            bytes.truncate(*synced + usize::try_from(rng.below(unsynced + 1)).unwrap_or(0));
            for sector in bytes[*synced..].chunks_mut(SECTOR) {
                if rng.below(3) == 0 {
                    sector.fill(0);
                }
            }
            *synced = bytes.len();
        }
        for change in world.unsynced.drain(..) {
            if rng.below(2) == 0 {
                apply(&mut world.durable_names, &change);
            }
        }
        world.names.clone_from(&world.durable_names);
    }

    /// Cuts a file to this length.
    pub(super) fn cut(&self, name: &str, length: usize) {
        let world = &mut *self.0.borrow_mut();
        world.contents[world.names[name]].bytes.truncate(length);
    }

    /// Damages a byte of a file.
    pub(super) fn flip(&self, name: &str, at: usize) {
        let world = &mut *self.0.borrow_mut();
        world.contents[world.names[name]].bytes[at] ^= 1;
    }
}

impl Files for Forgetful {
    fn names(&self) -> io::Result<Vec<String>> {
        Ok(self.0.borrow().names.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let world = self.0.borrow();
        if name == MARK_FILE {
            return world.marks.last().cloned().ok_or_else(|| io::ErrorKind::NotFound.into());
        }
        let file = world.names.get(name).ok_or(io::ErrorKind::NotFound)?;
        Ok([&*world.contents[*file].bytes, &[0; 3 * SECTOR]].concat())
    }

    fn create(&mut self, name: &str) -> io::Result<()> {
        let world = &mut *self.0.borrow_mut();
        world.current = world.names.get(name).copied().unwrap_or(world.contents.len());
        if world.current < world.contents.len() {
            world.contents[world.current] = Content::default(); // the same file, now empty
        } else {
            world.contents.push(Content::default());
        }
        world.change(Change::Name(name.into(), world.current))
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let world = &mut *self.0.borrow_mut();
        let current = world.current;
        // When the power fails, a part may have been written.
        let written = if world.step().is_ok() { bytes.len() } else { bytes.len() / 2 };
        world.contents[current].bytes.extend(&bytes[..written]);
        if written == bytes.len() { Ok(()) } else { Err(io::Error::other("no power")) }
    }

    fn sync(&mut self) -> io::Result<()> {
        let world = &mut *self.0.borrow_mut();
        world.step()?;
        let content = &mut world.contents[world.current];
        content.synced = content.bytes.len();
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.0.borrow_mut().change(Change::Rename(from.into(), to.into()))
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.0.borrow_mut().change(Change::Remove(name.into()))
    }

    fn forget(&mut self, name: &str) -> io::Result<()> {
        self.remove(name)
    }

    fn mark(&mut self, bytes: &[u8]) -> io::Result<()> {
        let world = &mut *self.0.borrow_mut();
        world.step()?;
        world.marks.push(bytes.into());
        Ok(())
    }

    fn sync_names(&mut self) -> io::Result<()> {
        let world = &mut *self.0.borrow_mut();
        world.step()?;
        world.unsynced.clear();
        world.durable_names.clone_from(&world.names);
        Ok(())
    }
}
