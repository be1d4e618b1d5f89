//! The processes of a program in lockstep. One process can run several nodes, one after another.
//!
//! PROBLEM     A process of Python takes longer to start than a whole run takes.
//! IDEA        A process that supports `reset` is started once, and then runs many nodes, in many
//!             runs. It forgets the last node while the run goes on.
//!             The processes of other programs are started before they are needed, several at once.
//! RULES       A process that breaks the rules at a reset is replaced by a new one. So a reset can
//!             save time, but it cannot change the result of a run.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use super::talker::{Patience, Silence, Talker};
use crate::host::HostError;
use crate::host::machine::Words;
use crate::host::process::{Process, Program};

/// The maximum duration of all runs together that begin after the end of the session. These runs
/// record the data for the report.
const LAST_RUNS: Duration = Duration::from_millis(600);

/// The processes of one program.
#[derive(Debug)]
pub(super) struct Pool {
    program: Program,
    /// The processes that no run uses now.
    idle: Mutex<Vec<Talker>>,
    /// The first thing that went wrong at a reset. After it, no process is used again.
    trouble: OnceLock<String>,
    /// The lines after which a process has hung, as a fingerprint, and whether this process had run
    /// another node before. The same lines would only cost the same time again.
    hung: Mutex<BTreeSet<(u64, bool)>>,
    /// When the last runs must end, after the end of the session.
    until: OnceLock<Instant>,
}

/// Locks the mutex, even if a thread panicked while it held the lock: each change is one step.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pool {
    pub(super) fn new(program: Program) -> Self {
        Self {
            program,
            idle: Mutex::default(),
            trouble: OnceLock::new(),
            hung: Mutex::default(),
            until: OnceLock::new(),
        }
    }

    /// Returns `count` processes, and starts those that are missing. All of them begin side by
    /// side. With `afresh`, none of them has run a node before.
    pub(super) fn take(&self, count: usize, afresh: bool) -> Result<Vec<Talker>, HostError> {
        let mut taken = Vec::with_capacity(count);
        let mut idle = lock(&self.idle);
        while taken.len() < count
            && let Some(at) = idle.iter().rposition(|talker| !(afresh && talker.is_used()))
        {
            taken.push(idle.remove(at));
        }
        drop(idle);
        while taken.len() < count {
            match self.start() {
                Ok(talker) => taken.push(talker),
                Err(error) => {
                    self.end(taken);
                    return Err(error);
                }
            }
        }
        Ok(taken)
    }

    /// Starts a process.
    pub(super) fn start(&self) -> Result<Talker, HostError> {
        Process::spawn(&self.program).map(Talker::new)
    }

    /// Takes back the processes that a run does not need any more.
    pub(super) fn give_back(&self, talkers: Vec<Talker>) {
        lock(&self.idle).extend(talkers);
    }

    /// Kills these processes.
    pub(super) fn end(&self, mut talkers: Vec<Talker>) {
        // All of them get the signal before the first wait, so that they end side by side.
        talkers.iter().for_each(|talker| talker.process.signal(Signal::SIGKILL));
        for talker in &mut talkers {
            talker.process.kill();
        }
    }

    /// Whether processes may be used again.
    pub(super) fn may_reset(&self) -> bool {
        self.trouble.get().is_none()
    }

    pub(super) fn trouble(&self) -> Option<&str> {
        self.trouble.get().map(String::as_str)
    }

    /// Makes a process ready for its next node. If it does not forget the last node as it should, a
    /// new process takes its place.
    pub(super) fn ready(&self, mut talker: Talker, patience: &Patience) -> Result<Talker, Unready> {
        if !talker.is_used() {
            return Ok(talker);
        }
        if self.may_reset() {
            let mut words = Words::new(None);
            match talker.finish_reset(&mut words, patience) {
                Ok(()) => return Ok(talker),
                Err(Silence::CutOff) => {
                    self.end(vec![talker]);
                    return Err(Unready::CutOff);
                }
                Err(silence) => {
                    let (_, why) = silence.finding(RESET, &words);
                    self.trouble.get_or_init(|| why);
                }
            }
        }
        self.end(vec![talker]);
        self.start().map_err(Unready::NotStarted)
    }

    /// Remembers that a process has hung after these lines.
    pub(super) fn remember_hang(&self, lines: u64, was_used: bool) {
        lock(&self.hung).insert((lines, was_used));
    }

    /// Whether a process hangs after these lines. A hang of a used process says nothing about a new
    /// one.
    pub(super) fn will_hang(&self, lines: u64, is_used: bool) -> bool {
        let hung = lock(&self.hung);
        hung.contains(&(lines, false)) || (is_used && hung.contains(&(lines, true)))
    }

    pub(super) fn has_hung(&self) -> bool {
        !lock(&self.hung).is_empty()
    }

    /// When the runs that begin after the end of the session must end.
    pub(super) fn until(&self) -> Instant {
        *self.until.get_or_init(|| Instant::now() + LAST_RUNS)
    }
}

/// The message for which the program must forget everything.
pub(super) const RESET: &str = r#"{"type":"reset"}"#;

/// Why there is no process for the next node.
pub(super) enum Unready {
    CutOff,
    NotStarted(HostError),
}

impl From<HostError> for Unready {
    fn from(error: HostError) -> Self {
        Self::NotStarted(error)
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        let idle = std::mem::take(&mut *lock(&self.idle));
        self.end(idle);
    }
}
