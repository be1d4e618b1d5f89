//! The listings of `docs/own-systems.md`, as a reader copies them.

#![cfg(feature = "sources")]

include!(concat!(env!("OUT_DIR"), "/page.rs"));
