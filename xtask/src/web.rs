//! `cargo xtask web`: tests the scripts of the viewer, in Node.js and in a browser.
//!
//! The packages that this needs are installed in `target/web`. The program needs none of them.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

use crate::tree::Tree;

const TESTS: &str = "crates/viewer/tests/web";
const SITE_TEST: &str = "crates/viewer/tests/web/site.js";
/// These play the committed tour from disk, and need no Rust.
const TOUR_TESTS: [&str; 8] = [
    "crates/viewer/tests/web/tour.js",
    "crates/viewer/tests/web/tour-cases.js",
    "crates/viewer/tests/web/tour-double-taps.js",
    "crates/viewer/tests/web/tour-instructions.js",
    "crates/viewer/tests/web/tour-progress.js",
    "crates/viewer/tests/web/tour-rules.js",
    "crates/viewer/tests/web/tour-story.js",
    "crates/viewer/tests/web/scaling.js",
];
const FIGURES_TEST: &str = "crates/viewer/tests/web/figures.js";
pub(crate) const PACKAGES: &str = "target/web";
/// The programs that the tests need, each with its package in Debian.
const TOOLS: [(&str, &str); 3] = [("node", "nodejs"), ("npm", "npm"), ("chromium", "chromium")];

/// Tests the scripts. Returns whether nothing is wrong.
pub(crate) fn run(tree: &Tree, _: &[String]) -> Result<bool> {
    if let Some(advice) = missing(tree) {
        bail!(advice);
    }
    let program = tree.splitbrain()?;
    install(tree)?;
    let tests = tree.ending(".test.js").filter(|file| file.starts_with(TESTS));
    let arguments: Vec<&str> = ["--test"].into_iter().chain(tests).collect();
    let mut node = tree.program("node", &arguments);
    node.env("SPLITBRAIN_PROGRAM", program);
    passes(node)
}

/// Type-checks the scripts. Returns whether they have no errors.
pub(crate) fn check_types(tree: &Tree) -> Result<bool> {
    install(tree)?;
    let compiler = format!("{PACKAGES}/node_modules/typescript/bin/tsc");
    passes(tree.program("node", &[&compiler, "-p", TESTS]))
}

/// Tests the site in this directory, does every figure's tasks there, and compares the runs with
/// those of the native program. Returns whether the tests pass.
pub(crate) fn test_site(tree: &Tree, site: &Path) -> Result<bool> {
    if let Some(advice) = missing(tree) {
        bail!(advice);
    }
    let mut node = tree.program("node", &["--test", SITE_TEST, FIGURES_TEST]);
    node.env("SPLITBRAIN_PROGRAM", tree.splitbrain()?).env("SPLITBRAIN_SITE", site);
    passes(node)
}

/// Plays the tour's pages from disk in three browsers. Returns whether the tests pass.
pub(crate) fn test_tour(tree: &Tree) -> Result<bool> {
    if let Some(advice) = missing(tree) {
        bail!(advice);
    }
    install(tree)?;
    passes(tree.program("node", &[&["--test"], &TOUR_TESTS[..]].concat()))
}

/// What must be installed before the tests can run, if anything.
fn missing(tree: &Tree) -> Option<String> {
    let (tool, package) = TOOLS.into_iter().find(|(tool, _)| !is_installed(tree, tool))?;
    Some(format!("`{tool}` is missing: install the package {package}"))
}

/// Whether a program can be started.
pub(crate) fn is_installed(tree: &Tree, tool: &str) -> bool {
    let mut probe = tree.program(tool, &["--version"]);
    probe.stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

/// Installs the packages of the lock file, if they are not there yet.
pub(crate) fn install(tree: &Tree) -> Result<()> {
    let (from, to) = (tree.root.join(TESTS), tree.root.join(PACKAGES));
    fs::create_dir_all(&to)?;
    let wanted = fs::read(from.join("package-lock.json"))?;
    // This file is copied last, so it exists only after a complete installation.
    let done = to.join("installed.json");
    if fs::read(&done).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }
    for name in ["package.json", "package-lock.json"] {
        fs::copy(from.join(name), to.join(name))?;
    }
    let mut npm = tree.program("npm", &["ci", "--no-audit", "--no-fund", "--ignore-scripts"]);
    npm.current_dir(&to);
    ensure!(passes(npm)?, "npm could not install the packages");
    fs::write(done, wanted).context("remember what is installed")
}

pub(crate) fn passes(mut command: Command) -> Result<bool> {
    let name = command.get_program().to_string_lossy().into_owned();
    Ok(command.status().with_context(|| format!("start `{name}`"))?.success())
}
