//! Tries every name of a fault in every option and file key, and compares what is accepted with the
//! table in `docs/reference/faults.md`.
//!
//! Most commands here also have a later mistake, such as a missing program, so that they stop as
//! soon as they have read the name.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use splitbrain::load::Trouble;
use splitbrain_core::FaultKind;
use splitbrain_core::fault_names::FaultName;

const PAGE: &str = include_str!("../../../docs/reference/faults.md");
const MISSING_PROGRAM: &str = "no-such-program";
const MISSING_FILE: &str = "no-such-file.toml";

fn cells(row: &str) -> Vec<&str> {
    row.trim_matches('|').split('|').map(str::trim).collect()
}

/// The header and the rows of the table of names.
fn table() -> Vec<Vec<&'static str>> {
    let lines = PAGE.lines().skip_while(|line| !line.starts_with("| Fault | What happens |"));
    let rows = lines.take_while(|line| !line.is_empty()).filter(|line| !line.starts_with("|-"));

    rows.map(cells).collect()
}

/// Each name and synonym, with its cell in this column.
fn column(title: &str) -> Vec<(&'static str, &'static str)> {
    let table = table();
    let index = table[0].iter().position(|cell| *cell == title).expect("the column exists");

    let mut words = Vec::new();
    for row in &table[1..] {
        words.extend(row[0].split(", ").map(|word| (word.trim_matches('`'), row[index])));
    }

    words
}

/// Runs the program in a directory with this name, and returns its exit code and its errors.
fn run(directory: &str, file: Option<&str>, line: &str) -> (Option<i32>, String) {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("fault-names").join(directory);
    _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).expect("a directory can be created");
    if let Some(text) = file {
        fs::write(directory.join("system.toml"), text).expect("a file can be written");
    }

    let mut program = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let output = program.current_dir(directory).args(line.split(' ')).output();
    let output = output.expect("the program can be started");

    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[track_caller]
fn assert_stops(outcome: &(Option<i32>, String), expected: &str, line: &str) {
    let (code, said) = outcome;
    assert!(*code == Some(3) && said.contains(expected), "{line} must say {expected:?}: {said}");
}

/// Checks `--faults` for a command that says `later_error` once it has accepted the option.
fn check_faults(title: &str, command: &str, later_error: &str) {
    let directory = command.replace(' ', "_");

    for (word, cell) in column(title).into_iter().chain([("none", "yes")]) {
        let line = format!("{command} --faults {word}");
        let expected = if cell.is_empty() { "is not supported by" } else { later_error };

        assert_stops(&run(&directory, None, &line), expected, &line);
    }

    let line = format!("{command} --faults none,crash");
    assert_stops(&run(&directory, None, &line), "none cannot be combined", &line);
}

fn check_inject(title: &str, command: &str, later_error: &str) {
    let directory = format!("inject_{}", command.replace(' ', "_"));

    for (word, cell) in column(title) {
        let by = if word == "clock-jump" { " by=5" } else { "" };
        let line = format!("{command} --inject at=1 for=2 {word} n1{by}");
        let expected = match cell {
            "inject" => later_error,
            "yes" => "cannot be scheduled",
            _ => "is not supported by",
        };

        let outcome = run(&directory, None, &line);
        assert_stops(&outcome, expected, &line);
        assert!(!outcome.1.contains(", idle-close"), "{line} offers too much: {}", outcome.1);
    }
}

#[test]
fn the_manual_lists_the_whole_vocabulary() {
    let listed = Vec::from_iter(table()[1..].iter().map(|row| row[0].replace('`', "")));
    let known = Vec::from_iter(FaultName::ALL.iter().map(|name| name.spellings().join(", ")));

    assert_eq!(listed, known);
}

#[test]
fn simulated_nodes_take_their_faults() {
    check_faults("Node", "sim abd -w echo", "implements the workload");
    check_faults(
        "Node",
        "campaign abd -w echo --seeds 0..1 --out results",
        "implements the workload",
    );
}

#[test]
fn maelstrom_programs_take_their_faults() {
    check_faults("`test`", &format!("test -w echo --bin {MISSING_PROGRAM}"), MISSING_PROGRAM);
}

#[test]
fn real_servers_take_their_faults() {
    let built_in = format!("chaos --for 5 --bin {MISSING_PROGRAM}");
    check_faults("`chaos`", &built_in, MISSING_PROGRAM);

    let any_server = format!("chaos --for 5 -w no-such-workload --bin {MISSING_PROGRAM}");
    check_faults("`chaos -w`", &any_server, "no-such-workload");
    check_inject("`chaos -w`", &any_server, "no-such-workload");
}

#[test]
fn services_take_their_faults() {
    for command in ["sim", "chaos"] {
        let title = format!("`{command} system.toml`");
        let command = format!("{command} {MISSING_FILE}");

        check_faults(&title, &command, MISSING_FILE);
        check_inject(&title, &command, MISSING_FILE);
    }

    let campaign = format!("campaign {MISSING_FILE} --revision 1 --out results");
    check_faults("`sim system.toml`", &campaign, MISSING_FILE);
}

#[test]
fn the_keys_of_system_toml_take_their_faults() {
    let line = "sim system.toml --inject at=1 for=1 crash nobody";

    for (word, cell) in column("`sim system.toml`") {
        for key in ["machines.app.survives", "test.extra-faults"] {
            // A supported fault gets as far as the next error.
            let expected = match (word, key) {
                _ if cell.is_empty() => "is not supported by",
                ("deploy" | "failover" | "region-outage", "test.extra-faults") => continue,
                _ => "unknown machine",
            };
            let file = format!(
                "machines.app.run = 'true {{data}}'\nclients.user = 'true {{app}}'\n{key} = ['{word}']"
            );
            assert_stops(&run("keys", Some(&file), line), expected, &file);
        }
    }
}

#[test]
fn the_files_of_nodes_take_their_faults() {
    for (word, cell) in column("Node") {
        let kind = serde_json::from_value::<FaultKind>(json!(word)).ok();
        let expected = FaultName::find(word).filter(|_| !cell.is_empty());

        assert_eq!(kind.map(FaultKind::name), expected.map(FaultName::as_str), "{word}");
        assert!(kind.is_none_or(|kind| json!(kind) == kind.name()), "{word}");
    }

    for (word, cell) in column("Incident") {
        let trouble = serde_json::from_value::<Trouble>(json!(word)).ok();
        let stored = trouble.and_then(|trouble| FaultName::find(json!(trouble).as_str()?));

        assert_eq!(stored, FaultName::find(word).filter(|_| !cell.is_empty()), "{word}");
    }
}
