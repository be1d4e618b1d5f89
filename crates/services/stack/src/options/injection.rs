//! The faults that the user specifies with `--inject`.
//!
//! `syntax` reads and writes them, and `targets` checks them against a `system.toml`. Whether they
//! took effect in a test is decided in `obligations`.

mod syntax;
mod targets;
#[cfg(test)]
mod tests;

pub(crate) use syntax::describe;
pub use syntax::parse_injection;
pub(crate) use targets::{caveats, groups, resolve};
