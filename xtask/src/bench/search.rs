//! Benchmarks for how quickly `splitbrain sim system.toml` finds bugs.
//!
//! They use only the command line, so they can compare any two versions of splitbrain. The method
//! is described in docs/reference/benchmarks.md.

mod case;
pub(super) mod catches;
mod damage;
pub(crate) mod findings;
pub(crate) mod harness;
pub(crate) mod packages;
