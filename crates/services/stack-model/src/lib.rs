//! The vocabulary of a `system.toml` test: its configuration, its recipes and its protocols.
//!
//! Nothing here runs a program. `config` reads the file, `protocol` decodes a connection's bytes
//! into calls, and `recipe` describes the faults of one run. Nothing here is a public API.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]

pub mod collect;
pub mod config;
pub mod ids;
pub mod messages;
pub mod protocol;
pub mod recipe;
pub mod text;
pub mod time;
