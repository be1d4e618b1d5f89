//! Everything that a recipe stores, so that a run can be repeated.
//!
//! Start with `fault`, which defines the recipe itself. `migrate` reads every version of its
//! file.

pub mod fault;
pub mod migrate;
pub mod moment;
pub mod observers;
pub mod pair;
pub mod patterns;
pub mod side_effect;
