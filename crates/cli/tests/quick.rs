//! The tests of this package that `cargo test` runs, as one program.

mod bad_input;
mod fault_names;
mod histories;
mod layouts;
mod outputs;
mod trace_files;
