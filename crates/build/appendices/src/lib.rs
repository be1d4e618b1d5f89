//! Generates the manual's appendices: the findings, the planted bugs and the concordance.
//!
//! The pages repeat what the sources already say, so they are not committed. Markdown files link
//! to the sources instead, and `splitbrain view` and the site show the generated pages in their
//! place. A build script uses this crate, so it has no dependencies.

mod bugs;
mod concordance;
mod findings;
mod links;
mod project;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

pub use concordance::Concordance;
pub use links::{page_for, relink};
use project::Project;

/// The directory that the pages appear in, relative to the repository's root.
pub const DIRECTORY: &str = "docs/appendix/";

/// Returns the Markdown of every page, by its path in the repository at `root`.
///
/// # Errors
/// Fails if a source file can't be read, or lacks a line that a page needs.
pub fn pages(root: &Path) -> io::Result<BTreeMap<String, String>> {
    let project = Project::open(root)?;
    let mut pages = findings::pages(&project)?;
    pages.insert(bugs::PAGE, bugs::page(&project)?);
    pages.insert(concordance::PAGE, concordance::page(&project)?);
    Ok(pages.into_iter().map(|(name, text)| (format!("{DIRECTORY}{name}"), text)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_finding_and_every_bug_has_a_row() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap();
        let project = Project::open(root).unwrap();
        let pages = pages(root).unwrap();
        let rows = |page: &str| pages[page].lines().filter(|line| line.starts_with("| ")).count();

        let index = &pages["docs/appendix/findings.md"];
        assert!(index.contains("[`G1a`](findings-transactions.md#g1a)"));
        let explanations = project.files(findings::SOURCE, ".md");
        let findings = explanations.filter(|file| !file.contains("/shared/")).count();
        assert_eq!(rows("docs/appendix/findings.md"), 1 + findings);

        let patches = project.files("nodes/", ".patch").filter(|file| file.contains("/bugs/"));
        assert_eq!(pages["docs/appendix/bugs.md"].matches("\n| `").count(), patches.count());
        assert!(rows("docs/appendix/concordance.md") > 100);
    }
}
