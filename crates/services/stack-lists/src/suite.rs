//! Reduces the traffic of a test suite or a client program to a few short sessions.
//!
//! Parallel tests arrive interleaved, and nothing says where one of them ends. So `links` follows
//! the data instead: it connects each request to those that provided its `sent` values and its
//! `cookies`. A write with everything that it needs is a session, and `sessions` offers the
//! shortest ones for each kind of write, and for the `pairs` that check a rule. Links are only
//! guesses, so `selection` keeps a session once it has worked in a replay.

mod cookies;
mod coverage;
mod links;
mod pairs;
mod selection;
mod sent;
mod sessions;
#[cfg(test)]
mod tests;

pub use coverage::{Coverage, Route};
pub use links::Suite;
pub use pairs::{pair_effect, routes_in};
pub use selection::{Failure, Progress, Selection, Session};
pub use sessions::Kinds;
