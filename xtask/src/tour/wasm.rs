//! Compiles and compresses the tour's WebAssembly modules.

use std::path::PathBuf;
use std::{env, fs};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};

use crate::tree::Tree;

const TARGET: &str = "wasm32-unknown-unknown";
/// Lets the linker write addresses in as few bytes as possible.
const SMALLER: &str = "-Clink-arg=--compress-relocations";

const SCALING_WORKSPACE: &str = "target/scaling-module";
/// The figures' module is optimised for size, but a player waits for every run of the scaling game.
/// It therefore has its own workspace, in which the simulator is optimised for speed too.
const SCALING_MANIFEST: &str = "\
[workspace]

[package]
name = 'scaling'
edition = '2024'

[lib]
path = '{root}/crates/viewer/engine/scaling.rs'
crate-type = ['cdylib']

[dependencies]
serde_json = '*'
splitbrain-core.path = '{root}/crates/base/core'
splitbrain-scaling.path = '{root}/crates/teaching/scaling'

[profile.release]
opt-level = 2
codegen-units = 1
lto = 'off'
panic = 'abort'
strip = true
";

/// Builds the scaling game's module.
pub(super) fn build_scaling(tree: &Tree) -> Result<String> {
    let workspace = tree.root.join(SCALING_WORKSPACE);
    let manifest = SCALING_MANIFEST.replace("{root}", &tree.root.display().to_string());
    fs::create_dir_all(&workspace)?;
    fs::write(workspace.join("Cargo.toml"), manifest)?;
    build(tree, SCALING_WORKSPACE, "scaling")
}

/// Builds the root package of a generated workspace. Returns its module, gzipped and in Base64.
pub(super) fn build(tree: &Tree, workspace: &str, package: &str) -> Result<String> {
    ensure!(tree.has_target(TARGET), "install the target: rustup target add {TARGET}");
    let workspace = tree.root.join(workspace);
    // The module gets the versions of the libraries that the program has.
    fs::copy(tree.root.join("Cargo.lock"), workspace.join("Cargo.lock"))?;
    let mut cargo = tree.cargo(&["build", "--quiet", "--release", "--target", TARGET]);
    cargo.current_dir(&workspace).env("CARGO_TARGET_DIR", workspace.join("target"));
    // The messages of panics name files, and must not name the folders of this machine.
    let home = env::var_os("HOME").map_or_else(|| tree.root.clone(), PathBuf::from);
    let hidden = [&home, &tree.root].map(|it| format!("--remap-path-prefix={}=/", it.display()));
    cargo.env("CARGO_ENCODED_RUSTFLAGS", hidden.join("\x1f") + "\x1f" + SMALLER);
    cargo.env("RUSTC", Tree::cross_compiler());
    ensure!(cargo.status().context("start cargo")?.success(), "{package} does not build");

    let mut gzip = tree.program("gzip", &["--stdout", "--no-name", "--best"]);
    gzip.arg(workspace.join(format!("target/{TARGET}/release/{package}.wasm")));
    let compressed = gzip.output().context("start gzip")?;
    ensure!(compressed.status.success(), "gzip cannot compress {package}");
    Ok(BASE64_STANDARD.encode(compressed.stdout))
}
