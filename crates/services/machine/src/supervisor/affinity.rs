//! Pins a run to one CPU core. Only one of its threads runs at a time, and a context switch is
//! several times cheaper if it does not have to wake another core.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

const THIS_THREAD: Pid = Pid::from_raw(0);

/// The number of runs on each core.
static RUNS: Mutex<BTreeMap<usize, u32>> = Mutex::new(BTreeMap::new());

/// Pins the current thread, and the processes that it starts, until it is dropped. Pinning only
/// affects speed, so failures are ignored.
pub struct Core(Option<(usize, CpuSet)>);

impl Core {
    /// Stays on the current core, unless another one has fewer runs.
    pub fn take() -> Self {
        Self(pin())
    }
}

/// Returns the chosen core and the previous affinity.
fn pin() -> Option<(usize, CpuSet)> {
    let (allowed, current) = (sched_getaffinity(THIS_THREAD).ok()?, sched_getcpu().ok()?);
    let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
    let cores = (0..CpuSet::count()).filter(|core| allowed.is_set(*core) == Ok(true));
    let core = cores.min_by_key(|core| (runs.get(core).copied().unwrap_or(0), *core != current))?;
    let mut affinity = CpuSet::new();
    affinity.set(core).ok()?;
    sched_setaffinity(THIS_THREAD, &affinity).ok()?;
    *runs.entry(core).or_default() += 1;
    Some((core, allowed))
}

impl Drop for Core {
    fn drop(&mut self) {
        let Some((core, allowed)) = &self.0 else { return };
        _ = sched_setaffinity(THIS_THREAD, allowed);
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        runs.entry(*core).and_modify(|count| *count -= 1);
    }
}
