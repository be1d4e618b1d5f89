//! System calls. One table drives the seccomp filter, the dispatch to handlers, and the log.
//!
//! To support a new call, add a row to syscall/table.rs and, if needed, a handler.
//!
//! READ NEXT   syscall/entry.rs → table.rs → handler.rs → blocking.rs, then any handler

mod addresses;
mod attributes;
mod blocking;
mod connect;
mod entry;
mod file_gate;
mod files;
mod filter;
mod futex;
mod handler;
mod host;
pub(super) mod host_writes;
mod interfaces;
mod log;
mod mappings;
mod paths;
mod poll;
mod process;
mod read;
mod services;
mod signals;
mod sockets;
mod stat;
mod system;
mod table;
mod time;
mod udp;
mod users;
mod write;

use rustix::io::Errno;

use super::kernel::Kernel;
use super::tracee::{Call, procfs};
use crate::wire::MachineEvent;
use entry::Action;
pub(super) use entry::Syscall;
pub(super) use file_gate::{Admission, FileGate};
pub(super) use filter::{install_filter, install_host_write_filter, install_watch_filter};
use handler::Error;
pub(super) use handler::Outcome;
pub(super) use log::Log;
pub(super) use mappings::MappingWatcher;
pub(super) use table::lookup;
pub(super) use write::{bytes_to_write, tcp_write};

/// Makes one attempt at an intercepted call.
pub(super) fn dispatch(kernel: &mut Kernel, call: &mut Call) -> anyhow::Result<Outcome> {
    match attempt(kernel, call) {
        Ok(outcome) => Ok(outcome),
        Err(Error::Errno(errno)) => Ok(Outcome::Return(-i64::from(errno.raw_os_error()))),
        Err(Error::Fatal(error)) => {
            Err(error.context(format!("failed to simulate {}", table::name(call.number))))
        }
    }
}

fn attempt(kernel: &mut Kernel, call: &mut Call) -> handler::Result {
    if call.progress.sync.is_some() {
        return Ok(files::finish_sync(kernel, call));
    }
    // Linux delivers loopback traffic at once, so it cannot wait for the end of the turn.
    if call.is_first_attempt && kernel.network.has_local_connections() {
        kernel.flush_loopback()?;
    }
    if call.progress.pipe.is_some() {
        return files::open_named_pipe(kernel, call);
    }
    let syscall = lookup(call.number);
    blocking::count_busy_polls(kernel, call, syscall.is_some_and(|syscall| syscall.only_polls));
    let describe = |call: &Call| format!("the system call {}", table::name(call.number));
    match syscall.map(|syscall| syscall.action) {
        Some(Action::Native | Action::Watch) => Ok(Outcome::Continue),
        Some(Action::Handle(handler)) => handler(kernel, call),
        Some(Action::Ignore) => Ok(Outcome::SUCCESS),
        Some(Action::Hide) => Err(Errno::NOSYS.into()),
        Some(Action::Deny(errno)) => Err(kernel.effects.deny(&describe(call), errno).into()),
        None => {
            let thread = procfs::describe(call.tid);
            let text =
                format!("{thread} made {}, which the simulator does not support", describe(call));
            kernel.threads.termination.get_or_insert(MachineEvent::Unsupported(text));
            Err(Errno::NOSYS.into())
        }
    }
}
