//! A run from someone else starts no code unasked, and the user's own runs need no consent.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use super::stack::{check, read, write};
use super::{SPLITBRAIN, folder, told};

const CONSENT: &str = "repeat the command with --trust";
const RECIPE: &str = r#"{
    "format": "splitbrain-system-recipe", "version": 5, "revision": 5, "seed": 0,
    "file": "service/system.toml", "stalls": false, "faults": [], "calls": {}
}"#;
const FAILING: &str = r#"
    machines.db = "redis"
    clients.client = "./python3; redis-cli -u {db} incr n"
    checks.fails = { run = "false", within = "0s" }
"#;

/// Writes a program that leaves the file `marker` in its working directory, and then fails.
fn write_marking_program(directory: &Path, name: &str) {
    write(directory, name, "#!/bin/sh\ntouch marker\nexit 1\n");
    let executable = PermissionsExt::from_mode(0o755);
    fs::set_permissions(directory.join(name), executable).expect("our own file");
}

fn run(directory: &Path, script: &str) -> (i32, String) {
    told(Command::new("sh").args(["-ec", script, SPLITBRAIN]).current_dir(directory))
}

#[test]
fn a_received_program_needs_consent() {
    let (theirs, ours) = (folder("received-sender"), folder("received-program"));
    write_marking_program(&theirs, "node");
    check(&theirs, "test --simulate -w echo --runs 1 --bin ./node", 1, &[]);
    check(&theirs, "replay", 1, &[]);

    // It arrives where the user's own runs are, and asks for no simulation.
    assert_eq!(run(&ours, &format!("cp -a {}/. .", theirs.display())).0, 0);
    check(&ours, "replay", 3, &["./node", "can still read your files", CONSENT]);
    let file = ours.join(".splitbrain/runs/latest/recipe.json");
    let mut recipe: serde_json::Value = serde_json::from_str(&read(&file)).unwrap();
    recipe["processes"] = serde_json::json!({});
    fs::write(file, recipe.to_string()).unwrap();

    for words in ["replay", "replay --shrink", "replay --out copy"] {
        check(&ours, words, 3, &["./node", "no sandbox", CONSENT]);
    }
    for (answer, has_run) in [("", false), ("y", true)] {
        let script = format!("echo {answer} | script -qc \"$0 replay\" /dev/null");
        assert!(run(&ours, &script).1.contains("Run it? [y/N]"));
        assert_eq!(ours.join("marker").exists(), has_run);
    }

    fs::remove_file(ours.join("marker")).unwrap();
    run(&ours, "$0 replay --trust");
    assert!(ours.join("marker").exists());
}

#[test]
fn a_received_system_needs_consent_until_it_is_committed() {
    let here = folder("received-system");
    let test = "service/system.regressions/bug.json";
    fs::create_dir_all(here.join(test).with_file_name("")).unwrap();
    write(&here, "service/system.toml", FAILING);
    write(&here, "recipe.json", RECIPE);
    write(&here, test, RECIPE);

    // Its sender's repository proves nothing.
    assert_eq!(run(&here, "git init -q; cd service; git init -q; git add .").0, 0);
    for file in ["recipe.json", test] {
        check(&here, &format!("replay {file}"), 3, &["service/system.toml", CONSENT]);
    }
    check(&here, "replay recipe.json --trust", 1, &["CHECK-FAILED"]);

    assert_eq!(run(&here, "rm -rf service/.git; git add service").0, 0);
    check(&here, &format!("replay {test}"), 1, &["CHECK-FAILED"]);

    // The repository may be a clone of a stranger's, and a build is not confined.
    write(&here, "service/system.toml", &format!("machines.built.build = '.'\n{FAILING}"));
    check(&here, &format!("replay {test}"), 3, &[CONSENT]);
}

#[test]
fn a_system_in_the_current_directory_only_runs_in_the_simulator() {
    let here = folder("received-here");
    write_marking_program(&here, "python3");
    write(&here, "system.toml", FAILING);
    write(&here, "recipe.json", &RECIPE.replace("service/", ""));

    check(&here, "replay recipe.json", 1, &["CHECK-FAILED"]);
    assert!(!here.join("marker").exists());

    write(&here, "system.toml", &format!("{FAILING}\nmachines.app.build = '.'"));
    check(&here, "replay recipe.json", 3, &["system.toml", CONSENT]);
}

#[test]
fn a_received_lab_needs_consent() {
    let here = folder("received-lab");
    check(&here, "init theirs", 0, &[]);
    assert_eq!(run(&here, "cp -a theirs received").0, 0);
    let lab = here.join("received");
    let recipe =
        splitbrain_sim::Recipe::draw("echo", "echo", splitbrain_sim::Config::standard(), 0);
    write(&lab, "recipe.json", &recipe.to_json());

    for words in ["replay recipe.json", "replay recipe.json --out run", "replay shop-billed"] {
        check(&lab, words, 3, &["received", "no sandbox", "replay with --trust"]);
    }
}

/// The launcher of the sandbox is built on first use, so a computer that cannot build it has none.
#[test]
fn grading_without_a_sandbox_needs_consent() {
    let here = folder("received-grade");
    check(&here, "init lab", 0, &[]);
    let cargo = format!(
        "#!/bin/sh\ncase \"$*\" in *splitbrain-sandbox*) exit 1;; esac\nexec {} \"$@\"",
        env!("CARGO")
    );
    write(&here, "cargo", &cargo);
    fs::set_permissions(here.join("cargo"), PermissionsExt::from_mode(0o755)).unwrap();

    let (status, text) =
        run(&here, "export PATH=$PWD:$PATH CARGO=$PWD/cargo; cd lab; $0 grade echo");
    assert!(status == 3 && text.contains("no sandbox") && text.contains(CONSENT), "{text}");
}
