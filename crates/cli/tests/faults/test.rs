//! `splitbrain test` with programs that faults hit, and with programs that they miss.

use super::{Told, splitbrain};

const DEMOS: &str = "./../../../../demos/python";

fn set(options: &str, flaw: &str) -> Told {
    splitbrain(&format!("test -w g-set --rate 50 {options} --bin python3 ./set.py {flaw}"))
}

#[test]
fn a_failure_shows_the_traceback_of_a_thread_that_died() {
    let told = set("--node-count 2 --time-limit 1", "loses-its-thread");
    let error = "ZeroDivisionError: integer modulo by zero";
    told.check(
        1,
        &["SET-", "traceback to stderr, and so did 1 other node", error, "at set.py, line"],
    );
    assert_eq!(told.json["tracebacks"][1]["error"], error);
}

#[test]
fn a_traceback_does_not_change_a_pass() {
    let told = set("--node-count 1 --time-limit 1", "complains");
    told.check(0, &["n0 wrote a traceback", "LookupError: \\u{1b}[2J", "node-logs/n0.log:1"]);
}

#[test]
fn a_traceback_at_the_end_of_the_input_is_not_shown() {
    let told = set("--node-count 1 --time-limit 1", "ends-badly");
    told.check(0, &[]);
    assert!(!told.screen.contains("traceback"), "{}", told.screen);
}

/// With seed 1, the first kill begins after 1.5 s, and lasts until the time limit.
const KILLS: &str = "--node-count 3 --time-limit 3 --nemesis kill --nemesis-interval 1 --seed 1";

#[test]
fn only_a_disk_helps_if_all_nodes_are_killed() {
    let options = format!("{KILLS} --nemesis-targets all");
    let told = set(&options, "forgets");
    told.check(1, &["SET-LOST", "took effect: crash", "all 3 at once"]);
    set(&options, "none").check(0, &["hit n0 n1 n2, all 3 at once"]);
}

#[test]
fn a_raft_needs_a_disk_if_all_nodes_are_killed() {
    let raft = |storage: &str| {
        let faults = "--nemesis kill --nemesis-interval 3 --nemesis-targets all --seed 1";
        let cluster = "--node-count 3 --rate 20 --time-limit 10";
        splitbrain(&format!("test {cluster} {faults} --bin python3 ./raft.py {storage}"))
    };
    let told = raft("memory");
    told.check(1, &["LIN-", "all 3 at once"]);
    raft("disk").check(0, &["all 3 at once"]);
}

#[test]
fn a_kill_hits_a_minority_unless_more_is_asked_for() {
    let told = set(KILLS, "none");
    told.check(0, &["try --fault-targets all"]);
    assert_eq!(told.effect("kill", "at_once"), 1);
    let told = set(&format!("{KILLS} --nemesis-targets majority"), "none");
    told.check(0, &["up to 2 of 3 at once"]);
}

const ALL: &str = "--time-limit 3 --nemesis partition,kill,pause --nemesis-interval 0.5";

#[test]
fn faults_that_hit_are_counted() {
    let told = set(&format!("--node-count 3 {ALL}"), "none");
    told.check(0, &[]);
    for kind in ["partition", "kill", "pause"] {
        assert!(told.effect(kind, "hit") > 0, "{kind}");
    }
}

#[test]
fn a_partition_misses_nodes_that_share_files() {
    let told = set(&format!("--node-count 3 {ALL}"), "shares");
    told.check(2, &["no partition took effect: splitbrain saw no messages between nodes"]);
    assert_eq!(told.json["undecided"].as_array().unwrap().len(), 1, "kills and pauses hit");
}

#[test]
fn a_partition_misses_a_single_node_and_a_late_fault_misses_all() {
    let options =
        "--node-count 1 --time-limit 0.5 --nemesis partition,kill,pause --nemesis-interval 9999";
    let told = set(options, "none");
    told.check(
        2,
        &["a single node cannot be partitioned", "no crash or pause took effect: no fault started"],
    );
}

#[test]
fn signals_miss_a_program_that_has_detached_itself() {
    let options = "--node-count 1 --time-limit 3 --nemesis-interval 1 --seed 1 --nemesis";
    let told = set(&format!("{options} kill"), "escapes");
    told.check(2, &["no crash took effect: a detached child process"]);
    let told = set(&format!("{options} pause"), "escapes");
    told.check(2, &["no pause took effect: the program kept responding"]);
}

#[test]
fn few_successes_are_inconclusive() {
    let told = set("--node-count 1 --time-limit 2", "refuses");
    told.check(2, &["add operations succeeded"]);
}

/// Tests a program of `demos/python` on three nodes, with these options.
fn demo(options: &str, program: &str) -> Told {
    let line = format!("test {options} --node-count 3 --bin {DEMOS}/{program}");
    splitbrain(&line)
}

const PARTITIONS: &str = "--nemesis partition --nemesis-interval 0.5 --time-limit 2 --rate 50";
const NEEDS_NONE: &str = "not tested: partitions: the workload needs no messages";
const ONLY_SERVICES: &str = "not tested: partitions: the nodes only talk to built-in services";

#[test]
fn a_workload_that_needs_no_messages_passes_partitions_with_a_remark() {
    let told = demo(&format!("-w unique-ids --availability total {PARTITIONS}"), "unique_ids.py");
    told.check(0, &[NEEDS_NONE]);
    assert_eq!(told.json["remarks"][0][0], "not tested");
    assert_eq!(told.effect("partition", "hit"), 0);
}

#[test]
fn a_program_that_uses_only_services_passes_partitions_with_a_remark() {
    demo(&format!("-w lin-kv {PARTITIONS}"), "lin_kv.py").check(0, &[ONLY_SERVICES]);
}

#[test]
fn only_partitions_may_miss_a_program_without_messages() {
    let late = "-w echo --time-limit 0.5 --nemesis partition,kill --nemesis-interval 9999";
    let told = demo(late, "echo.py");
    told.check(2, &["no crash took effect: no fault started"]);
    assert_eq!(told.json["account"]["missing"].as_array().unwrap().len(), 1);
}

#[test]
fn in_lockstep_a_partition_needs_messages_too() {
    let faults = "--lockstep --nemesis partition,kill --nemesis-interval 1 --time-limit 5 --runs 3";
    let test = |workload: &str, program: &str| demo(&format!("{faults} -w {workload}"), program);
    test("echo", "echo.py").check(0, &[NEEDS_NONE]);
    test("lin-kv", "lin_kv.py").check(0, &[ONLY_SERVICES]);
    let told = test("broadcast", "broadcast.py");
    told.check(0, &["faults crash "]);
    assert!(!told.screen.contains("not tested"), "{}", told.screen);
    let alone = format!("test {faults} -w broadcast --node-count 1 --bin {DEMOS}/broadcast.py");
    splitbrain(&alone).check(2, &["no partition took effect"]);
}

#[test]
fn in_lockstep_a_traceback_is_shown_too() {
    let line = "test --lockstep -w echo --time-limit 2 --runs 2 --bin python3 ./noisy_echo.py";
    let told = splitbrain(line);
    told.check(0, &["wrote a traceback", "KeyError: 'sender'", "at noisy_echo.py, line"]);
}

#[test]
fn nothing_that_cannot_take_effect_gives_a_plain_pass() {
    for engine in ["", "--lockstep --runs 3"] {
        for (options, gap) in [
            ("--nemesis partition", "partition"),
            ("--nemesis kill --nemesis-interval 9999", "crash"),
            ("--nemesis pause --nemesis-interval 9999", "pause"),
            ("--nemesis-targets all", "--fault-targets"),
            ("--consistency-models serializable", "--consistency-models"),
            ("--key-count 2", "--keys"),
            ("--max-txn-length 2", "--max-txn-length"),
        ] {
            let line =
                format!("test {engine} -w echo --time-limit 0.5 {options} --bin {DEMOS}/echo.py");
            let said = super::output(&line).1;
            let screen = String::from_utf8_lossy(&said.stderr);
            let is_named = said.status.code() == Some(3) || screen.contains("not tested");
            assert!(is_named && screen.contains(gap), "{line}: {screen}");
        }
    }
}
