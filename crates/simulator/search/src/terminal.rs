//! The only part of the crate that prints, and that writes files.
//!
//! READ NEXT   terminal/session.rs → runs.rs

pub mod runs;
pub(crate) mod session;
pub(crate) mod session_error;
