//! A machine's disk, which stores the records of all its replicas in one log.
//!
//! The log grows with every write, and only a prefix of it can be discarded. Compaction appends a
//! checkpoint for each replica and then discards all earlier records. A crash between those steps
//! is harmless, because a checkpoint supersedes the records before it.
//!
//! The number of records between compactions is at least the number of keys, so the amortized cost
//! of a write doesn't depend on the size of the store.

use splitbrain::Wal;

use super::call::Call;
use super::plan::Group;
use super::raft::Record;
use super::replica::Replica;
use super::shard::Shard;

/// The register holds the boot number, which counts how many times the machine has started.
pub type Disk = Wal<u32, (Group, Record<Call, Shard>)>;

/// Restores the replicas from disk, and returns the new boot number.
pub fn recover(disk: &mut Disk, replicas: &mut [Replica]) -> u32 {
    //|machine // TODO store-machine: replay each record in `disk.log()` with `raft.replay`.
    //<machine
    for (group, record) in disk.log() {
        replicas[*group].raft.replay(record.clone());
    }
    //>
    //|machine // TODO store-machine: increment the boot number with `disk.get` and `disk.set`.
    //|machine 0
    //<machine
    disk.set(disk.get() + 1);
    *disk.get()
    //>
}

/// Writes all unsaved changes. The caller is responsible for syncing them.
pub fn save(disk: &mut Disk, replicas: &mut [Replica], entries: usize) {
    //<4
    let has_released =
        replicas.iter().any(|replica| replica.raft.unsaved.iter().any(Record::is_release));
    //>
    write(disk, replicas);
    //|4 if needs_compaction(disk, replicas, entries) {
    //<4
    if needs_compaction(disk, replicas, entries) || has_released {
        //>
        compact(disk, replicas);
    }
}

/// Moves each replica's unsaved records to the disk, in order.
fn write(disk: &mut Disk, replicas: &mut [Replica]) {
    //|machine // TODO store-machine: move each record from `raft.unsaved` to `disk.append`.
    //<machine
    for replica in replicas {
        while let Some(record) = replica.raft.unsaved.pop_front() {
            disk.append((replica.group, record));
        }
    }
    //>
}

/// Returns whether the log has more than `entries` records, plus two per replica and one per key.
fn needs_compaction(disk: &Disk, replicas: &[Replica], entries: usize) -> bool {
    //|checkpoint // TODO store-checkpoint: compare `disk.log().len()` with that limit.
    //|checkpoint false
    //<checkpoint
    let allowance: usize = replicas.iter().map(|replica| 2 + replica.raft.state.values.len()).sum();
    disk.log().len() > entries + allowance
    //>
}

/// Replaces all records with one checkpoint per replica. A crash can happen between any two writes.
fn compact(disk: &mut Disk, replicas: &[Replica]) {
    //|checkpoint // TODO store-checkpoint: use `disk.append` and `disk.discard`.
    //<checkpoint
    let old = disk.log().len();
    for replica in replicas {
        disk.append((replica.group, replica.raft.checkpoint()));
    }
    disk.discard(old);
    //>
}
