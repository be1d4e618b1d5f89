//! A worker waits for a queue that does not work, because its server may only be restarting.

#![expect(clippy::disallowed_methods, reason = "a real server comes back in real time")]

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use splitbrain_term::write_err;

use crate::error::Result;

/// How long a worker tries a request again, in minutes.
const MINUTES: u64 = 5;
/// The pause before a worker asks the queue again.
const PAUSE: Duration = Duration::from_millis(300);

/// Repeats the requests of a worker's threads, and tells the user once for all of them.
pub(super) struct Patience<'a> {
    stop: &'a AtomicBool,
    limit: Duration,
    is_waiting: AtomicBool,
}

impl<'a> Patience<'a> {
    /// It ends early if `stop` is set.
    pub(super) const fn new(stop: &'a AtomicBool) -> Self {
        Self { stop, limit: Duration::from_secs(MINUTES * 60), is_waiting: AtomicBool::new(false) }
    }

    /// Makes a request until it succeeds. Returns its last error if the patience ends first.
    pub(super) fn with<T>(&self, mut request: impl FnMut() -> Result<T>) -> Result<T> {
        let begun = Instant::now();
        loop {
            let why = match request() {
                Ok(answer) => {
                    if self.is_waiting.swap(false, Ordering::Relaxed) {
                        let _ = write_err("The queue is reachable again.\n");
                    }
                    return Ok(answer);
                }
                Err(why) => why,
            };
            if self.stop.load(Ordering::Relaxed) || begun.elapsed() >= self.limit {
                return Err(why);
            }
            if !self.is_waiting.swap(true, Ordering::Relaxed) {
                let _ = write_err(&format!("Retrying for {MINUTES} minutes: {why}\n"));
            }
            pause();
        }
    }
}

/// Leaves the server, and the other workers, some time.
pub(super) fn pause() {
    thread::sleep(PAUSE);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patience_ends_with_the_error_of_the_queue() {
        let stop = AtomicBool::new(false);
        let patience = Patience { limit: Duration::ZERO, ..Patience::new(&stop) };
        assert_eq!(patience.with::<()>(|| Err("no server".into())), Err("no server".into()));
    }
}
