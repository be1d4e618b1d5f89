//! Races in application code: each one is reported, and its fixed version passes.
//!
//! Starting a database is expensive, so most systems in `races/` have several independent bugs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const TRIALS: &str = "sim system.toml --only-races";
const FAULT_FREE: &str = "sim system.toml --seed 0";

/// A race's request, finding and pattern.
pub(super) type Race<'a> = [&'a str; 3];

/// A directory with one of the systems in `races/`, followed by these extra tables.
fn system(test: &str, name: &str, extra: &str) -> PathBuf {
    let here = folder(&format!("races-{test}"));
    let fixture = |file: &str| read(format!("{ROOT}/crates/cli/tests/machines/races/{file}"));
    for file in ["app.py", "client.py", "counter.mjs"] {
        write(&here, file, &fixture(file));
    }
    write(&here, "system.toml", &(fixture(&format!("{name}.toml")) + extra));
    here
}

pub(super) fn edit(here: &Path, file: &str, old: &str, new: &str) {
    let text = read(here.join(file));
    assert!(text.contains(old), "{file} lacks {old}");
    write(here, file, &text.replace(old, new));
}

pub(super) fn fix(here: &Path) {
    edit(here, "system.toml", "FIXED = \"0\"", "FIXED = \"1\"");
}

/// The command must end with this status and report exactly these races, in any order.
pub(super) fn check_races(here: &Path, words: &str, status: i32, expected: &[Race<'_>]) -> Value {
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(here).args(words.split(' ')).arg("--json");
    let output = command.output().expect("it starts");
    let report = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(status), "{report}");
    let verdict: Value = serde_json::from_slice(&output.stdout).expect("it prints JSON");
    let races = verdict["races"].as_array().expect("the verdict lists races");
    assert_eq!(races.len(), expected.len(), "{verdict:#}");
    for &[at, finding, pattern] in expected {
        let is_same =
            |it: &Value| it["at"] == at && it["finding"] == finding && it["pattern"] == pattern;
        assert!(races.iter().any(is_same), "no {pattern} at {at}: {verdict:#}");
    }
    verdict
}

fn check_broken_and_fixed(name: &str, words: &str, expected: &[Race<'_>]) {
    let here = system(name, name, "");
    check_races(&here, words, 1, expected);
    fix(&here);
    check_races(&here, words, 0, &[]);
}

#[test]
fn the_demo_shows_both_sides_and_its_replay_fails_until_it_is_fixed() {
    let here = folder("races-demo");
    for file in ["app.py", "schema.sql", "system.toml"] {
        write(&here, file, &read(format!("{ROOT}/demos/races/{file}")));
    }
    let expected = [
        "RACE-DATA",
        "POST /carts/*/checkout is sent twice at once",
        "this run orders: 2 new rows",
        "in sequence orders: 1 new row",
        "check then act",
    ];
    let text = check(&here, "sim system.toml", 1, &expected);
    for side in ["A", "B"] {
        for statement in ["select status", "insert into orders", "COMMIT"] {
            let line = format!("{side} app → db {statement}");
            assert!(text.contains(&line), "no {line}: {text}");
        }
    }
    check(&here, "replay 1", 1, &["RACE-DATA"]);
    edit(&here, "app.py", "from carts where id = %s", "from carts where id = %s for update");
    check(&here, "replay 1", 0, &["in all race trials"]);
}

#[test]
fn conflicting_writes_are_reported_and_a_new_error_fails_the_test() {
    let races = [
        ["POST /signup", "RACE-ERROR", "check then insert"],
        ["POST /tag", "RACE-ERROR", "deadlock"],
        ["POST /like", "RACE-DATA", "lost update"],
        ["POST /invoice", "RACE-DATA", "check then insert"],
    ];
    check_broken_and_fixed("conflicts", TRIALS, &races);
}

#[test]
fn limits_that_the_request_list_never_reaches_are_tested() {
    let races = [
        ["POST /leave", "RACE-DATA", "write skew"],
        ["POST /buy", "RACE-DATA", "check then act"],
        ["POST /borrow", "RACE-DATA", "write skew"],
    ];
    check_broken_and_fixed("limits", TRIALS, &races);
}

#[test]
fn limits_that_all_users_share_are_tested() {
    check_broken_and_fixed("shared-limit", TRIALS, &[["POST /enrol", "RACE-DATA", "write skew"]]);
}

#[test]
fn an_early_job_and_a_stale_cache_are_reported() {
    let races = [
        ["POST /export", "RACE-DATA", "job before commit"],
        ["GET /page/*", "RACE-DATA", "stale cache"],
    ];
    check_broken_and_fixed("redis", TRIALS, &races);
}

#[test]
fn timers_on_two_instances_pick_up_the_same_work() {
    check_broken_and_fixed("timers", TRIALS, &[["POST /remind", "RACE-DATA", "unclaimed work"]]);
}

#[test]
fn a_lagging_replica_and_a_partial_write_are_reported() {
    let races = [
        ["POST /note", "RACE-DATA", "stale replica"],
        ["POST /team", "RACE-RETRY", "partial write"],
    ];
    check_broken_and_fixed("lag-and-retry", TRIALS, &races);
}

#[test]
fn webhooks_arrive_early_and_twice() {
    let races = [
        ["POST /pay", "RACE-DATA", "webhook before commit"],
        ["POST /refunded", "RACE-RETRY", "repeated webhook"],
    ];
    check_broken_and_fixed("webhooks", TRIALS, &races);
}

#[test]
fn runs_with_faults_also_repeat_webhooks() {
    let checks = r#"
        [checks.credited-once]
        sql = "select refund from credits group by refund having count(*) > 1"
        within = "0s"
    "#;
    let here = system("webhook-faults", "webhooks", checks);
    let words = "sim system.toml --seed 1 --shrink 0";
    check(&here, words, 1, &["CHECK-FAILED", "credited-once", "POST /refunded"]);
    fix(&here);
    check(&here, words, 0, &[]);
}

#[test]
fn a_webhook_that_is_never_accepted_makes_the_test_inconclusive() {
    let here = system("webhook-typo", "webhooks", "");
    // The stub's other webhook still succeeds, which must not hide this one.
    edit(&here, "system.toml", "{app}/paid", "{app}/typo");
    let words = "sim system.toml --no-races --calm --runs 1";
    check(&here, words, 2, &["webhook", "check its URL and body"]);
}

#[test]
fn the_requests_of_a_client_program_are_paired() {
    let races = [["POST /signup", "RACE-ERROR", "check then insert"]];
    check_broken_and_fixed("program", TRIALS, &races);
}

#[test]
fn errors_and_duplicates_in_the_fault_free_run_are_reported() {
    let races = [
        ["POST /signup", "RACE-ERROR", "check then insert"],
        ["POST /subscribe", "RACE-DATA", "check then insert"],
    ];
    check_broken_and_fixed("contended", FAULT_FREE, &races);
}

#[test]
fn clean_rejections_and_serial_bugs_pass_unless_a_check_forbids_them() {
    let here = system("none", "no-races", "");
    check(&here, TRIALS, 0, &["✓", "checks charged-once", "compared with serial runs"]);

    edit(&here, "system.toml", ", retries = 0", "");
    check(&here, TRIALS, 1, &["ONCE-DUPLICATE", "POST /charge is sent twice in a row"]);
}

#[test]
fn a_check_that_fails_only_on_overlap_fails_the_test() {
    let checks = r#"
        [checks]
        unique.sql = "select name from subscribers group by name having count(*) > 1"
    "#;
    let here = system("check", "subscribe", checks);
    check(&here, TRIALS, 1, &["CHECK-FAILED", "is sent twice at once", "unique: the query"]);
    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn an_ignored_table_is_not_compared() {
    let here = system("ignore", "subscribe", "[races]\nignore = ['subscribers']");
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn a_race_in_an_async_service_is_reported_even_if_the_test_is_not_strict() {
    let here = system("node", "node", "[races]\nstrict = false");
    let text = check(&here, TRIALS, 0, &["found 1 race", "lost update"]);
    assert!(!text.contains("FOR UPDATE"), "a race in Redis gets advice for SQL: {text}");
    fix(&here);
    check_races(&here, TRIALS, 0, &[]);
}

#[test]
fn a_race_fails_the_same_way_twice_unless_the_trials_are_off() {
    let here = system("strict", "node", "");
    let races = [["POST /votes/*", "RACE-DATA", "lost update"]];
    let first = check_races(&here, TRIALS, 1, &races);
    fs::remove_dir_all(here.join(".splitbrain")).unwrap();
    assert_eq!(check_races(&here, TRIALS, 1, &races), first);
    check_races(&here, "sim system.toml --no-races --calm --runs 2", 0, &[]);
}

#[test]
fn a_race_is_accepted_only_at_the_named_request() {
    let accepted = r#"
        [accepted.votes]
        finding = "RACE-DATA"
        at = "POST /votes/*"
        reason = "Counts are approximate."
    "#;
    let here = system("accepted", "node", accepted);
    check(&here, TRIALS, 0, &["votes (RACE-DATA): Counts are approximate."]);
    edit(&here, "system.toml", "POST /votes/*", "POST /other");
    check(&here, TRIALS, 1, &["RACE-DATA"]);
}

#[test]
fn an_unexpected_status_fails_the_test() {
    let here = system("expect", "node", "");
    edit(&here, "system.toml", "{ post", "{ expect = 201, post");
    let words = format!("{FAULT_FREE} --shrink 0");
    check(&here, &words, 1, &["CHECK-FAILED", "expected 201 from POST /votes/", "but got 200"]);
    edit(&here, "system.toml", "201", "200");
    check(&here, &words, 0, &[]);
}
