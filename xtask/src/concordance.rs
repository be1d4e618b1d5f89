//! `cargo xtask concordance`: prints where each section of a paper is implemented and tested.

use anyhow::Result;
use splitbrain_appendices::Concordance;

use crate::tree::Tree;

/// Returns false if a cited section has no test.
pub(crate) fn run(tree: &Tree, _: &[String]) -> Result<bool> {
    let concordance = Concordance::read(&tree.root)?;
    println!("{}", concordance.tables.join("\n"));
    for problem in &concordance.untested {
        println!("{problem}");
    }
    Ok(concordance.untested.is_empty())
}
