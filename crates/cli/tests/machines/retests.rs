//! What makes a test of a `system.toml` fast must not change its result.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

const CHANGED: &str = "sim system.toml --only-races --changed";
const LOCKS: &str = "site-packages/locks.py";

/// A new checkout of the correct service.
fn project(test: &str) -> PathBuf {
    let here = folder(&format!("retests-{test}"));
    for file in ["app.py", "schema.sql", "system.toml"] {
        write(&here, file, &read(format!("{ROOT}/crates/cli/tests/machines/retests/{file}")));
    }
    fs::create_dir(here.join("site-packages")).unwrap();
    write(&here, LOCKS, "ROW_LOCK = ' for update'\n");
    here
}

fn edit(here: &Path, file: &str, old: &str, new: &str) {
    let text = read(here.join(file));
    assert!(text.contains(old), "{file} lacks {old}");
    write(here, file, &text.replace(old, new));
}

fn verdict(here: &Path, cache: &Path, words: &str, status: i32) -> Value {
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(here).args(words.split(' ')).arg("--json");
    command.env("XDG_CACHE_HOME", cache).env("PYTHONDONTWRITEBYTECODE", "1");
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(status), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn raced_requests(verdict: &Value) -> Vec<&str> {
    verdict["races"].as_array().unwrap().iter().map(|race| race["at"].as_str().unwrap()).collect()
}

#[test]
fn a_fresh_checkout_reuses_its_results_and_retests_an_edited_handler() {
    let cache = folder("retests-handler-cache");
    let first = verdict(&project("handler"), &cache, CHANGED, 0);
    assert_eq!(first["reused"]["pairs"], 0);

    let here = project("handler");
    let unchanged = verdict(&here, &cache, CHANGED, 0);
    assert_eq!(unchanged["reused"]["reason"], Value::Null);
    let all_pairs = unchanged["reused"]["pairs"].as_u64().unwrap();

    edit(&here, "app.py", "from numbers for update", "from numbers");
    // A failure is never reused.
    for _ in 0..2 {
        let edited = verdict(&here, &cache, CHANGED, 1);
        assert_eq!(raced_requests(&edited), ["POST /invoice"]);
        assert!(
            (1..all_pairs).contains(&edited["reused"]["pairs"].as_u64().unwrap()),
            "{edited:#}"
        );
    }
}

#[test]
fn the_faults_of_an_edited_handler_are_injected_again() {
    let here = project("faults");
    let cache = folder("retests-faults-cache");
    let words = "sim system.toml --no-races --changed --runs 3";
    verdict(&here, &cache, words, 0);
    let reused = |verdict: Value| verdict["reused"]["fault_points"].as_u64().unwrap();
    let unchanged = reused(verdict(&here, &cache, words, 0));
    edit(
        &here,
        "app.py",
        "sql.fetchone()[0] + 1])\n\n\ndef invoice",
        "1 + sql.fetchone()[0]])\n\n\ndef invoice",
    );
    assert!((1..unchanged).contains(&reused(verdict(&here, &cache, words, 0))));
}

#[test]
fn a_bug_outside_the_handlers_is_found() {
    let cache = folder("retests-elsewhere-cache");
    let bugs = [
        ("system.toml", "VOTE_LOCK = \"for update\"", "VOTE_LOCK = \"\"", "POST /vote"),
        (LOCKS, " for update", " for share", "POST /like"),
        ("schema.sql", "name text unique)", "name text)", "POST /tag"),
    ];
    for (file, old, new, request) in bugs {
        let here = project("elsewhere");
        verdict(&here, &cache, CHANGED, 0);
        edit(&here, file, old, new);
        let broken = verdict(&here, &cache, CHANGED, 1);
        assert_eq!(raced_requests(&broken), [request]);
        assert_eq!(broken["reused"]["pairs"], json!(0));
    }
}

#[test]
fn a_correct_service_with_an_in_memory_cache_passes() {
    let here = project("memory");
    let text = read(here.join("system.toml"));
    let (settings, _) = text.split_once("[clients]").unwrap();
    let visit = r#"clients.user.requests = [
        { post = "{app}/tag", json = { name = "{unique}" } },
        { post = "{app}/like" },
        { post = "{app}/vote" },
        { post = "{app}/rename", json = { user = "{unique}", name = "Ada" } },
    ]"#;
    write(&here, "system.toml", &format!("{settings}{visit}"));
    let text = check(&here, "sim system.toml --only-races", 0, &["passed"]);
    assert!(!text.contains("unconfirmed"), "{text}");
}

#[test]
fn the_number_of_threads_does_not_change_the_verdict() {
    let (here, cache) = (project("threads"), folder("retests-threads-cache"));
    edit(&here, "app.py", "from numbers for update", "from numbers");
    write(&here, LOCKS, "ROW_LOCK = ''\n");
    let [one, three] = [1, 3].map(|threads| {
        let words = format!("sim system.toml --keep-going --runs 3 --threads {threads}");
        let verdict = verdict(&here, &cache, &words, 1);
        assert_eq!(raced_requests(&verdict).len(), 2);
        ["story", "fault_points", "not_tested", "runs"].map(|field| verdict[field].clone())
    });
    assert_eq!(one, three);
}

#[test]
fn a_race_that_was_shown_can_be_replayed_after_ctrl_c() {
    let here = project("interrupted");
    write(&here, LOCKS, "ROW_LOCK = ''\n");
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(&here).args(["sim", "system.toml", "--threads", "1"]);
    let mut test = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(test.stderr.take().unwrap());
    let mut lines = progress.by_ref().lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("RACE-DATA, unconfirmed")));
    assert!(lines.any(|line| line.contains("splitbrain replay 1")));
    kill(Pid::from_raw(test.id().cast_signed()), Signal::SIGINT).unwrap();
    progress.read_to_end(&mut Vec::new()).unwrap();
    assert!(!test.wait().unwrap().success());
    check(&here, "replay 1", 1, &["RACE-DATA", "lost update", "app.py:"]);
}

#[test]
fn a_long_visit_fits_on_one_screen_unless_the_verdict_is_verbose() {
    let here = folder("retests-screen");
    let mut requests = String::new();
    for section in ["shop", "blog", "help", "news", "team"] {
        fs::create_dir(here.join(section)).unwrap();
        for page in ["one", "two", "list", "top", "old", "new"] {
            write(&here, &format!("{section}/{page}"), "");
            requests += &format!("{{ get = \"{{app}}/{section}/{page}\" }},");
        }
    }
    let machines = "machines.app = \"python3 -m http.server {port}\"";
    write(&here, "system.toml", &format!("{machines}\nclients.user.requests = [{requests}]"));
    let lines = |option: &[&str]| {
        let mut command = Command::new(SPLITBRAIN);
        command.current_dir(&here).args(["sim", "system.toml", "--seed", "0"]).args(option);
        String::from_utf8(command.output().unwrap().stdout).unwrap().lines().count()
    };
    assert!((10..=24).contains(&lines(&[])));
    assert!(lines(&["--verbose"]) > 30);
}
