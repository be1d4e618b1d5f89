//! Your own tests. Run them with `cargo test` in the `store` directory.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use splitbrain::store::storage::{Folder, WriteAheadLog};

use crate::log::Log;

// Add a test that edits `disk.files()` before reopening, for example by cutting off the last byte.
#[test]
fn synced_records_survive_a_restart() -> io::Result<()> {
    let disk = Memory::default();
    let (mut log, _) = Log::open(Box::new(disk.clone()))?;
    log.append(b"first")?;
    log.append(b"two\nlines")?;
    log.sync()?;
    drop(log);

    let (_, records) = Log::open(Box::new(disk))?;
    assert_eq!(records, [&b"first"[..], b"two\nlines"]);
    Ok(())
}

/// A directory in memory. Its clones share the same files.
#[derive(Clone, Default)]
struct Memory(Arc<Mutex<BTreeMap<String, Vec<u8>>>>);

impl Memory {
    fn files(&self) -> MutexGuard<'_, BTreeMap<String, Vec<u8>>> {
        self.0.lock().expect("no file operation panics")
    }

    fn take(&self, name: &str) -> io::Result<Vec<u8>> {
        Ok(self.files().remove(name).ok_or(io::ErrorKind::NotFound)?)
    }
}

impl Folder for Memory {
    fn list(&mut self) -> io::Result<Vec<String>> {
        Ok(self.files().keys().cloned().collect())
    }

    fn read(&mut self, name: &str) -> io::Result<Vec<u8>> {
        Ok(self.files().get(name).ok_or(io::ErrorKind::NotFound)?.clone())
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.files().entry(name.into()).or_default().extend(bytes);
        Ok(())
    }

    fn truncate(&mut self, name: &str, length: u64) -> io::Result<()> {
        let mut bytes = self.take(name)?;
        bytes.resize(length.try_into().map_err(io::Error::other)?, 0);
        self.append(name, &bytes)
    }

    fn sync(&mut self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let bytes = self.take(from)?;
        self.files().insert(to.into(), bytes);
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.take(name).map(drop)
    }

    fn sync_folder(&mut self) -> io::Result<()> {
        Ok(())
    }
}
