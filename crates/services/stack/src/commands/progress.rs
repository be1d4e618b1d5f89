//! Shows the progress of a test on standard error.
//!
//! A terminal gets one line that is redrawn. A log gets a plain line once a minute.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError, mpsc};
use std::time::{Duration, Instant};

use splitbrain_search::grade::PROGRESS;
use splitbrain_stack_run::output::write_err;
use splitbrain_stack_run::run::SlowRequest;
use splitbrain_term::CLEAR_LINE;
use splitbrain_term::text::{plural, shown, span, wrapped};

use crate::options::Options;
use crate::pipeline::Progress;
use crate::report::COLUMNS;

const SHRINKING: &str = "Shrinking this run to the faults and requests that cause the failure.";
const REFRESH: Duration = Duration::from_millis(500);
/// The time left is estimated only after this many faults.
const SAMPLE_MIN: u64 = 50;

pub(crate) struct StatusLine<'a> {
    options: &'a Options,
    is_visible: bool,
    begin: Instant,
    minutes: Minutes,
    /// The text and, during the search, the number of faults that is expected by its end.
    state: Mutex<(String, Option<u64>)>,
}

/// Says once a minute what is taking so long, until it is dropped.
pub struct Heartbeat {
    _sender: mpsc::Sender<()>,
}

/// The last minute for which a line was printed.
#[derive(Default)]
struct Minutes(AtomicU64);

impl Heartbeat {
    pub fn start(text: &'static str) -> Self {
        let ((sender, receiver), begin) = (mpsc::channel(), Instant::now());
        std::thread::spawn(move || {
            let minutes = Minutes::default();
            while receiver.recv_timeout(REFRESH) == Err(mpsc::RecvTimeoutError::Timeout) {
                if let Some(line) = minutes.line(begin.elapsed(), text) {
                    _ = write_err(&line);
                }
            }
        });
        Self { _sender: sender }
    }
}

impl Minutes {
    /// The line to print, if one is due.
    fn line(&self, elapsed: Duration, text: &str) -> Option<String> {
        let minute = elapsed.as_secs() / 60;
        (!text.is_empty() && self.0.fetch_max(minute, Relaxed) < minute)
            .then(|| format!("[{minute} min] {}\n", text.trim_start()))
    }
}

impl<'a> StatusLine<'a> {
    pub(crate) fn new(options: &'a Options, is_visible: bool) -> Self {
        Self {
            options,
            is_visible,
            begin: Instant::now(),
            minutes: Minutes::default(),
            state: Mutex::default(),
        }
    }

    /// Keeps the line up to date while `work` runs.
    pub(crate) fn during<T>(&self, faults: &AtomicU64, work: impl FnOnce() -> T) -> T {
        std::thread::scope(|scope| {
            let (_sender, receiver) = mpsc::channel::<()>();
            scope.spawn(move || {
                while receiver.recv_timeout(REFRESH) == Err(mpsc::RecvTimeoutError::Timeout) {
                    self.draw(faults.load(Relaxed));
                }
            });
            work()
        })
    }

    pub(crate) fn set(&self, text: &str) {
        self.replace(text.into(), None, 0);
    }

    /// `faults` is the number of faults so far.
    pub(crate) fn update(&self, progress: &Progress<'_>, faults: u64) {
        let step = match *progress {
            Progress::Runs { runs, coverage, findings, faults_left, .. } => {
                let [runs_text, findings] =
                    [plural(runs, "run"), plural(findings as u64, "finding")];
                let text = format!(
                    "  {runs_text}, {}/{} fault points, {findings}",
                    coverage.covered, coverage.total
                );
                self.replace(text, Some(faults.saturating_add(faults_left)), faults);
                runs.to_string()
            }
            Progress::Shrinking(id, run) => {
                self.set(&format!("  {id}: shrinking, run {run}; Ctrl-C shows the best result"));
                "shrinking".into()
            }
            Progress::Races { pairs_left, unconfirmed, confirmed } => {
                return self.set(&races_line(pairs_left, unconfirmed, confirmed));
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
                return self.set("  injecting faults");
            }
            Progress::Suggesting => {
                return self.set("  passed; looking for checks to suggest (Ctrl-C skips this)");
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
        self.set("");
        _ = write_err(&format!("{line}\n"));
    }

    fn replace(&self, text: String, expected: Option<u64>, faults: u64) {
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) = (text, expected);
        self.draw(faults);
    }

    fn draw(&self, faults: u64) {
        let (text, expected) = &*self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let rest = expected.map(|expected| {
            let left = self.seconds_left(faults, expected).map(|it| match it {
                ..100 => format!(", about {} s left", it.max(1).next_multiple_of(5)),
                _ => format!(", about {} min left", it.div_ceil(60)),
            });
            format!(", {}{}", plural(faults, "fault"), left.unwrap_or_default())
        });
        let text = format!("{text}{}", rest.unwrap_or_default());
        if self.is_visible {
            _ = write_err(&format!("{CLEAR_LINE}{}", shown(&text, COLUMNS - 1)));
        } else if !self.options.progress
            && let Some(line) = self.minutes.line(self.begin.elapsed(), &text)
        {
            _ = write_err(&line);
        }
    }

    fn seconds_left(&self, faults: u64, expected: u64) -> Option<u64> {
        let elapsed = self.begin.elapsed();
        match self.options.budget.time {
            Some(limit) => limit.checked_sub(elapsed).map(|it| it.as_secs()),
            None => (faults >= SAMPLE_MIN).then(|| {
                elapsed.as_secs().saturating_mul(expected.saturating_sub(faults)) / faults
            }),
        }
    }
}

fn races_line(pairs_left: Option<usize>, unconfirmed: usize, confirmed: usize) -> String {
    let Some(pairs) = pairs_left else { return "  looking for race conditions".into() };
    let (pairs, races) = (plural(pairs as u64, "pair"), plural(confirmed as u64, "race"));
    let confirming =
        if unconfirmed > 0 { format!(", confirming {unconfirmed}") } else { String::new() };
    format!("  race trials: {pairs} left, {races} found{confirming}")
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
    fn a_log_gets_one_line_a_minute_after_the_first() {
        let minutes = Minutes::default();
        let ticks = [(0, "a"), (59, "b"), (60, ""), (61, "  c"), (119, "d"), (250, "e")];
        let lines = ticks.iter().filter_map(|it| minutes.line(Duration::from_secs(it.0), it.1));
        assert_eq!(String::from_iter(lines), "[1 min] c\n[4 min] e\n");
    }
}
