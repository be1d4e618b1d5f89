//! What the real server of a store needs of splitbrain: no simulator, and no judge.
//!
//! IDEA        It has the names of the crate `splitbrain` that a store uses. So the same source
//!             compiles with either: with this one for a server, with that one for its tests.
//! READ NEXT   store.rs → store/host.rs → store/launcher.rs

pub mod store;

pub use splitbrain_core::{
    Api, CallId, Context, Damage, Data, Disk, ErrorCode, Node, NodeId, Ratio, Request, RequestId,
    Response, Rpc, Shapes, Time, Wal, ms, story, us, workload,
};
