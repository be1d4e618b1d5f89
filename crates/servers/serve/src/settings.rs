//! The settings of one server of the store.

use std::path::PathBuf;

use splitbrain_core::NodeId;

use crate::{Address, Clocks};

/// The settings of a server, for [`serve_store`](crate::serve_store).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// Its name.
    pub me: NodeId,
    /// The folder for its data.
    pub folder: PathBuf,
    /// The address on which it listens. By default, that in `peers`, or that of its last start, or
    /// any free port of this machine.
    pub listen: Option<Address>,
    /// The addresses of the first servers of the cluster. Only the first start needs them.
    pub peers: Vec<(NodeId, Address)>,
    /// Where it gets its data from.
    pub begin: Begin,
    /// Who may connect to it.
    pub protection: Protection,
    /// The port for `/livez`, `/readyz` and `/metrics`.
    pub probes: Option<u16>,
    /// The folder for recordings of its node.
    pub record: Option<PathBuf>,
    /// Its clocks.
    pub clocks: Clocks,
    /// Whether its disk fails on request.
    pub disk: TestDisk,
}

/// Where a server gets its data from.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Begin {
    /// From its folder. If that is empty, its peers begin a new cluster.
    Own,
    /// From its folder, which was copied after the server's last stop, and lacks nothing.
    Moved,
    /// If its folder is empty: from the running cluster that has a member at this address. The
    /// second member leaves in exchange.
    Join(Address, Option<NodeId>),
    /// From its folder, but it begins a new cluster alone.
    Alone,
    /// From this backup file. It begins a new cluster alone, in an empty folder.
    Restore(PathBuf),
}

/// Who may connect to a server.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Protection {
    /// As at its last start, if it had credentials then. Otherwise only this machine.
    Remembered,
    /// Whoever has a certificate or a password of this folder.
    Credentials(PathBuf),
    /// Everybody.
    Insecure,
}

/// Whether a disk fails on request: see disk/trial.rs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TestDisk {
    /// It is an ordinary disk.
    No,
    /// `splitbrain chaos` may let it fail.
    Yes,
}

impl Settings {
    /// The settings for a restart of the server `me`.
    pub fn new(me: NodeId, folder: impl Into<PathBuf>) -> Self {
        Self {
            me,
            folder: folder.into(),
            listen: None,
            peers: Vec::new(),
            begin: Begin::Own,
            protection: Protection::Remembered,
            probes: None,
            record: None,
            clocks: Clocks::default(),
            disk: TestDisk::No,
        }
    }
}
