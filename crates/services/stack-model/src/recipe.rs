//! Everything that a recipe stores, so that a run can be repeated.
//!
//! Start with `fault`, which defines the recipe itself. `behavior` lists what differs between the
//! versions of the format.

pub mod behavior;
pub mod fault;
pub mod observers;
pub mod pair;
pub mod patterns;
pub mod side_effect;
