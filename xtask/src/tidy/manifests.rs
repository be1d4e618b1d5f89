//! Checks of manifests: which crates may depend on which, on which other packages, and why.

use std::collections::BTreeSet;

use anyhow::Result;

use super::manifest::{Entry, entries};
use super::{Complaint, ratchet};
use crate::tree::Tree;

/// The rules between crates (docs/internals/architecture.md): each crate, and our crates that it
/// may depend on.
const ARROWS: [(&str, &[&str]); 51] = [
    ("core", &[]),
    ("algorithms", &["core"]),
    ("checkers", &["core", "term"]),
    ("histories", &["core", "checkers", "text-file"]),
    ("histories/units", &["core", "term", "text-file"]),
    ("sim", &["core"]),
    ("explore", &["core"]),
    ("scaling", &["core", "sim"]),
    ("report", &["core", "sim", "explore", "checkers", "term"]),
    ("search", &["core", "sim", "explore", "checkers", "report", "term"]),
    ("runner", &["core", "sim", "explore", "checkers", "report", "search", "term", "text-file"]),
    (
        "splitbrain",
        &[
            "core",
            "sim",
            "explore",
            "checkers",
            "report",
            "search",
            "runner",
            "store-runtime",
            "libc-shim",
            "term",
            "text-file",
        ],
    ),
    ("store-runtime", &["core"]),
    ("bitcoin", TOPIC),
    ("computing", TOPIC),
    ("network", TOPIC),
    ("replicas", TOPIC),
    (
        "systems",
        &["algorithms", "core", "checkers", "report", "search", "sim", "splitbrain", "term"],
    ),
    ("libc-shim", &["core"]),
    ("appendices", &[]),
    ("sources", &["appendices"]),
    ("process", &[]),
    ("proxy", &["process"]),
    ("builder", &["process", "sources", "term"]),
    ("run-files", &["core", "checkers", "report", "search", "runner", "sim", "term", "text-file"]),
    (
        "course",
        &[
            "builder",
            "core",
            "explore",
            "run-files",
            "term",
            "checkers",
            "report",
            "search",
            "process",
            "runner",
            "scaling",
            "sim",
            "sources",
            "text-file",
        ],
    ),
    (
        "viewer",
        &[
            "builder",
            "core",
            "explore",
            "run-files",
            "checkers",
            "report",
            "search",
            "runner",
            "sim",
            "sources",
            "term",
            "text-file",
        ],
    ),
    ("demo", &["algorithms", "core", "report", "search", "sim", "term"]),
    ("term", &["core"]),
    ("text-file", &[]),
    ("database-client", &[]),
    ("sandbox", &[]),
    ("rules", &[]),
    (
        "node-deps",
        &[
            "bitcoin",
            "computing",
            "gateway",
            "term",
            "maelstrom",
            "network",
            "queue",
            "replicas",
            "splitbrain",
            "stack",
            "systems",
        ],
    ),
    ("maelstrom", &["core", "sim", "checkers", "term", "process"]),
    ("machine", &["core", "maelstrom", "sim"]),
    ("images", &["core", "term"]),
    ("stack-model", &["histories", "core", "images", "machine", "proxy", "term", "text-file"]),
    ("stack-lists", &["core", "stack-model", "term"]),
    (
        "stack-run",
        &[
            "stack-lists",
            "histories",
            "core",
            "report",
            "search",
            "machine",
            "process",
            "proxy",
            "runner",
            "stack-model",
            "term",
        ],
    ),
    (
        "stack",
        &[
            "histories",
            "core",
            "report",
            "search",
            "machine",
            "runner",
            "stack-model",
            "stack-run",
            "term",
            "text-file",
        ],
    ),
    (
        "stack-init",
        &[
            "stack-lists",
            "histories",
            "core",
            "images",
            "report",
            "search",
            "machine",
            "runner",
            "stack",
            "stack-model",
            "stack-run",
            "term",
            "text-file",
        ],
    ),
    ("gateway", &["core", "term", "checkers", "report", "search", "process", "sim"]),
    ("queue", &["runner"]),
    ("serve", &["algorithms", "core", "term", "maelstrom", "process", "proxy", "text-file"]),
    (
        "serve/units",
        &[
            "algorithms",
            "core",
            "term",
            "checkers",
            "maelstrom",
            "process",
            "proxy",
            "sim",
            "text-file",
        ],
    ),
    (
        "cli",
        &[
            "builder",
            "histories",
            "core",
            "course",
            "explore",
            "demo",
            "run-files",
            "term",
            "checkers",
            "report",
            "search",
            "machine",
            "maelstrom",
            "queue",
            "runner",
            "serve",
            "sim",
            "sources",
            "splitbrain",
            "stack",
            "images",
            "stack-init",
            "stack-model",
            "viewer",
        ],
    ),
    ("trials", &["core", "explore", "report", "search", "runner", "sim", "term"]),
    ("site", &["builder", "viewer"]),
    ("xtask", &["appendices", "term", "process", "text-file"]),
    (
        "benches",
        &["core", "algorithms", "checkers", "explore", "sim", "report", "search", "maelstrom"],
    ),
];

/// What the package of a topic may use.
const TOPIC: &[&str] =
    &["core", "checkers", "report", "search", "sim", "splitbrain", "term", "text-file"];

/// Our crates that a crate may use only in its tests.
const TEST_ARROWS: [(&str, &[&str]); 10] = [
    ("machine", &["report", "search"]),
    ("course", &["splitbrain"]),
    ("cli", &["algorithms"]),
    ("explore", &["algorithms", "checkers", "sim"]),
    ("algorithms", &["sim", "checkers", "report", "search"]),
    ("maelstrom", &["algorithms"]),
    ("serve", &["checkers", "sim"]),
    ("serve/units", &["checkers"]),
    ("splitbrain", &["algorithms"]),
    (
        "trials",
        &[
            "bitcoin",
            "builder",
            "computing",
            "gateway",
            "term",
            "maelstrom",
            "network",
            "queue",
            "replicas",
            "splitbrain",
            "stack",
            "systems",
        ],
    ),
];

/// The crates that learners link to their programs, and the only foreign packages that these crates
/// may use.
const LIGHT: [&str; 17] = [
    "text-file",
    "term",
    "store-runtime",
    "bitcoin",
    "computing",
    "network",
    "replicas",
    "systems",
    "core",
    "algorithms",
    "checkers",
    "sim",
    "explore",
    "report",
    "search",
    "runner",
    "splitbrain",
];
const LIGHT_DEPENDENCIES: [&str; 3] = ["litemap", "serde", "serde_json"];
/// Small packages that one of these crates may also use. Each one slows down a learner's first
/// build, so measure a new one with `cargo xtask budget`.
const OWN_DEPENDENCIES: [(&str, &[&str]); 6] = [
    ("bitcoin", &["hex", "sha2"]),
    ("core", &["humantime", "strsim"]),
    ("report", &["crc32fast"]),
    ("term", &["console", "libc", "signal-hook", "textwrap", "unicode-width"]),
    ("text-file", &["encoding_rs", "encoding_rs_io"]),
    ("splitbrain", &["log", "tokio", "tracing-core"]),
];
/// The package that their tests may use, too.
const LIGHT_TEST_DEPENDENCY: &str = "tempfile";

const PUBLIC_INDEX: &str = "\"registry+https://github.com/rust-lang/crates.io-index\"";

/// The manifests of the workspace's crates: the crate's short name, the file, its text.
fn manifests(tree: &Tree) -> Result<Vec<(&str, &str, String)>> {
    let mut found = Vec::new();
    for file in tree.ending("/Cargo.toml") {
        let folder = file.trim_end_matches("/Cargo.toml");
        if !["demos/", "tools/fuzz", "tools/peers/"].iter().any(|it| folder.starts_with(it)) {
            found.push((short_name(folder), file, tree.text(file)?));
        }
    }
    Ok(found)
}

/// The directory of a crate without its group: `core` for `crates/base/core`.
fn short_name(directory: &str) -> &str {
    let path = directory.trim_start_matches("crates/").trim_start_matches("tools/");
    path.split_once('/').map_or(path, |(_group, name)| name)
}

fn is_dependency(entry: &Entry<'_>) -> bool {
    entry.section.ends_with("dependencies") && entry.section != "workspace.dependencies"
}

/// The short name of one of our crates: `core` for `splitbrain-core`.
fn ours(dependency: &str) -> Option<&str> {
    if dependency == "splitbrain" {
        return Some(dependency);
    }
    dependency.strip_prefix("splitbrain-")
}

fn lookup<'a>(table: &[(&str, &'a [&'a str])], name: &str) -> Option<&'a [&'a str]> {
    table.iter().find(|(from, _)| *from == name).map(|(_, to)| *to)
}

pub(super) fn arrows(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for (name, file, text) in manifests(tree)? {
        complaints.extend(wrong_arrows(name, file, &text));
    }
    Ok(complaints)
}

fn wrong_arrows(name: &str, file: &str, text: &str) -> Vec<Complaint> {
    let Some(allowed) = lookup(&ARROWS, name) else {
        let what = "this crate is not in the table ARROWS (xtask/src/tidy/manifests.rs)";
        return vec![Complaint::new(file, 0, what)];
    };
    let in_tests = lookup(&TEST_ARROWS, name).unwrap_or_default();
    let mut complaints = Vec::new();
    for entry in entries(text).into_iter().filter(is_dependency) {
        let dependency = entry.key.trim_end_matches(".workspace");
        let Some(to) = ours(dependency) else { continue };
        let test_only = entry.section == "dev-dependencies";
        if !(allowed.contains(&to) || test_only && in_tests.contains(&to)) {
            let what = format!(
                "{name} must not depend on {to}: see \"Rules between crates\" in docs/internals/architecture.md"
            );
            complaints.push(Complaint::new(file, entry.line, what));
        }
    }
    complaints
}

pub(super) fn light(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for (name, file, text) in manifests(tree)? {
        if LIGHT.contains(&name) {
            complaints.extend(heavy_dependencies(name, file, &text));
        }
    }
    Ok(complaints)
}

fn heavy_dependencies(name: &str, file: &str, text: &str) -> Vec<Complaint> {
    let mut complaints = Vec::new();
    for entry in entries(text).into_iter().filter(is_dependency) {
        let dependency = entry.key.trim_end_matches(".workspace");
        let is_allowed = LIGHT_DEPENDENCIES.contains(&dependency)
            || lookup(&OWN_DEPENDENCIES, name).is_some_and(|own| own.contains(&dependency))
            || entry.section == "dev-dependencies" && dependency == LIGHT_TEST_DEPENDENCY;
        if ours(dependency).is_none() && !is_allowed {
            let what = format!("learners compile {name}: it may not use {dependency}");
            complaints.push(Complaint::new(file, entry.line, what));
        }
    }
    complaints
}

pub(super) fn reasons(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = unexplained("Cargo.toml", &tree.text("Cargo.toml")?);
    for (_, file, text) in manifests(tree)? {
        for entry in entries(&text).iter().filter(|entry| is_dependency(entry)) {
            if !entry.value.contains("workspace = true") && !entry.key.ends_with(".workspace") {
                let what = format!("take {} from the workspace's table", entry.key);
                complaints.push(Complaint::new(file, entry.line, what));
            }
        }
    }
    Ok(complaints)
}

fn unexplained(file: &str, text: &str) -> Vec<Complaint> {
    entries(text)
        .into_iter()
        .filter(|entry| entry.section == "workspace.dependencies")
        .filter(|entry| !entry.value.contains("path = ") && entry.comment.is_empty())
        .map(|entry| {
            let what = format!("say in a comment what {} does for us", entry.key);
            Complaint::new(file, entry.line, what)
        })
        .collect()
}

/// Checks that only one package has a program. `cargo install --git` reads every manifest of a
/// repository, and fails if there are several.
pub(super) fn programs(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in tree.ending("Cargo.toml").filter(|file| *file != "crates/cli/Cargo.toml") {
        let folder = file.trim_end_matches("Cargo.toml");
        let main = format!("{folder}src/main.rs");
        let sources: Vec<&str> = tree.ending(".rs").filter(|it| it.starts_with(folder)).collect();
        let has = |start: &str| sources.iter().any(|source| source.starts_with(start));
        let is_found = has(&main) || has(&format!("{folder}src/bin/"));
        if makes_a_program(&tree.text(file)?, is_found) {
            let what = "make this program an example: `cargo install --git` wants to find only one";
            complaints.push(Complaint::new(file, 0, what));
        }
    }
    Ok(complaints)
}

/// Whether a package has a program: one in its manifest, or one that cargo finds by itself.
fn makes_a_program(manifest: &str, is_found: bool) -> bool {
    let entries = entries(manifest);
    let is_off = entries.iter().any(|it| it.key == "autobins" && it.value == "false");
    let is_package = entries.iter().any(|it| it.section == "package");
    entries.iter().any(|it| it.section == "[bin]") || is_package && is_found && !is_off
}

pub(super) fn lock(tree: &Tree) -> Result<Vec<Complaint>> {
    let text = tree.text("Cargo.lock")?;
    let mut complaints = wrong_locks("Cargo.lock", &text);
    for (name, _) in ratchet::TWICE {
        if text.matches(&format!("\nname = \"{name}\"\n")).count() < 2 {
            let what = format!("the exception for {name} in ratchet.rs is not needed any more");
            complaints.push(Complaint::new("Cargo.lock", 0, what));
        }
    }
    Ok(complaints)
}

fn wrong_locks(file: &str, text: &str) -> Vec<Complaint> {
    let mut seen = BTreeSet::new();
    let mut complaints = Vec::new();
    for entry in entries(text).iter().filter(|entry| entry.section == "[package]") {
        let may_be_twice =
            ratchet::TWICE.iter().any(|(name, _)| entry.value.trim_matches('"') == *name);
        if entry.key == "name" && !seen.insert(entry.value) && !may_be_twice {
            let what = format!("two versions of {}", entry.value);
            complaints.push(Complaint::new(file, entry.line, what));
        }
        if entry.key == "source" && entry.value != PUBLIC_INDEX {
            let what = format!("a source other than the public index: {}", entry.value);
            complaints.push(Complaint::new(file, entry.line, what));
        }
    }
    complaints
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependency_against_the_rules_is_refused() {
        let check = |name: &str, text: &str| wrong_arrows(name, "f", text).len();
        assert_eq!(check("sim", "[dependencies]\nsplitbrain-core = { workspace = true }"), 0);
        assert_eq!(check("core", "[dependencies]\nsplitbrain-sim = { workspace = true }"), 1);
        assert_eq!(check("core", "[dependencies]\nsplitbrain-sim.workspace = true"), 1);
        assert_eq!(check("histories", "[dev-dependencies]\nsplitbrain-sim = { path = \"\" }"), 1);
        assert_eq!(check("algorithms", "[dev-dependencies]\nsplitbrain-sim = { path = \"\" }"), 0);
        assert_eq!(check("algorithms", "[dependencies]\nsplitbrain-sim = { path = \"\" }"), 1);
        assert_eq!(check("unheard-of", ""), 1);
    }

    #[test]
    fn a_light_crate_takes_nothing_heavy() {
        let check = |text: &str| heavy_dependencies("core", "f", text).len();
        assert_eq!(check("[dependencies]\nserde = { workspace = true }"), 0);
        assert_eq!(check("[dependencies]\nclap = { workspace = true }"), 1);
        assert_eq!(check("[dev-dependencies]\nclap = { workspace = true }"), 1);
        assert_eq!(check("[dependencies]\ntempfile = { workspace = true }"), 1);
        assert_eq!(check("[dev-dependencies]\ntempfile = { workspace = true }"), 0);
        assert_eq!(check("[workspace.dependencies]\nclap = \"4\""), 0);
    }

    #[test]
    fn a_dependency_without_a_reason_is_refused() {
        let check =
            |line: &str| unexplained("f", &format!("[workspace.dependencies]\n{line}")).len();
        assert_eq!(check("clap = \"4\" # the command line"), 0);
        assert_eq!(check("clap = \"4\""), 1);
        assert_eq!(check("splitbrain-core = { path = \"crates/base/core\" }"), 0);
    }

    #[test]
    fn a_second_program_is_refused() {
        let package = "[package]\nname = \"x\"\n";
        assert!(!makes_a_program(package, false));
        assert!(makes_a_program(package, true));
        assert!(!makes_a_program(&format!("{package}autobins = false\n"), true));
        assert!(makes_a_program(&format!("{package}[[bin]]\nname = \"y\"\n"), false));
        assert!(!makes_a_program("[workspace]\nmembers = []\n", true));
    }

    #[test]
    fn a_lock_file_names_each_package_once_and_the_public_index_only() {
        let package = |name: &str, source: &str| {
            format!("[[package]]\nname = \"{name}\"\nsource = {source}\n")
        };
        let check = |text: &str| wrong_locks("f", text).len();
        assert_eq!(check(&package("a", PUBLIC_INDEX)), 0);
        assert_eq!(check(&(package("a", PUBLIC_INDEX) + &package("a", PUBLIC_INDEX))), 1);
        assert_eq!(check(&package("a", "\"registry+https://mirror.example\"")), 1);
    }
}
