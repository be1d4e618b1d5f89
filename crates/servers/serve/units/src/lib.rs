//! The server with planted bugs, so that a test can see whether chaos finds them.
//!
//! The build script copies the sources of `splitbrain-serve`, and plants the bugs of `planted/` in
//! the copy.

#![cfg(not(test))] // splitbrain-serve has the unit tests
#![expect(
    clippy::disallowed_methods,
    clippy::print_stderr,
    reason = "a copy of splitbrain-serve, which is a border to the real world"
)]

pub mod planted;

include!(concat!(env!("OUT_DIR"), "/src/lib.rs"));

/// What is found in a simulated cluster whose members change.
pub fn simulated(seed: u64) -> Vec<splitbrain_core::Finding> {
    store::simulated::growing::world(seed).verdict.findings
}
