//! The store's request types, its storage traits, and the host that runs its node.

mod bench;
pub mod host;
mod launcher;
mod servers;
pub mod storage;

pub use launcher::main;
pub use launcher::single_server;
pub use splitbrain_core::consensus::Status;
pub use splitbrain_core::workload::store::{
    Executed, Op, Request, Response, Store, Value, execute,
};
