//! The protocol between the simulator and a supervisor. Each order is answered by one report.
//!
//! Both ends are the same executable, so the format has no version.

use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain_core::DiskLoss;

use crate::container::{Process, Progress, Root};
use crate::damage::Damage;
use crate::hooks::{Hooks, Observation, StackFrame, TerminalRequest, Waiting};
use crate::inputs::FileInput;
use crate::network_view::NetworkView;
use crate::shared_files::{FileChange, Notice};

/// The data directory on a machine's disk.
pub const DISK: &str = "/tmp/splitbrain-disk";
/// The most notices of each kind. A program can try any number of addresses and files.
pub const NOTICES_MAX: usize = 20;
/// The most data in a machine's writable mapped files that power cuts can affect, without holes.
pub const MAPPED_MIB_MAX: u64 = 64;

/// The value of `PYTHONPYCACHEPREFIX` for a machine with [`Setup::bytecode`].
pub const BYTECODE: &str = "/dev/shm/.bytecode";

/// The default for [`Setup::date`]: 2023-11-14 22:13:20 UTC.
pub const DEFAULT_DATE: u64 = 1_700_000_000;

/// The first message to a supervisor.
#[derive(Serialize, Deserialize, Default)]
pub struct Setup {
    /// The hostnames of all machines.
    pub names: Vec<String>,
    /// Further hostnames, each with the index of its machine.
    pub aliases: Vec<(u16, String)>,
    /// If this is set, it decides about hostnames instead.
    pub view: Option<NetworkView>,
    /// A certificate in PEM format that the machine's programs should trust.
    pub root_certificate: Option<String>,
    /// This machine's index in `names`.
    pub me: u16,
    pub command: Vec<OsString>,
    /// A directory with the disk's initial contents.
    pub files: Option<String>,
    /// Whether it can connect to other machines, and starts its program in [`DISK`] instead of the
    /// user's working directory.
    pub is_server: bool,
    /// Loopback ports that lead to another machine, each with that machine's address and port.
    pub forwards: Vec<(u16, std::net::SocketAddrV4)>,
    /// Whether only a sync of its directory makes a file's name durable.
    pub needs_directory_syncs: bool,
    /// Whether to delay threads at random.
    pub stalls: bool,
    /// Whether to report [`MachineEvent::TimeSlice`].
    pub reports_time_slices: bool,
    /// Strings that may contain paths under the host's `/tmp`, which must stay visible.
    pub paths: Vec<OsString>,
    /// The Unix time in seconds at which the simulator's wall clock is zero.
    pub date: Option<u64>,
    /// Changes to apply to the machine's view of the files, oldest first. See [`What::SaveLayer`].
    pub layers: Vec<PathBuf>,
    /// The directory in which machines share Python bytecode. See [`What::SaveBytecode`].
    pub bytecode: Option<PathBuf>,
    /// An idle machine only wakes up for its timers at multiples of this many nanoseconds.
    pub timer_slack: Option<u64>,
    /// Whether to fill in [`Report::inputs`].
    pub watches_files: bool,
    /// If this is set, the machine reports [`MachineEvent::Observed`].
    pub hooks: Option<Hooks>,
    /// The containers that its programs may run in.
    pub roots: Vec<Root>,
    /// A directory with the contents of the volumes that the disk does not have yet.
    pub volumes: Option<PathBuf>,
    /// The socket of the [shared storage](crate::storage), if one of its containers mounts that.
    pub storage: Option<PathBuf>,
}

/// Replaces [`Setup::command`] for later boots.
#[derive(Serialize, Deserialize)]
pub struct Program {
    /// Whether its stdin stays open for [`Input::Stdin`].
    pub is_interactive: bool,
    pub command: Vec<OsString>,
    pub variables: Vec<(String, String)>,
    /// The working directory.
    pub folder: PathBuf,
    /// Without this, it is one of the host's programs.
    pub container: Option<Process>,
}

#[derive(Serialize, Deserialize)]
pub struct Order {
    /// The number of disk syncs that have completed since the last order.
    pub synced: u32,
    /// The machine's segments that have been delivered since the last order.
    pub acks: Vec<Ack>,
    pub what: What,
}

/// Tells the sender that a segment has arrived. Acknowledgements bypass the simulated network,
/// where they would double the number of events.
#[derive(Serialize, Deserialize)]
pub struct Ack {
    pub(crate) receiver: u16,
    pub(crate) number: u32,
    pub(crate) is_from_client: bool,
    pub(crate) port: u16,
    pub(crate) length: usize,
}

#[derive(Serialize, Deserialize)]
pub enum What {
    /// Handle the input, and run until all threads block. Times are in nanoseconds.
    Run {
        now: u64,
        wall: u64,
        input: Input,
    },
    /// See [`Cluster::crash`](splitbrain_sim::Cluster::crash).
    Crash {
        undone: u32,
        loss: DiskLoss,
    },
    /// Flip a bit in a file.
    Rot(u64),
    /// Stop all threads, timers and monotonic clocks at this time. The kernel still handles
    /// segments. [`Input::Boot`] and [`Input::Stop`] also end the suspension.
    Suspend(u64),
    /// End the suspension at this time. The threads continue with the next `Run`.
    Unsuspend(u64),
    /// Whether creating or growing a file on the disk fails with `ENOSPC`.
    SetDiskFull(bool),
    /// Stop reporting the origins of writes, which slows a program down.
    StopHooks,
    ResumeHooks,
    /// Report each [`FileOperation`] from now on, and wait for [`Input::FinishFileOperation`].
    ReportFileOperations,
    /// Fill in [`Report::databases`].
    ReportSqliteChanges,
    /// Other machines have used the shared storage. The next `Run` retries the blocked calls.
    Notify(Vec<Notice>),
    Install(Box<Program>),
    /// A machine that shares its ports listens on this one, which counts towards its readiness.
    NeighborListens(u16),
    /// Copy the disk into this new directory.
    Save(PathBuf),
    /// Save the machine's unsaved changes to files outside the disk into this new directory.
    SaveLayer(PathBuf),
    /// Add the bytecode that Python has written on this machine to [`Setup::bytecode`].
    SaveBytecode,
}

#[derive(Serialize, Deserialize)]
pub enum Input {
    Boot {
        seed: u64,
        #[serde(with = "serde_bytes")]
        stdin: Vec<u8>,
    },
    Stdin(#[serde(with = "serde_bytes")] Vec<u8>),
    CloseStdin,
    /// Send SIGTERM to all processes, or run a container's hooks and send it its stop signal.
    Stop,
    Segment {
        from: u16,
        segment: Segment,
    },
    /// Let a thread do its file operation, or fail it with `ENOSPC`.
    FinishFileOperation {
        thread: i32,
        fails: bool,
    },
    Wake,
    /// Like `Wake`, but also fills in [`Report::waiting`] if the machine has hooks.
    ListWaiting,
}

#[derive(Serialize, Deserialize, Default)]
pub struct Report {
    pub effects: Vec<MachineEvent>,
    /// When the machine must run again, even without input.
    pub wake: Option<u64>,
    /// Whether that is because it has work left, and not because of a timer.
    pub is_busy: bool,
    /// The number of writes that a crash lost.
    pub lost: u32,
    pub damage: Damage,
    /// Whether an interactive program is blocked in a read of its stdin.
    pub awaits_input: bool,
    /// The host's files that programs have started to use since the last report.
    pub inputs: Vec<FileInput>,
    pub waiting: Vec<Waiting>,
    /// The SQLite databases that may have changed since they were last reported.
    pub databases: Vec<SqliteDatabase>,
    /// The shared files that may have changed since they were last reported.
    pub files: Vec<FileChange>,
    /// What the other machines with the same shared storage need to know.
    pub notices: Vec<Notice>,
    /// Whether any thread has made progress.
    pub has_run: bool,
    /// If this is set, the real report follows once the simulator has responded.
    pub terminal: Option<TerminalRequest>,
}

#[derive(Serialize, Deserialize)]
pub enum MachineEvent {
    Stdout(#[serde(with = "serde_bytes")] Vec<u8>),
    Stderr(#[serde(with = "serde_bytes")] Vec<u8>),
    Segment {
        to: u16,
        segment: Segment,
    },
    /// A thread is reading from a connection that it serves, or writing to one that it opened.
    ThreadIo {
        thread: i32,
        peer: u16,
        number: u32,
        is_client: bool,
    },
    /// Only this thread ran during this microsecond of the machine's Unix time.
    TimeSlice {
        thread: i32,
        time_us: u64,
        /// Whether a program may have written data that no segment has carried yet.
        has_unsent_data: bool,
    },
    Observed(Observation),
    /// A program started listening on this port.
    Listens(u16),
    /// A container has become ready.
    Ready,
    /// A container's health check has failed, with this output.
    Unhealthy(String),
    Progress(Progress),
    /// This many changes were made to the disk.
    Writes(u32),
    /// The last of those changes truncated, renamed or removed a file.
    Replaced,
    /// A sync of this many changes has started.
    Sync(u32),
    /// The main process exited: whether it succeeded, and its status or signal.
    Ended(bool, String),
    /// A thread keeps computing without a system call.
    Spins(String),
    /// A thread made a call that cannot be simulated.
    Unsupported(String),
    /// A warning that is worth showing even if the run passes.
    Remark(String),
    /// A noun phrase for something that the simulator refused. Most programs cope, so it is only
    /// worth showing if the program fails.
    Denied(String),
    /// A power cut has kept writes to this file that a real one could have lost.
    NotTested(PowerCutLimit, String),
    /// The supervisor has failed.
    Broken(String),
    /// A call has failed because the disk is full.
    OutOfSpace,
    /// A thread is waiting to use a file. Its stack is only known if the machine has hooks.
    FileOperation {
        thread: i32,
        operation: FileOperation,
        frames: Vec<StackFrame>,
    },
}

#[derive(Serialize, Deserialize)]
pub struct SqliteDatabase {
    pub path: String,
    /// Its tables, or why they cannot be read.
    pub tables: Result<Vec<SqliteTable>, String>,
}

/// How a table differs from when its database was first written to. Each row is a JSON object.
#[derive(Serialize, Deserialize)]
pub struct SqliteTable {
    pub name: String,
    /// The name of each column, and whether it is part of the primary key.
    pub columns: Vec<(String, bool)>,
    pub added: Vec<String>,
    pub removed: Vec<String>,
    /// One of its rows, whether or not that has changed.
    pub sample: Option<String>,
    pub is_large: bool,
}

/// Something that a program does to a file with its data.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub struct FileOperation {
    pub verb: FileVerb,
    pub path: PathBuf,
}

#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq)]
pub enum FileVerb {
    Read,
    /// A directory of the shared storage is read.
    List,
    Create,
    Truncate,
    Write,
    /// Another file is renamed to this one.
    Replace,
    Remove,
    /// A transaction changes this SQLite database.
    Commit,
}

/// Why a power cut cannot affect a file.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PowerCutLimit {
    /// See [`MAPPED_MIB_MAX`].
    LargeMapping,
    OutsideDisk,
}

/// A TCP segment. Its hash is part of a run's digest.
#[derive(Serialize, Deserialize, Clone, Hash, Debug)]
pub struct Segment {
    /// The client machine's number for the connection.
    pub number: u32,
    pub is_from_client: bool,
    /// The server's port.
    pub port: u16,
    pub kind: Kind,
}

/// New variants go last, so that the hashes of the others stay the same.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
pub enum Kind {
    Syn {
        client_port: u16,
    },
    SynAck,
    Data(#[serde(with = "serde_bytes")] Vec<u8>),
    /// The receiver has room for this many more bytes.
    Window(usize),
    Fin,
    Reset,
    /// Asks the peer's kernel for a `ProbeAck`, for keepalive or in place of a retransmission.
    Probe,
    ProbeAck,
}

impl Setup {
    /// The hostnames that this machine can resolve, with their addresses.
    pub fn hosts(&self) -> Vec<(String, Ipv4Addr)> {
        if let Some(view) = &self.view {
            let localhost = ("localhost".into(), Ipv4Addr::LOCALHOST);
            return [localhost].into_iter().chain(view.records.iter().cloned()).collect();
        }

        let machines = (0..).zip(&self.names).filter(|(id, _)| self.is_server || *id == self.me);
        let machines = machines.chain(self.aliases.iter().map(|(id, name)| (*id, name)));
        let machines = machines.map(|(id, name)| (name.clone(), address(id)));
        [("localhost".into(), Ipv4Addr::LOCALHOST)].into_iter().chain(machines).collect()
    }

    pub fn date(&self) -> u64 {
        self.date.unwrap_or(DEFAULT_DATE)
    }

    pub fn hostname(&self) -> &str {
        self.view.as_ref().map_or(self.name(), |view| &view.hostname)
    }

    pub(crate) fn name(&self) -> &str {
        &self.names[usize::from(self.me)]
    }
}

impl From<What> for Order {
    fn from(what: What) -> Self {
        Self { synced: 0, acks: Vec::new(), what }
    }
}

impl Report {
    pub(crate) fn broken(reason: String) -> Self {
        Self { effects: vec![MachineEvent::Broken(reason)], ..Self::default() }
    }
}

impl PowerCutLimit {
    /// Says what was not tested. `disk` is the user's name for the data directory.
    pub fn describe(self, file: &str, disk: &str) -> String {
        let file = file.replacen(DISK, disk, 1);
        match self {
            Self::LargeMapping => format!(
                "losing unsynced mmap writes to {file}: the mapped files hold more than \
                 {MAPPED_MIB_MAX} MiB"
            ),
            Self::OutsideDisk => {
                format!("losing unsynced writes to {file}: power cuts only affect {disk}")
            }
        }
    }
}

impl Segment {
    /// The acknowledgement for data or a FIN that has reached the machine `receiver`.
    pub const fn ack(&self, receiver: u16) -> Option<Ack> {
        let length = match &self.kind {
            Kind::Data(bytes) => bytes.len(),
            Kind::Fin => 1,
            _ => return None,
        };
        let Self { number, is_from_client, port, .. } = *self;
        Some(Ack { receiver, number, is_from_client, port, length })
    }

    /// The response of a machine that does not know this connection.
    pub fn refusal(&self) -> Option<Self> {
        let reset = Self { is_from_client: !self.is_from_client, kind: Kind::Reset, ..*self };
        (!matches!(self.kind, Kind::Reset | Kind::Fin | Kind::Window(_) | Kind::ProbeAck))
            .then_some(reset)
    }
}

/// The IP address of the machine with this index.
pub fn address(machine: u16) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::new(10, 0, 0, 1).to_bits() + u32::from(machine))
}

pub fn write(to: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    // The first eight bytes are a placeholder for the length.
    let mut bytes = postcard::to_allocvec(&([0_u8; 8], value)).map_err(io::Error::other)?;
    let length = (bytes.len() - 8) as u64;
    bytes[..8].copy_from_slice(&length.to_le_bytes());
    to.write_all(&bytes)?;
    to.flush()
}

pub fn read<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<T> {
    let (mut length, mut bytes) = ([0; 8], Vec::new());
    from.read_exact(&mut length)?;
    from.take(u64::from_le_bytes(length)).read_to_end(&mut bytes)?;
    postcard::from_bytes(&bytes).map_err(io::Error::other)
}
