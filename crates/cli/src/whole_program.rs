//! The commands that `cargo splitbrain` lacks.
//!
//! PROBLEM     The judges of recorded histories, the server and the host of other programs take the
//!             compiler longer than all the rest. A learner's first commands need none of them.
//! IDEA        Without the feature `whole`, the program has their options, but not their bodies. It
//!             has cargo build the whole program, and starts that with the same arguments.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use splitbrain_builder::workspace;
use splitbrain_term::write_err;

use crate::compiled;

/// Starts the whole program with the same arguments.
pub(crate) fn take_over() -> Result<u8> {
    let workspace = workspace::program()?;
    let program = workspace.target.join("release/splitbrain");
    let mut cargo = workspace.build("release");
    cargo.args(["--package", "splitbrain-cli"]).stdout(Stdio::null());
    if program.exists() {
        cargo.arg("--quiet");
    } else {
        write_err("Compiling this command (first use only; this takes several minutes).\n")?;
    }
    let status = cargo.status().context("failed to start cargo; is Rust installed?")?;
    ensure!(status.success(), "failed to build the full splitbrain executable");
    compiled::hand_over(compiled::command(&program).args(std::env::args_os().skip(1)))
}
