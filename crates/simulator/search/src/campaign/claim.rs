//! Shares seeds between threads.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// Takes the seed in `next`, and leaves there what `following` gives for it; `None` if that gives
/// nothing.
///
/// The standard library has this, but under no name that all supported versions of Rust accept:
/// 1.93 lacks `try_update`, and 1.99 warns of `fetch_update`.
pub(crate) fn claim(next: &AtomicU64, following: impl Fn(u64) -> Option<u64>) -> Option<u64> {
    let mut seed = next.load(Relaxed);
    while let Err(newer) = next.compare_exchange_weak(seed, following(seed)?, Relaxed, Relaxed) {
        seed = newer;
    }
    Some(seed)
}
