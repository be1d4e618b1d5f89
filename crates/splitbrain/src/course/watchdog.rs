//! Finds a handler that never returns, so that its run can be shown and saved like any other.
//!
//! PROBLEM     A thread in an endless loop can be neither stopped nor asked where it is.
//! IDEA        Each run counts its handlers. If one has not returned for some seconds, the program
//!             starts again, and is told the run and the number. That handler then fails without
//!             running, and ends its run.
//! CAVEATS     Such a run is not shrunk: each smaller one might hang at another number.

use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, Weak};
use std::thread;

use splitbrain_core::{Fingerprint, ms};
use splitbrain_search::grade::PROGRESS;
use splitbrain_sim::{Failure, Pulse, Recipe};
use splitbrain_term::write_out;

/// The variable that names the handlers which never return: `run:number run:number`.
const VARIABLE: &str = "SPLITBRAIN_SPINS";
/// The watchdog looks four times a second. It counts its looks, so a machine that sleeps or is
/// busy does not make a handler seem slow.
const LOOKS_PER_SECOND: u32 = 4;
const SECONDS_MAX: u32 = 5;

/// Each run under way: its hash, and its counter, which is odd during a handler.
static RUNS: Mutex<Vec<(u64, Weak<AtomicU64>)>> = Mutex::new(Vec::new());
#[expect(clippy::disallowed_methods, reason = "only the watchdog sets it")]
static SPINS: LazyLock<String> = LazyLock::new(|| std::env::var(VARIABLE).unwrap_or_default());

struct Counter {
    count: Arc<AtomicU64>,
    spins_at: Option<u64>,
}

/// Whether this program has started again, because a handler has not returned.
pub(super) fn has_barked() -> bool {
    !SPINS.is_empty()
}

/// The pulse of a run.
pub(super) fn pulse(recipe: &Recipe) -> Box<dyn Pulse> {
    let known = (recipe.seed, &recipe.faults, recipe.operations.len(), &recipe.config);
    pulse_of(Fingerprint::of(&known).0)
}

/// The pulse of the run or scenario with this hash.
pub(super) fn pulse_of(run: u64) -> Box<dyn Pulse> {
    let count = Arc::default();
    if let Ok(mut runs) = RUNS.lock() {
        runs.retain(|(_, count)| count.strong_count() > 0);
        runs.push((run, Arc::downgrade(&count)));
    }
    let spins_at =
        SPINS.split(' ').find_map(|it| it.strip_prefix(&format!("{run}:"))?.parse().ok());
    Box::new(Counter { count, spins_at })
}

impl Pulse for Counter {
    fn begin(&mut self) -> Result<(), Failure> {
        if self.spins_at == Some(self.count.load(Relaxed) + 1) {
            let why = format!("a handler did not return within {SECONDS_MAX} seconds");
            return Err(Failure::Protocol("NODE-SPIN", why));
        }
        self.end();
        Ok(())
    }

    fn end(&mut self) {
        self.count.store(self.count.load(Relaxed) + 1, Relaxed);
    }
}

/// Starts the watchdog. If `tells`, it says once a second that handlers still return.
#[expect(clippy::disallowed_methods, reason = "only time shows that a handler never returns")]
pub(super) fn start(tells: bool) {
    thread::spawn(move || {
        // For each run: its hash, its counter, and the number of looks that have seen this value.
        let mut seen: Vec<(u64, u64, u32)> = Vec::new();
        for look in 1_u32.. {
            thread::sleep(ms((1_000 / LOOKS_PER_SECOND).into()));
            let Ok(runs) = RUNS.lock().map(|runs| runs.clone()) else { return };
            let counts =
                runs.iter().filter_map(|(run, it)| Some((*run, it.upgrade()?.load(Relaxed))));
            let looks = |now| seen.iter().find(|it| (it.0, it.1) == now).map_or(0, |it| it.2 + 1);
            seen = counts.map(|now| (now.0, now.1, looks(now))).collect();
            let spinning = |seconds| {
                seen.iter().filter(move |it| it.1 % 2 == 1 && it.2 >= seconds * LOOKS_PER_SECOND)
            };
            if spinning(SECONDS_MAX).next().is_some() {
                let all =
                    spinning(SECONDS_MAX / 2).map(|(run, count, _)| format!(" {run}:{count}"));
                return start_again(&(SPINS.clone() + &all.collect::<String>()));
            }
            if tells && look % LOOKS_PER_SECOND == 0 && seen.iter().any(|it| it.2 == 0) {
                _ = write_out(&format!("{PROGRESS}alive\n"));
            }
        }
    });
}

/// Replaces this process by a new one with the same arguments. If it cannot, whoever has started
/// it gives up in the end.
fn start_again(spins: &str) {
    let mut words = std::env::args_os();
    let Some(program) = words.next() else { return };
    let mut command = Command::new(program);
    command.args(words).env(VARIABLE, spins);
    #[cfg(unix)]
    let _ = std::os::unix::process::CommandExt::exec(&mut command);
}
