//! Saved runs: reads them in every format that splitbrain has written, and writes them for people
//! and for other tools.
//!
//! CAVEATS     This crate is not for users. The course, the viewer and `splitbrain convert` share
//!             it.
//! READ NEXT   kept.rs → picture.rs → run_formats.rs → shiviz_log.rs

pub mod kept;
pub mod picture;
pub mod run_formats;
mod shiviz_log;
