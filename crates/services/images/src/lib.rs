//! Turns a Compose file and its images into directories that a simulated machine can run.
//!
//! Docker or Podman resolves the file, pulls and builds, because it knows the user's logins and
//! mirrors. This crate only calls their documented commands, and unpacks what they save. Nothing
//! here starts a container, and nothing here is a public API.
//!
//! `compose` describes the services, and `store` gets an `image` for each. It asks the `engine` for
//! an `archive`, whose layers `unpack` flattens. In splitbrain's own container, it asks the `host`
//! instead, through a `link`. `context`, `partial` and `bases` spare a rebuild what has not
//! changed.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]
#![expect(clippy::disallowed_methods, reason = "this crate runs programs and keeps a cache")]

mod archive;
mod bases;
pub mod compose;
mod compression;
mod context;
mod engine;
pub mod host;
mod image;
mod link;
mod manifest;
mod members;
mod partial;
mod paths;
mod pax;
mod store;
#[cfg(test)]
mod tests;
mod unpack;
mod variables;

pub use engine::{Engine, resolve_compose};
pub use image::{ARCHITECTURE, Account, Config, Image};
pub use link::Link;
pub use store::{Source, Store};
pub use unpack::{BYTES_MAX, unpack_archive};
