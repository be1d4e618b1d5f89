//! The listings of `docs/test/library.md`, as a reader copies them.

#![cfg(feature = "sources")]

include!(concat!(env!("OUT_DIR"), "/page.rs"));
