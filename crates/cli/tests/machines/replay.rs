//! The options of `replay` for a `system.toml`: `--at`, `--debug`, `--keep` and `--watch`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

/// The client retries a push whose response was lost, which stores its ID twice.
const SYSTEM: &str = r#"
machines.db = { preset = "redis", password = "s3cr3t-value", survives = ["lost-answer"] }
env = { REDISCLI_AUTH = "{db.password}", DB = "redis-cli -h {db.host}" }
clients.client = "sh client.sh"
checks.once = { run = "test $($DB llen ids) = 1", within = "100ms" }
"#;
const BROKEN: &str = "until $DB rpush ids a; do :; done\n";
const FIXED: &str = "until $DB rpush ids a; do $DB del ids; done\n";
const RECIPE: &str = r#"{
    "format": "splitbrain-system-recipe", "version": 6, "revision": 3, "file": "system.toml",
    "seed": 1, "stalls": false, "calls": {}, "hit": [0], "short_lived": ["GET s3cr3t-value"],
    "faults": [{
        "kind": "lost-answer", "whom": "link", "lasts_ms": 0,
        "when": { "answer": { "call": "client → db: RPUSH ids", "nth": 1 } }
    }]
}"#;

fn retrying_client(name: &str) -> PathBuf {
    let here = folder(&format!("replay-{name}"));
    for (file, text) in [("system.toml", SYSTEM), ("client.sh", BROKEN), ("run.json", RECIPE)] {
        write(&here, file, text);
    }
    here
}

fn failed_race(name: &str) -> PathBuf {
    let here = folder(&format!("replay-{name}"));
    for file in ["app.py", "schema.sql", "system.toml"] {
        write(&here, file, &read(format!("{ROOT}/demos/races/{file}")));
    }
    check(&here, "sim system.toml --only-races", 1, &["RACE-DATA"]);
    here
}

fn with_input(here: &Path, words: &str, input: &str) -> (i32, String) {
    write(here, "input", input);
    let input = File::open(here.join("input")).expect("it was just written");
    told(Command::new(SPLITBRAIN).current_dir(here).args(words.split(' ')).stdin(input))
}

#[test]
fn commands_see_the_effect_of_a_step_and_of_no_later_one() {
    let here = retrying_client("at");
    let (status, text) =
        with_input(&here, "replay run.json --at 1", "sleep 2\nredis-cli llen ids\nsleep 99");
    assert!(status == 124 && text.starts_with("1 note: an earlier splitbrain"), "{text}");
    assert!(text.contains("Paused after step 1: client → db"), "{text}");
    let (status, text) =
        with_input(&here, "replay run.json --at 4 -- redis-cli", "llen ids\nping\n");
    assert!(status == 0 && text.starts_with("2 PONG note:"), "{text}");
    check(&here, "replay run.json --at 3 -- exit 7", 7, &["the response is lost"]);
    check(&here, "replay run.json --at 6", 3, &["no step 6", "has 5 steps"]);
    check(&here, "replay run.json --at 0", 3, &["expected a step number"]);
    check(&here, "replay run.json -- psql", 3, &["needs a step"]);
    check(&here, "replay client.sh --watch", 3, &["need a run from"]);
    check(&here, "replay --debug -- run.json", 1, &["No breakpoint was reached"]);
}

#[test]
fn an_earlier_regression_test_never_passes_without_its_fault() {
    let here = retrying_client("earlier");
    let renamed = RECIPE.replace("RPUSH ids", "bytes");
    fs::create_dir(here.join("system.regressions")).unwrap();
    write(&here, "system.regressions/old.json", &renamed);
    check(&here, "sim system.toml", 1, &["1 failed (old); 1 saved by an earlier splitbrain"]);
    check(&here, "replay system.regressions/old.json --keep new", 0, &["It fails with"]);

    write(&here, "client.sh", FIXED);
    let report = ["1 stale (old), 1 passed", "It was saved by an earlier splitbrain"];
    check(&here, "sim system.toml --runs 2 --no-races", 2, &report);
    check(&here, "replay system.regressions/old.json", 2, &["named its call differently"]);
}

#[test]
fn replaying_a_run_that_never_failed_says_so() {
    let here = retrying_client("passed");
    check(&here, "sim system.toml --seed 0", 0, &[]);
    check(&here, "replay", 0, &["this run passed when it was saved", "identical"]);
    let (status, text) = with_input(&here, "replay run.json", "");
    assert!(status == 1 && !text.contains("passed when it was saved"), "{text}");
}

#[test]
fn a_race_stops_only_in_the_trial_that_its_report_shows() {
    let here = failed_race("race");
    let report = read(here.join(".splitbrain/runs/latest/story.txt"));
    let commit = report.lines().find(|it| it.contains("COMMIT")).unwrap();
    let step = commit.split_whitespace().next().unwrap();
    let input = "psql -At
        select count(*) from orders where cart_id = (select max(id) from carts);
        select count(*) from pg_stat_activity where state = 'idle in transaction';
        \\q
        echo done";
    let (status, text) = with_input(&here, &format!("replay --at {step}"), input);
    let expected = format!("1 1 done Paused after step {step}: app → db COMMIT");
    assert_eq!((status, text), (0, expected));

    let insert = "    sql.execute(\"insert into orders";
    let app = read(here.join("app.py")).replace(insert, &format!("    breakpoint()\n{insert}"));
    write(&here, "app.py", &format!("breakpoint()\n{app}"));
    let (status, text) = with_input(&here, "replay --debug", &"p 'stop' + 'ped'\nc\n".repeat(9));
    assert_eq!((status, text.matches("'stopped'").count()), (1, 2), "{text}");
}

#[test]
fn a_race_that_is_kept_follows_its_request_until_that_is_removed() {
    let here = failed_race("kept-race");
    check(&here, "replay --keep twice", 0, &["fails with RACE-DATA"]);
    let system = read(here.join("system.toml")) + "[races]\nstrict = false\n";
    // A race that first happened by chance may now only happen in a trial.
    let mut kept: Value =
        serde_json::from_str(&read(here.join("system.regressions/twice.json"))).unwrap();
    kept["races"] = json!({ "observed": "POST /carts/*/checkout" });
    write(&here, "by-chance.json", &kept.to_string());
    write(&here, "system.toml", &system);
    check(&here, "replay by-chance.json", 1, &["in another race trial"]);
    write(&here, "system.toml", &system.replace("= [", "= [{ post = '{app}/carts' },"));
    check(&here, "sim system.toml", 1, &["RACE-DATA", "1 failed (twice)"]);
    write(&here, "system.toml", &system.replace("{ post = \"{app}/carts/", "#"));
    check(&here, "sim system.toml --runs 2 --no-races", 2, &["twice is stale"]);
}

#[test]
fn a_kept_test_fails_until_the_fix_and_never_passes_once_it_is_stale() {
    const FILE: &str = "system.regressions/twice.json";
    let original = retrying_client("keep");
    let absolute = original.join("system.toml").display().to_string();
    write(&original, "run.json", &RECIPE.replace("system.toml", &absolute));
    check(&original, "replay run.json --keep ../twice", 3, &["letters, digits"]);
    check(&original, "replay run.json --keep twice", 0, &[FILE, "fails with CHECK-FAILED"]);
    check(&original, "replay run.json --keep twice", 3, &["already exists"]);
    let kept = read(original.join(FILE));
    assert!(!kept.contains("s3cr3t") && !kept.contains("replay-keep"), "{kept}");

    let root = folder("replay-checkout");
    let here = root.join("service");
    fs::rename(original, &here).unwrap();
    let expect = |code, status: &str, junit: &str| {
        let words = "sim service/system.toml --runs 2 --json --junit report.xml".split(' ');
        let output = Command::new(SPLITBRAIN).current_dir(&root).args(words).output().unwrap();
        let screen = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{screen}");
        assert!(screen.contains(&format!("regressions 1 {status}")), "{screen}");
        let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(verdict["regressions"][0]["status"], status);
        let report = read(root.join("report.xml"));
        assert!(report.contains(&format!("\"regression: twice\">{junit}")), "{report}");
    };
    expect(1, "failed", "<failure type=\"CHECK-FAILED\"");
    check(&root, "replay latest", 1, &["CHECK-FAILED"]);
    check(&here, "sim system.toml --seed 0", 0, &["not tested 1 regression test"]);
    write(&here, "client.sh", FIXED);
    expect(0, "passed", "</testcase>");
    write(&here, "client.sh", &FIXED.replace("rpush", "lpush"));
    expect(2, "stale", "<error");
    check(&here, "replay run.json --keep other", 3, &["RPUSH ids no longer happens"]);
    write(&here, "client.sh", BROKEN);
    write(&here, "system.toml", &SYSTEM.replace("checks.once", "#"));
    check(&root, &format!("replay service/{FILE}"), 2, &["the check once no longer exists"]);
}

#[test]
fn an_accepted_finding_does_not_hide_a_kept_failure() {
    let here = retrying_client("accepted");
    check(&here, "replay run.json --keep twice", 0, &[]);
    let known = r#"checks.known = { run = "test $($DB llen ids) = 1", within = "100ms" }
        accepted.known = { finding = "CHECK-FAILED", check = "known", reason = "It is rare." }
        checks.once"#;
    write(&here, "system.toml", &SYSTEM.replace("checks.once", known));
    check(&here, "sim system.toml --runs 2", 1, &["1 failed (twice)"]);
}

#[test]
fn a_watched_run_is_retested_after_a_save_but_not_after_its_own_output() {
    let here = retrying_client("watch");
    write(&here, "client.sh", &format!("echo >> output.txt\n{BROKEN}"));
    let mut watch = Command::new("timeout");
    watch.current_dir(&here).args([
        "--foreground",
        "300",
        SPLITBRAIN,
        "replay",
        "run.json",
        "--watch",
        "--json",
    ]);
    let mut watch = watch.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(watch.stderr.take().unwrap()).lines().map_while(Result::ok);
    let mut next =
        || String::from_iter(lines.by_ref().take_while(|it| !it.starts_with("Watching")));
    let first = next();
    write(&here, "system.toml", "[");
    let second = next();
    write(&here, "system.toml", &SYSTEM.replace("= 1", "-ge 1"));
    let third = next();
    Command::new("sh").args(["-c", &format!("kill -INT {}", watch.id())]).status().unwrap();
    assert_eq!(watch.wait().unwrap().code(), Some(0), "{third}");
    assert!(first.contains("CHECK-FAILED") && !first.contains("changed"), "{first}");
    assert!(second.contains("system.toml changed") && second.contains("error:"), "{second}");
    assert!(third.contains("runs passed") && !third.contains("output.txt changed"), "{third}");
}
