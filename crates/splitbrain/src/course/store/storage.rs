//! The store's storage layer: a write-ahead log in a directory, and its checker.
//!
//! A log that passes every ordinary test can still lose data if the power fails at one particular
//! byte. To find such bugs, the log accesses its files only through [`Folder`]. The checker gives
//! it a simulated directory, records the state before each file operation, and reopens the log on
//! whatever a crash could leave of each state. On a server, the same log uses real files.
//!
//! The checker does not depend on the file format. It only compares the recovered records with
//! those that the log promised to keep.

mod costs;
mod crash;
mod disk;
mod life;
mod picture;
mod promise;
mod script;
mod search;
mod task;

pub use splitbrain_store_runtime::store::storage::{Folder, WriteAheadLog, checksum};
pub(super) use task::Storage;

#[cfg(test)]
mod tests;
