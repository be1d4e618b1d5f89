//! Checks that some command runs every test: `cargo test`, or a CI job.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use toml::{Table, Value};

use super::Complaint;
use crate::tree::Tree;

/// The names of the test programs that `cargo test` leaves out. The CI job with the same
/// name runs them.
pub(crate) const SLOW_TESTS: [&str; 8] =
    ["commands", "course", "levels", "machines", "rules", "searches", "servers", "stored"];

/// This package would make `cargo test` compile hyper and Tokio, so the `http-proxy` job runs its
/// unit tests instead.
const TESTED_BY_A_JOB: &str = "crates/teaching/gateway";

/// Each test program belongs to `cargo test` or to a job, and each file of tests to a program.
pub(super) fn all_are_run(tree: &Tree) -> Result<Vec<Complaint>> {
    let workspace: Table = tree.text("Cargo.toml")?.parse()?;
    let members = |key: &str| workspace["workspace"][key].as_array().context("a list of members");
    let mut complaints = Vec::new();
    for folder in members("members")?.iter().filter_map(Value::as_str) {
        let file = format!("{folder}/Cargo.toml");
        let manifest: Table = tree.text(&file)?.parse()?;
        let mut complain = |what: String| complaints.push(Complaint::new(&file, 0, what));
        let mut has_quick_tests = folder != TESTED_BY_A_JOB && has_unit_tests(tree, folder)?;
        let mut included = BTreeSet::new();
        for target in manifest.get("test").and_then(Value::as_array).into_iter().flatten() {
            let name = target["name"].as_str().context("a test has a name")?;
            if target.get("test") != Some(&false.into()) {
                has_quick_tests = true;
            } else if !SLOW_TESTS.contains(&name) {
                complain(format!("no CI job runs the test {name}"));
            }
            // The program carries packages without their tests. Cargo would look for the file.
            let path = format!("tests/{name}.rs");
            if target.get("path") != Some(&path.as_str().into()) {
                complain(format!("the test {name} needs path = {path:?}"));
            }
            let root = tree.text(&format!("{folder}/{path}"))?;
            let modules = root.lines().filter_map(|it| it.strip_prefix("mod ")?.strip_suffix(';'));
            included.extend(modules.chain([name]).map(String::from));
        }
        let finds_its_tests = manifest["package"].get("autotests") != Some(&false.into());
        for name in top_modules(tree, folder) {
            has_quick_tests |= finds_its_tests;
            if !finds_its_tests && !included.contains(name) {
                complain(format!("no test program has the module {name}"));
            }
        }
        if has_quick_tests && !members("default-members")?.contains(&folder.into()) {
            complain("`cargo test` misses its tests: add it to default-members".into());
        }
    }
    Ok(complaints)
}

fn has_unit_tests(tree: &Tree, folder: &str) -> Result<bool> {
    let sources = format!("{folder}/src/");
    for file in tree.ending(".rs").filter(|file| file.starts_with(&sources)) {
        let text = tree.text(file)?;
        if ["#[test]\n", "/// ```\n", "//! ```\n"].iter().any(|it| text.contains(it)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The names of the modules in a package's folder `tests`.
fn top_modules<'a>(tree: &'a Tree, folder: &str) -> Vec<&'a str> {
    let tests = format!("{folder}/tests/");
    let name = |file: &'a str| {
        let file = file.strip_prefix(&tests)?;
        let name = ["/mod.rs", "/main.rs", ".rs"].iter().find_map(|end| file.strip_suffix(end))?;
        Some(name).filter(|name| !name.contains('/'))
    };
    tree.ending(".rs").filter_map(name).collect()
}
