//! Runs a learner's key-value store as a real server, without the simulator or checkers.
//!
//! This crate exports the items that a store imports from `splitbrain`, under the same names. The
//! same source can therefore compile against this crate for a server, and against `splitbrain` for
//! tests.
//!
//! Read `store.rs` first, then `store/host.rs` and `store/launcher.rs`.

pub mod store;

pub use splitbrain_core::{
    Api, CallId, Context, Damage, Data, Disk, ErrorCode, Node, NodeId, Ratio, Request, RequestId,
    Response, Rpc, Shapes, Time, Wal, ms, story, us, workload,
};
