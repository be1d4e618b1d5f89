//! A parallel search that gives the same result as a sequential one.
//!
//! Some searches try candidates in order until one succeeds. This module starts later attempts
//! speculatively, assuming that the current one will fail. The results up to the first success do
//! not depend on the number of threads.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Calls `run` on the items in parallel, using up to `threads` threads.
///
/// Returns the results in order, up to and including the first one that satisfies `sought`. Some
/// later results may also be included.
///
/// # Panics
/// Panics if `run` or `sought` panics.
///
/// ```
/// let squares = splitbrain_core::side_by_side(&[1, 2, 3], 2, |item| item * item, |_| false);
/// assert_eq!(squares.collect::<Vec<_>>(), [1, 4, 9]);
/// ```
pub fn side_by_side<T: Sync, R: Send + Sync>(
    items: &[T],
    threads: usize,
    run: impl Fn(&T) -> R + Sync,
    sought: impl Fn(&R) -> bool + Sync,
) -> impl Iterator<Item = R> {
    let results: Vec<OnceLock<R>> = items.iter().map(|_| OnceLock::new()).collect();
    let (next, first) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
    let work = || {
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            if at >= items.len() || at > first.load(Ordering::Relaxed) {
                break;
            }
            let result = results[at].get_or_init(|| run(&items[at]));
            if sought(result) {
                first.fetch_min(at, Ordering::Relaxed);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..threads.min(items.len()) {
            scope.spawn(work);
        }
        work();
    });
    results.into_iter().map_while(OnceLock::into_inner)
}

#[cfg(test)]
mod tests {
    use super::side_by_side;

    #[test]
    fn all_up_to_the_first_are_run() {
        let items: Vec<u32> = (0..40).collect();
        for threads in [0, 1, 2, 7, 100] {
            for first in [0, 1, 13, 39, 99] {
                let results = side_by_side(&items, threads, |item| *item, |item| *item >= first);
                let results: Vec<u32> = results.collect();
                assert!(results.len() >= items.len().min(first as usize + 1));
                assert_eq!(results, items[..results.len()]);
            }
        }
    }
}
