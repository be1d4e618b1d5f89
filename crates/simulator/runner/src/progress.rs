//! The progress of a test in simulated clusters: how far it is, and how long it will take.
//!
//! The line on the screen changes even while no cluster ends. Otherwise, a slow program or one that
//! hangs would look like a test that does nothing.

#![expect(clippy::disallowed_methods, reason = "a progress line reads the clock")]

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use splitbrain_search::Progress;
use splitbrain_term::text::{count, plural};
use splitbrain_term::{clear_status, show_status};

/// The maximum number of runs for shrinking, if each run talks to real processes.
pub const SHRINK_OF_PROCESSES: u32 = 300;

/// The time between two changes of the line.
const TICK: Duration = Duration::from_millis(250);

/// Does `work`, which reports its progress, and shows the progress on the screen if `on` is set.
pub fn watched<T>(on: bool, worlds: u64, work: impl FnOnce(&(dyn Fn(Progress) + Sync)) -> T) -> T {
    let nothing =
        Progress { done: 0, worlds, elapsed: Duration::ZERO, shrinking: false, exploring: false };
    let pace = Mutex::new(Pace { first: nothing, latest: nothing, at: Instant::now() });
    let pace = || pace.lock().unwrap_or_else(PoisonError::into_inner);
    let (end, ended) = channel::<()>();
    let result = std::thread::scope(|scope| {
        if on {
            scope.spawn(move || {
                while ended.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                    let line = pace().line();
                    show_status(&line);
                }
            });
        }
        let result = work(&|progress| pace().go_on(progress));
        drop(end);
        result
    });
    if on {
        clear_status();
    }
    result
}

/// How fast clusters are done.
struct Pace {
    /// The first report. The time before it does not count, because the processes had to start.
    first: Progress,
    latest: Progress,
    /// The time of the latest report.
    at: Instant,
}

impl Pace {
    fn go_on(&mut self, progress: Progress) {
        // The medal *proven* has clusters of its own.
        if self.first.done == 0 || progress.worlds != self.first.worlds {
            self.first = progress;
        }
        (self.latest, self.at) = (progress, Instant::now());
    }

    fn line(&self) -> String {
        line(self.first, self.latest, self.at.elapsed())
    }
}

/// The progress in one line. The latest report came some time `ago`.
fn line(first: Progress, latest: Progress, ago: Duration) -> String {
    let Progress { done, worlds, elapsed, shrinking, .. } = latest;
    // Clusters take about the same time, so the next ones will take what the last ones took.
    let left = |worlds: u64| {
        let took = elapsed.saturating_sub(first.elapsed).as_millis();
        let done = u128::from(done.saturating_sub(first.done));
        let millis = (took * u128::from(worlds)).checked_div(done)?;
        Some(Duration::from_millis(u64::try_from(millis).ok()?).saturating_sub(ago))
    };
    if shrinking {
        let left =
            left(SHRINK_OF_PROCESSES.into()).map(|left| format!(", {} at most", rounded(left)));
        let left = left.unwrap_or_default();
        return format!("run {} failed · looking for the smallest run{left}", count(done));
    }
    let so_far = format!("{} of {}", count(done), plural(worlds, "run"));
    match left(worlds - done) {
        _ if done == worlds => format!("{so_far} · checking determinism"),
        Some(left) => format!("{so_far} · about {} left", rounded(left)),
        None => format!("{so_far} · {} so far", rounded(elapsed + ago)),
    }
}

/// A duration in whole seconds or minutes, rounded up.
fn rounded(span: Duration) -> String {
    match span.as_millis().div_ceil(1_000) {
        seconds @ 0..100 => format!("{} s", seconds.max(1)),
        seconds => format!("{} min", seconds.div_ceil(60)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_says_how_far_it_is_and_how_long_it_will_take() {
        let at = |done, seconds, shrinking| Progress {
            exploring: false,
            done,
            worlds: 200,
            elapsed: Duration::from_secs(seconds),
            shrinking,
        };
        let check = |latest, expected: &str| {
            let first = if latest == at(0, 0, false) { latest } else { at(1, 4, false) };
            assert_eq!(line(first, latest, Duration::from_secs(1)), expected);
        };
        check(at(0, 0, false), "0 of 200 runs · 1 s so far");
        check(at(1, 4, false), "1 of 200 runs · 5 s so far");
        check(at(11, 5, false), "11 of 200 runs · about 18 s left");
        check(at(11, 34, false), "11 of 200 runs · about 10 min left");
        check(at(200, 40, false), "200 of 200 runs · checking determinism");
        check(at(11, 5, true), "run 11 failed · looking for the smallest run, 29 s at most");
        check(at(0, 5, true), "run 0 failed · looking for the smallest run");
    }
}
