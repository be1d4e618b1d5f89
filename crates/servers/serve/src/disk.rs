//! The durable data of a server: a log of its own in a folder.
//!
//! PROBLEM     A file system promises little. After a power cut, any part of the bytes that were
//!             not synced may be missing, and so may a new name. After a failed `fsync`, the data
//!             is lost, but the next `fsync` succeeds [rebello2020].
//! IDEA        Each sync writes one *frame* with a checksum. Each start writes again what an
//!             earlier process may have left unsynced.
//! READ NEXT   frame.rs → files.rs → log.rs → old.rs → trial.rs

mod files;
#[cfg(test)]
mod forgetful;
mod frame;
mod log;
mod old;
mod trial;

pub(crate) use files::Folder;
pub(crate) use frame::{contents, frame};
pub(crate) use log::{Log, number as segment_number};
pub(crate) use old::{read_old, replace_old};
pub(crate) use trial::{ON_REQUEST, cut_power, has_data, has_notes, set_broken};
