//! Tests with real programs, in real time and in lockstep.

#[path = "../../../../xtask/shared/programs.rs"]
mod programs;

mod common;
mod host;
mod lockstep;
