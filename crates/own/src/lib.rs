//! Adapters for testing existing Rust code. Use this crate through `splitbrain::own`.
//!
//! An existing library manages its own storage, generates its own random numbers, may run on Tokio,
//! and has an API that matches no built-in workload. A small adapter for each of these lets it run
//! as an opaque node, with the usual simulator, checkers, shrinking and reports.
//!
//! Read `stored.rs` first, then `model.rs`, `isolation.rs`, `repeat.rs` and `tasks.rs`.

mod isolation;
#[cfg(feature = "logs")]
mod logs;
mod model;
mod moved;
mod repeat;
mod requests;
mod scheduled;
mod stored;
#[cfg(feature = "tokio")]
mod tasks;
mod tcp;

#[doc(hidden)]
pub use isolation::ISOLATION;
pub use model::{Linearizable, Model};
pub use moved::Moved;
pub use repeat::Repeated;
#[doc(hidden)]
pub use repeat::repeat;
pub use requests::{Generate, Unjudged};
pub use scheduled::Scheduled;
pub use stored::Stored;
#[cfg(feature = "tokio")]
pub use tasks::{Async, AsyncNode, Disconnected, Io};
pub use tcp::Tcp;
