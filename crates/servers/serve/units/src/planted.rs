//! The bugs, and the one that is switched on in this process.

use std::sync::atomic::{AtomicUsize, Ordering};

// BUGS contains the names of all bugs. The number of a bug is its position, from 1.
include!(concat!(env!("OUT_DIR"), "/bugs.rs"));

static ON: AtomicUsize = AtomicUsize::new(0);

/// The names of all bugs.
pub const fn all() -> &'static [&'static str] {
    BUGS
}

/// Switches on the bug with this name. Returns whether there is one.
pub fn switch_on(name: &str) -> bool {
    let place = BUGS.iter().position(|bug| *bug == name);
    ON.store(place.map_or(0, |place| place + 1), Ordering::Relaxed);
    place.is_some()
}

/// The number of the bug that is switched on, or 0. Each patched function asks for it.
pub(crate) fn number() -> usize {
    ON.load(Ordering::Relaxed)
}
