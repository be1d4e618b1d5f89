//! What a report says about a Rust server that loses data in a power cut.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::folder;
use super::shops::{sh, share_target};
use super::stack::{ROOT, check, read, write};

/// With this length, the seed's power cut discards all unsynced changes.
const LOSES_ALL: &str = "--seeds 1..2 --inject at=0.3 for=0.1 power-cut db";
/// With this one, it keeps the directory changes and tears each file's first write.
const TEARS: &str = "--seeds 1..2 --inject at=0.3 for=0.11 power-cut db";

fn project(name: &str, server: &str) -> PathBuf {
    let here = folder(name);
    sh(&here, &format!("cp {ROOT}/crates/cli/tests/machines/power_cuts/* ."));
    sh(&here, "rustc --edition 2024 -g store.rs");
    serve(&here, server);
    here
}

fn serve(here: &Path, server: &str) {
    let system = format!(
        r#"
        machines.db = "{server} {{port}} {{data}}"
        clients.client = "./store {{db.address}}"
        checks.linearizable = {{ model = "key-value" }}
        test = {{ recovery = "5s" }}
        "#
    );
    write(here, "system.toml", &system);
}

fn fail(here: &Path, fault: &str, expected: &[&str]) -> String {
    check(here, &format!("sim system.toml {fault}"), 1, expected)
}

fn saved(here: &Path, name: &str) -> String {
    read(here.join(".splitbrain/runs/latest").join(name))
}

fn verdict(here: &Path) -> Value {
    serde_json::from_str(&saved(here, "verdict.json")).expect("it is JSON")
}

/// The comment on the innermost line of an item's stack.
fn marker(here: &Path, item: &Value) -> String {
    let frame = &item["stack"][0];
    let source = read(here.join(frame["file"].as_str().expect("it has a frame")));
    let mut lines = (1_u64..).zip(source.lines());

    let (_, line) = lines.find(|(number, _)| frame["line"] == *number).expect("it has that line");
    line.split_once("// ").map_or(line, |(_, comment)| comment).into()
}

#[test]
fn a_lost_write_shows_its_bytes_and_the_lines_that_wrote_and_acknowledged_it() {
    let here = project("power-cut-log", "./store unsynced-log");
    let drawing = [
        "on db, the power cut took 6 bytes from data, because they were never synced",
        "░ █ 10 bytes synced, ░ 6 not",
        "█ 10 bytes lost bytes 10–15: \"x=101\\n\"",
        "log.flush() // appends",
    ];
    let text = fail(&here, LOSES_ALL, &drawing);

    let mut rest = text.rsplit_once("✗ system.toml").unwrap().1;
    for step in ["SET x 101 ⇒ OK", "loses power", "restarts", "GET x ⇒ nil", "// ack", "// reads"]
    {
        rest = rest.split_once(step).unwrap_or_else(|| panic!("{step}: {text}")).1;
    }
    assert!(!text.contains("in run_client"), "{text}");

    let loss = &verdict(&here)["power_cuts"][0];
    assert!(loss["size_before"] == 16 && loss["size_after"] == 10, "{loss}");
    assert_eq!(marker(&here, &loss["writes"][0]), "appends");
    assert!(saved(&here, "bug-report.md").contains(drawing[0]));
}

#[test]
fn lost_bytes_are_redacted_and_escaped() {
    let here = project("power-cut-secret", "./store secret-log");
    let text = fail(&here, LOSES_ALL, &[r#""x=101 password=*** \x1b[2J\n""#]);

    let files = ["verdict.json", "bug-report.md", "story.txt"].map(|name| saved(&here, name));
    assert!(files.iter().chain([&text]).all(|output| !output.contains("hunter22")));
}

#[test]
fn an_undone_rename_names_its_line() {
    let here = project("power-cut-rename", "./store unsynced-rename");
    let sentence = "the rename of data.tmp to data was undone, because the directory was never";
    fail(&here, LOSES_ALL, &[sentence, "// renames"]);
}

#[test]
fn a_panic_at_the_restart_comes_with_what_was_left_of_the_file() {
    let here = project("power-cut-panic", "./store unsynced-draft");
    fail(&here, LOSES_ALL, &["after empty", "// drafts", "db panicked at store.rs:"]);
    assert_eq!(marker(&here, &verdict(&here)["source"]["panic"]), "panics");

    serve(&here, "./store long-log");
    let torn =
        ["░ 512 bytes", "only 502 of a write's 701 bytes survived: \"x=101", "bytes 512–710"];
    fail(&here, TEARS, &torn);
}

#[test]
fn changes_through_tokio_fs_get_the_lines_that_asked_for_them() {
    let here = project("power-cut-tokio", "target/debug/async_store");
    share_target(&here);
    sh(&here, &format!("mv async_store.toml Cargo.toml; cp {ROOT}/demos/shop/axum/Cargo.lock ."));
    sh(&here, "env -u CARGO_TARGET_DIR -u CARGO_PROFILE_DEV_DEBUG cargo build");

    fail(&here, LOSES_ALL, &["the file is gone", "// responds"]);
    let losses = &verdict(&here)["power_cuts"];
    let changes = [&losses[0]["related"], &losses[0], &losses[1]];
    assert_eq!(changes.map(|change| marker(&here, change)), ["creates", "drafts", "renames"]);

    fail(&here, TEARS, &["after empty", "the rename of data.tmp to data at", "survived"]);
}

#[test]
fn a_kill_can_wait_for_the_moment_between_two_changes() {
    let here = project("power-cut-moment", "./store in-place");

    // The file is only empty between two calls, with no time between them.
    check(&here, "sim system.toml --inject at=0.3 for=0.7 crash db", 0, &[]);
    check(&here, "sim system.toml --inject at=0.3 for=0.7 on=ack crash db", 0, &[]);
    fail(&here, "--inject at=0.3 for=0.7 on=replace crash db", &["the last record is complete"]);
    check(&here, "replay", 1, &["the last record is complete"]);
}

#[test]
fn each_scenario_of_a_file_has_to_run() {
    let here = project("power-cut-scenarios", "./store unsynced-log");
    let scenarios = "# Harmless.\r\nat=0.3 for=0.1 crash db\r\n\r\nat=0.3 for=0.1 power-cut db\r\n";
    write(&here, "faults.txt", scenarios);

    check(&here, "sim system.toml --inject-from faults.txt --runs 2", 2, &["1 of 2 scenarios"]);
    fail(&here, "--inject-from faults.txt", &["loses power"]);

    write(&here, "faults.txt", "\nat=1 for=1 on=ack pause db\n");
    check(&here, "sim system.toml --inject-from faults.txt", 3, &["line 2", "only crash and"]);
}
