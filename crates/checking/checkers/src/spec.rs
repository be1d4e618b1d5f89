//! The objects that splitbrain's own workloads use. More objects are in `splitbrain-histories`.
//!
//! READ NEXT   sequential.rs → spec/register.rs → spec/keyed.rs

mod keyed;
mod register;

pub use keyed::{Keyed, KeyedCall};
pub use register::{Register, RegisterCall};

pub use crate::sequential::Spec;
