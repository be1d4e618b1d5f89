//! Builds the request list that becomes a test's client.
//!
//! `visit` records one, or imports it through `har` or `openapi`. `client_draft` holds the result.

mod body_draft;
pub(crate) mod client_draft;
mod exchange;
pub(crate) mod har;
pub(crate) mod openapi;
pub(crate) mod visit;
