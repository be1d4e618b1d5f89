//! Tests of wrong arguments and unreadable files. The exit status is 3, and a message says which
//! part is wrong and what to do.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use splitbrain_sim::{Config, Recipe};

/// The folder in which the program runs and keeps its runs.
const HERE: &str = env!("CARGO_TARGET_TMPDIR");

fn splitbrain(arguments: &[&str]) -> Output {
    let mut program = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    program.current_dir(HERE).args(arguments).output().expect("the program can be started")
}

#[track_caller]
fn refuses(arguments: &[&str], because: &str) {
    let Output { status, stdout, stderr } = splitbrain(arguments);
    let said = String::from_utf8(stderr).expect("messages are text");
    assert!(said.contains(because), "{arguments:?} must say {because:?}, and says: {said}");
    assert_eq!(status.code(), Some(3), "{arguments:?}: {said}");
    assert_eq!(String::from_utf8_lossy(&stdout), "", "{arguments:?}");
}

fn file(name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let path = Path::new(HERE).join(name);
    fs::write(&path, content).expect("a file can be written");
    path
}

#[test]
fn a_wrong_word_is_named_and_so_is_the_nearest_right_one() {
    refuses(&["smi"], "'sim'");
    refuses(&["sim", "abdd"], "did you mean \"abd\"?");
    refuses(&["sim", "abd", "--sedes", "0..9"], "'--seeds'");
    refuses(&["sim", "abd", "--faults", "partitoin"], "did you mean \"partition\"?");
    refuses(&["explain", "LIN-LOST"], "did you mean LIN-LOST-WRITE?");
    refuses(&["test", "-w", "ecko", "--bin", "x"], "did you mean \"echo\"?");
    refuses(&["replay", "no-such-run"], "no run \"no-such-run\"");
}

#[test]
fn the_other_time_option_is_suggested() {
    refuses(&["test", "--bin", "x", "--for", "5"], "Use --time-limit");
    refuses(&["sim", "system.toml", "--time-limit", "5"], "--for 10m");
}

#[test]
fn for_has_the_same_values_everywhere() {
    for command in [&["sim", "abd"][..], &["sim", "x.toml"], &["chaos"], &["chaos", "x.toml"]] {
        refuses(&[command, &["--for", "0"]].concat(), "a plain 2 means 2s");
    }
}

#[test]
fn help_shows_both_forms_unless_the_subject_is_named() {
    let help = |arguments: &[&str]| {
        let output = splitbrain(arguments);
        assert_eq!(output.status.code(), Some(0), "{arguments:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    for (command, node) in [("sim", "abd"), ("chaos", "raft"), ("campaign", "abd")] {
        let positions = |text: &str| ["--short-runs", "--nodes <N>"].map(|it| text.find(it));
        let both = help(&[command, "--help"]);

        assert!(
            matches!(positions(&both), [Some(first), Some(second)] if first < second),
            "{both}"
        );
        assert_eq!(help(&["help", command]), both);
        assert!(matches!(positions(&help(&["help", command, "system.toml"])), [Some(_), None]));
        assert!(matches!(positions(&help(&["help", command, node])), [None, Some(_)]));
    }
}

#[test]
fn a_project_file_in_place_of_a_node_leads_to_system_toml() {
    refuses(&["sim"], "<FILE.toml|NODE>");
    fs::create_dir_all(Path::new(HERE).join("webapp/ready")).unwrap();
    file("webapp/pyproject.toml", "[project]");
    file("webapp/ready/system.toml", "");
    refuses(&["chaos", "webapp/compose.yml"], "splitbrain init webapp/system.toml");
    for command in ["sim", "chaos"] {
        for name in ["Dockerfile", "package.json", "pyproject.toml", ""] {
            refuses(&[command, &format!("webapp/{name}")], "splitbrain init webapp/system.toml");
        }
        let hint = format!("system.toml:\n  splitbrain {command} webapp/ready/system.toml");
        refuses(&[command, "webapp/ready", "--seeds", "0..2"], &hint);
        let typo = splitbrain(&[command, "rafft"]).stderr;
        assert!(!String::from_utf8_lossy(&typo).contains("system.toml"));
    }
}

#[test]
fn a_number_out_of_range_is_refused_before_anything_runs() {
    refuses(&["sim", "abd", "--seeds", "5..2"], "FIRST..END");
    refuses(&["sim", "abd", "--nodes", "0"], "a number from 1 to 1000");
    refuses(&["sim", "abd", "--time-limit", "99999999999"], "a time from 1ms to 1h");
    refuses(&["chaos", "--for", "2d"], "a time from 1ms to 28h");
    refuses(&["sim", "abd", "--latency", "99999999999"], "a time from 0");
    for (option, count) in [("--node-count", "0"), ("--nodes", "0"), ("--nodes", "201")] {
        refuses(&["test", "-w", "echo", "--bin", "x", option, count], "from 1 to 200");
    }
}

#[test]
fn a_file_that_is_no_recipe_says_where() {
    let draw = |workload| Recipe::draw("abd", workload, Config::standard(), 1).to_json();
    let good = draw("lin-kv");
    for (name, content, because) in [
        ("binary", "\u{0}\u{1}\u{2}".to_owned(), "line 1"),
        ("cut", good[..good.len() / 2].to_owned(), "at line"),
        ("cut-regression", r#"{"calls": {"client-1": 0,"#.to_owned(), "is truncated"),
        ("other-version", good.replace("\"version\": 2", "\"version\": 9"), "version 9"),
        ("other-workload", draw("broadcast"), "recipe is for the workload \"broadcast\""),
    ] {
        refuses(&["replay", &file(name, content).display().to_string()], because);
    }
    let huge = file("huge", "");
    let sparse = fs::File::options().write(true).open(&huge).expect("it was just written");
    sparse.set_len(10 << 30).expect("a sparse file needs no space");
    refuses(&["replay", &huge.display().to_string()], "size limit of 64 MiB");
    fs::remove_file(huge).expect("it is still there");
}

#[test]
fn a_file_that_is_no_history_says_where() {
    let binary = file("binary.jsonl", [0xFF, 0, 0xFE]);
    refuses(
        &["check", &binary.display().to_string()],
        "line 1, column 1: expected a text history, but the file is binary",
    );
}
