//! Sequential objects: those of `splitbrain-checkers`, and more that only histories of other tools
//! contain.

mod bag;
mod counter;
mod element_names;
mod elements;
mod holder_names;
mod key_value;
mod lock;
mod log;
mod multi_register;
mod mutex;
mod pieces;
mod queue;
mod set;
mod split;
mod stack;
mod sums;

pub use bag::Bag;
pub use counter::{Counter, CounterCall};
pub use key_value::{KeyValue, KeyValueCall, Text};
pub use lock::{Lock, LockCall, LockState};
pub use log::{Log, LogCall};
pub use multi_register::{Access, MultiRegister, MultiRegisterCall};
pub use mutex::{Mutex, MutexCall};
pub use queue::{Queue, QueueCall};
pub use set::{Set, SetCall};
pub use stack::{Stack, StackCall};

pub use splitbrain_checkers::spec::*;
