//! Searches through many states, compared with known figures and with a naive search.

#![allow(clippy::duplicate_mod, reason = "two tests need a `SEED` each")]

mod anchor;
mod around;
mod differential;
mod liveness;
mod models;
mod simulated;
mod start;
