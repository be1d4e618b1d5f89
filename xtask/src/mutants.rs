//! `cargo xtask mutants`: shows which finding reveals each planted bug, and in which world.
//!
//! The tests check that each bug is found as it declares; this chore shows it. The build takes
//! minutes, unless only some nodes are selected.

use anyhow::Result;

use crate::tree::Tree;

/// Prints the table. Returns false if a bug was not found.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let shrinks = options.iter().any(|option| option == "--shrink");
    let mut table = tree.cargo(&["run", "--quiet", "--package", "splitbrain-models"]);
    // Shrinking is measured in release mode, as in the real program.
    table.args(shrinks.then_some("--release")).args(["--features", "all", "--example", "kills"]);
    if let Some(nodes) = options.iter().find_map(|option| option.strip_prefix("--only=")) {
        table.env("SPLITBRAIN_BUGS", nodes);
    }
    table.arg("--").args(shrinks.then_some("--shrink"));
    table.args(options.iter().filter(|option| option.starts_with("--reports=")));
    Ok(table.status()?.success())
}
