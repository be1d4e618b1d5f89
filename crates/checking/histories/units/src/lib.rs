//! The unit tests of `checkers` and `histories`, and bugs that they must notice.
//!
//! The build script copies the sources of both packages, and plants the bugs of `planted/` in the
//! copy.

#[cfg(test)]
mod planted;

#[cfg(test)]
include!(concat!(env!("OUT_DIR"), "/src/lib.rs"));
