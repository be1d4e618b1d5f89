//! Measures the time and the memory for a million requests through a gateway and four backends,
//! including the judge, and for ten million. Then those for Raft, at 20,000 requests a second.

#![expect(clippy::print_stdout, reason = "this program prints its result")]
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the real clock")]

use std::time::Instant;

use serde_json::json;
use splitbrain_algorithms::raft::RaftKv;
use splitbrain_checkers::Judge;
use splitbrain_core::workload::service::{Backend, Message, Request, Service};
use splitbrain_core::{Both, Context, ErrorCode, Node, NodeId, RequestId, Validity, ms};
use splitbrain_sim::deployment::{Deployment, Load, Part};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Variety, draw_deployed, run};

/// The users per second: 80 % of the capacity of four backends with four cores each.
const RATE: u32 = 640;

/// It sends each request to the backend with the fewest open ones.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    open: Vec<(u32, NodeId)>,
}

impl Node for Gateway {
    type Api = Service;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { open: cx.part("backend").into_iter().map(|backend| (0, backend)).collect() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let (open, backend) = self.open.iter_mut().min().expect("there are backends");
        *open += 1;
        cx.send(*backend, Message::Ask { id, request });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.open.iter_mut().filter(|(_, backend)| *backend == from).for_each(|it| it.0 -= 1);
        match message {
            Message::Answer { id, response } => cx.reply(id, response),
            Message::Refused { id } => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, ""),
            _ => {}
        }
    }
}

/// The most memory that this process has had so far, in MB; `None` unless the system is Linux.
fn peak_mb() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1_024 / 1_000_000)
}

/// Runs one cluster, and prints its figures.
fn measure<N: Node<Api: Judge>>(name: &'static str, deployment: &Deployment, config: &Config) {
    let judging = Judging { judge: |history, _| N::Api::judge(history), write: |_| String::new() };
    let node = Hosted::<N>::new(name, judging);
    let begun = Instant::now();
    let recipe = draw_deployed(&node, deployment, Variety::None, config, 0);
    let ran = recipe.and_then(|recipe| run(&node, &recipe, Detail::Verdict));
    let (ran, elapsed) = (ran.expect("the deployment is right"), begun.elapsed());
    assert_eq!(ran.verdict.validity(), Validity::Valid, "{:?}", ran.verdict);
    let (requests, ms, peak_mb) = (ran.metrics.operations, elapsed.as_millis(), peak_mb());
    println!(
        "{}",
        json!({"bench": "load", "node": name, "requests": requests, "ms": ms, "peak_mb": peak_mb})
    );
}

fn main() {
    let calm = Config::standard().calm();
    let is_quick = std::env::args().any(|argument| argument == "--quick");
    for users in [1_000_000, 10_000_000].into_iter().take(if is_quick { 1 } else { 2 }) {
        let deployment = Deployment::default()
            .part(Part::new("gateway", 1))
            .part(Part::new("backend", 4))
            .parameter("backend.cores", 4)
            .under(Load::default().phase("steady", ms(users * 1_000 / u64::from(RATE)), RATE));
        measure::<Both<Backend, Gateway>>("gateway", &deployment, &calm);
    }
    for seconds in [5, 50].into_iter().take(if is_quick { 1 } else { 2 }) {
        let mut load = Load::default().phase("steady", ms(seconds * 1_000), 20_000);
        load.keys = Some(100_000);
        let three = Config { nodes: 3, ..calm.clone() };
        measure::<RaftKv>("raft", &Deployment::default().under(load), &three);
    }
}
