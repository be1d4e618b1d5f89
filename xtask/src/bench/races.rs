//! `cargo xtask bench races`: compares the race trials with Frontrun, on the shop in demos/races.
//!
//! The benchmark is in `tools/peers/frontrun`. This module builds splitbrain and installs the
//! Python packages first, so that neither disturbs the measurements.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, bail, ensure};

use super::search::harness::limited;
use super::search::packages::Variant;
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
        Some(path) if Path::new(path).is_file() => Path::new(path).canonicalize()?,
        Some(path) => bail!("--program must be a splitbrain binary, but `{path}` is not a file"),
        None => tree.release_build()?,
    };

    // Frontrun treats packages outside `site-packages` as user code, so without a virtual
    // environment it traces its own dependencies and times out.
    let packages: Variant = toml::from_str(&tree.text("tools/peers/frontrun/packages.toml")?)?;
    let bins = packages.install(&tree.target().join("bench-races"))?;

    let mut benchmark = limited(Path::new("python3"), &tree.root, &bins)?;
    benchmark.args(["-Bu", "tools/peers/frontrun/main.py"]).arg(splitbrain);
    // The scaling benchmark has the module that starts PostgreSQL.
    benchmark.env("PYTHONPATH", tree.root.join("tools/benches/scaling"));
    benchmark.stdout(Stdio::inherit());
    let status = benchmark.status().context("failed to start `timeout`")?;
    ensure!(status.success(), "the benchmark failed");
    Ok(true)
}
