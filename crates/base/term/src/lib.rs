//! Text for people: fits it to a terminal, and prints it.
//!
//! Learners compile this crate, and so does the guide's WebAssembly module. Whatever needs the C
//! library is behind the `tty` feature.
//!
//! This crate is internal. Read `text.rs` first, then `output.rs`.

pub mod text;

mod output;

#[cfg(feature = "tty")]
mod interrupt;
#[cfg(feature = "tty")]
mod size;

#[cfg(feature = "tty")]
pub use interrupt::Interrupt;
pub use output::{CLEAR_LINE, clear_status, show_status, write_err, write_out};
#[cfg(feature = "tty")]
pub use size::{terminal_columns, terminal_rows};
pub use splitbrain_core::nearest;
