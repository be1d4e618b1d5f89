//! Tests of `splitbrain test --simulate` and of system files, as a user types them.

#![cfg(all(
    feature = "whole",
    target_os = "linux",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]

#[path = "machines/analysis.rs"]
mod analysis;
#[path = "machines/bug_report.rs"]
mod bug_report;
#[path = "machines/caches.rs"]
mod caches;
#[path = "machines/calls_file.rs"]
mod calls_file;
#[path = "machines/campaign.rs"]
mod campaign;
#[path = "machines/clients.rs"]
mod clients;
#[path = "machines/code_report.rs"]
mod code_report;
#[path = "machines/compose.rs"]
mod compose;
#[path = "machines/containers.rs"]
mod containers;
#[path = "machines/database.rs"]
mod database;
#[path = "machines/databases.rs"]
mod databases;
#[path = "machines/deploy.rs"]
mod deploy;
#[path = "machines/failover.rs"]
mod failover;
#[path = "machines/findings.rs"]
mod findings;
#[path = "machines/init.rs"]
mod init;
#[path = "machines/kernel.rs"]
mod kernel;
#[path = "machines/leaks.rs"]
mod leaks;
#[path = "machines/live.rs"]
mod live;
#[path = "machines/mail.rs"]
mod mail;
#[path = "machines/network.rs"]
mod network;
#[path = "machines/node_lines.rs"]
mod node_lines;
#[path = "machines/outside_servers.rs"]
mod outside_servers;
#[path = "machines/power_cuts.rs"]
mod power_cuts;
#[path = "machines/python_lines.rs"]
mod python_lines;
#[path = "machines/races.rs"]
mod races;
#[path = "machines/real_files.rs"]
mod real_files;
#[path = "machines/received.rs"]
mod received;
#[path = "machines/record.rs"]
mod record;
#[path = "machines/replay.rs"]
mod replay;
#[path = "machines/retests.rs"]
mod retests;
#[path = "machines/row_changes.rs"]
mod row_changes;
#[path = "machines/rust_lines.rs"]
mod rust_lines;
#[path = "machines/search.rs"]
mod search;
#[path = "machines/secrets.rs"]
mod secrets;
#[path = "machines/servers.rs"]
mod servers;
#[path = "machines/setup_cache.rs"]
mod setup_cache;
#[path = "machines/shifts.rs"]
mod shifts;
#[path = "machines/shops.rs"]
mod shops;
#[path = "machines/stack.rs"]
mod stack;
#[path = "machines/suggestions.rs"]
mod suggestions;
#[path = "machines/suites.rs"]
mod suites;
#[path = "machines/timelines.rs"]
mod timelines;
#[path = "machines/track.rs"]
mod track;
#[path = "machines/trials.rs"]
mod trials;
#[path = "machines/verdicts.rs"]
mod verdicts;

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

const SPLITBRAIN: &str = env!("CARGO_BIN_EXE_splitbrain");
const PROGRAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/machines/broadcast.py");
const TEST: &str = "test -w broadcast --nodes 3 --time-limit 4 --fault-interval 1 --runs 3";

/// An empty folder for one test.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("machines").join(name);
    _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("it can be made");
    folder
}

/// splitbrain with these words, for the program with these flaws.
fn command(folder: &Path, words: &str, flaws: &str) -> Command {
    let mut command = Command::new(SPLITBRAIN);
    command.current_dir(folder).args(words.split(' '));
    command.args(["--bin", "/usr/bin/python3", "--", "-S", PROGRAM]).args(flaws.split_whitespace());
    command
}

/// The exit status, and all output with single spaces.
fn told(command: &mut Command) -> (i32, String) {
    let Output { status, stdout, stderr } = command.output().expect("it starts");
    let text = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
    (status.code().unwrap_or(-1), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[test]
fn a_program_gets_maelstroms_manners_in_both_engines() {
    let here = folder("manners");
    for (options, flaws) in [("--simulate --faults partition", ""), ("--lockstep", "once lockstep")]
    {
        let (status, text) = told(&mut command(&here, &format!("{TEST} {options}"), flaws));
        assert!(status == 0 && text.contains("3 runs passed"), "{text}");
    }
}

#[test]
fn a_lost_broadcast_shrinks_to_two_operations_and_replays() {
    let (here, words) = (folder("lost"), format!("{TEST} --simulate --faults partition"));
    let (status, text) = told(&mut command(&here, &words, "once"));
    assert!(status == 1 && text.contains("SET-LOST") && text.contains("run: 2 of"), "{text}");
    assert!(text.contains("n2 is n0") && !text.contains("is not deterministic"), "{text}");
    let (status, text) = told(Command::new(SPLITBRAIN).current_dir(&here).arg("replay"));
    assert!(status == 1 && text.contains("SET-LOST"), "{text}");
}

#[test]
fn a_finding_is_printed_before_it_is_shrunk() {
    use std::io::{BufRead, BufReader};
    let (here, words) = (folder("early"), format!("{TEST} --simulate --faults partition --json"));
    let mut test = command(&here, &words, "once");
    let mut test = test.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(test.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("Found SET-LOST with seed")));
    Command::new("sh").args(["-c", &format!("kill -INT {}", test.id())]).status().unwrap();
    let verdict = String::from_utf8(test.wait_with_output().unwrap().stdout).unwrap();
    assert!(verdict.contains("SET-LOST") && !verdict.contains("\"minimal\": true"), "{verdict}");
}

#[test]
fn shrinking_keeps_the_nodes_that_a_program_needs() {
    let words = format!("{TEST} --simulate --faults partition");
    let (status, text) = told(&mut command(&folder("needs"), &words, "once pairs"));
    assert!(status == 1 && text.contains("SET-LOST") && text.contains("n3 is n0"), "{text}");
}

#[test]
fn a_program_that_does_not_repeat_itself_is_judged_and_told_so() {
    let here = folder("real");
    let mut counter = std::fs::File::create(here.join("counter")).unwrap();
    let (status, text) = std::thread::scope(|scope| {
        let test = scope.spawn(|| told(&mut command(&here, &format!("{TEST} --simulate"), "real")));
        while !test.is_finished() {
            std::io::Write::write_all(&mut counter, b"x").unwrap();
            #[expect(clippy::disallowed_methods, reason = "the test waits for a real process")]
            std::thread::sleep(Duration::from_millis(10));
        }
        test.join().unwrap()
    });
    assert!(status == 0 && text.contains("is not deterministic"), "{text}");
}

#[test]
fn an_ordinary_program_runs_in_the_clusters_of_an_exercise() {
    let (status, text) = told(&mut command(&folder("exercise"), "test --exercise echo", "once"));
    assert!(status == 1 && !text.contains("real time"), "{text}");
}

#[test]
fn sim_and_campaign_take_the_path_of_a_program() {
    let here = folder("campaign");
    let script = format!(
        "printf '#!/bin/sh\\nexec /usr/bin/python3 -S {PROGRAM} once' > node; chmod +x node"
    );
    assert!(
        Command::new("sh").args(["-c", &script]).current_dir(&here).status().unwrap().success()
    );
    let run =
        |words: &str| told(Command::new(SPLITBRAIN).current_dir(&here).args(words.split(' ')));
    let clusters = "./node -w broadcast --nodes 3 --operations 20 --faults partition";
    let (status, text) = run(&format!("campaign {clusters} --seeds 50..53 --out results"));
    assert!(
        status == 1
            && text.contains("SET-LOST")
            && text.contains("splitbrain sim ./node -w broadcast"),
        "{text}"
    );
    let (status, text) = run(&format!("sim {clusters} --seeds 50..53 --shrink 0"));
    assert!(status == 1 && text.contains("SET-LOST"), "{text}");
    assert_eq!(run("sim ./node").0, 3);
}

#[test]
fn a_system_without_namespaces_gets_the_reason_and_another_way() {
    let script = "echo 0 > /proc/sys/user/max_user_namespaces && exec \"$@\"";
    let inner = command(Path::new("."), &format!("{TEST} --simulate"), "");
    let mut refused = Command::new("unshare");
    refused.current_dir(folder("refused")).args([
        "--map-root-user",
        "sh",
        "-c",
        script,
        "sh",
        SPLITBRAIN,
    ]);
    let (status, text) = told(refused.args(inner.get_args()));
    assert!(
        status == 3
            && text.contains("sysctl user.max_user_namespaces")
            && text.contains("real time"),
        "{text}"
    );
}

#[test]
fn no_process_outlives_a_kill() {
    let mark = format!("mark-{}", std::process::id());
    let count = || {
        let commands =
            std::fs::read_dir("/proc").unwrap().flatten().map(|it| it.path().join("cmdline"));
        let commands = commands.flat_map(std::fs::read_to_string);
        commands.filter(|it| it.starts_with("/usr/bin/python3") && it.contains(&mark)).count()
    };
    let soon = |holds: &dyn Fn() -> bool| {
        #[expect(clippy::disallowed_methods, reason = "real processes need real time")]
        (0..6_000).any(|_| {
            holds() || {
                std::thread::sleep(Duration::from_millis(10));
                false
            }
        })
    };
    let words = "test -w broadcast --nodes 3 --simulate --runs 100000";
    let mut running = command(&folder("kill"), words, &mark).stdout(Stdio::null()).spawn().unwrap();
    assert!(soon(&|| count() >= 3));
    running.kill().unwrap();
    running.wait().unwrap();
    assert!(soon(&|| count() == 0));
}
