//! The interface between a run and its backend.

use std::ffi::OsString;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::{Deserialize, Serialize};
use splitbrain_core::DiskLoss;
use splitbrain_machine::container::{LifecycleHooks, Process, Progress, Readiness, Root, User};
use splitbrain_machine::damage::Damage;
use splitbrain_machine::hooks::{Hooks, Origin, StackFrame, Waiting};
use splitbrain_machine::shared_files::FileChange;
pub(crate) use splitbrain_machine::wire::Kind as Packet;
use splitbrain_machine::wire::{FileOperation, PowerCutLimit, Program, SqliteDatabase};
use splitbrain_stack_model::config::Target;
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::recipe::moment::Action;

use super::doze::Doze;
use crate::record::WebhookId;
use crate::record::lists::ListStep;

pub trait Backend {
    fn now(&self) -> u64;

    /// How long the setup took, by which the hosts' wall clocks are ahead.
    fn age(&self) -> u64 {
        0
    }

    fn first_start(&self, _host: HostId) -> FirstStart {
        FirstStart::default()
    }

    /// The address at which a host reaches a target. Without a caller, the target's peer address.
    fn address(&self, caller: Option<HostId>, target: Target) -> SocketAddrV4;

    /// The ports at which a host must listen, for clients and for peers.
    fn ports(&self, host: HostId) -> [u16; 2];

    /// The directory of a host's disk, as its program sees it.
    fn data(&self, host: HostId) -> PathBuf;

    fn start(&mut self, host: HostId, launch: Launch) -> Result<()>;

    /// A host that is killed, or exits, drops its connections without sending anything.
    fn signal(&mut self, host: HostId, signal: Signal);

    /// Delivers a packet to one side of a connection, which is on this host.
    fn deliver(&mut self, connection: ConnectionId, side: Side, host: HostId, kind: Packet);

    /// Registers a connection from a built-in program, which has no socket of its own.
    fn open(&mut self, from: HostId, to: Target) -> ConnectionId;

    /// Tells the sender that its packet has reached the built-in program on this side.
    fn acknowledge(&mut self, _: ConnectionId, _: Side, _: &Packet) {}

    /// Only a simulated host can be interactive.
    fn write_stdin(&mut self, _: HostId, _: Vec<u8>) {}

    fn close_stdin(&mut self, _: HostId) {}

    /// Whether an interactive host is blocked on its stdin, and all its output has been reported.
    fn awaits_input(&self, _: HostId) -> bool {
        false
    }

    /// The next event, if there is one until this time.
    fn wait(&mut self, until: u64) -> Option<Event>;

    /// Copies the disk of a host, whose program has ended, into a new directory.
    fn save(&mut self, host: HostId, directory: &Path) -> Result<()>;

    /// Passes the private files or volumes that a setup command wrote to hosts that start later.
    fn share_files(&mut self, _host: HostId) -> Result<()> {
        Ok(())
    }

    /// Gives a preset's host the disk that its setup command creates, from a cache if possible.
    /// Returns false if the caller must run the command instead.
    fn initialize_disk(&mut self, _host: HostId, _server: &Path, _launch: Launch) -> bool {
        false
    }

    /// Makes a host report [`TimeSlice`]s, and start from its disk as this command leaves it. The
    /// command takes no simulated time, and runs share its result. Returns whether it succeeded.
    fn observe_server(&mut self, _host: HostId, _prepare: Launch) -> bool {
        false
    }

    /// What a command prints on a copy of a host's disk. The run does not notice it.
    fn inspect_disk(&mut self, _host: HostId, _launch: Launch) -> Option<Vec<u8>> {
        None
    }

    /// The SQLite databases that a host has written to since the last call. It starts to follow
    /// them with [`Signal::ReportFileOperations`].
    fn sqlite_changes(&mut self, _host: HostId) -> Vec<SqliteDatabase> {
        Vec::new()
    }

    /// The files in the shared storage that have changed since the last call. It starts to follow
    /// them with [`Signal::ReportFileOperations`].
    fn file_changes(&mut self) -> Result<Vec<FileChange>> {
        Ok(Vec::new())
    }

    /// The hosts that lose power along with this one, because they share storage with it.
    fn on_same_computer(&self, _host: HostId) -> Vec<HostId> {
        Vec::new()
    }

    /// Keeps the shared storage for the runs. All programs must have ended.
    fn save_storage(&mut self) -> Result<()> {
        Ok(())
    }

    /// Gives the shared storage its files from the setup. The services that use it must be stopped.
    fn reset_storage(&mut self) -> Result<()> {
        Ok(())
    }

    /// A port other than the expected one that a host has listened on, if the backend can tell.
    fn other_port(&self, _host: HostId) -> Option<u16> {
        None
    }

    /// What a container's health check printed when it last failed.
    fn health_error(&self, _host: HostId) -> Option<String> {
        None
    }

    /// Who gets a connection to a target. Another host may share its addresses and have the port.
    fn listener(&self, _connection: ConnectionId, to: Target) -> Target {
        to
    }

    /// The port that a connection's caller asked for, if it had a choice.
    fn dialed_port(&self, _connection: ConnectionId) -> Option<u16> {
        None
    }

    /// The blocked threads and tasks of a host that has hooks.
    fn waiting(&mut self, _host: HostId) -> Vec<Waiting> {
        Vec::new()
    }

    fn switch_hooks(&mut self, _host: HostId, _is_on: bool) {}

    fn allow_breakpoints(&mut self, _is_allowed: bool) {}

    /// Keeps the Python bytecode that has been compiled so far for hosts that start later.
    fn share_bytecode(&mut self) -> Result<()> {
        Ok(())
    }
}

/// What a Compose service did during the setup.
#[derive(Serialize, Deserialize, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct FirstStart {
    /// It is a task, or an optional service that has failed.
    pub(crate) has_finished: bool,
    /// It was ready, but then exited with an error and stayed down.
    pub(crate) has_failed: bool,
    pub(crate) never_listened: bool,
    /// Its health check never passed.
    pub(crate) never_passed: bool,
}

pub struct Launch {
    pub command: Vec<OsString>,
    pub variables: Vec<(String, String)>,
    pub directory: PathBuf,
    pub stdin: Vec<u8>,
    /// Whether its stdin stays open for [`Backend::write_stdin`].
    pub(crate) is_interactive: bool,
    pub seed: u64,
    pub(crate) hooks: Option<Hooks>,
    pub(crate) container: Option<Contained>,
}

/// How a launch uses a container.
pub struct Contained {
    pub(crate) root: Root,
    pub(crate) user: User,
    pub(crate) stop_signal: String,
    pub(crate) is_pid_one: bool,
    pub(crate) readiness: Option<Readiness>,
    pub(crate) hooks: LifecycleHooks,
}

impl Launch {
    /// `roots` are those of the machine that runs it.
    pub(super) fn into_program(self, roots: &[Root]) -> Program {
        let Self { command, variables, directory, is_interactive, container, .. } = self;
        let container =
            container.map(|Contained { root, user, stop_signal, is_pid_one, readiness, hooks }| {
                let root = roots.iter().position(|mounted| *mounted == root);
                Process {
                    root: root.expect("a machine has all its roots"),
                    user,
                    stop_signal,
                    is_pid_one,
                    readiness,
                    hooks,
                }
            });
        Program { command, variables, folder: directory, is_interactive, container }
    }
}

/// A microsecond in which a server ran only the thread that serves this connection.
pub struct TimeSlice {
    pub host: HostId,
    pub connection: ConnectionId,
    /// The Unix time on the server's clock.
    pub(crate) time_us: u64,
    /// Whether the server may have written data that no packet has carried yet.
    pub(crate) has_unsent_data: bool,
}

/// A thread that is waiting to use a file.
pub struct FileAccess {
    pub host: HostId,
    pub thread: i32,
    pub operation: FileOperation,
    pub frames: Vec<StackFrame>,
}

/// A request that is ready to be sent.
#[derive(Clone)]
pub struct RawRequest {
    pub from: HostId,
    pub to: Target,
    pub method: String,
    pub bytes: Vec<u8>,
}

/// The signals after `Resume` only affect simulated hosts. Repeating one of them is harmless.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    Kill(DiskLoss),
    Terminate,
    Pause,
    Resume,
    /// Like `Pause`, but the host's monotonic clocks and timers stop too. Its wall clock goes on,
    /// and its kernel still accepts packets. `Terminate` and a restart also wake it.
    Suspend,
    Wake,
    /// Creating or growing a file on the host's disk fails with `ENOSPC`, even after a restart.
    FillDisk,
    FreeDisk,
    /// Sets how many milliseconds the host's wall clock is ahead, even after a restart.
    ShiftClock(i64),
    /// Starts or stops skipping the host's brief sleeps.
    Doze(Option<Doze>),
    /// Makes the host wait at each [`Event::FileOperation`], until its disk is reset.
    ReportFileOperations,
    FinishFileOperation {
        thread: i32,
        fails: bool,
    },
    /// Starts or stops [`Event::DiskChanged`]. While it is on, a kill also takes back whatever the
    /// host did after the last event that has been handled.
    WatchDisk(bool),
    /// Discards everything that a stopped host has written since the setup.
    ResetDisk,
}

pub enum Event {
    Connect {
        connection: ConnectionId,
        from: HostId,
        to: Target,
        syn: Packet,
    },
    Packet {
        connection: ConnectionId,
        side: Side,
        kind: Packet,
    },
    /// This thread is about to send a call on the connection, or to read one from it.
    Thread(ConnectionId, Side, i32),
    TimeSlice(TimeSlice),
    Hook(HookEvent),
    FileOperation(FileAccess),
    Stdout(HostId, Vec<u8>),
    Stderr(HostId, Vec<u8>),
    Listening(HostId),
    /// A container listens, and has passed its health check.
    Ready(HostId),
    Progress(HostId, Progress),
    /// In real time, a program connected to an address that is not part of the system.
    Bypassed(HostId, SocketAddr),
    /// In real time, a file in the project directory changed. The writer is not known.
    FileChanged(PathBuf),
    /// Something that the simulator denied a program, as a noun phrase.
    Denied(HostId, String),
    /// Whether the program succeeded, and its exit status in words.
    Exited(HostId, bool, String),
    /// A power cut discarded this many writes, on the host's own disk and in its shared storage.
    WritesLost(HostId, u32, Vec<Damage>),
    /// A power cut could not affect this file.
    WritesKept(HostId, PowerCutLimit, String),
    /// A host has written to its disk. If that replaced a file, a second event says so.
    DiskChanged(HostId, Action),
    /// A write failed because the disk is full.
    OutOfSpace(HostId),
    Warning(HostId, String),
    /// A built-in program found a mistake in `system.toml`, unless a fault explains what it saw.
    Misconfigured(String),
    /// A request list could not read a response, for this reason.
    Unreadable(String),
    /// A stub wants to send this request.
    Webhook(WebhookId, RawRequest),
    /// A stub is about to repeat its response to an earlier call with the same idempotency key.
    Replayed(ConnectionId),
    /// The rejection that a request list got on this connection is the one that it expects.
    Expected(ConnectionId),
    /// The response on this connection reports an error, despite its status.
    Rejected(ConnectionId),
    /// A client has moved past this position of its request list, with this last connection.
    ListStep(HostId, usize, ListStep, Option<ConnectionId>),
    /// A request list got a status that it does not expect.
    Unexpected {
        host: HostId,
        message: String,
        may_be_fault: bool,
    },
    /// The backend cannot go on: the id of the finding, and the reason.
    Failed(HostId, &'static str, String),
}

/// What a host with hooks reports.
pub enum HookEvent {
    /// `request` is the incoming connection on whose behalf the caller is about to write.
    Write { host: HostId, connection: ConnectionId, origin: Origin, request: Option<ConnectionId> },
    /// The callee is about to write to this connection.
    Response { host: HostId, connection: ConnectionId, origin: Origin },
    /// A Rust program has panicked in this code.
    Panic { host: HostId, frames: Vec<StackFrame> },
    /// Most of the application is in the installed package with this directory.
    Application(PathBuf),
    /// A debugger has asked the user for a command.
    Prompted,
}

impl Event {
    /// The start of a connection from [`Backend::open`].
    pub fn connect(connection: ConnectionId, from: HostId, to: Target) -> Self {
        let offset = u16::try_from(connection.0 % 0x7000).expect("the remainder is small");
        Self::Connect { connection, from, to, syn: Packet::Syn { client_port: 0x8000 + offset } }
    }

    /// Whether it says that the host is listening, waiting or gone. Killing it makes that stale.
    pub(super) fn is_status_of(&self, host: HostId) -> bool {
        match self {
            Self::Exited(id, ..)
            | Self::Listening(id)
            | Self::Ready(id)
            | Self::Progress(id, _) => *id == host,
            Self::FileOperation(access) => access.host == host,
            _ => false,
        }
    }
}
