//! The caches that speed up setup must not change a run.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::json;

use super::stack::write;
use super::{SPLITBRAIN, folder, told};

/// Replays a fault-free run, and returns its events.
fn events(here: &Path) -> String {
    let recipe = json!({
        "format": "splitbrain-system-recipe", "version": 2, "revision": 2, "seed": 0,
        "file": "system.toml", "stalls": false, "faults": [], "calls": {},
    });
    fs::create_dir_all(here.join("run")).expect("the directory is writable");
    write(here, "run/verdict.json", r#"{"program": "system.toml"}"#);
    write(here, "run/system-recipe.json", &recipe.to_string());
    let mut replay = Command::new(SPLITBRAIN);
    replay.args(["replay", "./run", "--events", "100"]).current_dir(here);
    let text = told(replay.env("XDG_CACHE_HOME", here.join("cache"))).1;
    // The verdict that follows includes the real duration.
    text.split("system.toml").next().unwrap_or_default().into()
}

#[test]
fn cold_warm_and_damaged_disk_caches_give_the_same_run() {
    let here = folder("disk-cache");
    let config = r#"
        machines.db = "postgres"
        setup.table = "psql {db} -c 'create table t as select now(), random(), pg_backend_pid()'"
        clients.client = "psql {db} -Atc \"select 'hash=' || md5(concat(t, now(), pg_control_system())) from t\""
    "#;
    write(&here, "system.toml", config);
    let cache = here.join("cache/splitbrain/disks");
    (0..10).for_each(|old| fs::create_dir_all(cache.join(old.to_string())).unwrap());
    let cold = events(&here);
    assert!(cold.contains("prints hash="), "{cold}");

    let entries = Vec::from_iter(fs::read_dir(cache).unwrap().map(|it| it.unwrap().path()));
    assert_eq!(entries.len(), 8);
    let mut files = entries.iter().map(|entry| entry.join("files/data/PG_VERSION"));
    let file = files.find(|file| file.exists()).unwrap();
    let written = || file.metadata().unwrap().modified().unwrap();
    let first = written();
    assert_eq!((&events(&here), written()), (&cold, first));

    // A cached setup would not need the preset's disk.
    let forget_setup = || fs::remove_dir_all(here.join("cache/splitbrain/setups")).unwrap();
    forget_setup();
    assert_eq!((&events(&here), written()), (&cold, first));

    forget_setup();
    fs::remove_file(&file).unwrap();
    assert_eq!(events(&here), cold);
    assert_ne!(written(), first);
}

#[test]
fn python_compiles_only_modules_that_a_machine_generates() {
    let here = folder("bytecode");
    let client = r#"
import sys, time
compiled = []
sys.addaudithook(lambda event, args: event == "compile" and compiled.append(args[1]))
sys.path.append("/tmp")
open("/tmp/generated.py", "w").close()
import generated, library
time.sleep(1)
import email  # too late for the warm-up, but installed with its bytecode
print("compiled:", compiled)
"#;
    write(&here, "client.py", client);
    write(&here, "library.py", "");
    write(&here, "start.sh", "#!/bin/sh\nexec /usr/bin/python3 -S client.py");
    for programs in [
        "machines.app = 'sleep 99'\nclients.client = 'sh start.sh'",
        "machines.app = 'sh start.sh; sleep 99'\nclients.client = 'sleep 2'",
    ] {
        write(&here, "system.toml", programs);
        let text = events(&here);
        assert!(text.contains("compiled: ['/tmp/generated.py']"), "{text}");
        assert!(!here.join("__pycache__").exists());
    }
}
