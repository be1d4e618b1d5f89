//! Adapters for code that was not written for splitbrain. See `docs/test/library.md`.
//!
//! | If your code has | Use |
//! |---|---|
//! | state without `Clone`, `Eq` or `Hash` | [`OpaqueNode`] |
//! | a storage object that owns its data | [`Stored`] |
//! | `HashMap`, `rand`, `Instant` or `SystemTime` | the `seeded` feature |
//! | `async` and tokio | the `tokio` feature, with `AsyncNode` |
//! | timers that carry custom values | [`Scheduled`] |
//! | connections that it dials and closes | [`Tcp`] |
//! | a custom API | [`Model`] |
//! | an API with weaker guarantees | [`Generate`] and [`Unjudged`] |
//! | messages without `Clone` | [`Moved`] |
//! | `log` or `tracing` calls | the `logs` feature |
//! | several node types | [`Mixed`] |
//!
#![cfg_attr(doc, doc = include_str!("own.md"))]

pub(crate) mod isolation;
#[cfg(feature = "logs")]
mod logs;
mod model;
mod moved;
pub(crate) mod repeat;
mod requests;
mod scheduled;
mod stored;
#[cfg(feature = "tokio")]
mod tasks;
mod tcp;

pub use model::{Linearizable, Model};
pub use moved::Moved;
pub use repeat::Repeated;
pub use requests::{Generate, Unjudged};
pub use scheduled::Scheduled;
pub use splitbrain_core::Rng;
pub use splitbrain_core::opaque::{Mixed, OpaqueNode};
pub use stored::Stored;
#[cfg(feature = "tokio")]
pub use tasks::{Async, AsyncNode, Disconnected, Io};
pub use tcp::Tcp;
