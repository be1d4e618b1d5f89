//! Recognizes secrets and IDs in the text that programs send.

pub mod secrets;
pub mod segment;
