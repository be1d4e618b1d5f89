//! `cargo xtask bench races`: compares the race trials with Frontrun, on the shop in demos/races.
//!
//! The benchmark is in `tools/peers/frontrun`. This module builds splitbrain and installs the
//! Python packages first, so that neither disturbs the measurements.

use std::path::{Path, PathBuf};
use std::{env, iter};

use anyhow::{Context, Result, bail, ensure};

use super::search::harness::{cached, execute};
use crate::tree::Tree;

pub(super) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let mut program = None;
    for option in options.iter().filter(|option| *option != "races") {
        match option.strip_prefix("--program=") {
            Some(path) if program.is_none() => program = Some(path),
            _ => bail!("{option} does not apply to `bench races`, which only takes one --program"),
        }
    }
    let splitbrain = match program {
        Some(path) => Path::new(path).canonicalize().with_context(|| format!("find {path}"))?,
        None => tree.release_build()?,
    };

    let requirements = tree.text("tools/peers/frontrun/requirements.txt")?;
    let bin = create_virtual_environment(&tree.target().join("bench-frontrun"), &requirements)?;
    // The shop's `system.toml` starts the `python3` on the PATH, which needs psycopg2.
    let inherited = env::var_os("PATH").unwrap_or_default();
    let path = env::join_paths(iter::once(bin.clone()).chain(env::split_paths(&inherited)))?;

    let mut benchmark = tree.program("python3", &["-Bu", "tools/peers/frontrun/main.py"]);
    benchmark.env("PATH", path).arg(splitbrain).arg(bin.join("frontrun"));
    // The scaling benchmark has the module that starts PostgreSQL.
    benchmark.env("PYTHONPATH", tree.root.join("tools/benches/scaling"));
    // Cargo adds its own directories, which every simulated process would then search.
    benchmark.env_remove("LD_LIBRARY_PATH");
    ensure!(benchmark.status().context("start python3")?.success(), "the benchmark failed");
    Ok(true)
}

/// Installs the packages if necessary, and returns the environment's `bin` directory.
///
/// Frontrun treats everything outside `site-packages` as code under test. If the packages are in
/// a plain directory, it traces them too, and times out.
fn create_virtual_environment(directory: &Path, requirements: &str) -> Result<PathBuf> {
    cached(directory, requirements, || {
        execute(directory, "python3 -m venv --without-pip venv", &[])?;
        let pip = "python3 -m pip --python venv/bin/python3 install --disable-pip-version-check";
        execute(directory, pip, &Vec::from_iter(requirements.lines().map(String::from)))
    })?;
    Ok(directory.join("venv/bin"))
}
