//! The store: a linearizable key-value store of byte strings, on the Raft of the reference library.
//!
//! PROBLEM     The reference node `raft` is a model: its keys and values are numbers, and its
//!             messages and its log are kept so short that even a short run contains snapshots. A
//!             server needs byte strings, and large messages.
//! IDEA        The same algorithm ([`Raft`](splitbrain_algorithms::raft::Raft)) with a state
//!             machine for byte strings. It is a node like any other, so it also runs in the
//!             simulator.
//! READ NEXT   request.rs → values.rs → machine.rs → membership.rs → clerk.rs → node.rs

mod bytes;
mod clerk;
mod machine;
mod membership;
mod node;
mod request;
#[cfg(test)]
mod simulated;
mod values;
mod wire;

pub(crate) use bytes::Bytes;
pub(crate) use membership::{Addresses, Invitation};
pub(crate) use node::{Disk, Durable, Gap, Hindrance, Message, Record, State, Store, Timer};
pub(crate) use request::Change;
pub(crate) use request::{Answer, Condition, Read, Request, VALUE_BYTES_MAX, Write};
pub(crate) use values::{Pair, Values};
