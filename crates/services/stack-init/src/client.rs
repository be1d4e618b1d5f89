//! Builds the request list that becomes a test's client.
//!
//! `visit` records one, or imports it through `har` or `openapi`. `client_files` saves its files.

pub(crate) mod client_files;
pub(crate) mod har;
pub(crate) mod openapi;
pub(crate) mod visit;
