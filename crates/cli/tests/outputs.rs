//! No output replaces an input, under any of its names.

#![cfg(feature = "whole")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use splitbrain_sim::{Config, Recipe};

const HISTORY: &str = "{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value 1}
";

fn directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("outputs").join(name);
    _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(directory.join("run")).expect("it can be written");
    directory
}

fn run(directory: &Path, line: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let output = command.args(line.split(' ')).current_dir(directory).output().expect("it starts");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into())
}

#[track_caller]
fn assert_rejected(directory: &Path, line: &str) {
    let (status, text) = run(directory, line);
    assert!(status == Some(3) && text.contains("Choose another path"), "{line}: {text}");
}

#[test]
fn an_input_survives_under_every_name() {
    for (input, contents, command) in [
        ("system.toml", "machines.app = 'true'", "sim system.toml --junit"),
        (".env", "TOKEN=1", "sim system.toml --junit"),
        ("start.sh", "#!/bin/sh", "chaos system.toml --junit"),
        ("history.edn", HISTORY, "check history.edn --out"),
        ("history.edn", HISTORY, "convert history.edn --to edn -o"),
        ("run/history.jsonl", HISTORY, "convert ./run --to svg -o"),
        ("system.toml", "machines.app = 'true'", "convert ./run --to markdown -o"),
        ("node.rs", "fn main() {}", "build echo -o"),
    ] {
        let here = directory("names");
        fs::write(here.join(input), contents).unwrap();
        std::os::unix::fs::symlink(input, here.join("symlink")).unwrap();
        fs::hard_link(here.join(input), here.join("hard-link")).unwrap();

        for name in [input, &format!("run/../{input}"), "symlink", "hard-link"] {
            assert_rejected(&here, &format!("{command} {name}"));
            assert_eq!(fs::read_to_string(here.join(input)).unwrap(), contents);
        }
    }
}

#[test]
fn a_replay_does_not_replace_its_run() {
    let here = directory("replay");
    let recipe = Recipe::draw("echo", "echo", Config::standard(), 0).to_json();
    fs::write(here.join("run/recipe.json"), recipe).unwrap();

    assert_rejected(&here, "replay ./run --out run");
    assert_rejected(&here, "replay run/recipe.json --out run/.");
}

#[test]
fn an_earlier_output_is_replaced() {
    let here = directory("again");
    fs::write(here.join("history.edn"), HISTORY).unwrap();

    for _ in 0..2 {
        assert_eq!(run(&here, "check history.edn --out report.html").0, Some(0));
        assert_eq!(run(&here, "convert history.edn --to jsonl -o history.jsonl").0, Some(0));
        assert!(run(&here, "sim missing.toml --junit report.xml").1.contains("failed to read"));
    }
}
