//! Starts child processes, makes sure that they are cleaned up, and allocates ports for them.
//!
//! This crate is internal. Read `group.rs` first, then `tree.rs`, `guard.rs` and `ports.rs`.

mod group;
mod guard;
mod ports;
mod tree;

pub use group::Group;
pub use nix::sys::signal::Signal;
pub use ports::Ports;
pub use tree::{Process, Processes};
