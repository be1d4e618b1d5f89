//! What the standard library gets from the system, on seeded threads and on others.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "these are tested")]

use std::collections::HashSet;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use splitbrain_libc_shim::{has_started_thread, seed_thread, set_clocks};

fn on_thread<T: Send + 'static>(seed: Option<u64>, code: fn() -> T) -> T {
    let seeded = move || {
        seed.into_iter().for_each(seed_thread);
        code()
    };
    thread::spawn(seeded).join().unwrap()
}

#[test]
fn random_bytes_follow_the_seed() {
    let order = || Vec::from_iter(HashSet::<u8>::from_iter(0..100));
    let raw = || {
        let mut bytes = vec![0_u8; 14];
        // SAFETY: the buffer has this room.
        let filled = unsafe { libc::syscall(libc::SYS_getrandom, bytes.as_mut_ptr(), 13_usize, 0) };
        assert_eq!((filled, bytes[13]), (13, 0));
        bytes
    };
    for code in [order, raw] {
        assert_eq!(on_thread(Some(1), code), on_thread(Some(1), code));
        assert_ne!(on_thread(Some(1), code), on_thread(Some(2), code));
        assert_ne!(on_thread(None, code), on_thread(None, code));
    }
}

#[test]
fn clocks_show_the_time_of_the_run() {
    let passed = || {
        let (instant, time) = (Instant::now(), SystemTime::now());
        set_clocks(3_600_000_000_001, 7_200_000_000_000);
        (instant.elapsed(), time.elapsed().unwrap())
    };
    let hour = Duration::from_secs(3_600);
    assert_eq!(on_thread(Some(1), passed), (hour + Duration::from_nanos(1), 2 * hour));
    assert!(on_thread(None, passed).0 < hour);
}

#[test]
fn a_thread_of_a_run_is_noticed() {
    on_thread(None, || on_thread(None, || ()));
    assert!(!has_started_thread());
    on_thread(Some(1), || on_thread(None, || ()));
    assert!(has_started_thread());
}
