//! The settings of one server of the store.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use splitbrain_core::NodeId;

use crate::{Address, Clocks, Join, Members};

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
    /// The IP address for probes, if it is not that on which the server listens.
    pub(crate) probes_ip: Option<IpAddr>,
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

/// Some of the [`Settings`], for [`serve_with`](crate::serve_with).
#[derive(Clone, Copy, Debug)]
pub struct Setup<'a> {
    /// The server and its peers.
    pub members: &'a Members,
    /// The folder for its data.
    pub folder: &'a Path,
    /// Where it gets its data and its peers from.
    pub origin: Origin,
    /// The folder with its certificate and its users. Without, it trusts everybody, unless it had
    /// credentials at its last start.
    pub credentials: Option<&'a Path>,
    /// The address for `/livez`, `/readyz` and `/metrics`.
    pub probes: Option<SocketAddr>,
    /// The folder for recordings of its node.
    pub record: Option<&'a Path>,
    /// Its clocks.
    pub clocks: &'a Clocks,
    /// Whether its disk fails on request.
    pub disk: TestDisk,
}

/// Where a server gets its data and its peers from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// From its folder. If that is empty, its members begin a new cluster.
    Own,
    /// From a running cluster, if its folder is empty.
    Join(Join),
    /// From its folder, but it forgets its peers: the majority of them is lost.
    Alone,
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
            probes_ip: None,
        }
    }
}

impl From<&Setup<'_>> for Settings {
    fn from(setup: &Setup<'_>) -> Self {
        let Setup { members, folder, origin, credentials, probes, record, clocks, disk } = *setup;
        let (begin, member) = match origin {
            Origin::Own => (Begin::Own, None),
            Origin::Join(Join { at, replace }) => (Begin::Join(at.into(), replace), Some(at)),
            Origin::Alone => (Begin::Alone, None),
        };
        // `Members` has such addresses only if its caller has allowed them.
        let mut named = members.addresses.iter().chain([&members.listen]).chain(&member);
        let protection = match credentials {
            Some(folder) => Protection::Credentials(folder.into()),
            None if named.any(|address| !address.ip().is_loopback()) => Protection::Insecure,
            None => Protection::Remembered,
        };
        Self {
            me: members.me,
            folder: folder.into(),
            listen: Some(members.listen.into()),
            peers: members.by_name().into_iter().collect(),
            begin,
            protection,
            probes: probes.map(|address| address.port()),
            record: record.map(PathBuf::from),
            clocks: clocks.clone(),
            disk,
            probes_ip: probes.map(|address| address.ip()),
        }
    }
}
