//! A write-ahead log: the files that it may use, and the calls that it must answer.

mod checksum;

use std::io;

pub use checksum::checksum;

/// A folder of files, with no more guarantees than POSIX gives.
///
/// Each change is visible at once, also to the next process. But when the power fails, only this is
/// certain: a file has its bytes as of [`sync`](Self::sync), except those that were truncated
/// since, and the folder has its names as of [`sync_folder`](Self::sync_folder). Later changes may
/// survive in part. Changes of different names may survive in any order.
///
/// A missing file is the error [`io::ErrorKind::NotFound`], except in `append`.
pub trait Folder: Send {
    /// The names of all files, sorted.
    fn list(&mut self) -> io::Result<Vec<String>>;

    /// All bytes of a file.
    fn read(&mut self, name: &str) -> io::Result<Vec<u8>>;

    /// Adds bytes at the end of a file. A missing file is created, even for no bytes.
    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Sets the length of a file. A shorter file is filled with zeros.
    fn truncate(&mut self, name: &str, length: u64) -> io::Result<()>;

    /// Makes the bytes and the length of a file durable, but not its name.
    fn sync(&mut self, name: &str) -> io::Result<()>;

    /// Gives a file another name, in one atomic step. It replaces a file with that name.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;

    /// Deletes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;

    /// Makes it durable that files were created, renamed and removed, but not their bytes.
    fn sync_folder(&mut self) -> io::Result<()>;
}

/// A list of records that survives crashes. A record is any bytes, or none.
///
/// After a call has returned an error, the log is not used again until it is opened anew.
pub trait WriteAheadLog {
    /// Recovers the log, and returns it with its records. An empty folder is an empty log.
    ///
    /// The records are a prefix of those that were appended, and include all that were synced.
    /// From now on, all of them count as synced.
    ///
    /// # Errors
    /// If the folder fails, or synced bytes are damaged. What a crash leaves behind is no error.
    fn open(folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)>
    where
        Self: Sized;

    /// Adds a record at the end. Until the next `sync`, a crash may lose it.
    fn append(&mut self, record: &[u8]) -> io::Result<()>;

    /// Makes all records durable.
    fn sync(&mut self) -> io::Result<()>;

    /// Replaces all records, synced or not, and makes the new ones durable. A crash in this call
    /// leaves either the old log or exactly the new records.
    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()>;
}
