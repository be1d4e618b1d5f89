//! What the course's last project is given: the requests of a sharded, replicated, transactional
//! store, the judge of its log, and a host for its real servers.

mod program;
pub mod storage;

pub use program::main;
#[doc(hidden)]
pub use program::staged;
pub use splitbrain_core::consensus::Status;
pub use splitbrain_core::workload::store::{
    Executed, Op, Request, Response, Store, Value, execute,
};
pub use splitbrain_runtime::store::host;
