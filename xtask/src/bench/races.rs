//! `cargo xtask bench races`: compares the race trials with Frontrun, on the shop in demos/races.
//!
//! The benchmark is in `tools/peers/frontrun`. This module builds splitbrain and installs the
//! Python packages first, so that neither disturbs the measurements.

use std::env;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};

use super::search::harness::install_python_packages;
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

    let packages = tree.target().join("bench-races");
    install_python_packages(&packages, &tree.text("tools/peers/frontrun/requirements.txt")?)?;
    let frontrun = packages.join("bin/frontrun");
    // The scaling benchmark has the module that starts PostgreSQL.
    let python_path = env::join_paths([packages, tree.root.join("tools/benches/scaling")])?;

    let mut benchmark = tree.program("python3", &["-Bu", "tools/peers/frontrun/main.py"]);
    benchmark.env("PYTHONPATH", python_path).arg(splitbrain).arg(frontrun);
    // Cargo adds its own directories, which every simulated process would then search.
    benchmark.env_remove("LD_LIBRARY_PATH");
    ensure!(benchmark.status().context("start python3")?.success(), "the benchmark failed");
    Ok(true)
}
