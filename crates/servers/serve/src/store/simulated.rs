//! The store in simulated clusters, as the registers of the workload `lin-kv`.

pub(crate) mod growing;

use splitbrain_algorithms::raft::Options;
use splitbrain_checkers::Judge;
use splitbrain_core::workload::lin_kv::{self, LinKv};
use splitbrain_core::{
    Context, DiskLoss, ErrorCode, Fault, FaultKind, Injection, Key, Moment, Node, NodeId, Ratio,
    RequestId, Target, Time, ms,
};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Recipe, run};

use super::node::{Disk, Host, Limits, Message, Store, Timer};
use super::{Answer, Bytes, Condition, Read, Request, Write};

/// The store with numbers as keys and values.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Registers(Store);

impl Node for Registers {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        Self(Store::boot(cx))
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: lin_kv::Request) {
        self.0.handle_request(cx, id, of_register(&request));
        // Now and then, somebody wants to stop the leader, or connections are closed.
        match cx.choose(40) {
            0 => self.0.hand_over(cx),
            1 => cx.peers().collect::<Vec<_>>().into_iter().for_each(|peer| self.0.lose(cx, peer)),
            _ => {}
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.0.handle_message(cx, from, message);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        self.0.handle_timer(cx, timer);
    }
}

/// The same request with byte strings.
fn of_register(request: &lin_kv::Request) -> Request {
    let bytes = |number: u64| Bytes::from(number.to_string().into_bytes());
    let set =
        |key, value, condition| Request::Write(Write::Set(bytes(key), bytes(value), condition));
    match *request {
        lin_kv::Request::Read { key } => Request::Read(Read::Get(bytes(key))),
        lin_kv::Request::Write { key, value } => set(key, value, Condition::Always),
        lin_kv::Request::Cas { key, from, to } => set(key, to, Condition::Equal(bytes(from))),
    }
}

impl Host for Registers {
    /// Small, so that short runs have snapshots and full windows.
    const LIMITS: Limits = Limits {
        raft: Options {
            message_bytes: 500,
            window_entries: 16,
            window_bytes: 2_000,
            chunk_bytes: 200,
            ..Store::LIMITS.raft
        },
        log_bytes: 1_500,
        piece_bytes: 60,
        checked: true,
    };

    fn respond(answer: Answer) -> Result<lin_kv::Response, ErrorCode> {
        match answer {
            Answer::Value(Some(value)) => {
                let value = value.integer().and_then(|value| u64::try_from(value).ok());
                Ok(lin_kv::Response::ReadOk { value: value.expect("only numbers are written") })
            }
            Answer::Value(None) => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            Answer::Refused => Err(ErrorCode::PRECONDITION_FAILED),
            _ => Ok(lin_kv::Response::WriteOk),
        }
    }
}

/// A new cluster needs all its servers once. By this time, they know one another.
const STARTED: Time = Time::from_nanos(300_000_000);

/// How many times each test takes its smallest number of clusters: five times with `SLOW=1`.
fn rounds() -> u64 {
    if std::env::var_os("SLOW").is_some() { 5 } else { 1 }
}

/// Runs the store in these clusters. Every history must be linearizable, and every cluster must
/// work again after its faults.
fn survives(config: impl Fn(u64) -> Config) {
    let judging = Judging { judge: |history, _| LinKv::judge(history), write: |_| String::new() };
    let store = Hosted::<Registers>::new("store", judging);
    let (mut snapshots, mut answered) = (0, 0);
    for seed in 0..20 * rounds() {
        let mut recipe = Recipe::draw("store", "lin-kv", config(seed), seed).with_health_check();
        recipe.faults.retain(|fault| fault.at > STARTED);
        let run = run(&store, &recipe, Detail::Verdict).expect("the recipe is sound");
        assert_eq!(run.verdict.findings, [], "world {seed}");
        snapshots += run.metrics.reached.get("a snapshot is taken").copied().unwrap_or(0);
        answered += run.metrics.operations - run.metrics.unknown;
    }
    let is_busy = snapshots > 20 * rounds() && answered > 1_000 * rounds();
    assert!(is_busy, "{snapshots} snapshots, {answered} answers");
}

#[test]
fn survives_crashes_partitions_and_lost_messages() {
    survives(|_| Config::standard());
}

#[test]
fn survives_power_failures_in_worlds_of_all_kinds() {
    let config = |seed| {
        let mut config = Config { power_failures: true, ..Config::standard().swarm(seed) };
        // With a fifth of all messages lost, some reads would wait longer than the health check
        // does.
        config.links.loss = Ratio(1, 50);
        config
    };
    survives(config);
}

/// A node loses its disk, among crashes and partitions.
#[test]
fn survives_the_loss_of_a_disk() {
    let judging = Judging { judge: |history, _| LinKv::judge(history), write: |_| String::new() };
    let store = Hosted::<Registers>::new("store", judging);
    let mut joined = 0;
    for seed in 0..30 * rounds() {
        let faults = [FaultKind::Crash, FaultKind::Partition, FaultKind::Pause].into();
        let nodes = if seed % 2 == 0 { 3 } else { 5 };
        let config = Config { nodes, faults, ..Config::standard() };
        let mut recipe = Recipe::draw("store", "lin-kv", config, seed).with_health_check();
        let mut rng = Key::new(seed).rng();
        let target = Target::Node(NodeId(u16::try_from(rng.below(nodes.into())).unwrap()));
        let fault = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::Wipe };
        let at = Time::ZERO + ms(rng.between(500, 4_000));
        recipe.faults.retain(|fault| fault.at > STARTED);
        recipe.faults.push(Injection { at, lasts: ms(rng.between(1, 500)), fault });
        recipe.faults.sort_by_key(|injection| injection.at);
        let run = run(&store, &recipe, Detail::Verdict).expect("the recipe is sound");
        assert_eq!(run.verdict.findings, [], "world {seed}");
        joined += run.metrics.reached.get("a server without data has joined").copied().unwrap_or(0);
    }
    assert!(joined > 120 * rounds(), "{joined} servers have joined");
}
