//! Reads saved runs in every format that splitbrain has written, and converts them for display or
//! for other tools.
//!
//! This internal crate is shared by the course, the viewer and `splitbrain convert`. Read `open.rs`
//! first, then `picture.rs`, `run_formats.rs` and `shiviz_log.rs`.

pub mod open;
pub mod page;
pub mod picture;
pub mod run_formats;
mod shiviz_log;
