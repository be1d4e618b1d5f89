//! Recognizes secrets and IDs in the text that programs send.

pub mod secrets;
pub mod segment;
mod words;

pub use words::{bare, sounds_like_bookkeeping, words};
