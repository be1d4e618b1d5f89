//! Support for the course's final project, a sharded, replicated, transactional store: its request
//! types, a checker for its log, and a host that runs it on real servers.

mod program;
mod scenarios;
pub mod storage;

pub use program::main;
#[doc(hidden)]
pub use program::staged;
pub use splitbrain_core::consensus::Status;
pub use splitbrain_core::workload::store::{
    Executed, Op, Request, Response, Store, Value, execute,
};
pub use splitbrain_store_runtime::store::host;
