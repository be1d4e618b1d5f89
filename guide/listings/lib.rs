//! The Rust listings in the lessons about PostgreSQL, Redis and queues.
//!
//! CI copies these files into `demos/shop/axum` and compiles them against its
//! `db` and `redis` modules, which the shop exercises also use.
//! `tests/run.sh` runs them under faults.

#[rustfmt::skip]
pub mod db;
#[rustfmt::skip]
pub mod redis;

pub mod caching;
pub mod idempotency;
pub mod queues;
pub mod races;
pub mod replicas;
pub mod requests;
pub mod workflows;

/// An HTTP status and body.
pub type Response = (u16, String);
