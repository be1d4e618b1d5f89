//! `cargo xtask bench releases` and `planted`: the CPU time needed to report each known bug.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::case::Case;
use super::harness::{Program, apply_patch, copy, lock, print_header, print_row, select};
use super::packages::Variant;
use crate::cost::seconds;
use crate::tree::Tree;

/// Measures the cases in `demos/{suite}`. Returns whether every test reached a verdict and, with
/// `--fixed`, whether no fixed bug was reported. With `--check`, missing a bug is a failure too.
pub(crate) fn run(tree: &Tree, suite: &str, options: &[String]) -> Result<bool> {
    let names = select(&Case::names(tree, suite), options)?;
    let cases: Vec<Case> =
        names.iter().map(|name| Case::read(tree, suite, name)).collect::<Result<_>>()?;
    let programs = Program::all(tree, options)?;
    let is_fixed = options.iter().any(|option| option == "--fixed");
    let must_find = !is_fixed && options.iter().any(|option| option == "--check");
    let (label, expected) = if is_fixed { ("fixed", "passed") } else { ("faulty", "found") };
    let root = tree.target().join("bench").join(label);
    let lock = lock(&root)?;
    for shared in ["releases/shared", "planted/shared"] {
        copy(tree, &format!("demos/{shared}"), &root.join(shared))?;
    }
    drop(lock);
    print_header(&format!("CPU time, {label} version"), &programs);
    let (mut scores, mut total, mut is_ok) = (vec![0; programs.len()], 0, true);
    for (name, case) in names.iter().zip(&cases) {
        let Some(variant) = (if is_fixed { case.fixed.as_ref() } else { Some(&case.faulty) })
        else {
            print_row(name, programs.iter().map(|_| "no fixed release".into()));
            continue;
        };
        total += 1;
        let directory = root.join(suite).join(name);
        let bins = prepare(tree, &format!("demos/{suite}/{name}"), variant, &directory);
        let Ok(bins) = bins.inspect_err(|error| eprintln!("skipping {name}: {error:#}")) else {
            is_ok = false;
            continue;
        };
        let mut cells = Vec::new();
        for (program, score) in programs.iter().zip(&mut scores) {
            let test = program.sim(&directory.join("system.toml"), &bins)?;
            let (outcome, is_acceptable) = match test.exit_code {
                Some(0) => (if is_fixed { "passed" } else { "missed" }, !must_find),
                Some(1) if case.matches(&test.report) => ("found", !is_fixed),
                Some(1) => ("other finding", !must_find || case.is_masked_in(&test.report)),
                _ => (test.verdict(), false),
            };
            is_ok &= is_acceptable;
            *score += usize::from(outcome == expected);
            cells.push(format!("{outcome} {:>8}", seconds(test.cpu)));
        }
        print_row(name, cells);
    }
    print_row(expected, scores.iter().map(|score| format!("{score} of {total}")));
    println!("\nReports: {}/*/report-*.txt", root.join(suite).display());
    Ok(is_ok)
}

/// Sets up a case's working directory, and returns the directories to add to `PATH`.
fn prepare(tree: &Tree, source: &str, variant: &Variant, directory: &Path) -> Result<Vec<PathBuf>> {
    let bins = variant.install(directory)?;
    copy(tree, source, directory)?;
    if let Some(patch) = &variant.patch {
        apply_patch(directory, patch)?;
    }
    Ok(bins)
}
