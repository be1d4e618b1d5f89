//! Source lines, hangs and the `debugger` prompt in Node.js programs.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::shops::sh;
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

const HANG: &str = r#"
    machines.app.run = "node hang.mjs"
    machines.app.env = { API = "{api}", NODE_OPTIONS = "--title=mine" }
    stubs.api."POST /p".json = {}
    clients.c = { copies = 3, requests = [{ name = "x", post = "{app}/x" }] }
    test = { time = "200ms", recovery = "6s" }
"#;

const BUILD: &str = r#"
    npm ci --no-audit --no-fund --ignore-scripts --legacy-peer-deps
    mkdir node_modules/untested
    cp untested.cjs node_modules/untested/index.js
    echo 'export * from "../../untested.cjs";' > node_modules/untested/index.d.ts
    node_modules/.bin/tsc
"#;

/// Knex refers to the drivers of all its dialects.
const BUNDLE: &str = "node_modules/.bin/esbuild app.ts --bundle --minify --keep-names --sourcemap \
    --platform=node --outfile=dist/bundle.js --external:*sqlite3 --external:mysql \
    --external:mariadb --external:oracledb --external:tedious --external:pg-query-stream \
    --external:pg-hstore --external:expo-sqlite";

const DOWNGRADE: &str =
    "cd node_modules; for it in *-old; do rm -r ${it%-old}; mv $it ${it%-old}; done";

fn project(name: &str) -> PathBuf {
    let here = folder(name);
    sh(&here, &format!("cp {ROOT}/crates/cli/tests/machines/node_lines/* ."));
    here
}

fn saved(here: &Path, key: &str) -> Vec<Value> {
    let text = read(here.join(".splitbrain/runs/latest/calls.json"));
    let run: Value = serde_json::from_str(&text).expect("it is JSON");
    run[key].as_array().expect("it is a list").clone()
}

fn line_with(file: PathBuf, text: &str) -> usize {
    read(file).lines().position(|it| it.contains(text)).expect("the line exists") + 1
}

fn observe(here: &Path, command: &str) -> Vec<Value> {
    let system = read(here.join("system.toml")).replace("node dist/app.js", command);
    write(here, "variant.toml", &system);
    check(here, "sim variant.toml --seed 0 --observe", 0, &[]);
    saved(here, "calls")
}

/// At least 95% of each label's calls have a line, and no line or request is wrong.
fn check_tags(here: &Path, command: &str) {
    let calls = observe(here, command);
    let text = |call: &Value| call["request"].to_string();
    for rest in read(here.join("app.ts")).split("tag(\"").skip(1) {
        let (label, _) = rest.split_once('"').expect("the label ends");
        let line = line_with(here.join("app.ts"), &format!("tag(\"{label}\")"));
        let tagged = calls.iter().filter(|it| text(it).contains(&format!("__{label}__")));
        let (missing, found): (Vec<_>, Vec<_>) = tagged.partition(|it| it["frames"][0].is_null());
        if label == "untested" {
            // The package might be sending it for another caller, so only its own line is certain.
            assert!(!found.is_empty(), "{command}");
            for call in found {
                let frames = call["frames"].as_array().expect("it is a list");
                let is_in_package = |frame: &Value| frame["file"] == "untested/index.js";
                assert!(frames.iter().all(is_in_package), "{command}: {call}");
            }
            continue;
        }
        assert!(found.len() > 19 * missing.len(), "{command}: {label}: {missing:?}");
        for call in found {
            let frame = &call["frames"][0];
            assert!(frame["file"] == "app.ts" && frame["line"] == line, "{command}: {call}");
            assert!(frame["function"].as_str().is_some_and(|it| it.starts_with("use")), "{call}");
            let parent = calls.iter().find(|it| it["id"] == call["parent"]).map(text);
            let path = format!("/x/{} ", text(call).split("__").nth(1).expect("it has a tag"));
            assert!(parent.is_some_and(|it| it.contains(&path)), "{command}: {call}");
        }
    }
}

/// Compiling the program also checks the types of the hook.
#[test]
fn drivers_get_their_lines() {
    let here = &project("node-drivers");
    sh(
        here,
        &format!("cp -r {ROOT}/crates/services/stack-run/src/backend/hooks/node hook; {BUILD}"),
    );
    check_tags(here, "node dist/app.js");
    // The build is outdated until the next command.
    sh(here, "sed -i '1i //' app.ts");
    let calls = observe(here, "node dist/app.js");
    assert_eq!(calls.iter().find(|it| it["frames"][0]["file"] == "app.ts"), None);
    sh(here, BUNDLE);
    check_tags(here, "node dist/bundle.js");
    sh(here, "sed -i '/^..# sourceMappingURL/d' dist/bundle.js");
    assert!(observe(here, "node dist/bundle.js").iter().all(|it| it["source"].is_null()));
    sh(here, DOWNGRADE);
    write(here, "package.json", r#"{ "type": "module" }"#);
    check_tags(here, "node_modules/.bin/tsx app.ts");
}

#[test]
fn a_hang_shows_where_requests_wait() {
    let here = &project("node-hang");
    write(here, "system.toml", HANG);
    let line = line_with(here.join("hang.mjs"), "if (isBroken)");
    let wait = format!("requests wait at hang.mjs:{line} in admit");
    check(here, "sim system.toml --faults reset --no-races --observe --shrink 0", 1, &[&wait]);
    let waiting = saved(here, "waiting");
    let mut requests = waiting.iter().filter(|it| it["is_request"] == true);
    assert!(requests.all(|it| it["frames"][0]["function"] == "admit"), "{waiting:?}");
}

#[test]
fn a_debugger_statement_stops_the_clock() {
    let here = &project("node-debugger");
    write(here, "system.toml", &HANG.replace("copies = 3", "copies = 1"));
    check(here, "sim system.toml --seed 0", 0, &[]);
    let line = |text| line_with(here.join("hang.mjs"), text);
    let clock = "[-Date.now() + Array.from({ length: 99999 }, Date.now).pop()]";
    write(here, "input", &format!("v\nbt\nprocess.title\nnope\n{clock}\nn\nn\ns\nc\nq\n"));
    let mut replay = Command::new(SPLITBRAIN);
    replay.args(["replay", "--debug"]).current_dir(here);
    let (_, text) = told(replay.stdin(File::open(here.join("input")).unwrap()));
    for expected in [
        &format!("stopped at hang.mjs:{} in charge", line("debugger")),
        "order = { amount: 21 }",
        &format!("hang.mjs:{} in request handler", line("await charge")),
        "'mine'",
        "ReferenceError: nope",
        &format!("stopped at hang.mjs:{} in charge", line("const total")),
        &format!("stopped at hang.mjs:{} in double", line("amount * 2")),
        "[ 0 ]",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert_eq!(text.matches("(debug)").count(), 10, "{text}");
}
