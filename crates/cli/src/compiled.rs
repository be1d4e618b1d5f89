//! Compiles the program of a node while the user waits, and hands over to it.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};
use splitbrain_builder::{Node, Program};
use splitbrain_search::Session;
use splitbrain_term::{Interrupt, show_status, write_err};

const FIRST_TIME: &str =
    "Compiling this node's library (first use only; up to two minutes on two cores).\n";

/// The file of a program, which is compiled now unless it is in the cache.
pub(crate) fn file(node: &Node, program: &Program) -> Result<PathBuf> {
    build(&node.name, FIRST_TIME, program)
}

/// Like [`file()`], for any program. Prints `notice` if its libraries need compiling too.
pub(crate) fn build(name: &str, notice: &str, program: &Program) -> Result<PathBuf> {
    if let Some(file) = program.cached() {
        return Ok(file);
    }
    let interrupt = Interrupt::on_signals()?;
    let is_watched = Session::here(false).progress;
    let show = |text: &str| _ = is_watched.then(|| show_status(text));
    let is_announced = AtomicBool::new(false);
    let progress = |done, of| {
        if !is_announced.swap(true, Ordering::Relaxed) {
            show("");
            let _ = write_err(notice);
        }
        show(&format!("{done} of {of} packages"));
    };
    let compiling = format!("compiling {name} ...");
    show(&compiling);
    let file = program.library(interrupt.flag(), &progress).and_then(|library| {
        show(&compiling);
        library.map_or(Ok(None), |library| program.compile(&library, interrupt.flag()))
    });
    show("");
    file?.context("build interrupted; run the command again to resume")
}

/// The command that starts such a file. Its screens suggest the commands of `splitbrain`.
pub(crate) fn command(file: &Path) -> Command {
    let mut command = Command::new(file);
    command.arg0("splitbrain");
    command
}

/// Replaces this process with the command. It returns only if the command cannot be started.
pub(crate) fn hand_over(command: &mut Command) -> Result<u8> {
    let error = command.exec();
    Err(error).with_context(|| format!("failed to start {}", command.get_program().display()))
}
