//! Real servers and language runtimes under faults. Each stores a set of numbers. It must lose
//! writes only where its documentation says that it may, and its runs must be reproducible.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::stack::{ROOT, check};
use super::{SPLITBRAIN, folder, told};

const PYTHON: &str = "/usr/bin/python3 -B -S";
const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../services/machine/tests/programs");

/// Writes a `system.toml` with these machines. `target` has the arguments of `set_client.py`.
fn system(name: &str, machines: &str, target: &str) -> PathBuf {
    let here = folder(name);
    let client = format!("{PYTHON} {ROOT}/crates/cli/tests/machines/set_client.py {target}");
    let text = format!(
        r#"
        env.PYTHONPATH = "{PROGRAMS}"
        clients.client = {{ run = "{client}", env.FIRST = "1" }}
        checks.kept = {{ at-least-once = "add", run = "{client}", within = "0s" }}
        test = {{ time = "1s", longest-fault = "1s" }}
        [machines]
        {machines}
        "#
    );
    fs::write(here.join("system.toml"), text).expect("it can be written");
    here
}

fn redis_machines(appendfsync: &str) -> String {
    let settings = format!("{{ appendonly = 'yes', appendfsync = '{appendfsync}' }}");
    format!("db = {{ preset = 'redis', settings = {settings} }}\nreplica.replica-of = 'db'\n")
}

fn postgres(name: &str, settings: &str) -> PathBuf {
    let machines = format!(
        "db = {{ preset = 'postgres', settings = {{ {settings} }} }}
         [setup]
         table = \"psql {{db}} -c 'create table s (e bigint)' -c checkpoint\""
    );
    system(name, &machines, "postgres {db.address}")
}

/// An HTTP service that keeps its files in its working directory.
fn service(name: &str, command: &str) -> String {
    format!("{name} = {{ run = 'cd {{data}} && exec {command}', port = 8080 }}\n")
}

/// Runs a compiler outside the simulator, and returns the directory with its output.
fn compile(name: &str, command: &str) -> String {
    let here = folder(name);
    let (status, text) = told(Command::new("sh").args(["-c", command]).current_dir(&here));
    assert_eq!(status, 0, "{text}");
    here.display().to_string()
}

fn fault(kind: &str, machine: &str) -> Value {
    let when = json!({ "at_ms": 900 });
    json!({ "kind": kind, "when": when, "whom": { "machine": machine }, "lasts_ms": 300 })
}

/// Saves a run with stalls and this fault in the directory `run`.
fn save_run(here: &Path, fault: &Value) {
    let recipe = json!({
        "format": "splitbrain-system-recipe", "version": 1, "file": "system.toml",
        "seed": 1, "stalls": true, "faults": [fault], "calls": {}, "hit": [0],
    });
    fs::create_dir_all(here.join("run")).expect("it can be created");
    fs::write(here.join("run/system-recipe.json"), recipe.to_string()).expect("it can be written");
    let verdict = json!({ "program": "system.toml" }).to_string();
    fs::write(here.join("run/verdict.json"), verdict).expect("it can be written");
}

/// Runs once with this fault, and returns the timeline.
fn replay(here: &Path, fault: &Value, status: i32, expected: &[&str]) -> String {
    save_run(here, fault);
    let text = check(here, "replay ./run --events 5000", status, expected);
    // The verdict follows, and includes the real time that the run took.
    text.split_once(" system.toml ").expect("there is a verdict").0.into()
}

/// Checks that a power cut of `machine` is reproducible, and that no fault loses a write. `seeds`
/// has the number of runs by default, and with `cargo xtask ci --full`.
fn is_sound(here: &Path, machine: &str, seeds: [u32; 2]) {
    let is_full = std::env::var_os("SLOW").is_some();
    let run = || replay(here, &fault("power-cut", machine), 0, &["loses power", "headers"]);
    let first = run();
    for _ in 1..if is_full { 20 } else { 2 } {
        assert_eq!(run(), first);
    }
    if let seeds @ 1.. = seeds[usize::from(is_full)] {
        check(here, &format!("sim system.toml --seeds 0..{seeds} --shrink 0"), 0, &[]);
    }
}

#[test]
fn each_fault_looks_to_a_connection_as_it_does_on_linux() {
    let (here, probes) = (folder("connection"), format!("{PYTHON} {PROGRAMS}/probes.py"));
    let text = format!(
        "machines.n1 = {{ run = '{probes} server', port = 80 }}
         clients.n2 = {{ run = '{probes} bystander', env.SERVER = '{{n1}}' }}"
    );
    fs::write(here.join("system.toml"), text).unwrap();
    for (kind, expected) in [
        ("partition", ["TimeoutError", "2 times", "answer after 2"]),
        ("power-cut", ["TimeoutError", "2 times", "ConnectionResetError after 2"]),
        ("crash", ["b''", "ConnectionRefusedError", "b'' after 1"]),
    ] {
        let mut fault = fault(kind, "n1");
        fault["lasts_ms"] = 1_300.into();
        if kind == "partition" {
            fault["whom"] = json!({ "between": { "from": ["n1"], "to": [], "and_back": true } });
        }
        // The probe sends no requests that could be checked, so only its output matters.
        save_run(&here, &fault);
        let words = ["replay", "./run", "--events", "100"];
        let (_, text) = told(Command::new(SPLITBRAIN).current_dir(&here).args(words));
        let rest = expected.iter().try_fold(&*text, |rest, it| Some(rest.split_once(it)?.1));
        assert!(rest.is_some(), "{kind}: {text}");
    }
}

#[test]
fn a_released_processes_recipe_still_replays() {
    let (here, recipe) = (folder("processes"), include_str!("processes-recipe.json"));
    fs::write(here.join("recipe.json"), recipe.replace("PROGRAMS", PROGRAMS)).unwrap();
    check(&here, "replay recipe.json --trust", 1, &["SET-LOST", "an earlier splitbrain saved"]);

    let mut harmless: serde_json::Value =
        serde_json::from_str(&recipe.replace("PROGRAMS", PROGRAMS)).unwrap();
    harmless["faults"] = serde_json::json!([]);
    fs::write(here.join("recipe.json"), harmless.to_string()).unwrap();
    check(&here, "replay recipe.json --trust", 2, &["simulator has changed"]);
    check(&here, "replay recipe.json --trust --out again", 2, &[]);
}

#[test]
fn redis_loses_unsynced_writes_in_a_power_cut_but_not_in_a_crash() {
    let here = system("redis-everysec", &redis_machines("everysec"), "redis {db.address}");
    replay(&here, &fault("power-cut", "db"), 1, &["ONCE-LOST"]);
    replay(&here, &fault("crash", "db"), 0, &[]);
}

#[test]
fn postgres_loses_asynchronous_commits_in_a_power_cut() {
    let here = postgres("postgres-async", "synchronous_commit = 'off', wal_writer_delay = '1s'");
    replay(&here, &fault("power-cut", "db"), 1, &["ONCE-LOST"]);
}

#[test]
fn a_failover_of_redis_loses_a_write() {
    let sentinel = r"sentinel = { port = 26379, run = '''cd {data} && printf 'sentinel %s\n' \
        'monitor set {db.host} {db.port} 1' 'down-after-milliseconds set 500' \
        'known-replica set {replica.host} {replica.port}' > conf &&
        exec redis-server conf --sentinel''' }";
    let machines = redis_machines("always") + sentinel;
    let here = system("sentinel", &machines, "sentinel {sentinel.address} {db.address}");
    let cut = json!({ "from": ["db"], "to": ["replica", "sentinel"], "and_back": true });
    let partition = json!({
        "kind": "partition", "when": { "at_ms": 900 }, "whom": { "between": cut }, "lasts_ms": 3000,
    });
    let run = || replay(&here, &partition, 1, &["ONCE-LOST", "+promoted-slave"]);
    assert_eq!(run(), run());
}

#[test]
fn redis_is_sound() {
    is_sound(&system("redis", &redis_machines("always"), "redis {db.address}"), "db", [4, 12]);
}

#[test]
fn postgres_is_sound() {
    is_sound(&postgres("postgres", ""), "db", [3, 24]);
}

#[test]
fn sqlite_is_sound() {
    let web = service("web", &format!("{PYTHON} {PROGRAMS}/service.py"));
    is_sound(&system("sqlite", &web, "http {web.address}"), "web", [4, 24]);
}

#[test]
fn etcd_is_sound() {
    let here = system("etcd", "db = { preset = 'etcd', copies = 3 }", "etcd {db.address}");
    is_sound(&here, "db-1", [2, 24]);
}

#[test]
fn node_is_sound() {
    let machines = service("back", &format!("{PYTHON} {PROGRAMS}/service.py"))
        + &service("web", &format!("node {PROGRAMS}/service.js {{back}}"));
    is_sound(&system("node", &machines, "http {web.address}"), "web", [0, 0]);
}

#[test]
fn go_is_sound() {
    let built = compile("go-build", &format!("CGO_ENABLED=0 go build {PROGRAMS}/service.go"));
    let web = service("web", &format!("{built}/service"));
    is_sound(&system("go", &web, "http {web.address}"), "web", [4, 12]);
}

#[test]
fn java_is_sound() {
    let built = compile("java-build", &format!("javac -d . {PROGRAMS}/Service.java"));
    let web = service("web", &format!("java -cp {built} Service"));
    is_sound(&system("java", &web, "http {web.address}"), "web", [0, 0]);
}
