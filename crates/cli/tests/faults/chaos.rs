//! `splitbrain chaos` with the built-in server, and with a program that most faults miss.

use super::{Told, splitbrain};

fn store(options: &str, flaw: &str) -> Told {
    splitbrain(&format!("chaos {options} --bin python3 -- ./store.py {flaw}"))
}

#[test]
fn each_kind_of_fault_hits_the_built_in_server() {
    for (option, kind) in [
        ("--faults kill --time-limit 2", "kill"),
        ("--faults pause --time-limit 2", "pause"),
        ("--faults cut --time-limit 6", "cut"),
        ("--faults clock --time-limit 2", "clock fault"),
        ("--power-cuts 3", "power cut"),
        ("--rolling-restart 1", "restart"),
    ] {
        let told = splitbrain(&format!("chaos {option}"));
        let label = kind.replace("kill", "crash");
        told.check(0, &["✓ raft", if kind == "cut" { "partition" } else { label.as_str() }]);
        assert!(told.effect(kind, "hit") > 0, "{kind}");
    }
}

#[test]
fn an_operator_does_each_action_even_after_the_time_limit() {
    let told = splitbrain("chaos --time-limit 1 --operator delete,cut-log,restore");
    told.check(0, &[]);
    for action in ["delete", "cut-log", "restore"] {
        assert!(told.effect(action, "hit") > 0, "{action}");
    }
}

#[test]
fn power_cuts_miss_a_program_that_does_not_note_its_syncs() {
    let told = store("--power-cuts 2", "none");
    told.check(2, &["? store.py", "could not be simulated because the program does not record"]);
    assert_eq!(told.json["program"], "store.py");
    assert!(told.json["run"].as_str().unwrap().ends_with("chaos-store.py"));
}

#[test]
fn cuts_clocks_and_disks_miss_a_program_that_takes_no_part() {
    let told = store("--faults cut,clock,disk --time-limit 4", "none");
    told.check(
        2,
        &["no partition took effect: no message", "no clock fault took effect: no server"],
    );
    assert_eq!(told.effect("lost folder", "hit"), 0);
}

#[test]
fn signals_reach_the_child_of_a_wrapper() {
    // The children of PostgreSQL leave its process group, too.
    for (kind, flaw) in [("kill", "forks"), ("kill", "leaves"), ("pause", "leaves")] {
        let told = store(&format!("--faults {kind} --time-limit 4"), flaw);
        told.check(0, &["✓ store.py"]);
        assert_eq!(told.effect(kind, "hit"), told.effect(kind, "begun"), "{kind}");
    }
}

#[test]
fn signals_miss_a_server_that_has_detached_itself() {
    let told = store("--nodes 1 --faults kill --time-limit 2", "escapes");
    told.check(2, &["no crash took effect: the server's port stayed open"]);
    let told = store("--nodes 1 --rolling-restart 1", "escapes");
    told.check(2, &["no restart took effect: the server's port"]);
    let told = store("--nodes 1 --faults pause --time-limit 8", "escapes");
    told.check(2, &["no pause took effect: the program kept responding"]);
}

#[test]
fn an_operator_misses_a_program_without_probes_or_without_data() {
    let told = store("--time-limit 1 --operator", "none");
    told.check(2, &["no restore, cut-log, ", "/readyz"]);
    let told = store("--time-limit 1 --operator delete,restore", "probes");
    told.check(2, &["no delete or restore took effect: the server's data directory"]);
}

#[test]
fn few_successes_are_inconclusive() {
    let told = store("--faults none --time-limit 2", "refuses");
    told.check(2, &["too few to check"]);
}

#[test]
fn nothing_that_cannot_take_effect_gives_a_plain_pass() {
    for (options, gap) in [
        ("--faults cut", "partition"),
        ("--faults none --consistency-models serializable", "--consistency-models"),
        ("--faults none --settle 1", "--settle"),
        ("--faults none --stretch 2", "--stretch"),
        ("--inject 'at=0.1 for=0.8 kill n1' --inject 'at=0.3 for=0.1 kill n1'", "--inject"),
    ] {
        let (_, said) = super::output(&format!(
            "chaos -w lin-kv --protocol redis --nodes 1 --time-limit 1 {options} \
             --bin python3 -- ./store.py none"
        ));
        let screen = String::from_utf8_lossy(&said.stderr);
        let is_named = said.status.code() == Some(3) || screen.contains("not tested");
        assert!(is_named && screen.contains(gap), "{options}: {screen}");
    }
}

#[test]
fn the_first_traceback_of_a_server_is_shown() {
    let told = store("--nodes 1 --faults none --time-limit 1", "raises");
    assert!(told.screen.contains("KeyError"), "{}", told.screen);
}

#[test]
fn a_server_that_does_not_start_leaves_its_log() {
    let (folder, said) = super::output("chaos --bin python3 -- ./store.py cannot-start");
    let screen = String::from_utf8_lossy(&said.stderr);
    assert!(
        said.status.code() == Some(3) && screen.contains("no such file: store.conf"),
        "{screen}"
    );
    let log = screen.split(['(', ')']).find(|part| part.ends_with(".log")).expect("it is named");
    assert!(std::fs::read_to_string(folder.join(log)).unwrap().contains("store.conf"));
}

#[test]
fn a_server_may_bind_udp_on_its_port() {
    store("--faults kill --time-limit 2", "udp").check(0, &["✓ store.py"]);
}
