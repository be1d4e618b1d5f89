//! The simulator's handle to a machine's supervisor process, which survives simulated crashes.

use std::ffi::OsString;
use std::io::{self, BufReader};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use serde::Serialize;

use crate::preflight::{self, Unavailable};
use crate::stage;
use crate::wire::{self, MachineEvent, Report, Setup};

/// The environment variable that names a directory for syscall logs.
pub const SYSCALL_LOG: &str = "SPLITBRAIN_SYSCALL_LOG";

pub struct Machine {
    child: Child,
    /// The supervisor exits when this is closed.
    orders: Option<ChildStdin>,
    reports: BufReader<ChildStdout>,
}

impl Machine {
    /// Starts a supervisor. The kernel kills it when the calling thread exits.
    pub fn new(setup: &Setup) -> Result<Self, String> {
        let failed = |error| format!("failed to start a simulated machine: {error}");
        let mut machine = Self::spawn(stage::UNSHARE).map_err(failed)?;
        match machine.ask(&(setup, log_path(setup))).effects.pop() {
            Some(MachineEvent::Broken(reason)) => Err(reason),
            _ => Ok(machine),
        }
    }

    /// Checks that this system has every kernel feature that a machine needs.
    pub fn try_one() -> Result<(), Unavailable> {
        preflight::check()
    }

    pub fn ask(&mut self, order: &impl Serialize) -> Report {
        // If the supervisor has exited, it may have left a report with the reason.
        _ = self.orders.as_mut().map(|orders| wire::write(orders, order));
        let reason = "the simulated machine exited unexpectedly; check whether your computer ran \
                      out of memory";
        wire::read(&mut self.reports).unwrap_or_else(|_| Report::broken(reason.into()))
    }

    pub(crate) fn spawn(stage: &str) -> io::Result<Self> {
        let mut command = stage::first(stage)?;
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let reports = BufReader::new(child.stdout.take().expect("stdout is piped"));
        Ok(Self { orders: child.stdin.take(), reports, child })
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.orders = None;
        _ = self.child.wait();
    }
}

/// A new file name for a machine's syscall log, if the user asked for logs.
fn log_path(setup: &Setup) -> Option<OsString> {
    static MACHINES: AtomicU32 = AtomicU32::new(1);
    let directory = std::env::var_os(SYSCALL_LOG).filter(|value| !value.is_empty())?;
    let number = MACHINES.fetch_add(1, Ordering::Relaxed);
    let name = setup.name().replace('/', "-");
    Some(
        Path::new(&directory).join(format!("{}-{number:04}-{name}.log", std::process::id())).into(),
    )
}
