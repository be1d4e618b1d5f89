//! The power of two choices: a gateway samples two of 100 servers and picks the shorter queue.
//!
//! This is Mitzenmacher's supermarket model. With infinitely many servers at utilization ρ, the
//! mean latency is 1 + ρ² + ρ⁶ + ρ¹⁴ + … service times. With 100 servers, it is slightly higher.

use std::collections::VecDeque;

use splitbrain::load::{Both, Deployment, Given, Part};
use splitbrain::{Context, Node, NodeId, RequestId};

use super::figure::{Figure, Ping, SERVICE, in_services, measure, steady};

const SERVERS: u16 = 100;

/// The only gateway. Messages arrive instantly, so it always knows the exact queue lengths.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    open: Vec<u32>,
}

impl Node for Gateway {
    type Api = Ping;
    type Message = RequestId;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { open: vec![0; cx.node_count()] }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, (): ()) {
        let mut any = || NodeId(1 + u16::try_from(cx.choose(SERVERS.into())).unwrap_or(0));
        let server = std::cmp::min_by_key(any(), any(), |server| self.open[server.index()]);
        self.open[server.index()] += 1;
        cx.send(server, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, server: NodeId, done: RequestId) {
        self.open[server.index()] -= 1;
        cx.reply(done, ());
    }
}

/// A single-core server with a FIFO queue.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    queue: VecDeque<RequestId>,
}

impl Node for Server {
    type Api = Ping;
    type Message = RequestId;
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { queue: VecDeque::new() }
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, (): ()) {}

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, job: RequestId) {
        self.queue.push_back(job);
        if self.queue.len() == 1 {
            Self::begin_job(cx);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.send(NodeId(0), self.queue.pop_front().expect("it was at work"));
        if !self.queue.is_empty() {
            Self::begin_job(cx);
        }
    }
}

impl Server {
    fn begin_job(cx: &mut Context<Self>) {
        let takes = cx.exponential(SERVICE);
        cx.work((), takes);
    }
}

impl Given for Server {
    const PART: &'static str = "server";
    const BESIDE: &'static str = "gateway";
}

pub(crate) fn figures() -> Vec<Figure> {
    let figure = |(percent, users, expected): (u32, u64, u64)| {
        let parts = Deployment::default().part(Part::new("gateway", 1));
        let deployment =
            parts.part(Part::new("server", SERVERS)).under(steady(percent * 100, users));
        let ours = in_services(measure::<Both<Server, Gateway>>(&deployment).latency.mean());
        let case = format!("two of 100 queues at {percent} %: mean, in job times");
        Figure { case, ours, expected, tolerance: (0, expected / 20) }
    };
    [(50, 400_000, 1_266), (90, 600_000, 2_614)].map(figure).into()
}
