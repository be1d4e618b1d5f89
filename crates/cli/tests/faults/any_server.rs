//! `splitbrain chaos -w` with real Redis, real etcd, served nodes, and a small server with flaws.

use serde_json::Value;

use super::{Told, output, splitbrain};
use crate::programs::require;

const DEMOS: &str = "./../../../../demos";

fn redis(options: &str) -> Told {
    let program = format!("{DEMOS}/servers/redis.sh -- {{id}} {{port}} {{data}} {{peer-port:n1}}");
    let line = format!("chaos {options} --protocol redis --nodes 1 --bin {program}");
    require("redis-server");
    splitbrain(&line)
}

#[cfg(target_os = "linux")]
fn etcd(options: &str, flag: &str) -> Told {
    let place = "{id} {port} {extra-port} {peer-listen} {advertised-peers} {data}";
    let program = format!("{DEMOS}/servers/etcd.py -- {place} {flag}");
    let line = format!("chaos -w lin-kv --rate 100 --recovery 120 {options} --bin {program}");
    require("etcd");
    splitbrain(&line)
}

fn members(options: &str, flaw: &str) -> Told {
    splitbrain(&format!("chaos -w lin-kv --rate 50 {options} --bin python3 -- ./members.py {flaw}"))
}

fn served(options: &str, node: &str) -> Told {
    let place = "--id {id} --listen {listen} --peers {peers} --data {data}";
    let program = env!("CARGO_BIN_EXE_splitbrain");
    splitbrain(&format!("chaos {options} --rate 50 --bin '{program}' -- serve {node} {place}"))
}

impl Told {
    #[track_caller]
    fn check_finding(&self, prefix: &str) {
        self.check(1, &[]);
        let id = self.json["findings"][0]["id"].as_str().unwrap();
        assert!(id.starts_with(prefix), "{}", self.screen);
    }

    fn last_reads(&self) -> Vec<Value> {
        let text = std::fs::read_to_string(self.run.join("history.jsonl")).unwrap();
        let all = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        all.filter(|operation| operation["last"] == true).collect()
    }
}

#[test]
fn a_redis_that_syncs_survives_kills_and_restarts() {
    let told = redis("-w txn-list-append --time-limit 2 --inject 'at=1 for=0.1 kill n1'");
    told.check(0, &["crash 1 of 1 hit n1"]);
    assert!(told.last_reads().iter().any(|read| read["request"]["txn"][0][1] == 0));
    redis("-w lin-kv --rolling-restart 2").check(0, &["restart 2 of 2 hit n1"]);
}

#[test]
fn a_redis_without_its_append_only_file_has_lost_writes() {
    require("redis-server");
    let told = splitbrain(
        "chaos -w txn-list-append --protocol redis --nodes 1 --time-limit 2 \
         --inject 'at=1 for=0.1 kill n1' --bin redis-server -- --port {port} --dir {data} \
         --bind 127.0.0.1",
    );
    told.check(1, &["lost acknowledged writes after a kill of n1"]);
}

#[test]
fn a_redis_cluster_passes_with_lists() {
    require("redis-server");
    let place = "{index} {count} {port} {peer-port} {advertised} {data}";
    let told = splitbrain(&format!(
        "chaos -w txn-list-append --protocol redis --time-limit 3 --faults none --recovery 60 \
         --bin {DEMOS}/servers/redis-cluster.sh -- {place}"
    ));
    told.check(0, &[]);
}

#[test]
fn a_failover_of_redis_loses_writes() {
    let told = redis(
        "-w lin-kv --spare 2 --time-limit 5 --inject 'at=1 for=4 cut n1' \
         --inject 'at=4 for=1 kill n1' --order 'at=4.2 to=n2 adds=n2 removes=n1 REPLICAOF NO ONE' \
         --order 'to=n3 REPLICAOF 127.0.0.1 {peer-port:n2}'",
    );
    told.check_finding("LIN-");
    assert!(!told.run.join("data/n1").exists() && told.run.join("data/n2").exists());
}

#[test]
#[cfg(target_os = "linux")]
fn etcd_survives_kills_pauses_and_cuts() {
    let told = etcd("--time-limit 8", "");
    told.check(0, &[]);
    assert!(["kill", "pause", "cut"].iter().all(|kind| told.effect(kind, "hit") > 0));
}

#[test]
#[cfg(target_os = "linux")]
fn serializable_reads_of_etcd_are_stale() {
    // The run ends at the first error.
    let told =
        etcd("--time-limit 120 --timeout 1 --inject 'at=0 for=120 cut n3'", "--serializable");
    told.check_finding("LIN-");
}

#[test]
fn orders_are_repeated_and_move_the_clients() {
    let orders = r#"--order 'at=0.3 adds=n2 {"type":"join","key":"n2"}'
                    --order 'removes=n1 {"type":"leave","key":"n1"}'"#;
    let options = format!("--nodes 1 --spare 1 --time-limit 1 --faults none {orders}");
    let told = members(&options, "none");
    told.check(0, &["orders 2 of 2 succeeded"]);
    assert!(told.json["orders"][0]["attempts"].as_u64() > Some(1));
    let reads = told.last_reads();
    assert!(!reads.is_empty() && reads.iter().all(|read| read["node"] == "n2"), "{reads:?}");
}

#[test]
fn an_order_or_a_last_read_that_never_succeeds_is_an_error() {
    let options = "--nodes 1 --time-limit 1 --faults none --recovery 5";
    let order = format!(r#"{options} --order {{"type":"never","key":1}}"#);
    let told = members(&order, "none");
    told.check(1, &["LIVE-NO-PROGRESS", "did not succeed", "not now"]);
    members(options, "loses-a-shard").check(1, &["final reads were still failing"]);
}

#[test]
fn a_rolling_restart_allows_no_refusals() {
    let told = members("--nodes 1 --rolling-restart 3", "never-writes");
    told.check_finding("AVAILABILITY-LOW");
}

#[test]
fn cuts_miss_servers_that_share_a_file() {
    let options = "--time-limit 1 --leader-only --inject 'at=0 for=0.1 cut n1'";
    let told = members(options, "follows");
    told.check(2, &["no partition took effect", "{peers}"]);
}

#[test]
fn a_served_broadcast_gets_its_topology_after_each_start() {
    let node = format!("mine --bin {DEMOS}/python/broadcast.py");
    let told = served("-w broadcast --time-limit 2 --inject 'at=1 for=0.1 kill n2'", &node);
    told.check(0, &["crash 1 of 1"]);
}

#[test]
fn the_last_reads_show_what_a_server_has_missed() {
    let options = "-w broadcast --time-limit 2 --settle 0 --inject 'at=0.1 for=2 kill n1'";
    let node = format!("mine --bin {DEMOS}/python/broadcast_lossy.py");
    let told = served(options, &node);
    told.check_finding("SET-LOST");
}

#[test]
fn bad_input_is_named() {
    for (options, why) in [
        ("-- {prot}", "unknown placeholder {prot}"),
        ("-- {port} {peer:n4}", "unknown placeholder {peer:n4}"),
        ("-- {id}", "must include {listen} or {port}"),
        ("--faults disk", "the built-in server"),
        ("--operator", "the built-in server"),
        ("--order JOIN", "must be a JSON object"),
        ("--order 'adds=n4 {}'", "unknown server n4"),
        ("--order 'adds=n1 {}'", "n1 is not a spare"),
        ("--order 'at=30 {}'", "after the time limit"),
        ("--order 'add=n1 {}'", "unknown setting \"add\""),
        ("--inject 'at=1 for=1 kill n7'", "no such server"),
        ("--inject 'at=-1 for=1 kill n1'", "seconds"),
        ("-- ./missing.py", "exited unexpectedly"),
        ("-- ./members.py babbles", "expected the type"),
    ] {
        let (_, output) = output(&format!("chaos -w lin-kv --bin python3 {options}"));
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(3) && said.contains(why), "{options}: {said}");
    }
}
