//! The tests of this package that `cargo test` runs, as one program.

mod world;
mod worlds;
