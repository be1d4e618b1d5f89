//! The entries of a run's log. They are data: `wording.rs` describes them in reports, and their
//! hash is part of the run's digest.

use splitbrain_stack_model::ids::{CallId, FaultId, HostId, OperationId};

#[derive(Clone, Hash)]
pub struct Entry {
    pub at: u64,
    pub host: HostId,
    pub kind: EntryKind,
}

#[derive(Clone, Hash)]
pub enum EntryKind {
    RequestSent(CallId),
    RequestReceived(CallId),
    ResponseSent(CallId),
    ResponseReceived(CallId),
    /// The call's request or response will never arrive.
    Dropped(CallId),
    Invoked(OperationId),
    Completed(OperationId),
    /// A log line, and the request that the program was probably handling.
    Log(String, Option<CallId>),
    Fault {
        fault: FaultId,
        effect: Box<FaultEffect>,
        call: Option<CallId>,
    },
    /// There is no `ending` if it is invisible, or if another entry shows it.
    FaultEnded {
        fault: FaultId,
        ending: Option<Ending>,
    },
    Restarted,
    Exited(ExitCause),
    WritesLost(u32),
    Paused,
    Resumed,
    Deploy(DeployEvent),
    /// The host has replaced this primary in a failover.
    Promoted(HostId),
    Trial(TrialEvent),
}

impl EntryKind {
    /// The call whose request or response it is about.
    pub const fn call(&self) -> Option<CallId> {
        match *self {
            Self::RequestSent(call)
            | Self::RequestReceived(call)
            | Self::ResponseSent(call)
            | Self::ResponseReceived(call)
            | Self::Dropped(call) => Some(call),
            _ => None,
        }
    }
}

/// What a race trial did, apart from choosing the order of calls.
#[derive(Clone, Copy, Hash)]
pub enum TrialEvent {
    /// The call that the host has just sent is lost.
    Cut,
    Lag,
    /// The response that is on its way to the host is lost.
    LostResponse,
    /// The host is killed before the call that it has just sent arrives.
    Crash,
}

/// What a fault did. Unless a variant names another host, it affects the host of its entry.
#[derive(Clone, Hash)]
pub enum FaultEffect {
    Lost {
        message: MessageKind,
        silence: u64,
    },
    Delayed {
        message: MessageKind,
        time: u64,
    },
    Held {
        message: MessageKind,
        time: u64,
        hosts: [HostId; 2],
    },
    BodyTruncated,
    Truncated {
        kept: usize,
        length: usize,
    },
    /// The request got a response with this HTTP status.
    Rejected(&'static str),
    Blackholed,
    IdleClosed {
        caller: HostId,
    },
    Partitioned {
        links: Links,
        time: u64,
    },
    Slowed {
        links: Links,
        time: u64,
    },
    RegionCutOff {
        region: String,
        time: u64,
    },
    Paused {
        time: u64,
    },
    DiskFull {
        time: u64,
    },
    ClockJumped {
        by: u64,
        is_back: bool,
        time: u64,
    },
    Killed,
    PowerLost,
    /// The same effect on all of these hosts.
    Together {
        hosts: Vec<HostId>,
        effect: Box<Self>,
    },
    Restart {
        machine: String,
        is_rolling: bool,
    },
    DeployStarted,
    Failover {
        primary: String,
        cause: FailoverCause,
    },
}

#[derive(Clone, Copy, Hash)]
pub enum MessageKind {
    Request,
    Response,
    OneWay,
}

/// The links between two groups of machines. An empty group stands for all others.
#[derive(Clone, Hash)]
pub struct Links {
    pub groups: [Vec<String>; 2],
    pub both_ways: bool,
}

#[derive(Clone, Hash)]
pub enum FailoverCause {
    ReplicationStalled,
    ReadOnly,
    ReplicaUnreachable(HostId),
    RegionCutOff(String),
}

#[derive(Clone, Copy, Hash)]
pub enum Ending {
    PartitionHealed,
    Resumed,
}

#[derive(Clone, Hash)]
pub enum ExitCause {
    /// It exited with this status after SIGTERM.
    Stopped(String),
    /// It exited with this status on its own.
    Crashed(String),
    IgnoredSigterm,
    Killed,
    PowerLost,
    /// It is the old primary of a failover.
    Retired,
}

impl ExitCause {
    /// Whether the exit is news in itself, rather than the obvious result of a fault or deploy.
    pub const fn is_notable(&self) -> bool {
        matches!(self, Self::Crashed(_) | Self::IgnoredSigterm | Self::Retired)
    }
}

#[derive(Clone, Copy, Hash)]
pub enum DeployEvent {
    MigrationStarted,
    MigrationFinished,
    Replaced { version: usize, is_rollback: bool },
}
