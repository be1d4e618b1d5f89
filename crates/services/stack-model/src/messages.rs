//! Whole HTTP and mail messages, for the code that sends or answers them.
//!
//! The decoders in `protocol` only observe a connection's bytes.

pub mod http;
pub mod mail;
