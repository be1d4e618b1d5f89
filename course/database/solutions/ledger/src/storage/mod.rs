//! Everything that survives a power cut: the ballot, the snapshot and the log, each in its file.
//!
//! Changes are made in memory, and none is durable until [`Storage::sync`] returns.

mod directory;
mod log;
mod record;

use std::io;
use std::path::Path;

use self::directory::Directory;
pub use self::log::{Entry, Index, Log, Position, Term};
use crate::codec::struct_codec;
use crate::config::ServerId;
use crate::store::Store;

const BALLOT_FILE: &str = "ballot";
const SNAPSHOT_FILE: &str = "snapshot";

pub struct Storage {
    pub ballot: Ballot,
    pub log: Log,
    directory: Directory,
    saved_ballot: Ballot,
    unsaved_snapshot: Option<Snapshot>,
}

/// The current term, and our vote in it.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct Ballot {
    pub term: Term,
    pub vote: Option<ServerId>,
}

/// The store as it was after applying the entry at `last`.
#[derive(Clone, Default)]
pub struct Snapshot {
    pub last: Position,
    pub store: Store,
}

struct_codec!(Ballot { term, vote });
struct_codec!(Snapshot { last, store });

impl Storage {
    pub fn open(path: &Path) -> io::Result<(Self, Snapshot)> {
        let directory = Directory::open(path)?;
        let ballot: Ballot = directory.load(BALLOT_FILE)?;
        let snapshot: Snapshot = directory.load(SNAPSHOT_FILE)?;

        let mut log = Log::load(&directory)?;
        if log.base().index > snapshot.last.index {
            return Err(io::Error::other("the snapshot is older than the start of the log"));
        }

        // We may have crashed after saving the snapshot, but before shortening the log.
        log.compact(snapshot.last);

        let storage = Self { ballot, log, directory, saved_ballot: ballot, unsaved_snapshot: None };
        Ok((storage, snapshot))
    }

    /// Replaces the start of the log with a snapshot.
    pub fn compact(&mut self, snapshot: Snapshot) {
        self.log.compact(snapshot.last);
        self.unsaved_snapshot = Some(snapshot);
    }

    /// Makes all changes durable, in an order that is safe to interrupt: a term before its
    /// entries, and a snapshot before the log that lacks what it replaces.
    pub fn sync(&mut self) -> io::Result<()> {
        if self.ballot != self.saved_ballot {
            self.directory.save(BALLOT_FILE, &self.ballot)?;
            self.saved_ballot = self.ballot;
        }

        if let Some(snapshot) = self.unsaved_snapshot.take() {
            self.directory.save(SNAPSHOT_FILE, &snapshot)?;
        }

        self.log.sync(&self.directory)
    }
}
