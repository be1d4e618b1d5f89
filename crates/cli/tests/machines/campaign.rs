//! `campaign` and `merge` for a `system.toml`, with real programs and a real NATS server.

#[expect(dead_code, reason = "the tests of node campaigns use the rest")]
#[path = "../queue/server.rs"]
mod nats;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::stack::{check, read, write};
use super::{SPLITBRAIN, folder};

const OPTIONS: &str = "--faults lost-answer --short-runs --shrink 4 --threads 1";

/// The client retries increments, so a lost response makes a counter too high.
const SYSTEM: &str = r#"
machines.db = { preset = "redis" }
clients.client = "sh client.sh {db}"
checks.orders = { run = 'test "$(redis-cli -u {db} get orders)" != 2', within = "10ms" }
checks.emails = { run = 'test "$(redis-cli -u {db} get emails)" != 2', within = "10ms" }
test = { time = "200ms", settle = "10ms", longest-fault = "100ms" }
"#;
const CLIENT: &str = "for key in orders emails; do
    redis-cli -u $1 incr $key || redis-cli -u $1 incr $key
done; true";

fn project(name: &str) -> PathBuf {
    let here = folder(name);
    write(&here, "system.toml", SYSTEM);
    write(&here, "client.sh", CLIENT);
    here
}

fn campaign(rest: &str) -> String {
    format!("campaign system.toml {OPTIONS} --revision v1 {rest}")
}

fn command(here: &Path, words: &str) -> Command {
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(here).args(words.split(' '));
    command
}

fn failing_verdict(here: &Path, words: &str) -> Value {
    let output = command(here, words).arg("--json").output().expect("it starts");
    assert_eq!(output.status.code(), Some(1), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).expect("it is JSON")
}

fn findings(verdict: &Value) -> Vec<String> {
    let groups = verdict["groups"].as_array().expect("it has groups").iter();
    let fields = ["finding", "check", "at", "seed"];
    let mut all = Vec::from_iter(groups.map(|it| json!(fields.map(|key| &it[key])).to_string()));
    all.sort();
    all
}

#[test]
fn two_workers_find_the_same_as_one_process_even_if_one_is_killed() {
    let [alone, first, second] = ["campaign-alone", "campaign-1", "campaign-2"].map(project);
    let expected = failing_verdict(&alone, &campaign("--runs 24 --out results"));
    let sim = failing_verdict(&alone, &format!("sim system.toml {OPTIONS} --runs 24 --keep-going"));
    assert_eq!(findings(&expected).len(), 2, "{expected}");
    assert_eq!(findings(&expected), findings(&sim));

    let server = nats::Server::start(nats::free_port(), Some(&folder("campaign-nats")));
    let words = campaign(&format!("--runs 24 --queue nats://127.0.0.1:{}", server.port));
    let mut killed = command(&first, &words).stdout(Stdio::null()).spawn().unwrap();
    while !server.is_at_work() {
        assert!(killed.try_wait().unwrap().is_none(), "the worker exited without taking a cycle");
        nats::pause();
    }
    let verdict = std::thread::scope(|scope| {
        let survivor = scope.spawn(|| failing_verdict(&second, &format!("{words} --out results")));
        killed.kill().unwrap();
        killed.wait().unwrap();
        survivor.join().unwrap()
    });
    assert_eq!(verdict, expected);
    let consumer = server.ask(&format!("CONSUMER.INFO.{}.workers", server.tasks()));
    assert!(consumer["delivered"]["consumer_seq"].as_u64() > Some(2), "no cycle was reassigned");

    // A difference in any report or recipe would show up in the field `different`.
    let merge = "merge ../campaign-2/results ../campaign-alone/results";
    assert_eq!(failing_verdict(&first, merge), expected);
    check(&first, "replay 1", 1, &["CHECK-FAILED", "the response is lost"]);
    write(&first, "client.sh", &CLIENT.replace("|| redis-cli -u $1 incr $key", ""));
    check(&first, "replay 1", 0, &[]);
}

#[test]
fn parts_merge_in_any_order_and_damaged_results_are_rejected() {
    let here = project("campaign-parts");
    check(&here, &campaign("--runs 20 --part 1/2 --out a"), 1, &["whole cycles: 0..24"]);
    check(&here, &campaign("--runs 20 --part 2/2 --out b"), 1, &["seeds 12..24"]);
    let merged = failing_verdict(&here, "merge a b");
    assert_eq!(merged, failing_verdict(&here, "merge b a b"));
    assert_eq!(findings(&merged), findings(&failing_verdict(&here, "merge a")));

    let file = fs::read_dir(here.join("b")).unwrap().next().unwrap().unwrap().path();
    let original: Value = serde_json::from_str(&read(&file)).unwrap();
    for (field, value, error) in [
        ("/version", json!(2), "upgrade splitbrain"),
        ("/content", json!(null), "is damaged"),
        ("/content/findings", json!([]), "checksum is wrong"),
        ("/content/seeds/start", json!(u64::MAX), "not a cycle"),
        ("/content/identity/file", json!("b/.other.toml"), "plain config file name"),
    ] {
        let mut changed = original.clone();
        *changed.pointer_mut(field).unwrap() = value;
        fs::write(&file, changed.to_string()).unwrap();
        check(&here, "merge a b", 3, &[error]);
    }
    check(&here, &campaign("--runs 24 --part 2/2 --out b"), 1, &["will run again"]);
    assert_eq!(merged, failing_verdict(&here, "merge a b"));
}

#[test]
fn accepted_findings_pass_unless_seeds_are_missing_or_the_campaign_differs() {
    let here = project("campaign-accepted");
    let accepted = "accepted.retries = { finding = 'CHECK-FAILED', reason = 'Known bug' }";
    write(&here, "system.toml", &format!("{SYSTEM}{accepted}"));
    let words = campaign("--runs 24 --part 1/2 --out a");
    check(&here, &words, 0, &["retries (CHECK-FAILED): Known bug", "not tested long outages"]);
    check(&here, &words, 0, &["these are existing results"]);
    check(&here, "merge a", 2, &["seeds 12..24 have no result"]);
    check(&here, &words.replace("lost-answer", "reset"), 3, &["not '--faults reset"]);
    check(&here, &words.replace("v1", "v2"), 3, &["revision \"v1\""]);
    write(&here, "system.toml", SYSTEM);
    check(&here, &words, 3, &["a different system.toml"]);
    check(&here, &campaign("--runs 24 --part 2/2 --out b"), 1, &[]);
    check(&here, "merge a b", 3, &["a different system.toml"]);
}

#[test]
fn results_are_not_reused_after_a_change_that_git_does_not_track() {
    let commit = "git init -q && git add system.toml && \
                  git -c user.name=Ann -c user.email=ann@example.com commit -qm Start";
    for (name, prepare) in [("campaign-no-git", "true"), ("campaign-untracked", commit)] {
        let here = project(name);
        write(&here, "system.toml", &SYSTEM.replace("!= 2", "!= never"));
        super::shops::sh(&here, prepare);
        let words = format!("campaign system.toml {OPTIONS} --runs 12 --out results");
        check(&here, &words, 0, &[]);

        write(&here, "worker.log", "Output is not code.");
        check(&here, &words, 0, &["these are existing results"]);

        write(&here, "client.sh", "exit 1");
        check(&here, &words, 3, &["the result is for revision"]);
    }
}
