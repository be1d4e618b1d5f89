//! What a container may do, where that differs from Docker's defaults.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Default, Debug)]
pub struct Confinement {
    /// The further groups of its user.
    pub groups: Vec<u32>,
    pub dropped: Vec<Capability>,
    /// The soft and the hard limit.
    pub open_files: Option<[u64; 2]>,
    pub read_only: Option<ReadOnlyRoot>,
}

/// The capabilities whose absence a program can notice on a machine with one real user.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Capability {
    Chown,
    SetGid,
    SetUid,
}

/// Only the container's mounts are writable.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub struct ReadOnlyRoot {
    /// This is created first, in case the image does not have it.
    pub working_directory: PathBuf,
}
