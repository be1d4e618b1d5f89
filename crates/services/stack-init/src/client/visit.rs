//! Adds a request list to a `system.toml`, from a visit, a test suite, a HAR file or OpenAPI.
//!
//! `destination` chooses the client, and `bench` sets its system up. The `proxy` passes each
//! exchange to the `recording`, which backs it up in a `journal`. For a HAR file, `origins` picks
//! the app's exchanges. Once they have been translated and replayed, `edit` puts the list into the
//! user's file. A `suite` is reduced first, and compared with the service's `description`.
//! `move_out` moves a value to the env file afterwards. `serve` uses the proxy alone.
//!
//! Requests are only ever addressed to machines, so no recorded host name is contacted.

mod bench;
mod command;
mod description;
mod destination;
pub(crate) mod edit;
mod journal;
mod move_out;
mod origins;
mod proxy;
mod recording;
mod serve;
mod suite;
mod summary;
#[cfg(test)]
mod tests;

pub use command::{Added, ClientOptions, ClientSource, add_client};
pub use move_out::move_secrets;
pub use proxy::listen;
pub use serve::serve;
pub use suite::{SuiteOptions, Tests, Urls};
