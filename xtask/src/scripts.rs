//! The `scripts` job, which lints and type-checks Python, JavaScript and shell files.
//!
//! Each tool has one configuration, in `.ci`. The tests of generated or patched code use it too.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::plan::Step;
use crate::tree::Tree;
use crate::web;

/// The linters were added after this commit, and skip the files that it has.
const UNLINTED_COMMIT: &str = "27f9443e";
const GENERATED: &str = "tour/";
const RUFF: &str = "ruff==0.17.8";
const RUFF_ENVIRONMENT: &str = "target/ruff";

/// Python programs, each as the path prefixes of its files. mypy checks them separately, because
/// many files have the same name. A `*` stands for each directory in turn.
const PYTHON_PROGRAMS: [&str; 5] = [
    "course/analysis/reproduction/",
    "course/shift/test/ course/shop/given/oncall.py",
    "crates/services/stack-run/src/backend/hooks/python/",
    "tools/benches/commands.py tools/benches/waits/",
    "tools/docker/",
];
/// The same, for the programs that import third-party libraries.
const PYTHON_PROGRAMS_WITH_LIBRARIES: [&str; 18] = [
    "course/analysis/guided/ crates/services/stack/src/report/bug_report/",
    "crates/cli/tests/machines/python_lines/",
    "demos/clusters/*/",
    "demos/compose/",
    "demos/django/",
    "demos/failover/",
    "demos/payments/",
    "demos/planted/*/",
    "demos/projects/*/",
    "demos/protocols/",
    "demos/races/",
    "demos/releases/*/",
    "demos/shop/",
    "demos/wallet/",
    "guide/",
    "tools/benches/catches/",
    "tools/benches/scaling/",
    "tools/peers/frontrun/ tools/benches/scaling/servers.py",
];

/// Those libraries need not be installed, so whatever comes from one is untyped.
const UNTYPED_LIBRARIES: [&str; 5] = [
    "--no-site-packages",
    "--disable-error-code=import",
    "--allow-subclassing-any",
    "--allow-untyped-decorators",
    "--no-warn-return-any",
];

pub(crate) fn steps<'a>(tree: &'a Tree, _: &str) -> Vec<Step<'a>> {
    let lint = "Correct the script. The rules are in .ci.";
    let types = "Correct the script, or its type annotations.";
    vec![
        Step::call("ruff", || ruff(tree), lint),
        Step::call("oxlint", || oxlint(tree), lint),
        Step::call("shellcheck", || shellcheck(tree), lint),
        Step::call("mypy", || mypy(tree), types),
        Step::call("tsc", || web::check_types(tree), types),
    ]
}

fn ruff(tree: &Tree) -> Result<bool> {
    let python = format!("{RUFF_ENVIRONMENT}/bin/python");
    if !tree.root.join(&python).exists() {
        let venv = tree.program("python3", &["-m", "venv", RUFF_ENVIRONMENT]);
        ensure!(web::passes(venv)?, "python3 could not create {RUFF_ENVIRONMENT}");
    }
    let python = tree.root.join(python).display().to_string();
    let install = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", RUFF];
    ensure!(web::passes(tree.program(&python, &install))?, "pip could not install {RUFF}");
    let ruff = tree.program(&python, &["-m", "ruff", "check", "--config=.ci/ruff.toml"]);
    lint_new_files(tree, Language::Python, ruff)
}

fn oxlint(tree: &Tree) -> Result<bool> {
    web::install(tree)?;
    let script = format!("{}/node_modules/oxlint/bin/oxlint", web::PACKAGES);
    let oxlint = tree.program("node", &[&script, "--config=.ci/oxlint.json", "--deny-warnings"]);
    lint_new_files(tree, Language::JavaScript, oxlint)
}

fn shellcheck(tree: &Tree) -> Result<bool> {
    lint_new_files(tree, Language::Shell, tree.program("shellcheck", &["--norc"]))
}

fn lint_new_files(tree: &Tree, language: Language, mut linter: Command) -> Result<bool> {
    let mut files = Vec::new();
    for file in new_files(tree)? {
        if !file.starts_with(GENERATED) && Language::of(file, &tree.text(file)?) == Some(language) {
            files.push(file);
        }
    }
    println!("{} new files", files.len());
    linter.args(&files);
    Ok(files.is_empty() || web::passes(linter)?)
}

/// Includes the files that are not committed yet. A file that has only moved is not new.
fn new_files(tree: &Tree) -> Result<Vec<&str>> {
    let added = ["diff", "-z", "--name-only", "--find-renames", "--diff-filter=A", UNLINTED_COMMIT];
    let untracked = ["ls-files", "-z", "--others", "--exclude-standard"];
    let mut names = BTreeSet::new();
    for arguments in [&added[..], &untracked] {
        let output = tree.program("git", arguments).output().context("start git")?;
        ensure!(output.status.success(), "this needs a clone that has commit {UNLINTED_COMMIT}");
        names.extend(String::from_utf8(output.stdout)?.split_terminator('\0').map(String::from));
    }
    Ok(tree.files.iter().filter(|file| names.contains(*file)).map(String::as_str).collect())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Language {
    Python,
    JavaScript,
    Shell,
}

impl Language {
    /// A script without an extension is known by its first line.
    fn of(file: &str, text: &str) -> Option<Self> {
        let name = file.rsplit('/').next()?;
        let kind = match name.rsplit_once('.') {
            Some((_, extension)) => extension,
            None => {
                let words = text.lines().next()?.strip_prefix("#!")?.split_whitespace();
                let mut programs = words.filter_map(|word| word.rsplit('/').next());
                programs.find(|program| *program != "env" && !program.starts_with('-'))?
            }
        };
        match kind {
            "py" | "python3" => Some(Self::Python),
            "js" | "mjs" | "cjs" | "ts" | "node" => Some(Self::JavaScript),
            "sh" | "bash" => Some(Self::Shell),
            _ => None,
        }
    }
}

fn mypy(tree: &Tree) -> Result<bool> {
    let mut has_passed = true;
    for pattern in PYTHON_PROGRAMS.into_iter().chain(PYTHON_PROGRAMS_WITH_LIBRARIES) {
        let programs = python_programs(tree, pattern);
        ensure!(!programs.is_empty(), "there are no Python files in {pattern}");
        for files in programs {
            let mut mypy = tree.program("mypy", &["--config-file=.ci/mypy.ini"]);
            if PYTHON_PROGRAMS_WITH_LIBRARIES.contains(&pattern) {
                mypy.args(UNTYPED_LIBRARIES);
            }
            mypy.args(files);
            has_passed &= web::passes(mypy)?;
        }
    }
    Ok(has_passed)
}

/// The files of each program that an entry of `PYTHON_PROGRAMS` stands for.
fn python_programs<'a>(tree: &'a Tree, pattern: &str) -> Vec<Vec<&'a str>> {
    if let Some(parent) = pattern.strip_suffix("*/") {
        let files = Vec::from_iter(tree.ending(".py").filter(|file| file.starts_with(parent)));
        let directory = |file: &str| file.rsplit_once('/').map(|(path, _)| path.to_owned());
        let programs = files.chunk_by(|left, right| directory(left) == directory(right));
        return programs.map(<[_]>::to_vec).collect();
    }
    let is_included = |file: &&str| pattern.split(' ').any(|prefix| file.starts_with(prefix));
    let files = Vec::from_iter(tree.ending(".py").filter(is_included));
    if files.is_empty() { Vec::new() } else { vec![files] }
}

#[cfg(test)]
mod tests {
    use super::Language;

    #[test]
    fn a_script_is_known_by_its_extension_or_its_first_line() {
        assert_eq!(Language::of("a/b.test.js", ""), Some(Language::JavaScript));
        assert_eq!(Language::of(".ci/run", "#!/usr/bin/env bash\n"), Some(Language::Shell));
        assert_eq!(Language::of("a.b/c", "#!/usr/bin/env -S python3 -u"), Some(Language::Python));
        assert_eq!(Language::of("run", "#!/bin/sh -e\n"), Some(Language::Shell));
        assert_eq!(Language::of("README.md", "#!/bin/sh\n"), None);
        assert_eq!(Language::of("LICENSE", "Use sh"), None);
    }
}
