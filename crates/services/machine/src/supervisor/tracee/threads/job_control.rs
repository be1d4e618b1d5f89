//! Stopping and continuing processes.
//!
//! Traced threads are already stopped between their turns, so a stopped process is one that gets no
//! turns. The real kernel never knows, so the supervisor also notifies the parent.

use nix::libc::{SIGTSTP, SIGTTIN, SIGTTOU};
use nix::sys::signal::Signal;
use nix::unistd::{Pid, getpgid};

use super::Threads;
use crate::supervisor::tracee::error::Result;
use crate::supervisor::tracee::thread::JobChange;
use crate::supervisor::tracee::{Tid, procfs};

impl Threads {
    /// The processes that `selector` means as the first argument of `kill` or `waitpid`.
    pub(crate) fn select(&self, caller: Tid, selector: Tid) -> Vec<Tid> {
        let group = |pid| getpgid(Some(Pid::from_raw(pid))).map(Pid::as_raw);
        let selected = self.processes.keys().copied().filter(|pid| match selector {
            1.. => self.all.get(&selector).is_some_and(|thread| thread.pid == *pid),
            0 => group(*pid) == group(caller),
            -1 => *pid != caller,
            _ => group(*pid) == Ok(selector.wrapping_neg()),
        });
        selected.collect()
    }

    pub(crate) fn change_job(&mut self, pid: Tid, change: JobChange) -> Result<()> {
        let stops = change != JobChange::Continued;
        let Some(main) = self.all.get_mut(&pid).filter(|main| main.is_stopped != stops) else {
            return Ok(());
        };
        main.job_change = Some(change);
        for thread in self.all.values_mut().filter(|thread| thread.pid == pid) {
            thread.is_stopped = stops;
        }
        match procfs::parent(pid).filter(|parent| self.all.contains_key(parent)) {
            Some(parent) => self.signal(parent, Signal::SIGCHLD),
            None => Ok(()),
        }
    }

    /// Stops a process if that is the default action of the signal that `tid` is about to receive.
    pub(crate) fn apply_terminal_stop(&mut self, tid: Tid) -> Result<()> {
        let Some(thread) = self.all.get_mut(&tid) else { return Ok(()) };
        let stops = |signal: &mut i32| {
            matches!(*signal, SIGTSTP | SIGTTIN | SIGTTOU) && {
                let signals = procfs::signals(tid);
                (signals.caught | signals.ignored) & procfs::signal_bit(*signal) == 0
            }
        };
        match (thread.signal.take_if(stops), thread.pid) {
            (Some(signal), pid) => self.change_job(pid, JobChange::Stopped(signal)),
            (None, _) => Ok(()),
        }
    }
}
