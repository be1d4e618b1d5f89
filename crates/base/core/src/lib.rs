//! The core types of splitbrain: nodes, effects, faults, histories and traces.
//!
//! The same node must run in the simulator, in the explorer (a model checker), over a pipe and on a
//! real network, and be checked the same way in each. A [`Node`] is therefore a state machine that
//! does no I/O of its own. It accesses time, randomness, its disk and its peers through a
//! [`Context`], which records each action as an [`Effect`]. An *engine*, such as `splitbrain-sim`,
//! calls the node's handlers and performs their effects in order. Outside the simulator, the
//! host in [`real_time`] does that.
//!
//! A node may crash between any two effects. It then loses its in-memory state, but keeps the data
//! that it wrote to `cx.disk` and synced.
//!
//! Start with `node.rs`, `context.rs` and `disk.rs`. Then read `fault.rs` and `lie.rs` for what can
//! go wrong, and `history.rs`, `trace.rs` and `verdict.rs` for what a run produces.

pub mod account;
mod api;
mod both;
mod caught;
pub mod collections;
pub mod consensus;
mod context;
mod digest;
mod disk;
pub mod encoding;
mod erased;
mod error_code;
pub mod evidence;
mod fault;
pub mod fault_names;
pub mod fault_spec;
pub mod fixed_point;
mod history;
mod id;
mod lie;
pub mod moves;
mod nearest;
mod node;
pub mod opaque;
pub mod place;
pub mod quantity;
mod random;
pub mod real_time;
pub mod remark;
mod rpc;
mod rule;
mod shapes;
mod shared_sort;
mod side_by_side;
mod state_change;
pub mod story;
pub mod symptom;
mod time;
mod trace;
mod verdict;
pub mod workload;

pub use api::{Api, Data};
pub use both::Disks;
pub use both::{Both, Given};
pub use caught::{caught, file_of, foresee_panics, last_panic, with_hidden_panics};
pub use context::{After, Choices, Context, Effect, Peers};
pub use digest::Fingerprint;
pub use disk::{Change, Damage, Disk, Wal};
pub use erased::{Erasable, Erased, ErasedData, ErasedDisk, Start, running_handler};
pub use error_code::ErrorCode;
pub use fault::{
    ClockFault, Cut, CutMode, DiskFault, DiskLoss, Fault, FaultKind, Injection, LinkFault, Moment,
    Target,
};
pub use history::{Described, End, History, Operation, Outcome, Stamp};
pub use id::{NodeId, OperationId, ProcessId, RequestId};
pub use lie::Remark;
pub use lie::{LIES, Lie, Remarks, Said, deceive, forged, is_no_lie, withheld};
pub use nearest::nearest;
pub use node::{Node, Request, Response};
pub use opaque::inner::Either;
pub use random::{Key, Ratio, Rng};
pub use rpc::{CallId, Rpc};
pub use rule::{broken_rule, contradiction, rule_name, short_hashes};
pub use shapes::{Shape, Shapes};
pub use shared_sort::SharedSort;
pub use side_by_side::side_by_side;
pub use state_change::{Citation, Cited};
pub use state_change::{Printed, StateChange, StateLog, difference};
pub use time::{Time, ms, us};
pub use trace::{
    DropReason, Event, EventId, EventKind, Lane, LaneKind, MessageId, MessageText, Trace,
    TraceError,
};
pub use verdict::{Edge, Finding, Point, Proof, Refused, TurningPoint, Validity, Verdict};
