//! Runs a node outside the simulator, on a real clock.
//!
//! A [`Host`] owns a node and its context. It calls the handlers, and turns their effects into
//! [`Action`]s for the program around it, which does all I/O. An [`EventLoop`] adds the timers, for
//! programs that receive their inputs through a channel.

mod event_loop;
mod host;
mod timers;

pub use event_loop::{EventLoop, Io};
pub use host::{Action, Clock, Host, Input, wall_clock};
pub use timers::Timers;
