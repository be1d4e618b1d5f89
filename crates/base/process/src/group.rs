//! A program in a process group of its own.
//!
//! RULES       1. A signal reaches the program and all that descend from it, in whatever group.
//!                Ctrl-C in the terminal does not.
//!             2. The group is killed when the program ends, and when its value is dropped. If this
//!                process is killed first, the guard does that.
//!             3. A group that has ended gets no signal: its number may belong to another one.

use std::collections::BTreeSet;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use crate::guard;
use crate::tree::{Process, Processes};

/// A program that runs, with all processes that it has started.
#[derive(Debug)]
pub struct Group {
    /// The program, for its pipes and its id, which is that of the group.
    pub child: Child,
    status: Option<ExitStatus>,
    /// The other groups of its processes, while they are stopped.
    stopped: Mutex<BTreeSet<u32>>,
}

impl Group {
    /// Starts the command.
    ///
    /// # Errors
    /// When it cannot be started, or there is no `/bin/sh` to guard it.
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        let group = Self { child, status: None, stopped: Mutex::default() };
        let failed =
            |why| io::Error::other(format!("failed to start the /bin/sh cleanup process: {why}"));
        guard::watch(group.child.id()).map_err(failed)?;
        Ok(group)
    }

    /// Sends a signal to all its processes. Returns whether there were any.
    pub fn signal(&self, signal: Signal) -> bool {
        if self.status.is_some() {
            return false;
        }
        // Processes that stand start no others, and their children keep their parents.
        let stands = matches!(signal, Signal::SIGSTOP | Signal::SIGKILL);
        let tree = if stands { self.stop_all() } else { Processes::now().of(self.child.id()) };
        let others = tree.iter().rev().filter(|it| it.group != self.child.id());
        others.for_each(|it| _ = kill(Pid::from_raw(it.id.cast_signed()), signal));
        if matches!(signal, Signal::SIGCONT | Signal::SIGKILL) {
            let mut stopped = self.stopped.lock().unwrap_or_else(PoisonError::into_inner);
            std::mem::take(&mut *stopped).into_iter().for_each(guard::release);
        }
        killpg(self.pid(), signal).is_ok()
    }

    /// Whether all its processes stand still, or do so within a moment.
    #[expect(clippy::disallowed_methods, reason = "a signal takes real time")]
    pub fn stands(&self) -> bool {
        const LOOKS: u32 = 500;
        (0..LOOKS).any(|_| {
            let stands = Processes::now().of(self.child.id()).into_iter().all(Process::stands);
            if !stands {
                self.stop_all(); // a process may have been starting another one
                std::thread::sleep(Duration::from_millis(2));
            }
            stands
        })
    }

    /// Stops all its processes, until no further one appears. Returns them.
    fn stop_all(&self) -> Vec<Process> {
        let (own, mut known) = (self.child.id(), BTreeSet::new());
        _ = killpg(self.pid(), Signal::SIGSTOP);
        let mut stopped = self.stopped.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let (tree, before) = (Processes::now().of(own), known.len());
            for process in tree.iter().filter(|it| it.group != own && known.insert(it.id)) {
                _ = kill(Pid::from_raw(process.id.cast_signed()), Signal::SIGSTOP);
                // If this process dies now, nobody else would end them.
                if process.group == process.id && stopped.insert(process.group) {
                    _ = guard::watch(process.group);
                }
            }
            if known.len() == before {
                return tree;
            }
        }
    }

    /// Sends a signal to the program alone. Returns whether it was there.
    pub fn signal_program(&self, signal: Signal) -> bool {
        self.status.is_none() && kill(self.pid(), signal).is_ok()
    }

    /// How the program has ended, if it has.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        if self.status.is_none() && self.child.try_wait().ok()?.is_some() {
            self.kill();
        }
        self.status
    }

    /// Kills all its processes, and waits until the program is gone.
    pub fn kill(&mut self) {
        if self.status.is_none() {
            self.signal(Signal::SIGKILL);
            _ = self.child.kill(); // it may have left its group
            guard::release(self.child.id());
            self.status = self.child.wait().ok();
        }
    }

    fn pid(&self) -> Pid {
        Pid::from_raw(self.child.id().cast_signed())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.kill();
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the tests wait for real processes")]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    fn sh(script: &str) -> Group {
        Group::spawn(Command::new("/bin/sh").args(["-c", script])).unwrap()
    }

    fn soon(holds: impl Fn() -> bool) -> bool {
        (0..3_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            holds()
        })
    }

    /// Whether all processes of the group have ended. Zombies count as ended.
    fn is_gone(group: u32) -> bool {
        soon(|| Processes::now().of(group).iter().all(|it| it.state == 'Z'))
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn signals_reach_children_with_groups_of_their_own() {
        let mut group = sh("setsid sleep 1000 & wait");
        let tree = || Processes::now().of(group.child.id());
        let child = || tree().into_iter().find(|it| it.group != group.child.id());
        assert!(soon(|| child().is_some()));
        assert!(group.signal(Signal::SIGSTOP) && group.stands());
        assert!(soon(|| child().unwrap().state == 'T'));
        assert!(group.signal(Signal::SIGCONT) && soon(|| child().unwrap().state == 'S'));
        let child = child().unwrap().id;
        group.kill();
        assert!(is_gone(child));
    }

    #[test]
    fn dropping_a_group_kills_its_children() {
        let id = sh("sleep 1000 & sleep 1000").child.id();
        assert!(is_gone(id));
    }

    #[test]
    fn the_children_end_with_the_program() {
        let mut group = sh("sleep 1000 & exit 3");
        while group.ended().is_none() {
            std::thread::sleep(Duration::from_millis(1));
        }
        assert_eq!(group.ended().unwrap().code(), Some(3));
        assert!(is_gone(group.child.id()) && !group.signal(Signal::SIGKILL));
    }

    #[test]
    fn a_guard_kills_the_groups_that_are_left_even_if_they_are_paused() {
        let [mut left, mut released] = ["trap '' TERM HUP INT; sleep 1000"; 2].map(sh);
        left.signal(Signal::SIGSTOP);
        let mut guard = guard::Guard::start().unwrap();
        guard.tell(&[left.child.id(), released.child.id()].into()).unwrap();
        guard.tell(&[left.child.id()].into()).unwrap();
        guard.shell.wait().unwrap(); // this closes its pipe
        assert_eq!(left.child.wait().unwrap().signal(), Some(Signal::SIGKILL as i32));
        assert_eq!(released.ended(), None);
    }
}
