//! The `stream` workload: senders transfer their clients' writes over an unknown network path.
//!
//! A sender's own counters cannot prove that its data arrived, or how quickly. A provided node,
//! [`Receiver`], therefore simulates both the path and the receiving end. It responds to each write
//! on delivery, so the history records the true order and timing. It also responds to `Finish`,
//! with both the sender's measurements and its own.
//!
//! Every write that is not rejected must be delivered exactly once, in order, and before the
//! report. The receiver acknowledges `Data` with `Ack`, but does not acknowledge `Report`.
//!
//! A stream does not survive a crash at either end. Segments carry a write's ID instead of a real
//! payload.
//!
//! Read `api.rs` first, then `path.rs`, `receiver.rs` and `judge.rs`.

mod api;
mod judge;
mod path;
pub mod receiver;
#[cfg(test)]
mod tests;

pub use api::{FIRST_LIMIT, Message, Request, Response, SEGMENT_BYTES, Stream};
pub use receiver::Receiver;
