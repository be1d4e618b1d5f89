//! The requests of a live run. Replays of shifts rely on their defaults, which must not change.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::Value;
use splitbrain_stack_model::config::{Role, System, Target};
use splitbrain_stack_model::time::MS;

use crate::run::result::Halt;

#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "lowercase", deny_unknown_fields)]
pub enum LiveRequest {
    Advance {
        ms: Millis,
        until: Option<LogPattern>,
    },
    Run(ShellCommand),
    /// Continues the open command. Any other request, apart from `Telemetry`, kills it.
    Resume {
        #[serde(default)]
        stdin: String,
        #[serde(default)]
        eof: bool,
    },
    Interrupt,
    Restart {
        machine: String,
    },
    Deploy(Deploy),
    /// Undoes the last deploy that has not been undone.
    Rollback,
    Failover(Failover),
    /// Reports what is new, and has no effect on the run.
    Telemetry,
    /// Stops the clients with SIGTERM and computes the digest. The machines keep running.
    Finish {
        #[serde(default = "millis::<10_000>")]
        timeout_ms: Millis,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogPattern {
    pub(super) host: String,
    pub(super) prefix: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShellCommand {
    pub(super) command: String,
    #[serde(default)]
    pub(super) stdin: String,
    /// Whether more input may follow.
    #[serde(default)]
    pub(super) interactive: bool,
    /// Whether a person reads the output.
    #[serde(default)]
    pub(super) terminal: bool,
    /// Counts from the start or the last input.
    #[serde(default = "millis::<5_000>")]
    pub(super) timeout_ms: Millis,
    /// How long one request may run the command, so that the caller can interrupt it.
    pub(super) yield_ms: Option<Millis>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deploy {
    pub(super) machines: Vec<String>,
    /// The new working directory, relative to `system.toml`.
    pub(super) directory: Option<PathBuf>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Failover {
    /// The default is the first machine that has a replica.
    pub(super) machine: Option<String>,
    /// How long the primary keeps accepting writes after replication has stopped.
    #[serde(default = "millis::<500>")]
    pub(super) lag_ms: Millis,
    #[serde(default = "millis::<2_000>")]
    pub(super) downtime_ms: Millis,
}

#[derive(Clone, Copy, Deserialize)]
pub struct Millis(u32);

impl Millis {
    pub(super) fn nanos(self) -> u64 {
        u64::from(self.0) * MS
    }
}

const fn millis<const COUNT: u32>() -> Millis {
    Millis(COUNT)
}

pub(super) type Response = Result<Value, RequestError>;

pub(super) enum RequestError {
    /// The operator is told why, and the run continues.
    Failed(String),
    Halted(Halt),
}

impl From<Halt> for RequestError {
    fn from(halt: Halt) -> Self {
        Self::Halted(halt)
    }
}

pub(super) fn fail<T>(why: impl Into<String>) -> Result<T, RequestError> {
    Err(RequestError::Failed(why.into()))
}

/// Looks up a machine or one of its instances.
pub(super) fn find_machine(system: &System, name: &str) -> Result<Target, RequestError> {
    match system.target(name) {
        Some(it) if system.programs[system.program_of(it)].role == Role::Machine => Ok(it),
        _ => {
            let names = Vec::from_iter(system.hosts_in(Role::Machine).map(|it| system.name(it)));
            fail(format!("unknown machine {name:?}; expected one of {}", names.join(", ")))
        }
    }
}
