//! Shows the progress of a test on standard error.

use std::io::IsTerminal;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use splitbrain_search::grade::PROGRESS;
use splitbrain_stack_run::output::{clear_status, show_status, write_err};
use splitbrain_stack_run::run::SlowRequest;
use splitbrain_term::text::{plural, shown, span, wrapped};

use crate::options::Options;
use crate::pipeline::Progress;
use crate::report::COLUMNS;

const SHRINKING: &str = "Shrinking this run to the faults and requests that cause the failure.";
const REFRESH: Duration = Duration::from_millis(500);
/// Work that ends sooner than this needs no explanation.
const BRIEF: Duration = Duration::from_secs(2);

pub(crate) struct StatusLine<'a> {
    options: &'a Options,
    is_visible: bool,
    begin: Instant,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    text: String,
    work: Option<Work>,
    /// When the time limit ends.
    deadline: Option<Instant>,
}

/// The stage of a test whose end can be estimated.
#[derive(Clone, Copy)]
enum Work {
    /// When the trials began, and the numbers of pairs that are done and left.
    Pairs { begin: Instant, done: u64, left: u64 },
    /// When the faults began, their number then, and the number that is expected by the end.
    Faults { begin: Instant, earlier: u64, expected: u64 },
}

/// Says what is taking so long, until it is dropped.
pub struct Heartbeat {
    text: Arc<Mutex<String>>,
    thread: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

impl Heartbeat {
    pub fn start(text: &str) -> Self {
        Self::since(Instant::now(), text)
    }

    /// `begin` is when the command has started.
    pub(crate) fn since(begin: Instant, text: &str) -> Self {
        let (sender, receiver) = mpsc::channel();
        let text = Arc::new(Mutex::new(text.to_owned()));

        let shared = Arc::clone(&text);
        let thread = thread::spawn(move || {
            while receiver.recv_timeout(REFRESH) == Err(mpsc::RecvTimeoutError::Timeout) {
                if begin.elapsed() >= BRIEF {
                    show_status(&lock(&shared), begin.elapsed(), std::io::stderr().is_terminal());
                }
            }
            clear_status();
        });
        Self { text, thread: Some((sender, thread)) }
    }

    pub(crate) fn set(&self, text: &str) {
        *lock(&self.text) = text.into();
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.thread.take() {
            drop(sender);
            _ = thread.join();
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'a> StatusLine<'a> {
    pub(crate) fn new(options: &'a Options, is_visible: bool) -> Self {
        Self { options, is_visible, begin: Instant::now(), state: Mutex::default() }
    }

    /// Keeps the line up to date while `work` runs.
    pub(crate) fn during<T>(&self, faults: &AtomicU64, work: impl FnOnce() -> T) -> T {
        let result = thread::scope(|scope| {
            let (_sender, receiver) = mpsc::channel::<()>();
            scope.spawn(move || {
                while receiver.recv_timeout(REFRESH) == Err(mpsc::RecvTimeoutError::Timeout) {
                    self.draw(faults.load(Relaxed));
                }
            });
            work()
        });
        clear_status();
        result
    }

    pub(crate) fn set(&self, text: &str) {
        self.replace(text.into(), None);
    }

    pub(crate) fn set_deadline(&self, deadline: Option<Instant>) {
        lock(&self.state).deadline = deadline;
    }

    /// `faults` is the number of faults so far.
    pub(crate) fn update(&self, progress: &Progress<'_>, faults: u64) {
        let step = match *progress {
            Progress::Runs { runs, coverage, findings, faults_left, .. } => {
                let [runs_text, findings] =
                    [plural(runs, "run"), plural(findings as u64, "finding")];
                let text = format!(
                    "{runs_text}, {}/{} fault points, {findings}",
                    coverage.covered, coverage.total
                );
                let (begin, earlier) = match lock(&self.state).work {
                    Some(Work::Faults { begin, earlier, .. }) => (begin, earlier),
                    _ => (Instant::now(), faults),
                };
                let expected = faults.saturating_add(faults_left);
                self.replace(text, Some(Work::Faults { begin, earlier, expected }));
                runs.to_string()
            }
            Progress::Shrinking(id, run) => {
                self.set(&format!("{id}: shrinking, run {run}; Ctrl-C shows the best result"));
                "shrinking".into()
            }
            Progress::Races { pairs_left, trials, unconfirmed, confirmed } => {
                let work = pairs_left.map(|left| self.work_on_pairs(left as u64));
                return self.replace(races_line(pairs_left, trials, unconfirmed, confirmed), work);
            }
            // These are for `EarlyReports`.
            Progress::RaceSeen(_) | Progress::RaceConfirmed(_) | Progress::RaceDismissed(_) => {
                return;
            }
            Progress::Slow(request) => return self.print(&slow_request_note(request)),
            Progress::Faults { has_races } => {
                if has_races {
                    self.print(
                        "Continuing with faults. To stop and see the report now, press Ctrl-C.",
                    );
                }
                return self.set("injecting faults");
            }
            Progress::Suggesting => {
                return self.set("passed; looking for checks to suggest (Ctrl-C skips this)");
            }
            Progress::Found { id, seed, message } => {
                return self
                    .print(&shown(&format!("found {id} at seed {seed}: {message}"), COLUMNS));
            }
            // With `--json`, standard error holds the report, which the calling program may show.
            Progress::Timeline(lines) if lines.is_empty() || self.options.json => return,
            Progress::Timeline(lines) => {
                return self.print(&format!("\n{}\n\n{SHRINKING}\n", lines.join("\n")));
            }
            Progress::Warning(text) => {
                return self
                    .print(&format!("warning: {text}. Press Ctrl-C if that is not intended."));
            }
        };
        if self.options.progress {
            _ = write_err(&format!("{PROGRESS}{step}\n"));
        }
    }

    pub(crate) fn print(&self, line: &str) {
        _ = write_err(&format!("{line}\n"));
    }

    fn replace(&self, text: String, work: Option<Work>) {
        let mut state = lock(&self.state);
        (state.text, state.work) = (text, work);
    }

    fn work_on_pairs(&self, now_left: u64) -> Work {
        match lock(&self.state).work {
            Some(Work::Pairs { begin, done, left }) => {
                Work::Pairs { begin, done: done + left.saturating_sub(now_left), left: now_left }
            }
            _ => Work::Pairs { begin: Instant::now(), done: 0, left: now_left },
        }
    }

    fn draw(&self, faults: u64) {
        let state = lock(&self.state);
        let is_read_by_program = self.options.progress && !self.is_visible;
        if state.text.is_empty() || is_read_by_program {
            return;
        }

        let (count, estimate) = match state.work {
            Some(Work::Pairs { begin, done, left }) => {
                (None, estimate(begin.elapsed(), done, left))
            }
            Some(Work::Faults { begin, earlier, expected }) => {
                let [done, left] =
                    [faults.saturating_sub(earlier), expected.saturating_sub(faults)];
                (Some(plural(faults, "fault")), estimate(begin.elapsed(), done, left))
            }
            None => (None, None),
        };
        let limit = state.deadline.map(|end| end.saturating_duration_since(Instant::now()));

        let parts = [Some(state.text.clone()), count, time_left(estimate, limit)];
        let text = Vec::from_iter(parts.into_iter().flatten()).join(", ");
        show_status(&text, self.begin.elapsed(), self.is_visible);
    }
}

/// How long the rest takes at the same pace, once a twentieth of the work is done.
fn estimate(elapsed: Duration, done: u64, left: u64) -> Option<Duration> {
    let has_sample = done > 0 && left / done < 20;
    has_sample.then(|| Duration::from_secs(elapsed.as_secs().saturating_mul(left) / done))
}

fn time_left(estimate: Option<Duration>, limit: Option<Duration>) -> Option<String> {
    let (qualifier, time) = match (estimate, limit) {
        (_, Some(Duration::ZERO)) => return Some("finishing".into()),
        (Some(estimate), limit) if limit.is_none_or(|limit| estimate < limit) => {
            ("about", estimate)
        }
        (_, limit) => ("at most", limit?),
    };

    Some(match time.as_secs() {
        seconds @ ..100 => format!("{qualifier} {} s left", seconds.max(1).next_multiple_of(5)),
        seconds => format!("{qualifier} {} min left", seconds.div_ceil(60)),
    })
}

fn races_line(
    pairs_left: Option<usize>,
    trials: u64,
    unconfirmed: usize,
    confirmed: usize,
) -> String {
    let Some(pairs) = pairs_left else { return "looking for race conditions".into() };

    let found = match unconfirmed {
        0 => plural(confirmed as u64, "race"),
        _ => format!("confirming {unconfirmed}"),
    };
    format!("{}, {} to go, {found}", plural(trials, "race trial"), plural(pairs as u64, "pair"))
}

fn slow_request_note(SlowRequest { name, time, total }: &SlowRequest) -> String {
    let percent = time.as_millis() * 100 / total.as_millis().max(1);
    let advice = "If it hashes a password, use a cheap hasher in tests, such as Django's MD5PasswordHasher or a bcrypt cost of 4. Otherwise, give it less test data, or turn off work such as image resizing.";
    let text = format!(
        "note: {name} takes {}, which is {percent}% of a visit, and the test sends it many times. {advice}",
        span(*time)
    );
    wrapped(&text, COLUMNS, 5).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_the_estimate_unless_the_limit_comes_first() {
        let seconds = |count| Some(Duration::from_secs(count));
        let after_a_minute = |done, left| estimate(Duration::from_secs(60), done, left);

        assert_eq!(time_left(after_a_minute(10, 5), seconds(400)).unwrap(), "about 30 s left");
        assert_eq!(time_left(after_a_minute(10, 90), seconds(400)).unwrap(), "at most 7 min left");
        assert_eq!(time_left(after_a_minute(1, 90), None), None);
    }
}
