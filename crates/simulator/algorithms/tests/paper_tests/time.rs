//! Tests for logical clocks, clock synchronization and the algorithms that use them.

mod clocks;
mod processes;
