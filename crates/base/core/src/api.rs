//! Traits for the values that clients and nodes exchange.

use std::fmt::Debug;
use std::hash::Hash;

/// A plain value that a node can store, compare and send, such as a message, a timer or a request.
///
/// The trait bounds rule out `HashMap`, whose iteration order varies between runs, and floats,
/// which have no total order. Use `BTreeMap` and integers instead.
pub trait Data: Clone + Eq + Ord + Hash + Debug + 'static {}
impl<T: Clone + Eq + Ord + Hash + Debug + 'static> Data for T {}

/// A node's client-facing request and response types. Each [`workload`](crate::workload) defines
/// its own API.
pub trait Api: Clone + Eq + Ord + Hash + Debug + 'static {
    /// A client request.
    type Request: Data;
    /// The response to a successful request. To return an error instead, use
    /// [`Context::reply_error`](crate::Context::reply_error).
    type Response: Data;
}
