//! Scenarios modeled on lab 4 of MIT's 6.5840 course, which builds a key-value store on Raft.
//!
//! The test names come from the course, but the scenarios are our own. The course tests the state
//! machine alone (4A), then the store without snapshots (4B) and with them (4C). Our store always
//! takes snapshots, so the 4C tests check that it did.

use splitbrain_algorithms::raft::{Execute, Index, KvCommand, Machine, Owner, RaftKv, Timer};
use splitbrain_algorithms::viewstamped::ViewstampedKv;
use splitbrain_checkers::Judge;
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, Injection, Moment, Node, NodeId, Ratio, Rng, Target, Time, ms,
};
use splitbrain_sim::{
    Config, Detail, Hosted, Judging, Latency, Links, Metrics, Planned, Recipe, Subject, run,
};

use super::cluster::Cluster;
use super::labs::in_clusters;
use crate::stage::{Stage, replies};

/// Asserts that every server has applied these numbers, in this order.
fn all_applied(cluster: &mut Cluster, numbers: impl IntoIterator<Item = u64>) {
    cluster.run(1_000);
    let expected: Vec<u64> = numbers.into_iter().collect();
    (0..cluster.servers()).for_each(|server| assert_eq!(cluster.applied(server), expected));
}

fn restart_all(cluster: &mut Cluster) {
    (0..cluster.servers()).for_each(|server| cluster.crash(server));
    cluster.run(1_000);
    (0..cluster.servers()).for_each(|server| cluster.start(server));
}

#[test]
fn lab_4a_basic() {
    in_clusters(3, |cluster, _| {
        (0..10).for_each(|number| cluster.agree(number, 3));
        all_applied(cluster, 0..10);
    });
}

#[test]
fn lab_4a_concurrent() {
    in_clusters(3, |cluster, _| {
        let leader = cluster.wait_for_leader();
        (0..50).for_each(|number| _ = cluster.propose(leader, number));
        all_applied(cluster, 0..50);
    });
}

#[test]
fn lab_4a_leader_failure() {
    in_clusters(3, |cluster, _| {
        cluster.agree(0, 3);
        let leader = cluster.wait_for_leader();
        cluster.disconnect(leader);
        cluster.agree(1, 2);
        cluster.connect(leader);
        all_applied(cluster, 0..2);
    });
}

#[test]
fn lab_4a_leader_partition() {
    in_clusters(3, |cluster, _| {
        cluster.agree(0, 3);
        let leader = cluster.wait_for_leader();
        cluster.disconnect(leader);
        (100..200).for_each(|number| _ = cluster.propose(leader, number));
        cluster.agree(1, 2);
        assert_eq!(cluster.applied(leader), [0], "a leader alone commits nothing");
        cluster.connect(leader);
        all_applied(cluster, 0..2);
    });
}

#[test]
fn lab_4a_restart_replay() {
    in_clusters(3, |cluster, _| {
        (0..100).for_each(|number| cluster.agree(number, 3));
        restart_all(cluster);
        cluster.agree(100, 3);
        all_applied(cluster, 0..=100);
    });
}

/// Clients of a permanently partitioned server eventually get an error.
#[test]
fn lab_4a_shutdown() {
    let mut stage = Stage::<RaftKv>::boot(0, 3);
    (0..10).for_each(|key| _ = stage.request(Request::Write { key, value: 1 }));
    let ends = (0..20).flat_map(|_| replies(&stage.timer(Timer::AskAgain))).count();
    assert_eq!(ends, 10);
}

/// Commands in flight when all servers crash are executed at most once, and in order.
#[test]
fn lab_4a_restart_submit() {
    in_clusters(3, |cluster, rng| {
        (0..100).for_each(|number| cluster.agree(number, 3));
        restart_all(cluster);
        cluster.agree(100, 3);
        let leader = cluster.wait_for_leader();
        (101..200).for_each(|number| _ = cluster.propose(leader, number));
        cluster.run(rng.between(0, 20));
        restart_all(cluster);
        cluster.agree(200, 3);
        let applied = cluster.applied(0);
        let in_flight = applied.len() as u64 - 102;
        all_applied(cluster, (0..101 + in_flight).chain([200]));
    });
}

#[test]
fn lab_4c_snapshot() {
    in_clusters(3, |cluster, _| {
        cluster.compact_after = Some(10);
        (0..100).for_each(|number| cluster.agree(number, 3));
        (0..3).for_each(|server| assert!(cluster.raft(server).log().len() <= 10));
        restart_all(cluster);
        cluster.agree(100, 3);
        all_applied(cluster, 0..=100);
    });
}

/// A row of the course's table: the size of the system, and its faults.
#[derive(Clone, Copy)]
struct Test {
    clients: u16,
    servers: u16,
    /// Messages are lost, duplicated and delayed.
    unreliable: bool,
    /// All servers stop at once, and restart.
    restarts: bool,
    /// The network is partitioned, each time at a different place.
    partitions: bool,
}

const FAULT_FREE: Test =
    Test { clients: 5, servers: 5, unreliable: false, restarts: false, partitions: false };

impl Test {
    /// Checks several runs and returns their combined metrics.
    fn passes(self) -> Metrics {
        let mut metrics = Metrics::default();
        for seed in 0..5 {
            let mut recipe = Recipe::draw("raft", "lin-kv", self.config(), seed);
            recipe.faults = self.faults(&mut Rng::new(seed));
            metrics.add(&survives::<RaftKv>(&recipe));
        }
        metrics
    }

    fn config(self) -> Config {
        let calm = Config { nodes: self.servers, clients: self.clients, ..Config::standard() };
        let calm = Config { operations: 200, ..calm.calm() };
        if !self.unreliable {
            return calm;
        }
        let links = Links {
            loss: Ratio(1, 10),
            duplicate: Ratio(1, 10),
            ..Links::perfect(Latency::Uniform { low: 0, high: 27_000_000 })
        };
        Config { links, ..calm }
    }

    fn faults(self, rng: &mut Rng) -> Vec<Injection> {
        let mut faults = Vec::new();
        for second in 1..5 {
            if self.partitions {
                faults.push(partition(self.servers, second * 1_000, rng));
            }
            if self.restarts {
                let crash = |node| crash(node, second * 1_000 + 800);
                faults.extend(NodeId::all(self.servers).map(crash));
            }
        }
        faults
    }
}

/// A partition of some servers for most of a second.
fn partition(servers: u16, at: u64, rng: &mut Rng) -> Injection {
    let (one, other) = NodeId::all(servers).partition(|_| rng.below(2) == 0);
    let fault = Fault::Partition { cut: Cut::Groups(vec![one, other]), mode: CutMode::Drop };
    Injection { at: Time::ZERO + ms(at), lasts: ms(700), fault }
}

/// A crash of a server that loses its unsynced data, and restarts soon.
fn crash(node: NodeId, at: u64) -> Injection {
    let (target, moment, disk) = (Target::Node(node), Moment::Now, DiskLoss::LoseAll);
    let fault = Fault::Crash { target, moment, disk };
    Injection { at: Time::ZERO + ms(at), lasts: ms(150), fault }
}

/// Runs the recipe and asserts that the history is linearizable and that every client eventually
/// gets a response.
fn survives<N: Node<Api = LinKv>>(recipe: &Recipe) -> Metrics {
    let judging = Judging { judge: |history, _| LinKv::judge(history), write: |_| String::new() };
    let store: &dyn Subject = &Hosted::<N>::new("raft", judging);
    let run = run(store, recipe, Detail::Verdict).expect("the recipe is sound");
    assert_eq!(run.verdict.findings, [], "world {}", recipe.seed);
    run.metrics
}

#[test]
fn lab_4b_basic() {
    Test { clients: 1, ..FAULT_FREE }.passes();
}

/// Commands do not wait for heartbeats: they take at most a third of the heartbeat interval.
#[test]
fn lab_4b_4c_speed() {
    let metrics = Test { clients: 1, servers: 3, ..FAULT_FREE }.passes();
    assert!(metrics.latency.quantile(1, 2).is_some_and(|median| median < 20_000_000));
}

#[test]
fn lab_4b_concurrent() {
    FAULT_FREE.passes();
}

#[test]
fn lab_4b_unreliable() {
    Test { unreliable: true, ..FAULT_FREE }.passes();
}

/// The majority makes progress while the leader is partitioned. The old leader's clients get their
/// responses once the partition heals.
#[test]
fn lab_4b_one_partition() {
    let config = Config { timeout: ms(5_000), ..FAULT_FREE.config() };
    for seed in 0..5 {
        let mut recipe = Recipe::draw("raft", "lin-kv", config.clone(), seed);
        let cut = Cut::Isolate(Target::Role("leader".into()));
        let fault = Fault::Partition { cut, mode: CutMode::Drop };
        recipe.faults = vec![Injection { at: Time::ZERO + ms(2_000), lasts: ms(900), fault }];
        recipe.operations.retain(|operation| operation.last);
        recipe.operations.extend(NodeId::all(5).map(|node| {
            let write = Request::Write { key: 0, value: u64::from(node.0) };
            Planned {
                at: Time::ZERO + ms(2_020),
                client: node.0,
                node,
                index: u32::from(node.0),
                last: false,
                request: serde_json::to_value(write).ok(),
            }
        }));
        recipe.operations.sort_by_key(|operation| operation.at);
        let metrics = survives::<RaftKv>(&recipe);
        assert_eq!((metrics.operations, metrics.unknown), (5, 0));
        assert!(metrics.latency.max() > 850_000_000, "one was answered by a leader alone");
    }
}

/// With an open-loop load of one request every 20 ms, the majority still elects a new leader and
/// responds promptly.
#[test]
fn a_steady_load_does_not_delay_the_next_leader() {
    steady::<RaftKv>("leader");
    steady::<ViewstampedKv>("primary");
}

fn steady<N: Node<Api = LinKv>>(leader: &str) {
    let config = Config { clients: 100, timeout: ms(5_000), ..FAULT_FREE.config() };
    let mut recipe = Recipe::draw("raft", "lin-kv", config, 0);
    let cut = Cut::Isolate(Target::Role(leader.into()));
    let fault = Fault::Partition { cut, mode: CutMode::Drop };
    recipe.faults = vec![Injection { at: Time::ZERO + ms(2_000), lasts: ms(2_000), fault }];
    recipe.operations = (0..100)
        .map(|client| Planned {
            at: Time::ZERO + ms(2_010 + 20 * u64::from(client)),
            client,
            node: NodeId(client % 5),
            index: u32::from(client),
            last: false,
            request: serde_json::to_value(Request::Write { key: 0, value: client.into() }).ok(),
        })
        .collect();
    let metrics = survives::<N>(&recipe);
    // One in five clients contacts the partitioned node.
    let most = metrics.latency.quantile(3, 4);
    assert!(most.is_some_and(|most| most < 1_000_000_000), "{leader}: {most:?} ns");
}

#[test]
fn lab_4b_many_partitions_one_client() {
    Test { clients: 1, partitions: true, ..FAULT_FREE }.passes();
}

#[test]
fn lab_4b_many_partitions_many_clients() {
    Test { partitions: true, ..FAULT_FREE }.passes();
}

#[test]
fn lab_4b_persist_one_client() {
    Test { clients: 1, restarts: true, ..FAULT_FREE }.passes();
}

#[test]
fn lab_4b_persist_concurrent() {
    Test { restarts: true, ..FAULT_FREE }.passes();
}

#[test]
fn lab_4b_persist_concurrent_unreliable() {
    Test { restarts: true, unreliable: true, ..FAULT_FREE }.passes();
}

#[test]
fn lab_4b_persist_partition() {
    Test { restarts: true, partitions: true, ..FAULT_FREE }.passes();
}

const ALL_FAULTS: Test =
    Test { clients: 5, servers: 5, unreliable: true, restarts: true, partitions: true };

#[test]
fn lab_4b_persist_partition_unreliable() {
    ALL_FAULTS.passes();
}

#[test]
fn lab_4b_persist_partition_unreliable_linearizable() {
    Test { clients: 15, servers: 7, ..ALL_FAULTS }.passes();
}

/// Many more commands than the log keeps: the rest is in snapshots.
fn passes_with_snapshots(test: Test) {
    let metrics = test.passes();
    let snapshots = metrics.reached.get("a snapshot is taken");
    assert!(snapshots.is_some_and(|count| *count > metrics.worlds), "{snapshots:?}");
}

/// A server misses more entries than the others still have. Then the others need this server.
#[test]
fn lab_4c_snapshot_rpc() {
    let test = Test { clients: 3, servers: 3, ..FAULT_FREE };
    for seed in 0..5 {
        let mut recipe = Recipe::draw("raft", "lin-kv", test.config(), seed);
        let isolate = |node: u16, at: u64| {
            let cut = Cut::Isolate(Target::Node(NodeId(node)));
            let fault = Fault::Partition { cut, mode: CutMode::Drop };
            Injection { at: Time::ZERO + ms(at), lasts: ms(2_000), fault }
        };
        recipe.faults = vec![isolate(2, 500), isolate(1, 2_500)];
        survives::<RaftKv>(&recipe);
    }
}

/// A snapshot contains the state and only the most recent responses.
#[test]
fn lab_4c_snapshot_size() {
    let mut machine = Machine::default();
    let session = Index(1);
    machine.apply(session, KvCommand::Register(Owner { node: NodeId(0), boot: 1 }));
    for sequence in 1..=400 {
        let request = Request::Write { key: 0, value: sequence % 2 };
        let execute = Execute { session, sequence, first_open: sequence, request };
        machine.apply(Index(1 + sequence), KvCommand::Execute(execute));
    }
    assert!(machine.to_bytes().len() <= 500, "{} bytes", machine.to_bytes().len());
}

#[test]
fn lab_4c_snapshot_recover() {
    passes_with_snapshots(Test { clients: 1, restarts: true, ..FAULT_FREE });
}

#[test]
fn lab_4c_snapshot_recover_many_clients() {
    passes_with_snapshots(Test { clients: 20, restarts: true, ..FAULT_FREE });
}

#[test]
fn lab_4c_snapshot_unreliable() {
    passes_with_snapshots(Test { unreliable: true, ..FAULT_FREE });
}

#[test]
fn lab_4c_snapshot_unreliable_recover() {
    passes_with_snapshots(Test { unreliable: true, restarts: true, ..FAULT_FREE });
}

#[test]
fn lab_4c_snapshot_unreliable_recover_concurrent_partition() {
    passes_with_snapshots(ALL_FAULTS);
}

#[test]
fn lab_4c_snapshot_unreliable_recover_concurrent_partition_linearizable() {
    passes_with_snapshots(Test { clients: 15, servers: 7, ..ALL_FAULTS });
}
