//! Compiles the Rust shop.
//!
//! The libraries are shared with every other shop, so a deploy compiles only the learner's code.
//! Recent programs are kept, because a replay needs them again.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail};
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_core::Fingerprint;

use super::code::Code;
use super::progress_line::Progress;
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::last_lines;
use crate::commands::lab::{paths, shop_package};

/// The name of the package, and of its program.
const SHOP: &str = "shop";
const PROGRAMS_KEPT: usize = 16;
const ERRORS_SHOWN: usize = 2;

/// The compiler's report on code that it has rejected.
pub(super) struct Rejection(pub(super) String);

/// Puts the compiled shop in a directory.
pub(super) fn install(
    code: &Code,
    directory: &Path,
    stop: &AtomicBool,
) -> Result<Option<Rejection>> {
    let programs = shop_package::cache()?.join("programs");
    fs::create_dir_all(&programs)?;
    let lock = File::open(&programs)?;
    lock.lock()?;

    let key = Fingerprint::of(&(code, shop_package::files(SHOP)?));
    let program = programs.join(format!("{:016x}", key.0));
    if !program.exists() {
        let executable = match compile(code, stop)? {
            Ok(executable) => executable,
            Err(rejection) => return Ok(Some(rejection)),
        };
        remove_oldest(&programs)?;
        let draft = tempfile::NamedTempFile::new_in(&programs)?.into_temp_path();
        fs::copy(executable, &draft)?;
        draft.persist(&program)?;
    }
    fs::copy(program, directory.join(SHOP)).context("failed to copy the compiled shop")?;
    Ok(None)
}

/// The files that make cargo and editors work in a shift's directory.
pub(super) fn editor_files(seed: u64) -> Result<Vec<(&'static str, String)>> {
    let mut files = Vec::from(shop_package::files(&format!("{SHOP}-{seed}"))?);
    files.push(shop_package::cargo_config()?);
    Ok(files)
}

fn compile(code: &Code, stop: &AtomicBool) -> Result<Result<PathBuf, Rejection>> {
    let package = shop_package::cache()?.join("package");
    _ = fs::remove_dir_all(&package);
    code.write(&package)?;
    for (name, text) in shop_package::files(SHOP)? {
        paths::write(&package.join(name), text)?;
    }

    let progress = Progress::new("Compiling the shop");
    let messages = Mutex::new(Vec::<Value>::new());
    let on_message = |line: &str| {
        if let Ok(mut messages) = messages.lock() {
            messages.extend(serde_json::from_str(line).ok());
        }
        false
    };
    let on_status = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["Compiling", SHOP, ..] => progress.show(""),
        ["Compiling", library, ..] => progress.show(&format!("its libraries, once: {library}")),
        ["Blocking", ..] => progress.show("waiting for the build that started in the background"),
        _ => {}
    };
    let mut cargo = shop_package::cargo(&package, "build")?;
    cargo.args(["--locked", "--color=never", "--message-format=json"]);
    let lines = Lines { out: &on_message, errors: &on_status };
    let ended = process::run(&mut cargo, stop, Patience::default(), lines)?;
    let Some(status) = ended.status else { bail!("interrupted while compiling the shop") };

    let messages = messages.into_inner()?;
    let executable = messages.iter().rev().find_map(|message| message["executable"].as_str());
    if let Some(executable) = executable.filter(|_| status.success()) {
        return Ok(Ok(executable.into()));
    }
    let errors = String::from_iter(messages.iter().filter_map(error).take(ERRORS_SHOWN));
    if errors.is_empty() {
        bail!("cargo could not build the shop:\n{}", printable(&last_lines(&ended.errors, 12)));
    }
    Ok(Err(Rejection(printable(errors.trim_end()))))
}

fn error(message: &Value) -> Option<&str> {
    let diagnostic = &message["message"];
    diagnostic["rendered"].as_str().filter(|_| diagnostic["level"] == "error")
}

fn remove_oldest(programs: &Path) -> Result<()> {
    let mut files = Vec::new();
    for entry in fs::read_dir(programs)? {
        let entry = entry?;
        files.push((entry.metadata()?.modified()?, entry.path()));
    }
    files.sort();
    for (_, path) in files.iter().rev().skip(PROGRAMS_KEPT) {
        fs::remove_file(path)?;
    }
    Ok(())
}
