//! `cargo xtask bench scaling`: compares the scaling game with real PostgreSQL and Redis.
//!
//! The benchmark is in `tools/benches/scaling`. This module builds the game's model and installs
//! the Python packages first, so that neither disturbs the measurements.

use anyhow::{Context, Result, bail, ensure};

use super::search::harness::install_python_packages;
use crate::tree::Tree;

pub(super) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    if let Some(option) = options.iter().find(|it| !["scaling", "--quick"].contains(&it.as_str())) {
        bail!("{option} does not apply to `bench scaling`, which only takes --quick");
    }
    let mut build = tree.cargo(&["build", "--package=splitbrain-scaling", "--example=respond"]);
    ensure!(build.status().context("start cargo")?.success(), "failed to build the game's model");

    let packages = tree.target().join("bench-scaling");
    install_python_packages(&packages, &tree.text("tools/benches/scaling/requirements.txt")?)?;

    let mut benchmark = tree.program("python3", &["-Bu", "tools/benches/scaling/main.py"]);
    benchmark.env("PYTHONPATH", packages).arg(tree.file_of("examples/respond"));
    benchmark.args(options.iter().filter(|it| *it == "--quick"));
    ensure!(benchmark.status().context("start python3")?.success(), "the benchmark failed");
    Ok(true)
}
