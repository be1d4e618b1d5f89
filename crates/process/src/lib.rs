//! Child processes that are never left behind, and ports for them.
//!
//! CAVEATS     This crate is not for users.
//! READ NEXT   group.rs → guard.rs; ports.rs

mod group;
mod guard;
mod ports;

pub use group::Group;
pub use nix::sys::signal::Signal;
pub use ports::Ports;
