//! Compares backoff strategies for 100 clients that each update the same row once, using optimistic
//! concurrency control.
//!
//! The settings and expected results come from `aws-arch-backoff-simulator`. Message latency is 10
//! ± 2 ms, and the backoff after n failures is 5 · 2ⁿ ms, capped at 2 s.

use splitbrain::load::{Deployment, Part};
use splitbrain::settings::Latency;
use splitbrain::{Context, Node, NodeId, Ratio, RequestId, ms};

use super::figure::{Figure, Ping, count, measure_with};

const ROW: NodeId = NodeId(0);
const RUNS: u64 = 20;
/// The values of the parameter `backoff`.
const NONE: u64 = 0;
const EXPONENTIAL: u64 = 1;
const FULL_JITTER: u64 = 2;

/// n1 has the row, and all other nodes are clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Contender {
    version: u32,
    failures: u32,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Message {
    Read,
    Version(u32),
    WriteIf(u32),
    Conflict,
}

impl Node for Contender {
    type Api = Ping;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        if cx.id() != ROW {
            cx.send(ROW, Message::Read);
        }
        Self { version: 0, failures: 0 }
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, (): ()) {}

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Read => cx.send(from, Message::Version(self.version)),
            Message::Version(version) => cx.send(ROW, Message::WriteIf(version)),
            Message::WriteIf(version) => {
                cx.count("writes", 1);
                match version == self.version {
                    true => self.version += 1,
                    false => cx.send(from, Message::Conflict),
                }
            }
            Message::Conflict => {
                self.failures += 1;
                let longest = ms((5 << self.failures.min(10)).min(2_000));
                match cx.parameter("backoff", NONE) {
                    EXPONENTIAL => cx.set_timer((), longest),
                    FULL_JITTER => cx.set_timer((), ms(0)..longest),
                    _ => cx.set_timer((), ms(0)),
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.send(ROW, Message::Read);
    }
}

pub(crate) fn figures() -> Vec<Figure> {
    // The simulator has no normal distribution. This one has the same mean and deviation.
    let latency = Latency::LogNormal { median: 9_806_000, sigma: Ratio(286, 1_000) };
    let writes = |case, backoff, expected: u64| {
        let parts = Deployment::default().part(Part::new("row", 1)).part(Part::new("client", 100));
        let deployment = parts.parameter("backoff", backoff);
        let run = |seed| measure_with::<Contender>(&deployment, latency, seed, None);
        let sum: u64 = (0..RUNS).map(|seed| count(&run(seed), "writes")).sum();
        Figure::within(case, sum * 1_000 / RUNS, expected * 1_000, 5)
    };
    vec![
        writes("100 clients, one row, no backoff: writes", NONE, 2_421),
        writes("the same with exponential backoff", EXPONENTIAL, 1_855),
        writes("the same with full jitter", FULL_JITTER, 795),
    ]
}
