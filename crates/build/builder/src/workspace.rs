//! Finds the source packages of this program, to build more of them.
//!
//! IDEA        A program that cargo built in a checkout uses that checkout, so nothing is built
//!             twice. An installed program unpacks the sources that it contains into a folder of
//!             the user's cache. The name of this folder contains their fingerprint.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::{Context, Result, ensure};
use splitbrain_sources::Part;

use crate::cache;

/// A workspace that can be built.
#[derive(Clone, Debug)]
pub struct Workspace {
    /// The folder with its manifest.
    pub root: PathBuf,
    /// The folder for cargo's build output.
    pub target: PathBuf,
    /// The cargo profile with which this program was built.
    pub profile: &'static str,
    /// Whether this is a checkout, which also has the compiled packages of this program.
    pub is_checkout: bool,
}

/// The checkout in which this program was built. It may not exist any more.
const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
/// The profile of an installed program's library.
pub(crate) const RELEASE: &str = "release";
const NO_RUST: &str = "check that Rust is installed, or run 'splitbrain build' on another machine to create a \
     standalone executable";

/// The workspace with all packages of the program.
///
/// # Errors
/// When there is no compiler, or the user's cache cannot be written.
pub fn program() -> Result<Workspace> {
    if let Some(checkout) = checkout() {
        return Ok(checkout);
    }
    let root = cache::of_this_version()?;
    let caches = root.parent().unwrap_or(&root);
    // Old caches go first, because they may be what fills the disk.
    cache::remove_unused(&root, |name| name.starts_with(|c: char| c.is_ascii_digit()));
    if !root.exists() {
        let unpacked = cache::temporary(&root).and_then(|new| {
            splitbrain_sources::write(Part::Program, new.path())?;
            // Another process may have been faster.
            std::fs::rename(new.path(), &root)
                .or_else(|why| if root.exists() { Ok(()) } else { Err(why) })
        });
        unpacked.with_context(|| cache::unwritable(caches))?;
    }
    cache::note_use(&root);
    // What one compiler has made, no other one can link.
    let target = root.join(format!("target-{}", cache::hash([&*ask_compiler(&root, &["-vV"])?])));
    cache::remove_unused(&target, |name| name.starts_with("target-"));
    let is_writable = cache::temporary(&target.join("trial"));
    is_writable.with_context(|| cache::unwritable(caches))?;
    cache::note_use(&target);
    Ok(Workspace { root, target, profile: RELEASE, is_checkout: false })
}

/// Cargo may replace the file of this program later, and then its path is not known any more.
static FOUND: OnceLock<Option<Workspace>> = OnceLock::new();

/// The checkout, if this program is still where cargo built it.
pub fn checkout() -> Option<Workspace> {
    FOUND.get_or_init(find_checkout).clone()
}

/// Lets a test use the checkout. It must call this first, because cargo keeps tests in a place that
/// does not tell where the other files are.
///
/// # Panics
/// If cargo does not name its target folder.
pub fn use_in_test() -> Workspace {
    let asked = || {
        let mut cargo = Command::new("cargo");
        cargo.args(["metadata", "--no-deps", "--format-version=1"]).current_dir(CHECKOUT);
        let about: serde_json::Value = serde_json::from_slice(&cargo.output().ok()?.stdout).ok()?;
        checkout_with(about["target_directory"].as_str()?.as_ref(), "dev")
    };
    FOUND.get_or_init(asked).clone().expect("cargo names the target folder of the checkout")
}

/// Cargo documents where it puts programs: `TARGET/PROFILE`, and `examples` in that folder.
fn find_checkout() -> Option<Workspace> {
    let program = std::env::current_exe().ok()?.canonicalize().ok()?;
    let folder = program.parent()?;
    let folder = if folder.ends_with("examples") { folder.parent()? } else { folder };
    let profile = ["dev", RELEASE, "quick"].into_iter().find(|it| folder.ends_with(folder_of(it)));
    checkout_with(folder.parent()?, profile?)
}

fn checkout_with(target: &Path, profile: &'static str) -> Option<Workspace> {
    let root = Path::new(CHECKOUT).canonicalize().ok()?;
    let is_whole = root.join("crates/cli/Cargo.toml").is_file();
    is_whole.then(|| Workspace { root, target: target.into(), profile, is_checkout: true })
}

/// The folder in a target folder that has the programs of a profile.
pub(crate) fn folder_of(profile: &str) -> &str {
    if profile == "dev" { "debug" } else { profile }
}

impl Workspace {
    /// The command `cargo build` for this workspace.
    pub fn build(&self, profile: &str) -> Command {
        let mut cargo = Command::new("cargo");
        cargo.current_dir(&self.root).args(["build", "--profile", profile, "--target-dir"]);
        forget_this_package(cargo.arg(&self.target));
        cargo
    }

    /// The folder of the compiler that cargo uses here. In another folder, rustup may choose
    /// another one.
    ///
    /// # Errors
    /// When the compiler cannot be started.
    pub fn toolchain(&self) -> Result<PathBuf> {
        Ok(ask_compiler(&self.root, &["--print", "sysroot"])?.trim_end().into())
    }
}

/// The compiler as cargo finds it.
pub(crate) fn chosen_compiler() -> Option<PathBuf> {
    std::env::var_os("RUSTC").map(PathBuf::from)
}

fn ask_compiler(folder: &Path, question: &[&str]) -> Result<String> {
    let mut rustc = Command::new(chosen_compiler().unwrap_or_else(|| "rustc".into()));
    let answer = rustc.args(question).current_dir(folder).output();
    let answer = answer.with_context(|| format!("failed to start rustc ({NO_RUST})"))?;
    let errors = String::from_utf8_lossy(&answer.stderr);
    ensure!(answer.status.success(), "rustc failed ({NO_RUST}): {}", errors.trim_end());
    Ok(String::from_utf8(answer.stdout)?)
}

/// Removes the environment variables in which cargo describes this program's package, because they
/// are wrong for other packages.
pub fn forget_this_package(cargo: &mut Command) {
    for (variable, _) in std::env::vars_os() {
        let text = variable.to_string_lossy();
        let of_a_package =
            ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_", "OUT_DIR"];
        if of_a_package.iter().any(|start| text.starts_with(start)) {
            cargo.env_remove(variable);
        }
    }
}
