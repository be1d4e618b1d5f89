//! Reads, writes and checks histories recorded by other tools.
//!
//! Jepsen, Knossos, Porcupine and Elle have their own history formats, and test objects such as
//! queues and locks that splitbrain has no workload for. This crate parses every format into
//! [`Record`]s. An [`object`], selected by name, converts them into the calls that its checker
//! expects.
//!
//! The checkers come from `splitbrain-checkers`, which this crate re-exports. The [`fuzz`] module
//! tests each checker against the definition of the property that it checks.
//!
//! Read `record.rs` first, then `format.rs`, `object.rs`, `spec.rs`, `fast.rs` and `fuzz.rs`.

mod calls;
pub mod causal_reverse;
mod fast;
pub mod format;
#[cfg(feature = "fuzz")]
pub mod fuzz;
pub mod long_fork;
pub mod object;
pub mod record;
pub mod spec;
mod value;

#[cfg(test)]
mod picture;
#[cfg(test)]
mod tests;

pub use format::{Format, Records};
pub use record::Record;
#[doc(inline)]
pub use splitbrain_checkers::*;
pub use value::Value;
