//! `splitbrain serve tap`: the kernel pings a learner's host.
//!
//! IDEA        The exercise is compiled once more, with another call in its main function. The one
//!             `unsafe` call that a device needs is appended to this copy, so no package has it.

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use anyhow::{Context as _, Result, ensure};

use super::node::with_main;
use crate::commands::lab::{Lab, paths};

/// The name of the exercise.
pub const TAP: &str = "tap";

/// Compiles the learner's host, and becomes the program that lets the kernel ping it.
pub fn serve_tap(stop: &AtomicBool) -> Result<u8> {
    ensure!(
        cfg!(target_os = "linux"),
        "this command requires Linux network namespaces. You can still earn every medal with: \
         splitbrain check {TAP}"
    );
    let lab = Lab::here()?;
    let folder = lab.named(Some(TAP))?;
    let file = paths::source(folder);
    let main = pinged_program(lab.snapshot(folder).text(&file)).with_context(|| {
        format!("{}: main must call tap::exercise::<YourHost>()", file.display())
    })?;
    let Some(program) = with_main(&lab, folder, &main, &[], stop)? else { return Ok(0) };
    Err(Command::new(&program).exec())
        .with_context(|| format!("cannot start {}", program.display()))
}

/// The text of that program; `None` if the exercise's main function names no host.
pub fn pinged_program(exercise: &str) -> Option<String> {
    let (before, call) = exercise.rsplit_once("tap::exercise::<")?;
    let (host, after) = call.split_once(">()")?;
    let device = include_str!("tap/device.rs");
    Some(format!(
        "{before}tap::live::main::<{host}>(splitbrain_device::attach){after}\n\
         mod splitbrain_device {{\n{device}}}\n"
    ))
}
