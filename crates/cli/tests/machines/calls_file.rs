//! `calls.json`, which the viewer shows.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::folder;
use super::stack::{ROOT, check, read, write};

const SYSTEM: &str = r#"
env.API_TOKEN = "s3cr3t-value"
machines.db = "redis"
clients.client = "echo $API_TOKEN; until redis-cli -u {db} rpush ids $API_TOKEN; do :; done"

[checks.once]
run = "redis-cli -u {db} lrange ids 0 -1; test $(redis-cli -u {db} llen ids) -le 1 # s3cr3t-value"
within = "100ms"
"#;

fn fields(value: &Value) -> BTreeSet<&String> {
    value.as_object().expect("it is an object").keys().collect()
}

#[test]
fn a_saved_run_has_its_fault_and_its_checks_output_but_no_secrets() {
    let here = folder("calls-file");
    write(&here, "system.toml", SYSTEM);
    check(&here, "sim system.toml --faults lost-response", 1, &["CHECK-FAILED"]);
    let text = read(here.join(".splitbrain/runs/latest/calls.json"));
    assert!(!text.contains("s3cr3t"), "{text}");
    let file: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(file["finding"]["check"]["rows"], json!([["***"], ["***"]]));
    let [lost, retry] = &file["calls"].as_array().unwrap()[..] else { panic!("{text}") };
    assert_eq!(file["events"][0]["call"], lost["id"]);
    assert_eq!([&lost["reply"]["undelivered"], &retry["response"]], ["1", "2"]);
    assert_eq!([&lost["step"], &lost["reply"]["step"], &file["events"][0]["step"]], [1, 2, 3]);

    // The browser tests use a saved file, which must keep up with the format.
    let fixture = read(format!("{ROOT}/crates/viewer/tests/web/wallet-calls.json"));
    let fixture: Value = serde_json::from_str(&fixture).unwrap();
    for part in ["", "/finding", "/finding/check", "/calls/0", "/calls/0/reply", "/events/0"] {
        let [own, saved] = [&file, &fixture].map(|it| fields(it.pointer(part).unwrap()));
        assert_eq!(own, saved, "{part}");
    }
}
