//! Everything that a server keeps on disk, in one redb file.
//!
//! The log, the data and the index of the last applied entry change in one transaction, so they
//! agree after any crash, and no entry is applied twice. The data is its own snapshot: an applied
//! entry can simply be deleted, and we only serialize the data when a follower needs it.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result};
use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Ready, StorageError};
use redb::{
    Database, Durability, ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction,
};

use crate::command::{Command, Data};
use crate::log::Log;
use crate::resp::{self, Request, Response};

/// By default, redb caches up to 1 GB.
const CACHE_BYTES: usize = 2 * 1024 * 1024;

const DATA: TableDefinition<&[u8], &[u8]> = TableDefinition::new("data");
const METADATA: TableDefinition<&str, u64> = TableDefinition::new("metadata");

pub struct Storage {
    database: Database,
    log: Log,
    initial_state: RaftState,
    applied: u64,
    incarnation: u64,
}

impl Storage {
    pub fn open(directory: &Path, voters: Vec<u64>) -> Result<Self> {
        let database = open_database(directory)?;
        let txn = database.begin_write()?;

        // Opening the table creates it, so that `dump` finds it even before the first command.
        txn.open_table(DATA)?;

        let log = Log::load(&txn)?;
        let applied = read_number(&txn, "applied")?;
        let hard_state = HardState {
            term: read_number(&txn, "term")?,
            vote: read_number(&txn, "vote")?,
            commit: read_number(&txn, "commit")?,
            ..HardState::default()
        };
        let initial_state = RaftState::new(hard_state, ConfState::from((voters, [])));

        let incarnation = read_number(&txn, "incarnation")? + 1;
        write_number(&txn, "incarnation", incarnation)?;
        txn.commit()?;

        Ok(Self { database, log, initial_state, applied, incarnation })
    }

    /// The index of the last entry whose effect is in the data.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// How many times this server has started.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Saves a `Ready`, and applies its committed entries. `respond` gets each ID and result.
    pub fn save(&mut self, ready: &Ready, mut respond: impl FnMut(&[u8], Response)) -> Result<()> {
        let has_changes = ready.hs().is_some() || !ready.committed_entries().is_empty();
        if !ready.must_sync() && !has_changes {
            return Ok(());
        }

        // Applying needs no sync. A majority has synced the entries, so we can apply them again.
        let mut txn = self.database.begin_write()?;
        if !ready.must_sync() {
            txn.set_durability(Durability::None)?;
        }

        if !ready.snapshot().is_empty() {
            self.restore(&txn, ready.snapshot())?;
        }

        self.log.append(&txn, ready.entries())?;

        if let Some(hard_state) = ready.hs() {
            write_number(&txn, "term", hard_state.term)?;
            write_number(&txn, "vote", hard_state.vote)?;
            write_number(&txn, "commit", hard_state.commit)?;
        }

        for entry in ready.committed_entries() {
            // A new leader starts its term with an empty entry.
            if !entry.data.is_empty() {
                let response = execute_next(&mut entry.get_data(), &mut txn.open_table(DATA)?)?;
                respond(&entry.context, response);
            }

            self.applied = entry.index;
        }

        write_number(&txn, "applied", self.applied)?;
        self.log.compact(&txn, self.applied)?;

        Ok(txn.commit()?)
    }

    /// Replaces the data and the log with the leader's snapshot.
    fn restore(&mut self, txn: &WriteTransaction, snapshot: &Snapshot) -> Result<()> {
        txn.delete_table(DATA)?;
        let mut data = txn.open_table(DATA)?;

        let mut requests = snapshot.get_data();
        while !requests.is_empty() {
            execute_next(&mut requests, &mut data)?;
        }

        let metadata = snapshot.get_metadata();
        let base = Entry { index: metadata.index, term: metadata.term, ..Entry::default() };
        self.applied = base.index;
        self.log.reset(txn, base)
    }

    /// Returns the `SET` requests that rebuild the data.
    fn dump(&self) -> Result<Vec<u8>> {
        let txn = self.database.begin_read()?;
        let mut requests = Vec::new();

        for row in txn.open_table(DATA)?.iter()? {
            let (key, value) = row?;
            requests.extend(resp::encode_request(&[b"SET", key.value(), value.value()]));
        }

        Ok(requests)
    }
}

impl raft::Storage for Storage {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial_state.clone())
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.log.base_index() + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.log.last_index())
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        Ok(self.log.get(index)?.term)
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.log.base_index() {
            return Err(StorageError::Compacted.into());
        }

        // A clone shares the command's bytes, so it is cheap to take too many at first.
        let entries = (low..high).map(|index| self.log.get(index).cloned());
        let mut entries = entries.collect::<Result<_, _>>()?;
        raft::util::limit_size(&mut entries, max_size.into());

        Ok(entries)
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        let requests = self.dump().map_err(|error| StorageError::Other(error.into()))?;
        let mut snapshot = Snapshot { data: requests.into(), ..Snapshot::default() };

        let metadata = snapshot.mut_metadata();
        metadata.index = self.applied;
        metadata.term = self.term(self.applied)?;
        metadata.set_conf_state(self.initial_state.conf_state.clone());

        Ok(snapshot)
    }
}

fn open_database(directory: &Path) -> Result<Database> {
    let path = directory.join("relay.redb");

    // redb can't open a file whose creation was interrupted, so we create it under another name.
    if !path.try_exists()? {
        let draft = path.with_extension("new");
        let file = File::create(&draft)?;
        Database::create(&draft)?.close()?;
        file.sync_all()?;
        fs::rename(&draft, &path)?;
    }

    // redb doesn't sync the directory. We do at every start, in case the last was killed just here.
    File::open(directory)?.sync_all()?;

    Ok(Database::builder().set_cache_size(CACHE_BYTES).open(path)?)
}

/// Takes a request from the front of `requests`, and executes it.
fn execute_next(requests: &mut &[u8], data: &mut Data) -> Result<Response> {
    let request = Request::parse(requests)?.context("a stored request is incomplete")?;
    let command = Command::parse(&request.arguments).context("a stored command is invalid")?;
    *requests = &requests[request.length..];

    command.execute(data)
}

fn read_number(txn: &WriteTransaction, name: &str) -> Result<u64> {
    Ok(txn.open_table(METADATA)?.get(name)?.map_or(0, |stored| stored.value()))
}

fn write_number(txn: &WriteTransaction, name: &str, number: u64) -> Result<()> {
    txn.open_table(METADATA)?.insert(name, number)?;
    Ok(())
}
