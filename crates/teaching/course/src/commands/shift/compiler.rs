//! Compiles the Rust shop.
//!
//! All shifts share a target directory in the user's cache, so the libraries are compiled once and
//! a deploy compiles only the shop. Recent programs are kept, because a replay needs them again.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail};
use etcetera::BaseStrategy;
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::workspace::forget_this_package;
use splitbrain_core::Fingerprint;

use super::cause::embedded;
use super::code::Code;
use super::progress_line::Progress;
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::last_lines;
use crate::commands::lab::paths;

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
    let programs = cache()?.join("programs");
    fs::create_dir_all(&programs)?;
    let lock = File::open(&programs)?;
    lock.lock()?;

    let key = Fingerprint::of(&(code, package_files(SHOP)?));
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

/// The command that compiles the shop's libraries ahead of the first shift.
pub(crate) fn prepare_build() -> Result<Command> {
    let package = cache()?.join("libraries");
    // A program with the shop's name would replace one that another process has just built.
    for (name, text) in package_files("libraries")? {
        paths::write(&package.join(name), text)?;
    }
    paths::write(&package.join("main.rs"), "fn main() {}\n")?;
    cargo_build(&package)
}

/// The files that make cargo and editors work in a shift's directory.
pub(super) fn editor_files(seed: u64) -> Result<Vec<(&'static str, String)>> {
    // Cargo would confuse packages that have the same name and target directory.
    let mut files = Vec::from(package_files(&format!("{SHOP}-{seed}"))?);
    let target = toml::Value::from(cache()?.join("target").to_string_lossy().as_ref());
    files.push((".cargo/config.toml", format!("[build]\ntarget-dir = {target}\n")));
    Ok(files)
}

fn package_files(name: &str) -> Result<[(&'static str, String); 2]> {
    let rename = |text: &str| {
        let text = text.replace(&format!("name = \"{SHOP}\""), &format!("name = \"{name}\""));
        text.replace(&format!("package.{SHOP}."), &format!("package.{name}."))
    };
    let manifest = rename(embedded("rust/package.toml")?);
    Ok([("Cargo.toml", manifest), ("Cargo.lock", rename(embedded("rust/package.lock")?))])
}

fn compile(code: &Code, stop: &AtomicBool) -> Result<Result<PathBuf, Rejection>> {
    let package = cache()?.join("package");
    _ = fs::remove_dir_all(&package);
    code.write(&package)?;
    for (name, text) in package_files(SHOP)? {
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
    let mut cargo = cargo_build(&package)?;
    cargo.arg("--message-format=json");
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

fn cargo_build(package: &Path) -> Result<Command> {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(package).args(["build", "--locked", "--color=never", "--target-dir"]);
    cargo.arg(cache()?.join("target"));
    forget_this_package(&mut cargo);
    Ok(cargo)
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

fn cache() -> Result<PathBuf> {
    let base = etcetera::choose_base_strategy()
        .context("could not find your home directory; set HOME or XDG_CACHE_HOME")?;
    Ok(base.cache_dir().join("splitbrain/shifts"))
}
