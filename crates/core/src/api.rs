//! What clients and nodes exchange: plain values, and the requests and responses among them.

use std::fmt::Debug;
use std::hash::Hash;

/// A plain value that a node can store, compare and send, such as a message, a timer or a request.
///
/// At compile time, the bounds reject two kinds of types: `HashMap`, whose order differs from run
/// to run, and floats, which have no total order. Use `BTreeMap` and integers.
pub trait Data: Clone + Eq + Ord + Hash + Debug + 'static {}
impl<T: Clone + Eq + Ord + Hash + Debug + 'static> Data for T {}

/// The requests and responses between clients and a node. The workload defines them, not the node:
/// see [`workload`](crate::workload).
pub trait Api: Clone + Eq + Ord + Hash + Debug + 'static {
    /// A request of a client.
    type Request: Data;
    /// The response to a successful request. For errors see
    /// [`Context::reply_error`](crate::Context::reply_error).
    type Response: Data;
}
