//! Compares a server with one queue and one or more cores against queueing theory.
//!
//! At utilization ρ, one core with exponential service times (M/M/1) has a mean latency of 1/(1 −
//! ρ) service times, and a p99 of ln 100 times that. With constant service times (M/D/1), the mean
//! is 1 + ρ/(2 − 2ρ). The Erlang C formula gives the share of jobs that have to wait.

use std::collections::VecDeque;

use splitbrain::load::{Deployment, Part};
use splitbrain::{Context, Node, NodeId, RequestId};

use super::figure::{Figure, Ping, SERVICE, count, in_services, measure, steady};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    idle_cores: u64,
    is_constant: bool,
    queue: VecDeque<RequestId>,
}

impl Node for Server {
    type Api = Ping;
    type Message = ();
    type Timer = RequestId;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let is_constant = cx.parameter("constant", 0) == 1;
        Self { idle_cores: cx.parameter("cores", 1), is_constant, queue: VecDeque::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, (): ()) {
        cx.count("waits", u64::from(self.idle_cores == 0));
        self.queue.push_back(id);
        self.begin_job(cx);
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    fn on_timer(&mut self, cx: &mut Context<Self>, done: RequestId) {
        cx.reply(done, ());
        self.idle_cores += 1;
        self.begin_job(cx);
    }
}

impl Server {
    fn begin_job(&mut self, cx: &mut Context<Self>) {
        if self.idle_cores > 0
            && let Some(id) = self.queue.pop_front()
        {
            self.idle_cores -= 1;
            let takes = if self.is_constant { SERVICE } else { cx.exponential(SERVICE) };
            cx.work(id, takes);
        }
    }
}

pub(crate) fn figures() -> Vec<Figure> {
    let server = |name, value, rate, users| {
        let one = Deployment::default().part(Part::new("server", 1));
        measure::<Server>(&one.parameter(name, value).under(steady(rate, users)))
    };
    let random = server("constant", 0, 80, 1_000_000).latency;
    let constant = server("constant", 1, 80, 300_000).latency;
    let waiting = |cores: u32| {
        let tally = server("cores", cores.into(), cores * 50, 300_000);
        (count(&tally, "waits"), tally.users)
    };
    let (mean, p99) = (in_services(random.mean()), in_services(random.quantile(99, 100)));
    vec![
        Figure::within("one core at 80 %: mean, in job times", mean, 5_000, 3),
        Figure::within("the same: p99", p99, 23_026, 8),
        Figure::within("the same with constant jobs: mean", in_services(constant.mean()), 3_000, 3),
        Figure::share("5 cores at 50 %: % of jobs that wait", waiting(5), 13_037, 500),
        Figure::share("10 cores at 50 %: % of jobs that wait", waiting(10), 3_611, 500),
    ]
}
