//! The runs, bug reports, regression tests and campaign results that each release saved for a
//! `system.toml`.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::{check, entries, for_each_release, read};

const DUPLICATE: &str = "ONCE-DUPLICATE";

#[test]
fn a_failing_run_finds_its_bug_until_it_is_fixed() {
    for_each_release("wallet", "wallet", |wallet| {
        let output = check(wallet, "replay 1 --trust", 1, DUPLICATE);
        assert!(output.contains("an earlier splitbrain"), "{output}");

        fix(wallet);
        check(wallet, "replay 1 --trust", 0, "");
    });
}

#[test]
fn a_bug_report_finds_its_bug() {
    let report = ".splitbrain/runs/0001-wallet/bug-report.md";

    for_each_release("bug-report", &format!("wallet/{report}"), |wallet| {
        check(wallet, &format!("replay {report} --trust"), 1, DUPLICATE);
    });
}

#[test]
fn a_saved_race_still_happens() {
    for_each_release("race", "race", |shop| {
        check(shop, "replay 1 --trust", 1, "RACE-DATA");
    });
}

#[test]
fn a_regression_test_fails_until_its_bug_is_fixed() {
    for (project, name, finding) in
        [("wallet", "lost-answer", DUPLICATE), ("race", "race", "RACE-DATA")]
    {
        let file = format!("system.regressions/{name}.json");

        for_each_release("regression", &format!("{project}/{file}"), |directory| {
            let output = check(directory, "sim system.toml --json", 1, finding);
            let has_failed = output.replace(' ', "").contains(r#""status":"failed""#);
            assert!(has_failed, "the search found the bug, but the test did not:\n{output}");

            fix(directory);
            check(directory, &format!("replay {file} --trust"), 0, "");
        });
    }
}

#[test]
fn campaign_results_merge() {
    for_each_release("system-campaign", "wallet/campaign", |wallet| {
        let saved: Value = read(&wallet.join("campaign/verdict.json")).parse().unwrap();
        let finding = saved["groups"][0]["finding"].as_str().unwrap();

        // `merge` saves the run of each finding.
        check(wallet, "merge campaign", 1, finding);
        check(wallet, "replay latest --trust", 1, "");
    });
}

/// Replaces each file `NAME` with `NAME.fixed`, if there is one.
fn fix(project: &Path) {
    for file in entries(project) {
        if file.extension().is_some_and(|extension| extension == "fixed") {
            fs::rename(&file, file.with_extension("")).expect("the project is writable");
        }
    }
}
