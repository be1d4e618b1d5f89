//! The only part of the crate that prints.

pub(crate) mod session;
