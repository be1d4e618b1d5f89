//! The preflight check, the syscall log, and kernel features that span several machines.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use nix::libc;
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, TargetArch};
use serde_json::json;

use super::stack::{check, write};
use super::{SPLITBRAIN, TEST, command, folder, told};

const EPERM: SeccompAction = SeccompAction::Errno(libc::EPERM.unsigned_abs());

/// Runs a command that may not use one system call. It inherits the filter from a throwaway thread.
fn without(syscall: i64, action: SeccompAction, command: &mut Command) -> (i32, String) {
    let rules = [(syscall, Vec::new())].into();
    let arch = TargetArch::try_from(std::env::consts::ARCH).expect("seccomp supports this CPU");
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, action, arch);
    let filter = filter.and_then(BpfProgram::try_from).expect("the filter is valid");
    let run = || {
        seccompiler::apply_filter(&filter).expect("seccomp is available");
        told(command)
    };
    std::thread::scope(|scope| scope.spawn(run).join()).expect("the command runs")
}

#[test]
fn preflight_names_each_missing_feature_and_a_fix() {
    let here = folder("preflight");
    for (syscall, feature) in [
        (libc::SYS_unshare, "user namespaces"),
        (libc::SYS_mount, "a private mount"),
        (libc::SYS_sethostname, "sethostname"),
        (libc::SYS_bind, "Unix sockets"),
        (libc::SYS_personality, "personality"),
        (libc::SYS_ptrace, "ptrace"),
        (libc::SYS_process_vm_readv, "process_vm_readv"),
        (libc::SYS_process_vm_writev, "process_vm_readv and process_vm_writev"),
        (libc::SYS_pidfd_open, "pidfd_open"),
        (libc::SYS_pidfd_getfd, "pidfd_open and pidfd_getfd"),
        (libc::SYS_seccomp, "seccomp"),
        (libc::SYS_prctl, "control over child processes"),
        (libc::SYS_kill, "control over child processes"),
    ] {
        for action in [EPERM, SeccompAction::KillProcess] {
            let mut test = command(&here, &format!("{TEST} --simulate"), "");
            let (status, text) = without(syscall, action, &mut test);
            assert_eq!(status, 3, "{feature}: {text}");
            assert!(text.contains(&format!("simulation requires {feature}")), "{text}");
            assert!(["isolation", "sysctl"].iter().any(|fix| text.contains(fix)), "{text}");
        }
    }
}

#[test]
fn every_command_that_simulates_runs_the_preflight() {
    let here = folder("preflight-commands");
    let config = "machines.app = 'sleep 9'\nclients.client = 'true'\n";
    std::fs::write(here.join("system.toml"), config).unwrap();
    let splitbrain = |args: &str| {
        let mut command = Command::new(SPLITBRAIN);
        command.current_dir(&here).args(args.split(' '));
        command
    };
    let sim = "sim /bin/false -w echo --shrink 0";
    assert_eq!(told(&mut splitbrain(sim)).0, 1, "this saves a run to replay");
    for args in [
        "replay",
        sim,
        "sim system.toml",
        "campaign /bin/false -w echo --seeds 0..1 --out results",
        "test --exercise echo --simulate --bin /bin/false",
    ] {
        let (status, text) = without(libc::SYS_ptrace, EPERM, &mut splitbrain(args));
        assert!(status == 3 && text.contains("simulation requires ptrace"), "{args}: {text}");
    }
}

#[test]
fn syscall_log_shows_calls_but_no_payloads_and_does_not_change_the_run() {
    let here = folder("syscall-log");
    let script = "echo hunter2 >/tmp/note; cat /missing; sleep 0.01; date +at:%N >&2; exit 7";
    let exit_time = |log_directory: &str| {
        let mut test = Command::new(SPLITBRAIN);
        test.args("test -w echo --simulate --runs 1 --bin /bin/sh -- -c".split(' '));
        test.arg(script).current_dir(&here).env("SPLITBRAIN_SYSCALL_LOG", log_directory);
        let text = told(&mut test).1;
        let mut times = text.split("at:").filter_map(|rest| rest.get(..9)?.parse::<u32>().ok());
        times.next().unwrap_or_else(|| panic!("{text}"))
    };
    assert_eq!(exit_time(""), exit_time("logs"));
    let files = std::fs::read_dir(here.join("logs")).unwrap();
    let log: String =
        files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    for expected in ["\"/missing\", 0x0) = -1 ENOENT", ", 8) = 8", "<blocked>", "exit_group(7) = ?"]
    {
        assert!(log.contains(expected), "{expected} is missing from:\n{log}");
    }
    assert!(!log.contains("hunter2"));
}

#[test]
fn tcp_timeouts_fire_in_a_partition_but_not_while_the_peer_is_paused() {
    let probes =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../services/machine/tests/programs/probes.py");
    let config = format!(
        "machines.n1 = {{ run = '/usr/bin/python3 -S {probes} server', port = 80 }}
         clients.n2 = {{ run = '/usr/bin/python3 -S {probes} timeouts', env.SERVER = '{{n1}}' }}
         test.time = '8s'"
    );
    let here = folder("keepalive");
    std::fs::write(here.join("system.toml"), config).unwrap();
    std::fs::create_dir(here.join("run")).unwrap();
    std::fs::write(here.join("run/verdict.json"), r#"{"program": "system.toml"}"#).unwrap();
    let links = json!({ "between": { "from": ["n1"], "to": ["n2"], "and_back": true } });
    for (kind, whom, expected) in [
        ("partition", links, "errors: 0 110 110 0"),
        ("pause", json!({ "machine": "n1" }), "errors: 0 0 0 0"),
    ] {
        let fault =
            json!({ "kind": kind, "when": { "at_ms": 900 }, "whom": whom, "lasts_ms": 4000 });
        let recipe = json!({
            "format": "splitbrain-system-recipe", "version": 2,  "seed": 0,
            "file": "system.toml", "stalls": false, "faults": [fault], "calls": {}, "hit": [0],
        });
        std::fs::write(here.join("run/system-recipe.json"), recipe.to_string()).unwrap();
        let args = ["replay", "./run", "--events", "5000"];
        let text = told(Command::new(SPLITBRAIN).current_dir(&here).args(args)).1;
        assert!(text.contains(expected) && text.contains(&format!("1 {kind}")), "{kind}: {text}");
    }
}

#[test]
fn private_files_carry_over_from_setup_but_not_between_runs() {
    let [here, home] = ["private, project", "private-home"].map(folder);
    let config = r#"
        test = { time = "1s" }
        setup.a = "echo built > output"
        setup.b = "cp output ~/copy"
        machines.app = "grep built ~/copy && mkdir once ~/once && exec redis-server --port {port} --protected-mode no"
        clients.client = "while sleep 0.2; do redis-cli -u redis://{app.address} incr n; done"
    "#;
    std::fs::write(here.join("system.toml"), config).unwrap();
    let mut sim = Command::new(SPLITBRAIN);
    sim.args("sim system.toml --calm --seeds 0..2 --no-races".split(' ')).current_dir(&here);
    let (status, text) = told(sim.env("HOME", &home).env("TMPDIR", &home));
    assert_eq!(status, 0, "{text}");
    assert!(!here.join("output").exists() && !home.join("once").exists());
}

#[test]
fn verdicts_name_files_that_power_cuts_cannot_affect() {
    let here = folder("power-cut-limits");
    let config = r#"
        test = { time = "2s" }
        machines.app = "echo > state && exec redis-server --dir {data} --port {port} --protected-mode no"
        clients.client = "while sleep 0.2; do redis-cli -u redis://{app.address} incr n; done"
    "#;
    write(&here, "system.toml", config);
    let gap = "not tested app losing unsynced writes to state: power cuts only affect {data}";
    check(&here, "sim system.toml --faults power-cut --runs 2", 0, &[gap]);

    let set =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../services/machine/tests/programs/mapped_set.py");
    write(&here, "node", &format!("#!/bin/sh\necho > state\nexec /usr/bin/python3 -S {set} flush"));
    std::fs::set_permissions(here.join("node"), PermissionsExt::from_mode(0o755)).unwrap();
    for words in [
        "sim ./node -w g-set --nodes 1 --faults crash --seeds 0..4",
        "test --simulate -w g-set --nodes 1 --faults kill --runs 2 --bin ./node",
    ] {
        check(&here, words, 0, &["not tested: losing unsynced", "only affect $SPLITBRAIN_DISK"]);
    }
}

#[test]
fn grep_finds_a_match_when_its_output_is_discarded() {
    let here = folder("splice");
    let config = r#"
        machines.db = "redis"
        clients.client = "redis-cli -u {db} incr n"
        checks.clean = { run = "! echo bad | grep bad > /dev/null", within = "0s" }
    "#;
    write(&here, "system.toml", config);
    check(&here, "sim system.toml --seed 0 --shrink 0", 1, &["CHECK-FAILED"]);
}

#[test]
fn the_host_is_hidden_and_a_threaded_program_can_set_its_user() {
    let here = folder("hidden-host");
    let probe = r#"
import os, threading, time
threading.Thread(target=time.sleep, args=[60], daemon=True).start()
os.setuid(os.getuid())
print("sees", os.uname().release, os.cpu_count(), os.listdir("/sys"), *os.listdir("files"))
exit(1)
"#;
    std::fs::create_dir(here.join("files")).unwrap();
    for name in ["b", "c", "a"] {
        write(&here.join("files"), name, "");
    }
    write(&here, "probe.py", probe);
    let config = "machines.app = 'sleep 9'\nclients.client = 'true'\n";
    write(&here, "system.toml", &format!("{config}setup.probe = '/usr/bin/python3 probe.py'"));
    check(&here, "sim system.toml", 3, &["sees 6.1.0-splitbrain 2 ['devices', 'fs'] a b c"]);
}
