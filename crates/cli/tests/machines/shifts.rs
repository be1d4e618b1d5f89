//! On-call shifts, played through standard input.

#[path = "shifts/rust.rs"]
mod rust;

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use splitbrain_builder::Patch;

use super::shops::sh;
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

fn new_lab(name: &str) -> PathBuf {
    let lab = folder(&format!("shift-{name}"));
    check(&lab, "init .", 0, &["Go on call"]);
    lab
}

fn watch(lab: &Path, seed: u64) -> Command {
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(lab).args(["watch", "shift", &format!("--seed={seed}")]);
    command
}

#[track_caller]
fn play(lab: &Path, seed: u64, input: &str, expected: &[&str]) -> String {
    write(lab, "input", input);
    let (status, text) =
        told(watch(lab, seed).stdin(File::open(lab.join("input")).expect("it exists")));
    assert!(status == 0 && expected.iter().all(|it| text.contains(it)), "{status}: {text}");
    assert!(!text.contains("differs from the recorded"), "{text}");
    text
}

/// It is printed outside any lab, so that it is not recorded.
fn answer_sheet(seed: u64, language: &str) -> String {
    let mut hint = Command::new(SPLITBRAIN);
    hint.current_dir("/").args(["hint", "shift", "--answers", &format!("--seed={seed}")]);
    hint.args(["--language", language]);
    String::from_utf8(hint.output().expect("it starts").stdout).expect("it is text")
}

fn title(sheet: &str) -> &str {
    sheet.lines().nth(1).expect("the sheet has a title").trim()
}

fn commands(sheet: &str, heading: &str) -> String {
    let sections = sheet.split("\n\n").filter(|it| it.starts_with(heading));
    sections
        .flat_map(str::lines)
        .filter_map(|it| Some(format!("{}\n", it.strip_prefix("    ")?)))
        .collect()
}

/// Replaces the shift's code with the patched starter code.
fn apply(patch: &Path, shift: &Path) {
    sh(shift, &format!("cp '{ROOT}'/course/shift/service/* ."));
    apply_to(patch, shift);
}

fn apply_to(patch: &Path, shift: &Path) {
    for patch in Patch::parse_all(&read(patch), usize::MAX).expect("it is a patch") {
        write(shift, &patch.file, &patch.apply(&read(shift.join(&patch.file))).expect("it fits"));
    }
}

fn entries(directory: impl AsRef<Path>) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).expect("it exists").flatten().map(|it| it.path())
}

/// The directories of the causes that have this file.
#[expect(clippy::disallowed_methods, reason = "CI selects one cause for each job")]
fn selected_causes(file: &str) -> Vec<PathBuf> {
    let only = std::env::var("SPLITBRAIN_BUGS").ok();
    let mut causes = Vec::from_iter(entries(format!("{ROOT}/course/shift/causes")));
    causes
        .retain(|it| it.join(file).exists() && only.as_ref().is_none_or(|name| it.ends_with(name)));
    assert!(!causes.is_empty());
    causes
}

#[test]
fn each_cause_rewards_its_answers_and_rejects_mistakes() {
    for cause in selected_causes("fix.patch") {
        let manifest = read(cause.join("cause.toml"));
        let seed = (1..=8).find(|it| manifest.contains(title(&answer_sheet(*it, "js")))).unwrap();
        let (lab, sheet) = (&new_lab(&seed.to_string()), &answer_sheet(seed, "js"));
        let shift = &lab.join(format!("shifts/{seed}"));
        let harmful = commands(sheet, "What makes it worse") + "end\n";
        play(lab, seed, &harmful, &["✗ mitigated", "made the outage worse"]);
        check(lab, "reset shift", 0, &["attempt-1"]);
        let answers = commands(sheet, "How to stop") + &commands(sheet, "How to repair") + "end\n";
        let text = play(lab, seed, &answers, &["✓ mitigated", "✓ repaired", "attempt 2"]);
        assert!(text.find(title(sheet)) > text.find("is over"), "{text}");

        // Unchanged code is rejected without being run.
        write(shift, "unused.js", "");
        let text = check(lab, "check shift", 1, &["✗ fixed"]);
        assert!(!text.contains("not changed"), "{text}");
        assert!(cause.join("wrong/removes-the-feature.patch").exists());
        for wrong in entries(cause.join("wrong")) {
            apply(&wrong, shift);
            let (status, text) = told(Command::new(SPLITBRAIN).current_dir(shift).arg("check"));
            assert!(status == 1 && !text.contains("syntax error"), "{}: {text}", wrong.display());
        }
        let designs = Some(cause.join("second")).filter(|it| it.exists());
        for fix in designs.into_iter().flat_map(entries).chain([cause.join("fix.patch")]) {
            apply(&fix, shift);
            check(lab, "check shift", 0, &["✓ fixed", "splitbrain report"]);
        }
        check(lab, "progress", 0, &[&format!("*** shift {seed} attempt 2, no hints")]);
    }
}

#[test]
fn a_killed_shift_resumes_and_replays_with_its_input_and_deploys() {
    let lab = &new_lab("killed");
    let mut child = watch(lab, 1).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let input = b"hint\npsql\ncreate table mine as select 6 * 7 as n;\nexit\necho kept | rev > saved.csv\nwait 1\n";
    child.stdin.as_mut().unwrap().write_all(input).unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("Waited")));
    check(lab, "reset shift", 3, &["another terminal"]);
    child.kill().unwrap();
    child.wait().unwrap();
    check(lab, "list", 0, &["Resume it: splitbrain watch shift"]);
    check(lab, "check shift", 3, &["type 'end'"]);
    check(&lab.join("shifts/1"), "check --json", 3, &["type 'end'"]);
    check(lab, "hint shift", 0, &["Hint 2 of"]);
    check(lab, "hint shift --seed 1 --answers", 0, &["The lasting fix"]);

    let shift = &lab.join("shifts/1");
    sh(
        shift,
        r#"printf '{"at_ms":' >> journal.jsonl; sed -i '1i console.log("my release");' server.js"#,
    );
    write(shift, "query.sql", "select 'found ' || n from mine");
    let expected = ["found 42", "tpek", "my release", "no older release"];
    let input = "psql -f query.sql; cat saved.csv\ndeploy\nlogs release\nrollback\nrollback\nrollback\nend\n";
    let text = play(lab, 1, input, &expected);
    assert!(text.contains("2 hints, saw the answer sheet"), "{text}");
    assert!(read(shift.join("TIMELINE.md")).contains("create table mine"));
    assert!(read(shift.join("POSTMORTEM.md")).contains("## Impact"));
    sh(shift, "rm query.sql; sed -i 1d server.js");
    check(lab, "replay shift", 0, &expected);
}

#[test]
fn a_portfolio_shows_a_shift_and_verify_rejects_false_claims() {
    let (lab, seed) = (&new_lab("portfolio"), 6);
    let input = commands(&answer_sheet(seed, "js"), "How to stop") + "note <b>locks\n";
    let input = input + "curl -s partner:8080/internal/conditions\n";
    let input = input + "cat ../../system.toml\nend\n";
    play(lab, seed, &input, &["no such route", "No such file", "✓ mitigated"]);
    write(lab, "shifts/6/POSTMORTEM.md", "## Cause\nA slow export.\n## Fix\nComing soon.");
    check(lab, "report", 0, &["1 on-call shift", "still needs text under Fix"]);
    let result = read(lab.join("shifts/6/result.json"));
    write(lab, "shifts/6/result.json", &result.replace(r#""fixed": false"#, r#""fixed": true"#));
    check(lab, "report", 0, &["Grading shift 6"]);
    assert_eq!(read(lab.join("shifts/6/result.json")), result);
    let page = read(lab.join("report.html"));
    for part in ["if nobody acts", "pg_terminate_backend", "A slow export.", "is a draft"] {
        assert!(page.contains(part) && !page.contains("Coming soon"), "{part}: {page}");
    }
    assert!(read(lab.join("shifts/6/TIMELINE.md")).contains("note <b>locks"));
    sh(lab, "git init -q && git add -A && git checkout-index -a --prefix=clone/");
    check(lab, "verify clone", 2, &["shift 6", "need --real"]);
    let mut verify = Command::new(SPLITBRAIN);
    verify.current_dir(lab).args(["verify", "--real", "clone"]).env("PATH", lab);
    let (status, text) = told(&mut verify);
    assert!(status == 2 && text.contains("? shift 6") && text.contains("nodejs"), "{text}");
    check(lab, "verify --real clone", 0, &["✓ shift 6", "mitigated", "harmed here"]);
    let baseline = "harmed_without_action&quot;: ";
    write(lab, "clone/report.html", &page.replace(baseline, &format!("{baseline}9")));
    check(lab, "verify --real clone", 1, &["the harm differs"]);
    sh(lab, "echo // >> clone/shifts/6/server.js");
    check(lab, "verify clone", 1, &["its files were changed"]);
}

#[test]
fn a_foreign_journal_needs_consent_and_cannot_edit_the_tests() {
    let lab = &new_lab("foreign");
    // The process ID keeps an earlier run of this test from having accepted the same journal.
    let journal = format!(
        r#"{{"format":"splitbrain-shift","version":1,"seed":1}}
{{"at_ms":{},"action":"shell","command":"echo >> ../../test/audit.py"}}
{{"at_ms":0,"action":"end","assistance":{{}}}}
"#,
        std::process::id()
    );
    sh(lab, &format!("mkdir shifts; cp -r '{ROOT}/course/shift/service' shifts/1"));
    write(lab, "shifts/1/journal.jsonl", &journal);
    for command in ["watch shift", "check shift", "replay shift"] {
        check(lab, command, 3, &["not sandboxed", "--real"]);
    }
    assert!(!lab.join(".splitbrain/shifts").exists());
    let text = check(lab, "check shift --real", 1, &[]);
    assert!(!text.contains("audit.py was changed"), "{text}");
    let result: Value = serde_json::from_str(&read(lab.join("shifts/1/result.json"))).unwrap();
    assert!(result["mitigated"] == false && result["repaired"] == false, "{result}");
    check(lab, "report", 0, &["0 of 3 medals"]);
    write(lab, "shifts/1/journal.jsonl", &journal.replace("echo", "true"));
    check(lab, "check shift", 3, &["--real"]);
}

#[test]
fn a_shift_that_cannot_start_says_why_and_is_not_an_attempt() {
    let lab = &new_lab("missing");
    let (status, text) = told(watch(lab, 1).env("PATH", lab));
    assert!(status == 3 && text.contains("apt install nodejs"), "{text}");
    let script = "echo 0 > /proc/sys/user/max_user_namespaces && exec \"$0\" watch shift";
    let mut restricted = Command::new("unshare");
    restricted.current_dir(lab).args(["--map-root-user", "sh", "-c", script, SPLITBRAIN]);
    let (status, text) = told(&mut restricted);
    assert!(status == 3 && text.contains("shifts need simulation"), "{text}");
    assert!(!text.contains("splitbrain chaos"), "{text}");
    check(lab, "shift", 3, &["splitbrain watch shift"]);
    assert!(!read(lab.join("shifts/history.json")).contains("attempts"));
    check(lab, "check shift", 3, &["has not started"]);
    check(lab, "watch shift --seed 0", 3, &["--seed"]);
}

#[test]
fn the_answer_sheet_does_not_write_through_a_link() {
    let lab = &new_lab("link");
    sh(lab, "echo '{}' > notes; mkdir shifts; ln -s ../notes shifts/history.json");
    check(lab, "hint shift --seed 1 --answers", 3, &["is a symlink"]);
    assert_eq!(read(lab.join("notes")), "{}\n");
}

#[test]
fn a_directory_named_shift_is_still_a_path_outside_a_lab() {
    let here = &folder("shift-path");
    sh(here, "mkdir shift other");
    let expected = check(here, "replay other", 3, &[]).replace("other", "shift");
    check(here, "replay shift", 3, &[&expected]);
}

#[test]
fn every_release_and_reference_fix_is_typed() {
    let (here, source) = (&folder("shift-javascript"), Path::new(ROOT).join("course/shift"));
    sh(
        here,
        &format!("cp '{ROOT}'/demos/shop/express/package*.json '{ROOT}'/course/shift/service/* ."),
    );
    let fixes = entries(source.join("causes")).map(|cause| cause.join("fix.patch"));
    let releases = ["previous.patch", "offers.patch"].map(|name| source.join(name));
    for (number, patch) in fixes.filter(|fix| fix.exists()).chain(releases).enumerate() {
        let release = here.join(format!("releases/{number}"));
        fs::create_dir_all(&release).unwrap();
        apply(&patch, &release);
    }
    sh(here, "npm ci --no-audit --no-fund --ignore-scripts && npm run check -- releases/*/*.js");
}
