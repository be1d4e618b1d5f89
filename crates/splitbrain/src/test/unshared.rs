//! A `main` function for a node that cannot be sent between threads.

use std::process::ExitCode;

use splitbrain_checkers::Judge;
use splitbrain_core::Node;

use super::Test;

/// Runs the node as a program with the options of `splitbrain sim`. Unlike [`Test::main`], it
/// accepts a node that is not `Send`. It is [`Test::main_opaque`] with the default settings.
pub fn test<N: Node<Api: Judge>>() -> ExitCode {
    Test::<N>::new().main_opaque()
}
