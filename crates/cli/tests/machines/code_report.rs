//! Source lines and row changes in each kind of report.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder};

/// The wallet, with some of its text replaced.
fn wallet(name: &str, edits: &[(&str, &str)]) -> PathBuf {
    let here = folder(&format!("code-report-{name}"));
    for file in ["app.py", "client.py", "schema.sql", "system.toml"] {
        let text = read(format!("{ROOT}/demos/wallet/{file}"));
        write(&here, file, &edits.iter().fold(text, |text, it| text.replace(it.0, it.1)));
    }
    here
}

#[test]
fn every_report_has_the_line_and_none_has_a_secret() {
    let edits = [
        ("(id, amount))", "(id, amount))  # BANK_KEY = 'in-the-c0de'"),
        ("amount int not null", "amount int not null, password text default 'in-the-r0w'"),
    ];
    let here = wallet("duplicate", &edits);
    let mut sim = Command::new(SPLITBRAIN);
    sim.args(["sim", "system.toml", "--no-races"]).current_dir(&here);
    sim.env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", here.parent().unwrap());
    let output = String::from_utf8(sim.output().unwrap().stdout).unwrap();
    let (screen, annotation) = output.split_once("::error file=").expect(&output);
    assert!(annotation.contains("duplicate/app.py,line=7,title=ONCE-DUPLICATE::"), "{output}");
    assert_eq!(annotation.lines().count(), 1);
    assert!(screen.lines().count() <= 22 && screen.contains("100000 → 99990"), "{screen}");
    let saved = |name| read(here.join(".splitbrain/runs/latest").join(name));
    for text in [screen, &saved("bug-report.md")] {
        assert!(text.contains("is at app.py:7 in charge, called from app.py:14"), "{text}");
    }
    let verdict: Value = serde_json::from_str(&saved("verdict.json")).unwrap();
    assert_eq!(verdict["source"]["stack"][0]["line"], 7);
    let calls = saved("calls.json");
    assert!(calls.contains("BANK_KEY") && calls.contains("password"), "{calls}");
    for text in ["bug-report.md", "calls.json", "story.txt", "verdict.json"].map(saved) {
        assert!(!text.contains("in-the-"), "{text}");
    }
}

#[test]
fn a_hang_without_faults_says_where_it_waits() {
    let edits = [
        ("import json, os,", "import threading; slots = threading.Semaphore(4); import json, os,"),
        ("body = json.loads", "slots.acquire(); body = json.loads"),
    ];
    let here = wallet("hang", &edits);
    for command in ["sim system.toml", "replay"] {
        check(&here, command, 2, &["requests wait at app.py:12 in do_POST"]);
    }
}
