//! The storage of the store: a write-ahead log in a folder of files, and its judge.
//!
//! PROBLEM     A log that passes every ordinary test may lose data when the power fails at one
//!             particular byte.
//! IDEA        The log reaches its files only through [`Folder`]. The judge gives it a simulated
//!             folder, notes the state before each file operation, and opens the log again on what
//!             a crash may leave of each state. A server gives the same log real files.
//! RULES       The judge knows no file format. It only compares records with what was promised.
//! READ NEXT   storage/disk.rs → crash.rs → promise.rs → life.rs → search.rs

mod costs;
mod crash;
mod disk;
mod life;
mod picture;
mod promise;
mod script;
mod search;
mod task;

pub use splitbrain_runtime::store::storage::{Folder, WriteAheadLog, checksum};
pub(super) use task::Storage;

#[cfg(test)]
mod tests;
