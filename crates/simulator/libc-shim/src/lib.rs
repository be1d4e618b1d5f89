//! Provides seeded randomness and simulated clocks to code that gets them from the operating
//! system.
//!
//! A library that picks timeouts with `rand` or iterates over a `HashMap` behaves differently on
//! every run, so its failures cannot be replayed or shrunk. Such code gets its entropy and time
//! from a few libc functions, which this crate overrides. On a thread marked by [`seed_thread`],
//! they return values from the simulation. On all other threads, they forward to libc.
//!
//! This works only on Linux with glibc, and has no effect elsewhere. Random number generators are
//! seeded once per thread, so each run needs a new thread, and all of its nodes share one random
//! stream. The implementation is in `linux.rs`.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod linux;

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};

use splitbrain_core::Key;

/// Whether this crate has an effect on this system.
pub const IS_SUPPORTED: bool = cfg!(all(target_os = "linux", target_env = "gnu"));

/// The state of a thread that performs a run.
#[derive(Clone, Copy)]
struct Run {
    key: Key,
    /// The number of random words so far.
    drawn: u64,
    /// The monotonic clock and the wall clock, in nanoseconds.
    clocks: (u64, u64),
}

// It has no destructor, so it can be read at any moment in the life of a thread.
thread_local!(static RUN: Cell<Option<Run>> = const { Cell::new(None) });
static HAS_STARTED_THREAD: AtomicBool = AtomicBool::new(false);

/// From now on, the random bytes of this thread come from `seed`, and its clocks stand still. Call
/// it first on a new thread.
pub fn seed_thread(seed: u64) {
    RUN.set(Some(Run { key: Key::new(seed), drawn: 0, clocks: (0, 0) }));
}

/// Sets the clocks of a seeded thread: `Instant` shows `monotonic_ns` after a fixed moment, and
/// `SystemTime` shows `wall_ns` after a fixed moment in November 2023.
pub fn set_clocks(monotonic_ns: u64, wall_ns: u64) {
    RUN.set(RUN.get().map(|run| Run { clocks: (monotonic_ns, wall_ns), ..run }));
}

/// Whether a seeded thread has started another thread. That one is not seeded, and runs at its own
/// pace.
pub fn has_started_thread() -> bool {
    HAS_STARTED_THREAD.load(Ordering::Relaxed)
}
