//! Workloads, checkers and provided nodes for the networking exercises.
//!
//! Read [`framing`] first, then [`tap`] and [`stream`].

pub mod framing;
mod hex;
pub mod stream;
pub mod tap;

// A test compiles an exercise's solution, which imports this crate by name.
#[cfg(test)]
extern crate self as splitbrain_network;
