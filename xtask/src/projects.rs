//! `cargo xtask projects`: tests the third-party projects in `demos/projects`, with and without
//! splitbrain, and compares the results with each `project.toml`.

mod manifest;
pub(crate) mod page;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use regex_lite::Regex;

use crate::bench::search::harness::{Measurement, copy, limited, lock, measure, select};
use crate::cost::seconds;
use crate::tree::Tree;
use manifest::Project;

/// A command, and the result that it must have.
struct Test<'a> {
    tool: Tool,
    arguments: String,
    exit_code: i32,
    patterns: Vec<&'a str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tool {
    Splitbrain,
    Shell,
}

/// An installed copy of a project.
struct Installation {
    directory: PathBuf,
    bins: Vec<PathBuf>,
}

/// Returns whether every selected test had its expected result.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let has = |option: &str| options.iter().any(|it| it == option);
    if has("--write-page") {
        return page::write(tree).map(|()| true);
    }
    ensure!(
        !(has("--standalone") && has("--simulated")),
        "--standalone and --simulated cannot be combined; omit both to run all tests"
    );
    let names = select(&Project::names(tree), options)?;
    let program = if has("--standalone") { PathBuf::new() } else { splitbrain(tree, options)? };
    let (mut total, mut failed) = (0, Vec::new());
    for name in names {
        let project = Project::read(tree, name)?;
        let mut tests = tests(&project);
        tests.retain(|test| match test.tool {
            Tool::Splitbrain => !has("--standalone") && (test.exit_code != 0 || !has("--findings")),
            Tool::Shell => !has("--simulated"),
        });
        if tests.is_empty() {
            continue;
        }
        println!("{} {}", project.name, project.version);
        total += 1;
        let result = Installation::new(tree, name, &project).and_then(|installation| {
            tests.iter().try_fold(true, |ok, test| Ok(installation.run(test, &program)? && ok))
        });
        if !result.inspect_err(|error| println!("  ✗ {error:#}")).unwrap_or(false) {
            failed.push(name);
        }
    }
    ensure!(total > 0, "the selected projects have no findings; omit --standalone and --findings");
    println!("\nProjects with the expected results: {} of {total}", total - failed.len());
    println!("Logs and saved runs: {}", root(tree).join("projects").display());
    if !failed.is_empty() {
        println!("To rerun the others: cargo xtask projects --only={}", failed.join(","));
    }
    Ok(failed.is_empty())
}

pub(crate) fn splitbrain(tree: &Tree, options: &[String]) -> Result<PathBuf> {
    let Some(path) = options.iter().find_map(|it| it.strip_prefix("--program=")) else {
        return tree.release_build();
    };
    fs::canonicalize(path).with_context(|| format!("failed to find the splitbrain binary {path}"))
}

fn root(tree: &Tree) -> PathBuf {
    tree.target().join("demos")
}

fn tests(project: &Project) -> Vec<Test<'_>> {
    let mut tests = Vec::new();
    let mut add = |tool, arguments: &str, exit_code, patterns| {
        tests.push(Test { tool, arguments: arguments.to_owned(), exit_code, patterns });
    };
    for finding in &project.findings {
        add(Tool::Splitbrain, &finding.sim, 1, finding.patterns.iter().map(|it| &**it).collect());
        // A script that crashes also exits with 1, so its verdict must be in the output.
        add(Tool::Shell, &finding.confirm, 1, vec!["(?m)^BUG: "]);
        add(Tool::Shell, &format!("{} --control", finding.confirm), 0, vec!["(?m)^OK: "]);
    }
    for pass in &project.passed {
        add(Tool::Splitbrain, &pass.sim, 0, Vec::new());
    }
    tests
}

impl Test<'_> {
    /// Explains how the result differs from the expected one.
    fn mismatch(&self, result: &Measurement) -> Option<String> {
        if result.exit_code != Some(self.exit_code) {
            let expected = if self.exit_code == 0 { "pass" } else { "fail" };
            return Some(format!("expected it to {expected}, but got: {}", result.verdict()));
        }
        let matches = |pattern| Regex::new(pattern).is_ok_and(|it| it.is_match(&result.report));
        let missing = self.patterns.iter().find(|pattern| !matches(pattern))?;
        Some(format!("the output does not match `{missing}`"))
    }
}

impl Installation {
    fn new(tree: &Tree, name: &str, project: &Project) -> Result<Self> {
        let root = root(tree);
        let directory = root.join("projects").join(name);
        let mut bins = project.install.install(&directory)?;
        let lock = lock(&root)?;
        for source in ["releases/shared", "projects/shared", &format!("projects/{name}")] {
            copy(tree, &format!("demos/{source}"), &root.join(source))?;
        }
        drop(lock);
        if let Some(build) = &project.build {
            let mut command = limited(Path::new("sh"), &directory, &bins)?;
            command.args(["-c", build]).env("CARGO_TARGET_DIR", root.join("cargo"));
            let result = measure(command, &directory.join("build.log"))?;
            ensure!(result.exit_code == Some(0), "`{build}` failed:\n{}", result.report);
            bins.push(root.join("cargo/debug/examples"));
        }
        Ok(Self { directory, bins })
    }

    /// Runs a test, prints its result, and returns whether that was the expected one.
    fn run(&self, test: &Test<'_>, splitbrain: &Path) -> Result<bool> {
        let mut command = limited(Path::new("sh"), &self.directory, &self.bins)?;
        let arguments = &test.arguments;
        let (title, script) = match test.tool {
            Tool::Shell => (arguments.clone(), arguments.clone()),
            Tool::Splitbrain => (
                format!("splitbrain sim {arguments}"),
                format!("exec \"$SPLITBRAIN\" sim {arguments} --shrink 0 --threads 1"),
            ),
        };
        command.args(["-c", &script]).env("SPLITBRAIN", splitbrain);
        let words = title.split(|it: char| !it.is_alphanumeric()).filter(|it| !it.is_empty());
        let log = self.directory.join(Vec::from_iter(words).join("-") + ".log");
        let result = measure(command, &log)?;
        if let Some(mismatch) = test.mismatch(&result) {
            println!("  ✗ {title}\n      {mismatch}\n      see {}", log.display());
            return Ok(false);
        }
        let is_verdict =
            |line: &&str| ["BUG: ", "OK: ", "found "].iter().any(|it| line.starts_with(it));
        let verdict = result.report.lines().find(is_verdict).unwrap_or(result.verdict());
        println!("  ✓ {title} ({} of CPU time)\n      {verdict}", seconds(result.cpu));
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::manifest::EXAMPLE;
    use super::*;

    #[test]
    fn a_result_needs_the_expected_exit_code_and_output() {
        let project = Project::parse(EXAMPLE).unwrap();
        let [sim, confirm, control, pass] = &tests(&project)[..] else { panic!() };
        for (test, exit_code, report, is_expected) in [
            (sim, 1, "ONCE-LOST", true),
            (sim, 1, "ONCE-DUPLICATE", false),
            (sim, 0, "ONCE-LOST", false),
            (confirm, 1, "log\nBUG: lost", true),
            (confirm, 1, "DEBUG: log\nTraceback", false),
            (control, 0, "OK: stored", true),
            (control, 1, "BUG: lost", false),
            (pass, 0, "", true),
            (pass, 2, "", false),
        ] {
            let (exit_code, cpu) = (Some(exit_code), Duration::ZERO);
            let result = Measurement { exit_code, cpu, report: report.to_owned() };
            assert_eq!(test.mismatch(&result).is_none(), is_expected, "{report}");
        }
    }
}
