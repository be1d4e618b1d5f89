//! The faults that the user specifies with `--inject`.
//!
//! `syntax` reads and writes them, and `targets` checks them against a `system.toml`. Whether they
//! took effect in a test is decided in `obligations`.

mod syntax;
mod targets;
#[cfg(test)]
mod tests;

pub(crate) use syntax::describe;
pub use syntax::{parse_injection, parse_scenarios};
pub(crate) use targets::{caveats, groups, resolve};

/// The position of a seed's scenario, unless there are none. Seed 0 has no faults.
pub(crate) fn scenario_of(seed: u64, count: usize) -> Option<usize> {
    let position = seed.checked_sub(1)?.checked_rem(count as u64)?;
    usize::try_from(position).ok()
}
