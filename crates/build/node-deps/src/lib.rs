//! An empty crate whose dependencies are the libraries that nodes link against.
//!
//! When Cargo builds a package that is named on the command line, it reports an artifact with a
//! fixed file name. A later build with different features overwrites that file, possibly while
//! another command is linking against it. Dependencies don't have this problem, because Cargo
//! reports their original paths. The builder therefore names this crate, and selects its
//! dependencies with features.
