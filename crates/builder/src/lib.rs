//! Compiles one node when it is asked for, and keeps the program.
//!
//! PROBLEM     There are hundreds of built-in nodes and planted bugs, and each takes the compiler
//!             seconds. Nobody needs them all, and nobody should wait for them all.
//! IDEA        Cargo compiles the library once. For each node, one call of the compiler then makes
//!             a small program from the node's sources and a generated main function.
//! RULES       1. A node is its folder in `nodes/`. Nothing else lists the nodes.
//!             2. A program appears in the cache in one step, under a hash of all that it is made
//!                of. So a program in the cache is complete and up to date, and needs no compiler.
//! CAVEATS     This crate is not for users. It knows no engine and no node, only their sources.
//! READ NEXT   catalog.rs → exercise.rs → patch.rs → sources.rs → program.rs → library.rs →
//!             cache.rs → through_cargo.rs

// What is compiled.
mod catalog;
mod exercise;
mod marks;
mod patch;
mod plant;
mod sources;
#[doc(hidden)] // for the course and the site
pub mod topics;

// How it is compiled, and where.
mod cache;
mod compat;
mod library;
mod lint;
pub mod process;
mod program;
pub mod through_cargo;
pub mod workspace;

pub use catalog::{Kind, Node, all, current_name, find};
pub use exercise::node_type;
pub use library::{Library, Progress, Speed, progress_of};
pub use marks::{Unmarked, at_stage, at_step, unmarked};
pub use patch::{BUG_LINES_MAX, Patch};
pub use plant::{Planted, plant};
pub use program::{Optimisation, Program};
pub use sources::Sources;
