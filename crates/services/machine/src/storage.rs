//! The volumes and bind mounts that several machines share.
//!
//! Like the containers on one Docker host, those machines see the same files through the same
//! kernel. A process of its own holds the mounts and the one undo log for them. Each supervisor
//! tells it about a change before it happens, and tells the others about it through the simulator.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use splitbrain_core::DiskLoss;

use crate::container::Initial;
use crate::machine::Machine;
use crate::stage;
use crate::wire::{MachineEvent, Report, Setup};

/// One volume, or one of the host's directories or files.
#[derive(Serialize, Deserialize, Clone, Debug)]
pub struct Store {
    /// The first component of each place in it.
    pub name: String,
    /// What the user calls it, such as `media` or `./uploads`.
    pub label: String,
    pub contents: Contents,
}

/// None of these lets a container change a file of the host.
#[derive(Serialize, Deserialize, Clone, Debug)]
pub enum Contents {
    Volume(Initial),
    /// A copy-on-write view of this directory.
    Directory(PathBuf),
    /// A directory with a copy of this file.
    File(PathBuf),
}

/// The first message to the storage's process.
#[derive(Serialize, Deserialize)]
pub struct Plan {
    /// Where the host's files and the results of the setup are.
    pub setup: Setup,
    pub stores: Vec<Store>,
    /// The socket to create for [`Setup::storage`].
    pub socket: PathBuf,
    /// Without power cuts, there is no need to keep what a change replaces.
    pub has_power_cuts: bool,
}

#[derive(Serialize, Deserialize)]
pub enum Order {
    /// Undo the changes that are not durable at this time.
    PowerCut { now: u64, loss: DiskLoss },
    /// Track the changes to files and SQLite databases, starting from their current state.
    Follow,
    /// Fill in [`Report::databases`] and [`Report::files`]. Their paths are places.
    ReportChanges,
    /// Write all stores to [`Setup::volumes`].
    Save,
    /// Copy a SQLite database and its journals to the host.
    CopyDatabase { place: PathBuf, target: PathBuf },
}

/// The simulator's handle to the storage's process.
pub struct Storage {
    process: Machine,
    socket: PathBuf,
}

impl Storage {
    pub fn new(plan: &Plan) -> Result<Self, String> {
        let process = Machine::spawn(stage::STORE)
            .map_err(|error| format!("failed to start the shared storage: {error}"))?;

        let mut storage = Self { process, socket: plan.socket.clone() };
        succeeded(storage.process.ask(plan))?;
        Ok(storage)
    }

    pub fn socket(&self) -> PathBuf {
        self.socket.clone()
    }

    pub fn ask(&mut self, order: &Order) -> Result<Report, String> {
        succeeded(self.process.ask(order))
    }
}

impl Drop for Storage {
    fn drop(&mut self) {
        _ = std::fs::remove_file(&self.socket);
    }
}

impl Store {
    /// The host's file or directory that it starts from.
    pub fn host_path(&self) -> Option<&std::path::Path> {
        match &self.contents {
            Contents::Volume(initial) => initial.host_path(),
            Contents::Directory(path) | Contents::File(path) => Some(path),
        }
    }
}

fn succeeded(report: Report) -> Result<Report, String> {
    match report.effects.last() {
        Some(MachineEvent::Broken(why)) => Err(why.clone()),
        _ => Ok(report),
    }
}
