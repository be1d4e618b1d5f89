//! Preempts a spinning thread at a reproducible point.
//!
//! PROBLEM     Go's runtime sometimes waits for another thread without making a system call, so
//!             that thread never gets its turn. Preempting after some real time would stop at a
//!             different instruction in every run.
//! IDEA        Single-step the thread. If its registers repeat, all iterations are identical, and
//!             it does not matter in which one it stops. Stop it at the loop's lowest address.
//!             Stepping is slow, so it waits until two interruptions have found similar registers.

use super::Threads;
use super::stepping::TRAP;
use crate::supervisor::arch::{INSTRUCTION_MAX, Snapshot, fails_when_stepped};
use crate::supervisor::tracee::Tid;
use crate::supervisor::tracee::error::Result;
use crate::supervisor::tracee::memory::Memory;
use crate::supervisor::tracee::ptrace::{self, Event};
use crate::supervisor::tracee::thread::State;

/// The longest loop that is detected, in instructions.
const LOOP_MAX: usize = 2_000;
/// The number of further iterations that must match the first.
const CONFIRMATIONS: usize = 3;
/// A thread that still spins after this many preemptions is not waiting for another thread.
const PREEMPTIONS_MAX: u32 = 20;
/// From this interruption on, a thread is stepped even if its registers look different. Sampling
/// therefore only decides how soon a loop is found, which does not affect the run.
const SAMPLES_MAX: usize = 5;

pub(super) enum Inspection {
    Spinning,
    Working,
    /// The thread reached a regular stop during the inspection, or exited.
    Stopped(Option<Event>),
}

enum Step {
    Done(Snapshot),
    Stopped(Option<Event>),
}

impl Threads {
    /// Decides whether to preempt a thread that the watchdog has interrupted. `samples` holds its
    /// registers at the earlier interruptions since its last stop.
    pub(super) fn inspect(&mut self, tid: Tid, samples: &mut Vec<Snapshot>) -> Result<Inspection> {
        samples.extend(ptrace::registers(tid)?.map(|registers| registers.snapshot()));
        if !may_be_spinning(samples) || !self.could_preempt(tid) {
            return Ok(Inspection::Working);
        }
        let (mut body, mut vectors) = (Vec::new(), None);
        loop {
            match self.single_step(tid)? {
                Step::Stopped(event) => return Ok(Inspection::Stopped(event)),
                Step::Done(snapshot) if body.first() == Some(&snapshot) => break,
                Step::Done(_) if body.len() == LOOP_MAX => return Ok(Inspection::Working),
                Step::Done(snapshot) => body.push(snapshot),
            }
            if body.len() == 1 {
                vectors = ptrace::vector_registers(tid)?;
            }
        }
        if ptrace::vector_registers(tid)? != vectors || loops_because_of_stepping(tid, &body) {
            return Ok(Inspection::Working);
        }
        let lowest = (0..body.len()).min_by_key(|index| body[*index]).unwrap_or(0);
        for expected in body.iter().cycle().skip(1).take(CONFIRMATIONS * body.len() + lowest) {
            match self.single_step(tid)? {
                Step::Stopped(event) => return Ok(Inspection::Stopped(event)),
                Step::Done(snapshot) if snapshot != *expected => return Ok(Inspection::Working),
                Step::Done(_) => {}
            }
        }
        self.all.entry(tid).and_modify(|thread| thread.preemptions += 1);
        Ok(Inspection::Spinning)
    }

    fn could_preempt(&self, tid: Tid) -> bool {
        let other_is_runnable = self.all.values().any(|other| match other.state {
            _ if other.is_stopped => false,
            State::Blocked => other.progress.is_woken || other.progress.is_throttled,
            State::InVfork(_) | State::Zombie => false,
            _ => other.tid != tid,
        });
        other_is_runnable && self.all.get(&tid).is_some_and(|own| own.preemptions < PREEMPTIONS_MAX)
    }

    fn single_step(&mut self, tid: Tid) -> Result<Step> {
        match self.step_instruction(tid)? {
            Some(TRAP) => {
                let snapshot = ptrace::registers(tid)?.map(|registers| registers.snapshot());
                Ok(snapshot.map_or(Step::Stopped(None), Step::Done))
            }
            event => Ok(Step::Stopped(event)),
        }
    }
}

/// Whether the loop retries an atomic operation that would succeed at full speed.
fn loops_because_of_stepping(tid: Tid, body: &[Snapshot]) -> bool {
    body.iter().any(|[address, ..]| {
        Memory(tid).bytes(*address, INSTRUCTION_MAX).is_ok_and(|code| fails_when_stepped(&code))
    })
}

/// A spin loop leaves most registers unchanged, and real work rarely does.
fn may_be_spinning(samples: &[Snapshot]) -> bool {
    let Some((latest, earlier)) = samples.split_last() else { return false };
    let is_similar = |sample: &Snapshot| {
        2 * sample.iter().zip(latest).filter(|(old, new)| old == new).count() >= latest.len()
    };
    samples.len() >= SAMPLES_MAX || earlier.iter().any(is_similar)
}
