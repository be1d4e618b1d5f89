//! Coverage: what the clusters of a search have reached, as JSON and as tables.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::sync::atomic::AtomicBool;

use serde_json::{Value, json};
use splitbrain_core::workload::echo::{Echo, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Verdict, Wal, ms};
use splitbrain_report::Style;
use splitbrain_search::{Control, Coverage, Plan};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Variety, run};

/// The first node leads, and pings the others. They answer only in their first life.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pinger {
    lives: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Message {
    Ping(u64),
    Pong,
}

const THIRD_LIFE: &str = "a third \x1b[2J life";

impl Node for Pinger {
    type Api = Echo;
    type Message = Message;
    type Timer = u64;
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let lives = *cx.disk.get() + 1;
        cx.disk.set(lives);
        cx.sync();
        cx.role(if cx.id() == NodeId(0) { "leader" } else { "follower" });
        if lives == 3 {
            cx.sometimes(THIRD_LIFE);
        }
        if cx.id() == NodeId(0) {
            cx.set_timer(0, ms(300));
        }
        Self { lives }
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
    }
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        if message != Message::Pong && self.lives == 1 {
            cx.send(from, Message::Pong);
        }
    }
    fn on_timer(&mut self, cx: &mut Context<Self>, round: u64) {
        cx.broadcast(Message::Ping(round));
        cx.set_timer(round + 1, ms(300));
    }
}

fn pinger() -> Hosted<Pinger> {
    Hosted::new("pinger", Judging { judge: |_, _| Verdict::default(), write: |_| String::new() })
}

fn plan(threads: usize) -> Plan {
    Plan { seeds: 10..50, ..Plan::standard(threads) }
}

fn measure(plan: &Plan) -> Coverage {
    let stop = AtomicBool::new(false);
    Coverage::measure(&pinger(), plan, Control { progress: &|_| {}, stop: &stop }).unwrap()
}

/// The texts of these fields, for each entry of a list.
fn fields(list: &Value, names: [&str; 2]) -> Vec<String> {
    let text = |entry: &Value| format!("{} {}", entry[names[0]], entry[names[1]]).replace('"', "");
    list.as_array().unwrap().iter().map(text).collect()
}

#[test]
fn inputs_are_counted_by_kind_and_role() {
    let coverage = measure(&plan(1)).describe();
    assert_eq!(coverage["worlds"], 40);
    assert_eq!(
        fields(&coverage["inputs"], ["input", "role"]),
        [
            "message Ping follower",
            "message Pong leader",
            "request echo follower",
            "request echo leader",
            "timer leader"
        ]
    );
}

#[test]
fn a_branch_that_needs_a_crash_is_reached_only_with_faults() {
    let is_silent = |plan: &Plan| {
        let branches = fields(&measure(plan).describe()["branches"], ["input", "effects"]);
        assert!(branches.contains(&"message Ping [sends Pong]".into()), "{branches:?}");
        branches.contains(&"message Ping []".into())
    };
    assert!(is_silent(&plan(1)));
    let calm = Plan { config: Config::standard().calm(), variety: Variety::None, ..plan(1) };
    assert!(!is_silent(&calm));
}

#[test]
fn a_mark_has_the_number_of_its_worlds_and_its_first_seed() {
    let reaches = |seed: &u64| {
        let recipe = plan(1).recipe(&pinger(), *seed).with_health_check();
        !run(&pinger(), &recipe, Detail::Verdict).unwrap().metrics.reached.is_empty()
    };
    let seeds: Vec<u64> = plan(1).seeds.filter(reaches).collect();
    assert!((1..40).contains(&seeds.len()), "{seeds:?}");
    assert_eq!(
        measure(&plan(1)).describe()["marks"],
        json!([{"name": THIRD_LIFE, "worlds": seeds.len(), "first_seed": seeds[0]}])
    );
}

#[test]
fn three_threads_count_what_one_counts() {
    assert_eq!(measure(&plan(3)), measure(&plan(1)));
}

#[test]
fn the_tables_show_what_was_never_reached_and_are_safe_to_print() {
    let table = measure(&plan(1)).table(Style::PLAIN);
    let rows: Vec<Vec<&str>> = table.lines().map(|it| it.split_whitespace().collect()).collect();
    assert!(rows.contains(&vec!["follower", "leader"]), "{table}");
    assert!(rows.contains(&vec!["message", "Ping", "40", "-"]), "{table}");
    assert!(table.contains("a third") && !table.contains('\x1b'), "{table}");
    assert!(table.lines().all(|line| line.chars().count() <= 80), "{table}");
}
