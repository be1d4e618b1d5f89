//! Recovery, appends and checkpoints for the disk that all groups share.

use std::hash::{Hash, Hasher};

use splitbrain::{Context, NodeId};

use super::Machine;
use super::acceptor::{Acceptor, Record};
use super::command::Group;
use super::directory::Directory;
use super::replica::Replica;
use super::state::State;

/// Compaction starts when the records after a checkpoint exceed both this and a quarter of its
/// size.
const MIN_TAIL: u64 = 24_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Journal {
    checkpoint: Size,
    tail: Size,
}

impl Journal {
    /// Replays the disk's records on top of the initial plan, which every machine can compute.
    pub fn recover(cx: &Context<Machine>, shards: Group) -> (Self, Vec<Acceptor>) {
        let mut machines: Vec<NodeId> =
            cx.peers().chain([cx.id()]).filter(|node| !cx.is_spare(*node)).collect();
        machines.sort();
        let directory = Directory::new(&machines, shards);
        let first = |group| Acceptor::new(State::new(group, shards, directory.config(group)));
        let mut acceptors: Vec<_> = (0..=shards).map(first).collect();
        acceptors[usize::from(shards)].state.directory = directory;
        let mut journal = Self::default();
        for (group, record) in cx.disk.log() {
            journal.count(record);
            acceptors[usize::from(*group)].apply(record);
        }
        (journal, acceptors)
    }

    pub fn write(
        &mut self,
        cx: &mut Context<Machine>,
        records: Vec<(Group, Record)>,
        replicas: &[Replica],
    ) {
        let sync = needs_sync(&records);
        let released = records.iter().any(|(_, record)| matches!(record, Record::Release(_)));
        for (group, record) in records {
            self.count(&record);
            cx.disk.append((group, record));
        }
        if released || (sync && self.tail.0 > MIN_TAIL.max(self.checkpoint.0 / 4)) {
            let old = cx.disk.log().len();
            *self = Self::default();
            for replica in replicas {
                let record = Record::Checkpoint(Box::new(replica.acceptor.clone()));
                self.count(&record);
                cx.disk.append((replica.state().group, record));
            }
            cx.disk.discard(old);
        }
        if sync {
            cx.sync();
        }
    }

    fn count(&mut self, record: &Record) {
        match record {
            Record::Checkpoint(_) => record.hash(&mut self.checkpoint),
            _ => record.hash(&mut self.tail),
        }
    }
}

/// Chosen commands can be learned again, so their records can wait for a later sync.
pub fn needs_sync(records: &[(Group, Record)]) -> bool {
    records.iter().any(|(_, record)| !matches!(record, Record::Confirm | Record::Learn(_)))
}

/// Estimates the size of a value without encoding it, by counting the bytes that it hashes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Size(u64);

impl Hasher for Size {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
