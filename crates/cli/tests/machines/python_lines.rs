//! Source lines, hangs and breakpoints in Python. Each call carries its line in a tag: `name@line`.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::shops::sh;
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

const PLAIN: &str = "/usr/bin/python3 plain_site.py";
const TLS_STUB: &str = "stubs.api = { host = 'api.example.com', 'POST /p'.json.ok = true }";
const SERVICES: &str = r#"
    stubs.api."POST /p".json.ok = true
    machines.app.env.API_URL = "{api}/p"
    path = "venv/bin"
    machines.db = "postgres"
    machines.app.env.DATABASE_URL = "{db}"
    setup.schema = "psql {db} -c 'create table t (v text)'"
"#;

/// The project has its own `PYTHONPATH` and `sitecustomize`, and Python must escape its path.
fn project(name: &str) -> PathBuf {
    let here = folder(&format!("python-é語-{name}"));
    sh(&here, &format!("cp {ROOT}/crates/cli/tests/machines/python_lines/*.* ."));
    sh(&here, "mkdir site-packages; mv batcher.py site-packages");
    write(&here, "site-packages/sitecustomize.py", "OWNER = 'user'");
    here
}

fn configure(here: &Path, command: &str, more: &str) {
    let text = format!(
        r#"{more}
        machines.cache = "redis"
        machines.app.run = "{command}"
        machines.app.env.PYTHONPATH = "site-packages"
        machines.app.env.REDIS_URL = "{{cache}}"
        clients.c = {{ copies = 3, requests = [{{ post = "{{app}}/x" }}] }}
        test = {{ time = "200ms", recovery = "3s", suggest = false }}
        "#
    );
    write(here, "system.toml", &text);
}

fn saved(here: &Path, key: &str) -> Vec<Value> {
    let text = read(here.join(".splitbrain/runs/latest/calls.json"));
    let json: Value = serde_json::from_str(&text).expect("it is JSON");
    json[key].as_array().expect("it is a list").clone()
}

fn observe(here: &Path) -> Vec<Value> {
    check(here, "sim system.toml --seed 0 --observe", 0, &[]);
    saved(here, "calls")
}

/// Every tagged call must have the line in its tag. If that is 0, it only has the library's line.
fn check_tags(calls: &[Value], expected: &str) {
    let mut names = BTreeSet::new();
    for call in calls {
        let request = call["request"].as_str().expect("it is a string");
        let mut words = request.split(|it: char| !it.is_alphanumeric() && it != '@');
        let Some((name, line)) = words.find_map(|it| it.split_once('@')) else { continue };
        let frames = call["frames"].as_array().expect("it is a list");
        if line == "0" {
            assert!(frames.len() == 1 && frames[0]["function"] == "write_all", "{call}");
        } else {
            assert_eq!(call["frames"][0]["line"].to_string(), line, "{call}");
        }
        names.insert(name);
    }
    assert_eq!(Vec::from_iter(names).join(" "), expected);
}

fn line_with(file: PathBuf, text: &str) -> usize {
    1 + read(file).lines().position(|it| it.contains(text)).expect("the file has this text")
}

fn check_hang(here: &Path, comment: &str, is_request: bool) {
    check(
        here,
        "sim system.toml --faults reset --no-races --observe --shrink 0",
        1,
        &["LIVE-NO-PROGRESS"],
    );
    let (line, waiting) = (line_with(here.join("plain_site.py"), comment), saved(here, "waiting"));
    let is_expected =
        |it: &Value| it["frames"][0]["line"] == line && it["is_request"] == is_request;
    assert!(waiting.iter().any(is_expected), "{waiting:?}");
}

#[test]
fn threads_get_their_lines_and_keep_their_timing() {
    let here = project("threads");
    configure(&here, &format!("{PLAIN} large"), TLS_STUB);
    let observed = observe(&here);
    check_tags(&observed, "first large second tls");
    configure(&here, &format!("{PLAIN} large"), &format!("source = false\n{TLS_STUB}"));
    let plain = observe(&here);
    assert!(plain.iter().all(|it| it["source"].is_null()));
    let times = |calls: &[Value]| Vec::from_iter(calls.iter().map(|it| it["start_us"].clone()));
    assert_eq!(times(&observed), times(&plain));
}

#[test]
fn a_library_only_gets_the_line_if_it_is_named_or_has_no_caller() {
    let here = project("tasks");
    configure(&here, &format!("{PLAIN} asyncio batches"), "");
    check_tags(&observe(&here), "direct task unknown");
    // This is the layout after `pip install --target lib`.
    sh(&here, "mv site-packages lib; mkdir lib/batcher-1.0.dist-info; ln -s lib site-packages");
    check_tags(&observe(&here), "direct task unknown");
    configure(&here, &format!("{PLAIN} asyncio batches"), "source = ['batcher']");
    assert!(observe(&here).iter().any(|call| call["source"]["function"] == "send_now"));
    configure(&here, PLAIN, "source = 1");
    check(&here, "sim system.toml", 3, &["a list of packages or directories"]);
}

#[test]
fn a_hang_shows_where_threads_and_tasks_wait() {
    let here = project("hangs");
    configure(&here, &format!("{PLAIN} threads"), "");
    check_hang(&here, "threads wait here", true);
    configure(&here, &format!("{PLAIN} asyncio"), "");
    check_hang(&here, "tasks wait here", false);
}

/// The program checks that no time passes at its breakpoint.
#[test]
fn a_breakpoint_stops_only_when_debugging() {
    let here = project("breakpoint");
    configure(&here, &format!("{PLAIN} breakpoint"), "");
    check_tags(&observe(&here), "first large second");
    write(&here, "input", "p self.path * 2, len([os.stat('.') for _ in range(500)])\nn\nn\nc\nq\n");
    let mut replay = Command::new(SPLITBRAIN);
    replay.args(["replay", "--debug"]).current_dir(&here);
    let (status, text) = told(replay.stdin(File::open(here.join("input")).unwrap()));
    assert!(status == 0 && text.contains("('/x/x', 500)"), "{text}");
    assert!(text.contains("-> lock.acquire()") && !text.contains("AssertionError"), "{text}");
    assert_eq!(text.matches("(Pdb)").count(), 5, "{text}");
}

#[test]
fn frameworks_and_drivers_get_their_lines() {
    let here = project("frameworks");
    sh(&here, "python3 -m venv venv; venv/bin/pip install --quiet -r requirements.txt");
    for workers in ["--workers 2 --threads 2 --preload", "--worker-class gevent"] {
        configure(&here, &format!("gunicorn django_site {workers}"), SERVICES);
        check_tags(&observe(&here), "create executor filter redis urllib");
    }
    for event_loop in ["asyncio", "uvloop"] {
        configure(&here, &format!("python aiohttp_site.py {event_loop}"), SERVICES);
        let calls = observe(&here);
        check_tags(&calls, "aiohttp asyncpg gather greenlet redis sqlalchemy");
        let commit = calls.iter().rfind(|it| it["request"].to_string().contains("COMMIT")).unwrap();
        let line = line_with(here.join("aiohttp_site.py"), "session.begin()");
        assert_eq!(commit["frames"][0]["line"], line);
    }
    configure(&here, "venv/bin/python plain_site.py uvloop batches", "");
    check_tags(&observe(&here), "direct task unknown");
    configure(&here, "venv/bin/python plain_site.py uvloop", "");
    check_hang(&here, "tasks wait here", false);
    configure(&here, "venv/bin/python -m gevent.monkey $PWD/plain_site.py threads", "");
    check_hang(&here, "threads wait here", true);
    // An application that is itself an installed package needs no `source` key.
    sh(&here, "mkdir site-packages/shop; mv django_site.py site-packages/shop/__init__.py");
    configure(&here, "gunicorn shop", SERVICES);
    let mut calls = observe(&here);
    // Installed code might use an executor to serve a queue, so that is not followed.
    calls.retain(|it| !it["request"].to_string().contains("executor@"));
    check_tags(&calls, "create filter redis urllib");
}
