//! Compiles nodes on demand and caches the executables.
//!
//! There are hundreds of built-in nodes and planted bugs. Each takes seconds to compile, and most
//! users need only a few. Cargo builds the shared libraries once, and a single `rustc` call then
//! builds each node from its sources and a generated `main` function.
//!
//! A node is defined by its directory in `nodes/`, with no separate list to maintain. Executables
//! are added to the cache atomically, keyed by a hash of all their inputs. A cached executable is
//! therefore complete and up to date, and runs without a compiler.
//!
//! This crate is internal. It works with source files, and does not link any engine or node. Read
//! `catalog.rs` first, then `exercise.rs`, `patch.rs`, `sources.rs`, `program.rs`, `library.rs`,
//! `cache.rs` and `through_cargo.rs`.

// What is compiled.
mod catalog;
mod exercise;
mod marks;
mod patch;
mod plant;
mod sources;
pub mod topics;

// How it is compiled, and where.
mod cache;
pub mod fallback;
mod library;
mod lint;
pub mod process;
mod program;
pub mod through_cargo;
pub mod workspace;

pub use catalog::{Kind, Node, all, find};
pub use exercise::node_type;
pub use library::{Library, Progress, Speed, progress_of};
pub use marks::{Unmarked, at_stage, at_step, unmarked};
pub use patch::{BUG_LINES_MAX, Patch};
pub use plant::{Planted, plant};
pub use program::{Optimisation, Program};
pub use sources::Sources;
