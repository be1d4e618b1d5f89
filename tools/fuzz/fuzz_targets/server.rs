//! Reads arbitrary bytes as a real server does: requests, messages of peers, its log, a recording.
//! Nothing may panic.

#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| splitbrain_serve::read_untrusted(bytes));
