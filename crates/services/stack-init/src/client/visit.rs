//! Adds a request list to a `system.toml`, from a recorded visit, a HAR file or OpenAPI.
//!
//! The `proxy` passes each exchange to the `recording`, which backs it up in a `journal`. For a
//! HAR file, `origins` picks the app's exchanges. To `translate` them, every value in a request is
//! looked up among the `sources` in earlier responses. Whether a typed-in value has to be unique is
//! only a guess, so `tune` changes its mind until the `replay` matches the recording. Finally,
//! `edit` puts the list into the user's file. `move_out` moves a value to the env file afterwards.
//! `serve` uses the proxy alone.
//!
//! Requests are only ever addressed to machines, so no recorded host name is contacted.

mod command;
mod credentials;
mod edit;
mod journal;
mod move_out;
mod origins;
mod proxy;
mod recording;
mod replay;
mod serve;
mod sources;
mod summary;
#[cfg(test)]
mod tests;
mod translate;
mod tune;
mod values;

pub use command::{ClientOptions, ClientSource, add_client};
pub use move_out::move_secrets;
pub use proxy::listen;
pub use serve::serve;
