//! A failure that outlives its cause, as in the example of Bronson and others, "Metastable Failures
//! in Distributed Systems" (2021).
//!
//! A server handles 300 requests per second, and users retry once after a one-second timeout. After
//! the server pauses for ten seconds, every user sends two requests, so the queue drains only if
//! fewer than 150 users arrive per second.

use splitbrain::load::{Deployment, Incident, Load, Part, Trouble};
use splitbrain::{Context, Node, NodeId, RequestId, ms};

use super::figure::{Figure, Ping, measure};

/// A server whose capacity comes from the deployment, where each handler takes 1/300 of a second.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server;

impl Node for Server {
    type Api = Ping;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, (): ()) {
        cx.reply(id, ());
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

pub(crate) fn figures() -> Vec<Figure> {
    let served = |case, rate, has_outage: bool, expected| {
        let load = Load::default().phase("first", ms(260_000), rate);
        let mut load = load.phase("steady", ms(40_000), rate);
        load.tries = 2;
        let mut deployment = Deployment::default().part(Part::new("server", 1)).under(load);
        deployment.machines.handler_us = 3_333;
        let outage = Incident::new(Trouble::Pause, "server", ms(10_000), ms(10_000));
        deployment.incidents.extend(has_outage.then_some(outage));
        let tally = measure::<Server>(&deployment);
        Figure::share(case, (tally.latency.count(), tally.users), expected, 0)
    };
    vec![
        served("280 of 300 per second: % served", 280, false, 100_000),
        served("the same, 4 minutes after a 10 s outage", 280, true, 0),
        served("160 per second, 4 minutes after the outage", 160, true, 0),
        served("140 per second, 4 minutes after the outage", 140, true, 100_000),
    ]
}
