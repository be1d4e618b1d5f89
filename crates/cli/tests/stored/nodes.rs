//! The runs, schedules, campaign results and baselines that each release saved for built-in nodes.

use std::path::Path;

use serde_json::Value;

use super::{check, for_each_release, read};

const RUN: &str = ".splitbrain/runs/0001-primary-backup";

#[test]
fn a_failing_run_still_finds_its_bug() {
    for_each_release("run", "node", |directory| {
        let finding = finding(&directory.join(RUN));

        check(directory, "replay 1", 1, &finding);
        check(directory, "replay 1 --found", 1, "LIN-");
        check(directory, &format!("check {RUN}/history.jsonl"), 1, &finding);
    });
}

#[test]
fn traces_keep_every_event() {
    for_each_release("trace", "node", |directory| {
        let lines = read(&directory.join(RUN).join("trace.jsonl")).lines().count();

        for name in ["trace.jsonl", "trace.sbt"] {
            if directory.join(RUN).join(name).exists() {
                let events = check(directory, &format!("convert {RUN}/{name} --to events"), 0, "");
                assert_eq!(events.lines().count(), lines, "{name}");
            }
        }
    });
}

#[test]
fn a_schedule_still_finds_its_bug() {
    for_each_release("schedule", "node", |directory| {
        check(directory, "replay 2", 1, "one value is chosen");
    });
}

#[test]
fn campaign_results_merge() {
    for_each_release("campaign", "node/campaign", |directory| {
        let saved: Value = read(&directory.join("campaign/verdict.json")).parse().unwrap();
        let output = check(directory, "merge campaign --json", 1, "");

        // Standard error follows the JSON.
        let mut values = serde_json::Deserializer::from_str(&output).into_iter::<Value>();
        let merged = values.next().unwrap().unwrap();

        for key in ["worlds", "worlds_failed", "findings"] {
            assert_eq!(merged[key], saved[key], "{key}");
        }
    });
}

#[test]
fn a_node_is_no_worse_than_its_baseline() {
    for_each_release("baseline", "node/baseline.json", |directory| {
        check(directory, "compare abd --baseline baseline.json", 0, "abd");
    });
}

/// The ID of the finding in a run's verdict.
fn finding(run: &Path) -> String {
    let verdict: Value = read(&run.join("verdict.json")).parse().expect("it is JSON");
    let id = &verdict["failure"]["findings"][0]["id"];

    id.as_str().expect("the run has failed").into()
}
