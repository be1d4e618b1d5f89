//! The interface that a write-ahead log implements, and the file system that it runs on.

mod checksum;

use std::io;

pub use checksum::checksum;

/// A directory that provides only the durability that POSIX guarantees.
///
/// Every change is visible immediately, and survives a process restart. After a power failure, only
/// two things are guaranteed:
///
/// - A file has its contents from the last [`sync`](Self::sync), except for any bytes that were
///   truncated afterwards.
/// - The directory has its entries from the last [`sync_folder`](Self::sync_folder).
///
/// Later changes may be partly preserved, and changes to different file names may reach the disk in
/// any order.
///
/// Except for `append`, operations on a missing file fail with [`io::ErrorKind::NotFound`].
pub trait Folder: Send {
    /// Returns all file names in sorted order.
    fn list(&mut self) -> io::Result<Vec<String>>;

    /// Reads an entire file.
    fn read(&mut self, name: &str) -> io::Result<Vec<u8>>;

    /// Appends to a file. Creates the file if it is missing, even if `bytes` is empty.
    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Sets a file's length, padding it with zeros if it is too short.
    fn truncate(&mut self, name: &str, length: u64) -> io::Result<()>;

    /// Makes a file's contents and length durable, but not its directory entry.
    fn sync(&mut self, name: &str) -> io::Result<()>;

    /// Atomically renames a file, replacing `to` if it exists.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;

    /// Deletes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;

    /// Makes file creations, renames and removals durable, but not file contents.
    fn sync_folder(&mut self) -> io::Result<()>;
}

/// A sequence of records that survives crashes. A record is any byte string, and may be empty.
///
/// Once a method returns an error, the log is not used again until it is reopened.
pub trait WriteAheadLog {
    /// Recovers the log and returns it with its records. An empty directory is an empty log.
    ///
    /// The records must be a prefix of those that were appended, and must include every synced
    /// record. All returned records count as synced from then on.
    ///
    /// # Errors
    /// If an I/O operation fails or synced data is corrupt. An incomplete write left by a crash is
    /// not an error.
    fn open(folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)>
    where
        Self: Sized;

    /// Appends a record, which may be lost in a crash until the next `sync`.
    fn append(&mut self, record: &[u8]) -> io::Result<()>;

    /// Makes all records durable.
    fn sync(&mut self) -> io::Result<()>;

    /// Atomically replaces all records, synced or not, and makes the new ones durable. A crash
    /// during this call must leave either the old log or exactly the new records.
    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()>;
}
