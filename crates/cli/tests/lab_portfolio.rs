//! The portfolio as its readers get it: in a fresh clone, as a README and as a page.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use serde_json::{Value, json};
use splitbrain_core::Fingerprint;
use splitbrain_course::folder::exercises;

use crate::lab::Lab;

const RUST_SHIFT: &str = "shifts/1000002";
const OLD_SHIFT: &str = "shifts/347";
const NO_HELP: &str = r#""assistance":{"attempt":1,"hints":0,"saw_answers":false,"saw_answers_before_fix":false,"knew_cause":false}"#;

#[test]
fn a_shift_opens_the_portfolio_and_shows_the_work() {
    let lab = Lab::new("portfolio-of-shifts");
    add_rust_shift(&lab);
    add_old_shift(&lab);
    let postmortem = "## Cause\n\nA *dropped* future.\n\n## Fix\n\n```rust\ntokio::spawn";
    lab.write(&format!("{RUST_SHIFT}/POSTMORTEM.md"), postmortem);
    let output = lab.says("report --author Sam", 0, "2 on-call shifts (6 of 7 medals)");
    assert!(!output.contains("warning"), "{output}");

    let clone = clone_with_working_links(&lab);
    let readme = clone.read("README.md");
    assert_in_order(
        &readme,
        &[
            "# On call: ",
            "from 90 to 12",
            "](portfolio/shift-1000002.svg)",
            "A dropped future.",
            "in Rust and JavaScript",
            "### Shift 1000002",
            "](portfolio/shift-1000002.svg)",
            "1. At 15.0 s: `` redis-cli set `<script>` 0 ``",
            "20. At 34.0 s: `` redis-cli set `<script>` 19 ``",
            "Cause: Requests stop halfway",
            "Evidence: `traces failed`",
            "+select '<script>';",
            "#### Cause",
            "### Shift 347",
            "**Language:** JavaScript",
            "### Rubric",
            "in Rust also needs cargo",
        ],
    );
    for absent in ["`status`", "`wait", "hgetall", "Written in Rust", "shift-347.svg"] {
        assert!(!readme.contains(absent), "{absent}:\n{readme}");
    }
    assert_eq!(readme.matches("![Customers harmed").count(), 1, "{readme}");
    let chart = clone.read("portfolio/shift-1000002.svg");
    assert!(chart.contains(">90<") && chart.contains(">12<") && chart.contains("–20<"), "{chart}");
    let page = clone.read("report.html");
    assert!(page.contains("<ins>+select") && !page.contains("<script"), "{page}");
    clone.says("verify .", 2, "need --real");
}

#[test]
fn linked_evidence_is_published_and_dead_links_become_text() {
    let lab = Lab::new("portfolio-of-links");
    add_old_shift(&lab);
    let evidence = format!("{OLD_SHIFT}/evidence");
    lab.write(&format!("{evidence}/my logs.txt"), "429");
    lab.write(&format!("{evidence}/drill/charts.svg"), "<svg/>");
    lab.write(&format!("{evidence}/huge.txt"), &"x".repeat(17 << 20));
    lab.write(&format!("{evidence}/unlinked.txt"), "private");
    lab.write(".env", "private");
    lab.write(".gitignore", &(lab.read(".gitignore") + ".env\n"));
    symlink(lab.0.join(".env"), lab.0.join(&evidence).join("link.txt")).unwrap();
    let good = "[logs](<evidence/my logs.txt#L1>) [drill](evidence/drill/) [top](#cause) \
        ![chart][c] <sam@example.org>\n\n[c]: evidence/drill/charts.svg";
    let dead = [
        ("evidence/huge.txt", "up to 16 MB"),
        ("evidence/link.txt", "symlinks are not followed"),
        ("evidence/typo.txt", "no such file"),
        ("../../.env", "Git ignores it"),
        ("../../../outside.txt", "not a path inside the repository"),
        ("evidence/%2e%2e/%2e%2e/%2e%2e/.env", "not a path inside the repository"),
        ("#nowhere", "no such heading"),
    ];
    let links = dead.map(|(address, _)| format!("[dead]({address})")).join(" ");
    lab.write(&format!("{OLD_SHIFT}/POSTMORTEM.md"), &format!("## Cause\n\n{links}\n\n{good}"));
    let output = lab.says("report", 0, "");
    assert_eq!(output.matches("became plain text").count(), dead.len(), "{output}");
    for (_, reason) in dead {
        assert!(output.contains(reason), "{reason}:\n{output}");
    }

    let clone = clone_with_working_links(&lab);
    let readme = clone.read("README.md");
    assert!(!readme.contains("[dead]") && readme.contains("<sam@example.org>"), "{readme}");
    assert!(readme.contains("[top](#cause)") && readme.contains("shift-347.svg"), "{readme}");
    let copies = git(&lab, &["ls-files", "portfolio/evidence/shifts/347"]);
    let copies = copies.replace("portfolio/evidence/shifts/347/", "");
    assert_eq!(copies, "drill/charts.svg\nmy logs.txt\n");

    // A clone lacks the original evidence, but must keep the copies while they are linked.
    clone.says("init .", 0, "");
    clone.says("report", 0, "");
    assert_eq!(clone.read("portfolio/evidence/shifts/347/my logs.txt"), "429");
    clone.write(&format!("{OLD_SHIFT}/POSTMORTEM.md"), "## Cause\n\nRetries.");
    clone.says("report", 0, "");
    assert!(!clone.0.join("portfolio/evidence").exists());
    assert_eq!(clone.read(".splitbrain/unused/portfolio/evidence/shifts/347/my logs.txt"), "429");
}

#[test]
fn a_report_only_regrades_changed_solutions() {
    let lab = Lab::new("portfolio-of-saved-grades");
    let solution = exercises().iter().find(|one| one.name == "echo").unwrap().solution;
    let (source, program) = ("exercises/echo/echo.rs", lab.0.join("target/splitbrain/echo"));
    lab.write(source, solution);
    lab.says("check echo", 0, "");
    fs::remove_file(&program).unwrap();

    lab.says("report", 0, "has 1 exercise");
    assert!(!program.exists(), "nothing is compiled");
    lab.says("verify .", 0, "confirmed");

    lab.write(source, &solution.replace("EchoOk { echo }", "EchoOk { echo: echo + \"!\" }"));
    lab.says("report", 3, "left out echo");
}

#[test]
fn the_warm_up_is_left_out_and_only_a_blank_start_has_a_share() {
    let lab = Lab::new("portfolio-of-exercises");
    let solution = |name| exercises().iter().find(|one| one.name == name).unwrap().solution;
    let source = "exercises/unique-ids/unique_ids.rs";
    lab.write("exercises/echo/echo.rs", solution("echo"));
    lab.says("reset unique-ids --blank", 0, "blank page");
    lab.write(source, &solution("unique-ids").replace("get() + 1", "get() * 2"));
    lab.says("check unique-ids", 1, "");
    lab.write(source, solution("unique-ids"));
    lab.says("report", 0, "leaves out echo");
    assert_in_order(&lab.read("README.md"), &["I solved", "/diagram.svg)", "share of the code"]);

    lab.says("note Forgetful.", 0, "");
    lab.says("reset unique-ids", 0, "Restored");
    lab.write(source, solution("unique-ids"));
    lab.says("report", 0, "has 1 exercise");
    let readme = clone_with_working_links(&lab).read("README.md");
    assert_in_order(
        &readme,
        &[
            "I fixed and explained a bug",
            "/diagram.svg)",
            "### Unique ids without coordination (Rust)\n",
            "Forgetful.",
            "\n-        let boot",
        ],
    );
    assert!(!readme.contains("echo") && !readme.contains("share of"), "{readme}");
}

/// A shift in Rust with a diagnosis, and many actions.
fn add_rust_shift(lab: &Lab) {
    let mut journal = String::from(
        r#"{"format":"splitbrain-shift","version":2,"seed":1000002,"language":"rust"}
{"at_ms":14000,"action":"traces","words":["failed"],"count":3}
{"at_ms":14000,"action":"status"}
{"at_ms":14000,"action":"shell","command":"redis-cli hgetall settings"}
{"at_ms":14500,"action":"wait","ms":500}
"#,
    );
    for step in 0..20 {
        let at_ms = 15_000 + 1_000 * step;
        let command = format!("redis-cli set `<script>` {step}");
        journal += &format!("{{\"at_ms\":{at_ms},\"action\":\"shell\",\"command\":{command:?}}}\n");
    }
    let cause = "Requests stop halfway when their customers disconnect";
    let diagnosis = format!(r#""diagnosis":{{"causes":["{cause}"],"evidence":[0]}}"#);
    journal += &format!("{{\"at_ms\":35000,\"action\":\"end\",{NO_HELP},{diagnosis}}}\n");
    let result = json!({
        "seed": 1_000_002,
        "language": "rust",
        "cause": "A checkout is cancelled between two writes",
        "harmed": 12,
        "harmed_without_action": 90,
        "fixed": true,
        "diagnosed": true,
        "diagnosis": { "causes": [cause], "evidence": ["traces failed"] },
        "paged_ms": 14_000,
        "harm_by_second": Vec::from_iter(0..=12),
        "harm_by_second_without_action": Vec::from_iter(0..=90),
    });
    add_shift(lab, RUST_SHIFT, &journal, result);
}

/// A shift as splitbrain 0.4.0 saved it.
fn add_old_shift(lab: &Lab) {
    let journal = format!(
        r#"{{"format":"splitbrain-shift","version":1,"seed":347}}
{{"at_ms":14000,"action":"rollback"}}
{{"at_ms":20000,"action":"end",{NO_HELP}}}
"#
    );
    let result = json!({
        "seed": 347,
        "cause": "Retries keep the courier overloaded",
        "harmed": 19,
        "harmed_without_action": 114,
        "fixed": false,
    });
    add_shift(lab, OLD_SHIFT, &journal, result);
}

/// Saves a result that matches its files, so that `report` doesn't have to run the shop.
fn add_shift(lab: &Lab, directory: &str, journal: &str, mut result: Value) {
    let script = "select '<script>';\n";
    let code = BTreeMap::from([("repair.sql", script)]);
    result["files"] = json!(format!("{:016x}", Fingerprint::of(&(journal, code)).0));
    result["page"] = json!("Requests are failing. <script>");
    result["duration_ms"] = json!(6_000);
    result["mitigated"] = json!(true);
    result["repaired"] = json!(true);
    result["assistance"] = json!({ "attempt": 1 });
    lab.write(&format!("{directory}/journal.jsonl"), journal);
    lab.write(&format!("{directory}/repair.sql"), script);
    lab.write(&format!("{directory}/result.json"), &result.to_string());
    lab.write(&format!("{directory}/TIMELINE.md"), "# Timeline\n");
}

/// Checks out what Git would publish, and follows every link in the README and the page.
fn clone_with_working_links(lab: &Lab) -> Lab {
    git(lab, &["init", "--quiet"]);
    git(lab, &["add", "--all"]);
    git(lab, &["checkout-index", "--all", "--prefix=target/clone/"]);
    let clone = Lab(lab.0.join("target/clone"));
    let readme = clone.read("README.md");
    let page = clone.read("report.html");
    let in_readme = readme.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let in_page = page.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next());
    for address in in_readme.chain(in_page).filter(|address| !address.contains(':')) {
        let (file, anchor) = address.split_once('#').unwrap_or((address, ""));
        let exists = if file.is_empty() {
            page.contains(&format!("<a name=\"{anchor}\">"))
        } else {
            fs::exists(clone.0.join(file.replace("%20", " "))).unwrap_or(false)
        };
        assert!(exists, "the link to {address} is dead:\n{readme}");
    }
    assert_eq!(page.matches("<img src=\"data:").count(), readme.matches("![").count());
    clone
}

fn git(lab: &Lab, arguments: &[&str]) -> String {
    let output = Command::new("git").current_dir(&lab.0).args(arguments).output();
    let output = output.expect("git is installed");
    assert!(output.status.success(), "git {arguments:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let found = rest.split_once(part);
        (_, rest) = found.unwrap_or_else(|| panic!("{part:?} is missing or too early:\n{text}"));
    }
}
