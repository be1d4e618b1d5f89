//! `cargo xtask libraries`: tests the libraries in `demos/libraries/`, which were not written for
//! splitbrain, and shows known bugs of their old releases.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::tree::Tree;

const FOLDER: &str = "demos/libraries";
const TARGET: &str = "target/libraries";
const UNOPTIMISED: &str = "--config=profile.dev.opt-level=0";

/// A bug of openraft.
struct Known {
    issue: u32,
    what: &'static str,
    /// The last release with the bug, and the first one without it.
    releases: [&'static str; 2],
    example: &'static str,
    seeds: &'static str,
    /// These words are in the verdict.
    verdict: &'static str,
}

const KNOWN: [Known; 3] = [
    Known {
        issue: 1236,
        what: "a refusal counts as a vote, so a node with an old log leads",
        releases: ["0.9.14", "0.9.15"],
        example: "openraft-plain",
        seeds: "0..2000",
        verdict: "vote_granted: false",
    },
    Known {
        issue: 1802,
        what: "a leader commits an entry without a majority",
        releases: ["0.9.24", "0.9.25"],
        example: "openraft",
        seeds: "0..200",
        verdict: "a majority has each applied entry",
    },
    Known {
        issue: 1601,
        what: "replication panics on an empty range of entries",
        releases: ["0.9.24", "0.9.25"],
        example: "openraft-plain",
        // One cluster in some thousands shows it.
        seeds: "0..10000",
        verdict: "openraft-0.9.24/src/replication/mod.rs",
    },
];

/// Runs the tests and clippy, or shows the known bugs. Returns whether all is as expected.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let has = |option: &str| options.iter().any(|it| it == option);
    if has("--known-bugs") {
        return KNOWN.iter().try_fold(true, |is_well, bug| Ok(show(tree, bug)? && is_well));
    }
    let chosen: &[&str] = match (has("--sample"), has("--short")) {
        // These run few clusters, so optimising would take longer than it saves.
        (true, _) => &[UNOPTIMISED, "--features=foca,sources", "--example=foca", "--test=sources"],
        (false, true) => &["--features=foca,raft-rs,sources", "--examples", "--tests"],
        (false, false) => &["--all-features", "--examples", "--tests"],
    };
    let mut test = cargo(tree, FOLDER, &["test", "--locked"]);
    let mut clippy =
        cargo(tree, FOLDER, &["clippy", "--locked", "--all-features", "--all-targets"]);
    Ok(test.args(chosen).status().context("start cargo")?.success()
        && (has("--sample") || clippy.args(["--", "-D", "warnings"]).status()?.success()))
}

/// Runs the same clusters on both releases. Returns whether only the old one fails, in its way.
fn show(tree: &Tree, bug: &Known) -> Result<bool> {
    let Known { issue, what, releases, example, seeds, verdict } = bug;
    let mut is_well = true;
    for (release, status) in releases.iter().zip([1, 0]) {
        println!("\nopenraft {release}, issue {issue}: {what}");
        let mut program = Command::new(built(tree, release, example)?);
        let output = program.args(["--seeds", seeds]).current_dir(&tree.root).output()?;
        let screen = String::from_utf8_lossy(&output.stdout);
        print!("{screen}");
        let words = screen.split_whitespace().collect::<Vec<_>>().join(" ");
        is_well &= output.status.code() == Some(status) && (status == 0 || words.contains(verdict));
    }
    Ok(is_well)
}

/// Builds the example with this release, in a copy of the folder. Returns the program.
fn built(tree: &Tree, release: &str, example: &str) -> Result<PathBuf> {
    let copy = format!("{TARGET}/{release}");
    for file in tree.files.iter().filter(|file| file.starts_with("demos/libraries/")) {
        let text = tree.text(file)?.replace("\"../../crates/", "\"../../../crates/");
        let to = tree.root.join(file.replacen(FOLDER, &copy, 1));
        fs::create_dir_all(to.parent().context("a file is in a folder")?)?;
        fs::write(to, text)?;
    }
    let update = ["update", "--quiet", "openraft", "--precise", release];
    let build = ["build", "--quiet", "--features", "openraft", "--example", example];
    for arguments in [&update[..], &build] {
        ensure!(cargo(tree, &copy, arguments).status()?.success(), "{release} does not build");
    }
    Ok(tree.root.join(TARGET).join("debug/examples").join(example))
}

fn cargo(tree: &Tree, folder: &str, arguments: &[&str]) -> Command {
    let mut cargo = tree.cargo(arguments);
    cargo.current_dir(tree.root.join(folder)).env("CARGO_TARGET_DIR", tree.root.join(TARGET));
    cargo
}
