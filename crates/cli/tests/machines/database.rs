//! The learner's own database, from `cargo new` to the last milestone. These tests compile tokio.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::shops::{sh, share_target};
use super::stack::{ROOT, check, read, write};
use super::{SPLITBRAIN, folder, told};

const FIRST_STEPS: &str = "first-steps";
const SOLUTIONS: [&str; 2] = ["ledger", "relay"];

/// Puts a solution's code into a repository, in place of what is there.
fn copy_solution(name: &str, repository: &Path) {
    let from = format!("{ROOT}/course/database/solutions/{name}");
    sh(repository, &format!("rm -r src; cp -r {from}/src {from}/DESIGN.md ."));
    sh(
        repository,
        &format!("cp {from}/package.toml Cargo.toml; cp {from}/package.lock Cargo.lock"),
    );
}

fn new_repository(name: &str) -> PathBuf {
    let here = folder(name);

    // Otherwise, Cargo would add the package to splitbrain's workspace.
    fs::create_dir_all(here.join("mydb/src")).expect("it can be made");
    write(
        &here,
        "mydb/Cargo.toml",
        "[package]\nname = \"mydb\"\nedition = \"2024\"\n[workspace]\n",
    );
    write(&here, "mydb/src/main.rs", "fn main() {}\n");

    share_target(&here.join("mydb"));
    here.join("mydb")
}

fn replace(repository: &Path, file: &str, old: &str, new: &str) {
    let text = read(repository.join(file));
    assert!(text.contains(old), "{file} lacks {old}");
    write(repository, file, &text.replace(old, new));
}

#[test]
fn a_learner_fixes_their_way_to_the_third_milestone() {
    let repository = &new_repository("database-learner");
    let lab = &repository.with_file_name("lab");
    check(&repository.with_file_name(""), "init lab", 0, &["your database, 1"]);
    check(lab, "init --database mydb", 3, &["outside the lab"]);
    check(lab, "init --database ../mydb", 0, &["Added the milestones"]);

    check(repository, "check", 1, &["db exited with status 0", "1-redis-cli.md"]);
    check(repository, "hint", 0, &["listen on the address after --listen"]);
    check(repository, "check 7", 3, &["unknown milestone"]);
    check(repository, "watch interview --seed 1", 3, &["needs milestone 3"]);

    // Without any sync, it only survives a kill.
    let (file_sync, directory_sync) =
        ("self.file.sync_data()", "File::open(directory)?.sync_all()?;");
    copy_solution(FIRST_STEPS, repository);
    replace(repository, "src/log.rs", file_sync, "self.file.flush()");
    replace(repository, "src/log.rs", directory_sync, "// Nothing else to do.");
    check(repository, "check", 0, &["Milestone 1 passed"]);
    check(repository, "check", 0, &["Milestone 2 passed"]);
    check(
        repository,
        "check",
        1,
        &["they were never synced", "written at src/log.rs:", "shrunk from"],
    );
    check(repository, "replay", 1, &["they were never synced"]);
    check(repository, "check", 1, &["written at src/log.rs:", "matches the saved run"]);
    check(repository, "hint", 0, &["Hint 1 of 3"]);

    // A power cut spares the files outside the data directory, which must not earn a pass.
    replace(repository, "src/log.rs", "directory.join(\"log\")", "Path::new(\"log\")");
    check(repository, "check", 2, &["could not lose the writes of db"]);
    replace(repository, "src/log.rs", "Path::new(\"log\")", "directory.join(\"log\")");

    replace(repository, "src/log.rs", "self.file.flush()", file_sync);
    check(repository, "check", 1, &["the creation of log was undone", "created at src/log.rs:"]);

    replace(repository, "src/log.rs", "// Nothing else to do.", directory_sync);
    check(repository, "check", 0, &["You fixed a bug", "Milestone 3 passed"]);
    check(repository, "list", 0, &["kill -9 passed with earlier code", "power cut ✓ passes"]);
    check(lab, "list", 0, &["*** your database, 3", "... your database, 4"]);

    check(repository, "watch interview --seed 1", 0, &["Situation 3 of 3", "For the interviewer"]);
    check(repository, "sim system.toml --runs 3", 0, &["linearizable"]);

    write(repository, "DESIGN.md", "# Design\n\nOne mutex guards a map and an append-only log.\n");
    check(repository, "note Forgot-the-directory.", 0, &["Saved your note"]);
    check(repository, "report --author Ann", 0, &["README.md"]);

    let portfolio = read(repository.join("README.md"));
    for expected in ["One mutex guards", "Forgot", "sync_all"] {
        assert!(portfolio.contains(expected), "{expected}: {portfolio}");
    }
    assert!(!read(repository.join("Cargo.toml")).contains("splitbrain"));
}

/// CI has a job for each milestone, and names it in this variable.
#[expect(clippy::disallowed_methods, reason = "it only selects what to test")]
fn chosen_milestone() -> String {
    std::env::var("SPLITBRAIN_BUGS").expect("SPLITBRAIN_BUGS names a milestone")
}

#[test]
fn each_milestone_passes_the_solutions_and_catches_its_mistakes() {
    let milestone = chosen_milestone();
    let repository = &new_repository(&format!("database-{milestone}"));
    check(repository, "init --database .", 0, &[]);

    for solution in SOLUTIONS {
        copy_solution(solution, repository);
        check(repository, &format!("check {milestone}"), 0, &["passed"]);
    }

    let patches = fs::read_dir(format!("{ROOT}/course/database/wrong")).expect("it exists");
    let mut caught = 0;

    for patch in patches.map(|entry| entry.expect("it can be listed").path()) {
        let text = read(&patch);
        let header = |name| text.lines().find_map(|line| line.strip_prefix(name)).expect(name);
        if header("milestone: ") != milestone {
            continue;
        }

        copy_solution(header("solution: "), repository);
        sh(
            repository,
            &format!("patch -p1 < '{}'; rm -f .splitbrain/failures.json", patch.display()),
        );

        let mut command = Command::new(SPLITBRAIN);
        let (status, report) = told(command.current_dir(repository).args(["check", &milestone]));
        let is_caught = status == 1 && report.contains(&format!("✗ {}:", header("test: ")));
        assert!(is_caught, "{}: {report}", patch.display());
        caught += 1;
    }

    assert!(caught >= 2, "{milestone} has {caught} mistakes");
}

#[test]
fn the_solutions_pass_clippy() {
    let repository = &new_repository("database-lints");

    // Without a file of its own, clippy would take splitbrain's.
    write(repository, ".clippy.toml", "");
    for solution in SOLUTIONS.into_iter().chain([FIRST_STEPS]) {
        copy_solution(solution, repository);
        sh(repository, "cargo clippy --quiet --locked --target-dir target -- -D warnings");
    }
}
