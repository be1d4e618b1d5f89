//! The benchmarks of the project: one program each, in `examples`. Each program prints one line of
//! JSON per configuration. `cargo xtask bench` runs all of them and makes a table of the lines.
