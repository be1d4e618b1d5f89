//! The programs of nodes: found, started with pipes that do not block, and stopped.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::Signal;
use splitbrain_process::Group;

use super::HostError;

/// A program that can be started many times.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    path: PathBuf,
    args: Vec<OsString>,
    settings: Vec<(&'static str, OsString)>,
}

/// The path of a program: itself, or else where PATH has it.
///
/// # Errors
/// When there is no such program, or it cannot be started.
pub fn find_program(program: &Path) -> Result<PathBuf, HostError> {
    Program::find(program, &[]).map(|found| found.path)
}

impl Program {
    /// Finds the program: a path, or else a name to look up in PATH.
    pub(crate) fn find(program: &Path, args: &[OsString]) -> Result<Self, HostError> {
        let found = |path: PathBuf| Self { path, args: args.to_vec(), settings: Vec::new() };
        let metadata = match program.metadata() {
            Ok(metadata) => metadata,
            Err(_) if program.components().count() == 1 => {
                return which::which_global(program)
                    .map(found)
                    .map_err(|_| HostError::NoSuchProgram(program.into()));
            }
            Err(_) => return Err(HostError::NoSuchProgram(program.into())),
        };
        let bad =
            |why: &str| Err(HostError::NotExecutable { program: program.into(), why: why.into() });
        if metadata.is_dir() {
            return bad("it is a directory");
        }
        if metadata.permissions().mode() & 0o111 == 0 {
            return bad(&format!("permission denied; try `chmod +x {}`", program.display()));
        }
        // The path is made absolute, because a bare name would be looked up in PATH. Links are not
        // resolved: Python finds its virtual environment by the link through which it was started.
        match std::path::absolute(program) {
            Ok(path) => Ok(found(path)),
            Err(error) => bad(&error.to_string()),
        }
    }

    /// The same program, with this variable in its environment.
    pub(crate) fn with(mut self, name: &'static str, value: impl Into<OsString>) -> Self {
        self.settings.push((name, value.into()));
        self
    }

    fn refuse(&self, error: io::Error) -> HostError {
        let why = match (error.kind(), error.raw_os_error()) {
            (io::ErrorKind::NotFound, _) => {
                format!("the interpreter in its #! line is missing{}", self.interpreter())
            }
            (_, Some(code)) if code == nix::errno::Errno::ENOEXEC as i32 => {
                "it is not a valid executable; if it is a script, add a first line such as \
                 `#!/usr/bin/env python3`"
                    .into()
            }
            (io::ErrorKind::PermissionDenied, _) => error.to_string(),
            _ => return HostError::Io { what: "start the program", error },
        };
        HostError::NotExecutable { program: self.path.clone(), why }
    }

    fn interpreter(&self) -> String {
        let mut start = [0; 200];
        let read =
            File::open(&self.path).and_then(|mut file| io::Read::read(&mut file, &mut start));
        let line = read.ok().and_then(|length| start[..length].split(|byte| *byte == b'\n').next());
        line.filter(|line| line.starts_with(b"#!"))
            .map_or_else(String::new, |line| format!(": `{}`", crate::protocol::shown(line)))
    }
}

/// A running program, in a process group of its own, with three non-blocking pipes.
#[derive(Debug)]
pub(crate) struct Process {
    group: Group,
    /// The pipes; `None` once closed.
    pub(crate) stdin: Option<ChildStdin>,
    pub(crate) stdout: Option<ChildStdout>,
    pub(crate) stderr: Option<ChildStderr>,
}

impl Process {
    /// Starts the program.
    pub(crate) fn spawn(program: &Program) -> Result<Self, HostError> {
        let mut command = Command::new(&program.path);
        command.args(&program.args).envs(program.settings.iter().cloned());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut group = Group::spawn(&mut command).map_err(|error| program.refuse(error))?;
        let child = &mut group.child;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let process = Self { group, stdin, stdout, stderr };
        let failed = |error| HostError::Io { what: "set up a node's pipes", error };
        unblock(process.stdin.as_ref()).map_err(failed)?;
        unblock(process.stdout.as_ref()).map_err(failed)?;
        unblock(process.stderr.as_ref()).map_err(failed)?;
        Ok(process)
    }

    /// Sends a signal to the whole group. Does nothing if the program has already ended.
    pub(crate) fn signal(&self, signal: Signal) {
        self.group.signal(signal);
    }

    /// How the program ended, if it did: `status 1`, `signal 9`. Any processes that it left in its
    /// group are killed.
    pub(crate) fn ended(&mut self) -> Option<String> {
        self.group.ended().map(describe)
    }

    /// Kills the group and waits until the program is gone.
    pub(crate) fn kill(&mut self) {
        self.group.kill();
    }
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("status {code}"),
        (None, Some(signal)) => {
            let name = Signal::try_from(signal).map_or("?", Signal::as_str);
            format!("signal {signal} ({name})")
        }
        (None, None) => status.to_string(),
    }
}

fn unblock(pipe: Option<&impl AsFd>) -> io::Result<()> {
    if let Some(pipe) = pipe {
        fcntl(pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
    }
    Ok(())
}

/// Asks processes to end, waits for at most `grace`, and kills those that are still running.
/// Returns the numbers of the killed ones.
pub(crate) fn stop_all(processes: &mut [(usize, Process)], grace: Duration) -> Vec<usize> {
    for (_, process) in &mut *processes {
        process.stdin = None;
        process.signal(Signal::SIGTERM);
        process.signal(Signal::SIGCONT);
    }
    let deadline = Instant::now() + grace;
    loop {
        let running = |(_, process): &mut (usize, Process)| process.ended().is_none();
        let stubborn: Vec<usize> =
            processes.iter_mut().filter_map(|entry| running(entry).then_some(entry.0)).collect();
        if stubborn.is_empty() || Instant::now() >= deadline {
            processes.iter_mut().for_each(|(_, process)| process.kill());
            return stubborn;
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sh(script: &str) -> Process {
        let args = ["-c".into(), script.into()];
        Process::spawn(&Program::find(Path::new("/bin/sh"), &args).unwrap()).unwrap()
    }

    #[test]
    fn a_program_that_ignores_sigterm_is_killed() {
        let mut all = vec![(0, sh("cat")), (1, sh("trap '' TERM; while :; do sleep 0.05; done"))];
        std::thread::sleep(Duration::from_millis(50));
        assert_eq!(stop_all(&mut all, Duration::from_millis(200)), [1]);
        assert_eq!(all[1].1.ended().unwrap(), "signal 9 (SIGKILL)");
    }

    #[test]
    fn a_program_is_started_through_the_link_that_was_typed() {
        let temporary = tempfile::tempdir().unwrap();
        let link = temporary.path().join("link");
        std::os::unix::fs::symlink("/bin/sh", &link).unwrap();
        let found = Program::find(&link, &[]);
        assert_eq!(found.unwrap().path, link);
    }

    #[test]
    fn says_why_a_program_cannot_be_started() {
        let find = |name: &str| Program::find(Path::new(name), &[]).unwrap_err().to_string();
        assert_eq!(find("/no/such"), "program not found: /no/such");
        assert_eq!(find("no-such-program"), "program not found: no-such-program");
        assert_eq!(find("/"), "/ cannot be executed: it is a directory");
        assert!(find("/etc/passwd").contains("chmod +x /etc/passwd"));
        assert!(Program::find(Path::new("sh"), &[]).is_ok());
    }
}
