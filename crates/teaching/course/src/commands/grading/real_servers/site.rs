//! What all trials of real servers need.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

/// The programs and folders of a grading.
pub struct Site<'a> {
    /// The learner's program. All paths are absolute.
    pub store: &'a Path,
    /// The program that has the command `chaos`.
    pub splitbrain: &'a Path,
    /// The folder in which that command is started, and keeps its failing runs.
    pub root: &'a Path,
    /// A folder for the data of other trials.
    pub scratch: &'a Path,
    /// Set to end the grading.
    pub stop: &'a AtomicBool,
    /// Gets the numbers of finished trials, and of all.
    pub running: &'a (dyn Fn(u64, u64) + Sync),
    /// Gets the same for packages, with the time so far, if `chaos` must be compiled first.
    pub compiling: &'a (dyn Fn(u32, u32, Duration) + Sync),
}

/// The longest wait for something that takes a second at most on an idle machine.
pub(super) const PATIENCE: Duration = Duration::from_secs(15);

impl Site<'_> {
    /// Repeats an attempt until it has a result; `None` if the time is over first.
    #[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
    pub(super) fn within<T>(
        &self,
        time: Duration,
        mut attempt: impl FnMut() -> Result<Option<T>>,
    ) -> Result<Option<T>> {
        let begun = Instant::now();
        loop {
            ensure!(!self.stop.load(Ordering::Relaxed), "stopped");
            let result = attempt()?;
            if result.is_some() || begun.elapsed() >= time {
                return Ok(result);
            }
            std::thread::sleep(time.min(Duration::from_millis(10)));
        }
    }

    pub(super) fn wait(&self, time: Duration) -> Result<()> {
        self.within(time, || Ok(None::<()>)).map(drop)
    }
}
