//! Runs a built-in node as a real server, with sockets, durable storage and Redis clients.
//!
//! This engine performs the same effects as the simulator, in the same order. Messages go to
//! sockets, writes go to files, and responses go to ordinary clients.
//!
//! Neither client input nor data on disk is trusted, and every buffer is bounded. By default, a
//! server without certificates and passwords listens only on the loopback interface.
//!
//! For storage, read `store.rs`, `disk.rs` and `data.rs`. For networking, read `net.rs`,
//! `security.rs` and `client.rs`. `server.rs` ties them together, and `cluster.rs` and `chaos.rs`
//! run and test whole clusters.

#![expect(
    clippy::disallowed_methods,
    reason = "this crate is a border to the real world: clocks, sockets, files, processes"
)]
#![expect(clippy::print_stderr, reason = "a server reports to its terminal or journal")]

pub mod chaos;

mod address;
mod ask;
mod backup;
mod client;
mod clocks;
mod cluster;
mod data;
mod disk;
mod identity;
mod join;
mod members;
mod miners;
mod net;
mod probes;
mod recording;
mod relay;
mod remote;
mod resp;
mod security;
mod server;
mod settings;
mod store;
#[cfg(feature = "fuzzing")]
mod untrusted;
mod wording;

pub use address::Address;
pub use ask::ask;
pub use backup::{Contents, Source, back_up, check_backup};
pub use clocks::Clocks;
pub use cluster::{Cluster, Protocol, run, run_miners, until_input_ends};
pub use members::{Members, Reach, peer};
pub use recording::{MAGIC, Replayed, replay};
pub use relay::relay;
pub use security::{Role, add_user, has_users, make_certificates};
pub use server::serve_store;
pub use settings::{Begin, Protection, Settings, TestDisk};
#[cfg(feature = "fuzzing")]
pub use untrusted::read_untrusted;
