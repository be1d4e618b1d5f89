//! A program in a process group of its own.
//!
//! RULES       1. A signal reaches the program and its children. Ctrl-C in the terminal does not.
//!             2. The group is killed when the program ends, and when its value is dropped. If this
//!                process is killed first, the guard does that.
//!             3. A group that has ended gets no signal: its number may belong to another one.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus};

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use crate::guard;

/// A program that runs, with all processes that it has started.
#[derive(Debug)]
pub struct Group {
    /// The program, for its pipes and its id, which is that of the group.
    pub child: Child,
    status: Option<ExitStatus>,
}

impl Group {
    /// Starts the command.
    ///
    /// # Errors
    /// When it cannot be started, or there is no `/bin/sh` to guard it.
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let group = Self { child: command.process_group(0).spawn()?, status: None };
        let failed = |why| io::Error::other(format!("/bin/sh cannot guard it: {why}"));
        guard::watch(group.child.id()).map_err(failed)?;
        Ok(group)
    }

    /// Sends a signal to all its processes. Returns whether there were any.
    pub fn signal(&self, signal: Signal) -> bool {
        self.status.is_none() && killpg(self.pid(), signal).is_ok()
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
    use std::time::Duration;

    use super::*;

    fn sh(script: &str) -> Group {
        Group::spawn(Command::new("/bin/sh").args(["-c", script])).unwrap()
    }

    /// The group and the state of each process, one on each line. Linux may have no `ps`.
    fn processes() -> String {
        if !cfg!(target_os = "linux") {
            let ps = Command::new("ps").args(["-A", "-o", "pgid=,stat="]).output().unwrap();
            return String::from_utf8(ps.stdout).unwrap();
        }
        let line = |entry: std::fs::DirEntry| {
            let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
            // The state, the parent and the group follow the name, which is in brackets.
            let mut fields = stat.rsplit_once(") ")?.1.split(' ');
            let (state, group) = (fields.next()?, fields.nth(1)?);
            Some(format!("{group} {state}\n"))
        };
        std::fs::read_dir("/proc").unwrap().flatten().filter_map(line).collect()
    }

    /// Whether all processes of the group have ended. Zombies count as ended.
    fn is_gone(group: u32) -> bool {
        let lives = || {
            processes().lines().any(|line| {
                let mut fields = line.split_whitespace();
                let (of, state) = (fields.next().unwrap(), fields.next().unwrap());
                of == group.to_string() && !state.starts_with('Z')
            })
        };
        (0..3_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            !lives()
        })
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
