//! Shows how fan-out amplifies tail latency, and what it costs to reduce it with hedged requests.
//!
//! If each of 100 servers is slow 1% of the time, a request that needs all of them is slow with
//! probability 1 − 0.99¹⁰⁰. Hedging after the 95th percentile latency adds 5% more requests.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::load::{Deployment, Part};
use splitbrain::{Context, Node, NodeId, RequestId, ms, us};

use super::figure::{Figure, Ping, SERVICE, count, measure, steady};

const GATEWAY: NodeId = NodeId(0);

/// n1 forwards each request to all other nodes and waits for every response.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct FanOut {
    missing: BTreeMap<RequestId, usize>,
}

impl Node for FanOut {
    type Api = Ping;
    type Message = RequestId;
    type Timer = RequestId;
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { missing: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, (): ()) {
        self.missing.insert(id, cx.node_count() - 1);
        cx.broadcast(id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, id: RequestId) {
        match self.missing.get_mut(&id) {
            Some(1) => {
                self.missing.remove(&id);
                cx.reply(id, ());
            }
            Some(missing) => *missing -= 1,
            None if cx.choose(100) == 0 => cx.work(id, ms(1_000)),
            None => cx.send(GATEWAY, id),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, id: RequestId) {
        cx.send(GATEWAY, id);
    }
}

/// n1 sends each request to n2, and also to n3 after `hedge-us`. The first response wins.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Hedging {
    open: BTreeSet<RequestId>,
}

impl Node for Hedging {
    type Api = Ping;
    type Message = RequestId;
    type Timer = RequestId;
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { open: BTreeSet::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, (): ()) {
        self.open.insert(id);
        cx.send(NodeId(1), id);
        cx.set_timer(id, us(cx.parameter("hedge-us", 1_000_000)));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, id: RequestId) {
        if cx.id() != GATEWAY {
            let takes = cx.exponential(SERVICE);
            cx.count("jobs", 1);
            cx.work(id, takes);
        } else if self.open.remove(&id) {
            cx.cancel_timer(id);
            cx.reply(id, ());
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, id: RequestId) {
        cx.send(if cx.id() == GATEWAY { NodeId(2) } else { GATEWAY }, id);
    }
}

pub(crate) fn figures() -> Vec<Figure> {
    let cluster = |servers, users| {
        let gateway = Deployment::default().part(Part::new("gateway", 1));
        gateway.part(Part::new("server", servers)).under(steady(1_000, users))
    };
    let all = measure::<FanOut>(&cluster(100, 15_000)).latency;
    let slow = (all.longer_than(500_000_000), all.count());
    let p95 = measure::<Hedging>(&cluster(2, 30_000)).latency.quantile(95, 100).unwrap_or(0);
    let hedged = measure::<Hedging>(&cluster(2, 30_000).parameter("hedge-us", p95 / 1_000));
    let extra = (count(&hedged, "jobs") - hedged.users, hedged.users);
    vec![
        Figure::share("100 servers, each 1 % slow: % of slow requests", slow, 63_397, 1_000),
        Figure::share("hedging at the p95: % of extra requests", extra, 5_000, 1_000),
    ]
}
