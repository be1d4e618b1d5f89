//! The Cargo package of every Rust shop, and the build directory that they all share.
//!
//! The exercises, the shifts and `verify --real` have the same dependencies, lock file and profile,
//! so axum and tokio are compiled once per user. Cargo identifies a local package by its name and
//! not by its path, so each lab and each shift needs a name of its own.
//!
//! Whoever can write to the build directory can change the user's programs. Only builds that
//! already have the user's permissions use it, and the sandbox has no access to it.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use etcetera::BaseStrategy;
use splitbrain_builder::workspace::forget_this_package;

use super::paths;

/// What the shared build is called in messages.
pub(crate) const LIBRARIES: &str = "axum and tokio";
/// The package's name in the embedded files.
const NAME: &str = "shop";

/// `Cargo.toml` and `Cargo.lock` for a package with this name, whose program is `main.rs`.
pub(crate) fn files(name: &str) -> Result<[(&'static str, String); 2]> {
    let renamed = |file: &str| -> Result<String> {
        let path = format!("course/shift/rust/{file}");
        let text =
            splitbrain_sources::text(&path).with_context(|| format!("this build lacks {path}"))?;

        let text = text.replace(&format!("name = \"{NAME}\""), &format!("name = \"{name}\""));
        Ok(text.replace(&format!("package.{NAME}."), &format!("package.{name}.")))
    };

    Ok([("Cargo.toml", renamed("package.toml")?), ("Cargo.lock", renamed("package.lock")?)])
}

/// The path and contents of the file that lets the learner's own Cargo commands share the build.
pub(crate) fn cargo_config() -> Result<(&'static str, String)> {
    let target = toml::Value::from(build_directory()?.to_string_lossy().as_ref());
    Ok((".cargo/config.toml", format!("[build]\ntarget-dir = {target}\n")))
}

/// A Cargo command that uses the shared libraries. Finished programs go to the package's own
/// `target` directory, where no other build can replace them.
pub(crate) fn cargo(package: &Path, command: &str) -> Result<Command> {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(package).args([command, "--target-dir", "target"]);
    cargo.env("CARGO_BUILD_BUILD_DIR", build_directory()?);
    forget_this_package(&mut cargo);
    Ok(cargo)
}

/// The command that compiles only the libraries. It reads nothing from a lab.
pub(crate) fn build_libraries() -> Result<Command> {
    let package = cache()?.join("libraries");
    for (file, text) in files("libraries")? {
        paths::replace(&package.join(file), &text)?;
    }
    paths::replace(&package.join("main.rs"), "fn main() {}\n")?;

    let mut build = cargo(&package, "build")?;
    build.arg("--locked");
    Ok(build)
}

/// The shops' directory in the user's cache. Existing shifts have this path in their Cargo config.
pub(crate) fn cache() -> Result<PathBuf> {
    let base = etcetera::choose_base_strategy()
        .context("could not find your home directory; set HOME or XDG_CACHE_HOME")?;
    Ok(base.cache_dir().join("splitbrain/shifts"))
}

fn build_directory() -> Result<PathBuf> {
    Ok(cache()?.join("target"))
}
