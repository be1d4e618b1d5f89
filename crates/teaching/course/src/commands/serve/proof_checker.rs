//! `splitbrain serve block-headers`: checks a pasted Bitcoin proof with the learner's code.

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::{Context as _, Result};

use super::node::with_main;
use crate::commands::lab::{Lab, paths};

/// The name of the exercise.
pub const BLOCK_HEADERS: &str = "block-headers";

/// Compiles the learner's solution and replaces this process with its `verify` command.
pub fn serve_proof_checker(stop: &AtomicBool) -> Result<u8> {
    let lab = Lab::here()?;
    let folder = lab.named(Some(BLOCK_HEADERS))?;
    let snapshot = lab.snapshot(folder);
    let main = snapshot.text(&paths::source(folder));
    let Some(program) = with_main(&lab, folder, main, &[], stop)? else {
        // Status 0 would tell a script that the proof is valid.
        anyhow::bail!("interrupted before the proof was checked");
    };
    Err(Command::new(&program).arg("verify").exec())
        .with_context(|| format!("cannot start {}", program.display()))
}
