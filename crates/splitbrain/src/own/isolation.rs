//! Gives each run of an opaque node a thread of its own, and guesses why a run does not repeat.
//!
//! IDEA        `HashMap` and `rand` seed themselves once for each thread, and cannot be reset. A
//!             new thread also forgets whatever else a library keeps there.

use std::panic::resume_unwind;
use std::thread;

use splitbrain_sim::Isolation;

#[cfg(feature = "seeded")]
use splitbrain_libc_shim as system;
use splitbrain_sim::is_about_order;

/// Without the feature, the system stays as it is.
#[cfg(not(feature = "seeded"))]
mod system {
    pub(super) const IS_SUPPORTED: bool = true;
    pub(super) const fn seed_thread(_: u64) {}
    pub(super) const fn set_clocks(_: u64, _: u64) {}
    pub(super) const fn has_started_thread() -> bool {
        false
    }
}

/// The isolation of opaque nodes.
pub(crate) const ISOLATION: Isolation =
    Isolation { around, wind: system::set_clocks, likely_source };

/// The stack of a program's main thread. Futures are large in a build without optimisation.
const STACK_BYTES: usize = 8 << 20;

fn around(seed: u64, run: &mut (dyn FnMut() + Send)) {
    thread::scope(|scope| {
        let seeded = || {
            system::seed_thread(seed);
            #[cfg(feature = "logs")]
            crate::own::logs::listening(run);
            #[cfg(not(feature = "logs"))]
            run();
        };
        let thread = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, seeded);
        thread.expect("the system starts a thread").join().unwrap_or_else(|why| resume_unwind(why));
    });
}

/// The likely source of this difference between two runs in one process.
pub(crate) fn likely_source(difference: &str) -> &'static str {
    if !cfg!(feature = "seeded") {
        "HashMap, rand or the system clock: enable splitbrain's `seeded` feature"
    } else if !system::IS_SUPPORTED {
        "HashMap, rand or the system clock: the `seeded` feature needs Linux with glibc"
    } else if system::has_started_thread() {
        "a thread started by the node, for example through spawn_blocking or tokio::fs"
    } else if has_address(difference) {
        ADDRESS
    } else if is_about_order(difference) && cfg!(feature = "tokio") {
        "several tasks that wait on a tokio::sync::watch, tokio::select! without `biased;`, or a \
         hasher with its own seed, such as ahash or foldhash (hashbrown)"
    } else if is_about_order(difference) {
        "a map whose hasher has its own seed, such as ahash or foldhash (hashbrown)"
    } else if cfg!(feature = "tokio") {
        "a static variable that persists between runs, fastrand, or tokio::select! without \
         `biased;`"
    } else {
        "a static variable that persists between runs, or a self-seeded random generator such as \
         fastrand"
    }
}

/// The same for runs that are equal within a process, and differ from those of another one.
pub(crate) fn likely_source_of_process(difference: &str) -> &'static str {
    if has_address(difference) {
        ADDRESS
    } else if is_about_order(difference) {
        "a hasher that is seeded once per process, such as ahash or foldhash (hashbrown)"
    } else {
        "a per-process value: a hasher's seed, an address, or the process ID"
    }
}

const ADDRESS: &str = "a memory address that is printed or used as a key";

fn has_address(text: &str) -> bool {
    let digits = |rest: &str| rest.bytes().take_while(u8::is_ascii_hexdigit).count();
    text.split("0x").skip(1).any(|rest| digits(rest) == 12)
}
