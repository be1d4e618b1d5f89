//! The labs, portfolios and shift journals of each release.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use toml::{Table, Value};

use super::{SPLITBRAIN, check, files, for_each_release, read, run, scratch};

const STATE: &str = ".splitbrain/state.toml";

#[test]
fn an_upgrade_keeps_the_code_and_the_medals() {
    for_each_release("upgrade", "lab", |lab| {
        let (code, before) = (learners_code(lab), results(lab));
        assert_eq!(medals(&before["echo"]), ["correct", "efficient", "proven"]);

        // Only a command that may run the lab's code migrates its store.
        let output = check(lab, "check echo", 0, "Updated this lab");
        assert!(!output.to_lowercase().contains("failed to update"), "{output}");

        // A migration may rewrite the store, but only if it keeps the original.
        let backups = Vec::from_iter(files(&lab.join("kept")).iter().map(|file| read(file)));
        for (file, text) in &code {
            let is_unchanged = fs::read_to_string(file).is_ok_and(|now| now == *text);
            let is_migrated = file.starts_with(lab.join("store")) && backups.contains(text);
            assert!(is_unchanged || is_migrated, "{} was changed", file.display());
        }

        let after = results(lab);
        for (name, result) in &before {
            assert_eq!(medals(&after[name]), medals(result), "{name}");

            // Without `won_by`, nobody knows which code earned a medal, so it is shown as `o`.
            if result.get("won_by").is_some() {
                select(lab, name);
                check(lab, "list", 0, &format!("{}  {name} ", stars(result)));
            }
        }
    });
}

#[test]
fn solutions_still_pass_and_failures_still_replay() {
    for_each_release("check", "lab", |lab| {
        for name in ["echo", "unique-ids", "store-log", "store-machine"] {
            if results(lab).contains_key(name) {
                check(lab, &format!("check {name}"), 0, name);
                assert_eq!(medals(&results(lab)[name]).len(), 3, "{name}");
            }
        }

        check(lab, "replay latest", 1, "SET-LOST");

        if lab.join("repairs").exists() {
            check(lab, "note Reused.", 0, "repairs/unique-ids-1/NOTE.md");
            check(lab, "replay repairs/unique-ids-1/recipe.json", 0, "");
        }
    });
}

/// splitbrain calls the compiler directly, but editors and `cargo test` need the manifests.
#[test]
fn cargo_compiles_every_solution() {
    for_each_release("cargo", "lab", |lab| {
        let has_store = lab.join("store").exists();
        check(lab, "progress", 0, "Updated this lab");

        // Each lab gets the same library, which Cargo would compile again if it looked newer.
        let built = fs::metadata(SPLITBRAIN).and_then(|program| program.modified()).unwrap();
        for file in files(&lab.join(".splitbrain/library")) {
            File::open(file).unwrap().set_modified(built).unwrap();
        }

        cargo_check(lab);
        if has_store {
            cargo_check(&lab.join("store"));
        }
    });
}

#[test]
fn portfolios_verify() {
    for_each_release("portfolio", "portfolio", |portfolio| {
        let output = check(portfolio, "verify .", 0, "confirmed");

        for (name, result) in results(portfolio) {
            let is_claimed = !medals(&result).is_empty();
            assert_eq!(output.contains(&format!("✓ {name} ")), is_claimed, "{output}");
        }
    });
}

#[test]
fn shifts_resume() {
    for_each_release("shift", "lab/shifts", |lab| {
        let input = lab.join("input");
        fs::write(&input, "timeline\nquit\n").unwrap();

        let mut watch = Command::new(SPLITBRAIN);
        watch.current_dir(lab).args(["watch", "shift", "--real"]);
        let output = run(watch.stdin(File::open(input).unwrap()), 0);

        for action in ["The pager went off.", "redis-cli ping"] {
            assert!(output.contains(action), "{output}");
        }
    });
}

/// The text of each Rust file of the exercises and the store.
fn learners_code(lab: &Path) -> BTreeMap<PathBuf, String> {
    let mut paths = [files(&lab.join("exercises")), files(&lab.join("store/src"))].concat();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "rs"));

    paths.into_iter().map(|path| (path.clone(), read(&path))).collect()
}

/// The saved result of each exercise that was tried.
fn results(lab: &Path) -> Table {
    let state: Table = read(&lab.join(STATE)).parse().expect("the state is TOML");
    state["exercise"].as_table().expect("it is a table").clone()
}

fn medals(result: &Value) -> Vec<&str> {
    let medals = result["medals"].as_array().expect("it is a list");
    medals.iter().filter_map(Value::as_str).collect()
}

/// How `list` shows the medals. The lab's last code earned `correct`, but maybe not the others.
fn stars(result: &Value) -> String {
    let won_by = &result["won_by"];
    let star = |medal: &str| match won_by.get(medal) {
        Some(version) if *version == won_by["correct"] => '*',
        Some(_) => 'o',
        None => '.',
    };

    String::from_iter(["correct", "efficient", "proven"].map(star))
}

/// Makes an exercise the current one, so that `list` shows it.
fn select(lab: &Path, name: &str) {
    let mut state: Table = read(&lab.join(STATE)).parse().expect("the state is TOML");
    state.insert("current".into(), name.into());

    fs::write(lab.join(STATE), state.to_string()).expect("the lab is writable");
}

fn cargo_check(package: &Path) {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(package).args(["check", "--quiet", "--bins", "--keep-going"]);
    cargo.args(["--message-format=short", "--target-dir"]).arg(scratch("cargo-target"));

    run(&mut cargo, 0);
}
