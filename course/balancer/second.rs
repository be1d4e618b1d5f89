//! A latency-aware load balancer. Each in-flight request adds to its backend's cost, and older
//! requests add more. Reads are hedged at a percentile of recent latencies, and a token bucket
//! limits the number of hedges.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use splitbrain::load::Both;
use splitbrain::workload::service::{Backend, Message, Request, Service};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

/// How many latency samples determine the hedge delay, and how often it is recomputed.
const WINDOW_SIZE: usize = 1_000;
const UPDATE_EVERY: usize = 100;
/// The cost of a hedge in tokens. Each request earns one, and the bucket holds ten hedges' worth.
const HEDGE_COST: usize = 20;
/// How long a rejected request continues to count as in flight.
const PENALTY: Duration = ms(1_000);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Gateway {
    /// Each backend's in-flight requests and their send times.
    backends: Vec<(NodeId, BTreeMap<RequestId, Time>)>,
    /// A round-robin offset that breaks ties between backends.
    turn: usize,
    /// The requests that clients are still waiting for, and their arrival times.
    calls: BTreeMap<RequestId, (Request, Time)>,
    latencies: VecDeque<Duration>,
    tokens: usize,
    /// The hedge delay, or `None` until there are enough samples.
    delay: Option<Duration>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Hedge(RequestId),
    EndPenalty(NodeId, RequestId),
}

impl Node for Gateway {
    type Api = Service;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let backends = cx.part("backend").into_iter().map(|id| (id, BTreeMap::new())).collect();
        let (calls, latencies) = (BTreeMap::new(), VecDeque::new());
        Self { backends, turn: 0, calls, latencies, tokens: 0, delay: None }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.calls.insert(id, (request, cx.now()));
        self.tokens = (self.tokens + 1).min(10 * HEDGE_COST);
        self.dispatch(cx, id);
        if let (Some(delay), Request::Read { .. }) = (self.delay, request) {
            cx.set_timer(Timer::Hedge(id), delay);
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Answer { id, response } => {
                self.clear_request(from, id);
                if let Some((_, arrived)) = self.calls.remove(&id) {
                    cx.reply(id, response);
                    cx.cancel_timer(Timer::Hedge(id));
                    self.record_latency(cx.now().since(arrived));
                }
            }
            Message::Refused { id } => {
                cx.set_timer(Timer::EndPenalty(from, id), PENALTY);
                self.dispatch(cx, id);
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            // When all backends are slow, more requests would only make them slower.
            Timer::Hedge(id) if self.tokens < HEDGE_COST => {
                cx.set_timer(Timer::Hedge(id), self.delay.unwrap_or(PENALTY) / 2);
            }
            Timer::Hedge(id) => {
                self.tokens -= HEDGE_COST;
                self.dispatch(cx, id);
            }
            Timer::EndPenalty(backend, id) => self.clear_request(backend, id),
        }
    }

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        shapes.table(
            "open at",
            self.backends.iter().map(|(backend, in_flight)| (backend, in_flight.len())),
        );
    }
}

impl Gateway {
    /// Sends a request to the cheapest backend that does not already have it.
    fn dispatch(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(&(request, _)) = self.calls.get(&id) else { return };
        let (now, count) = (cx.now(), self.backends.len());
        self.turn += 1;
        let base_cost = self.delay.unwrap_or(PENALTY) / 2;
        let cost = |index: &usize| -> Duration {
            self.backends[*index].1.values().map(|sent| base_cost + now.since(*sent)).sum()
        };
        let all = (0..count).map(|step| (self.turn + step) % count);
        let best = all.filter(|index| !self.backends[*index].1.contains_key(&id)).min_by_key(cost);
        if let Some((backend, in_flight)) = best.map(|index| &mut self.backends[index]) {
            in_flight.insert(id, now);
            cx.send(*backend, Message::Ask { id, request });
        }
    }

    fn clear_request(&mut self, backend: NodeId, id: RequestId) {
        if let Some((_, in_flight)) = self.backends.iter_mut().find(|(node, _)| *node == backend) {
            in_flight.remove(&id);
        }
    }

    fn record_latency(&mut self, latency: Duration) {
        self.latencies.push_back(latency);
        if self.latencies.len().is_multiple_of(UPDATE_EVERY) {
            let mut all = Vec::from(self.latencies.clone());
            let rank = all.len() * 97 / 100;
            self.delay = Some(*all.select_nth_unstable(rank).1);
            self.latencies.drain(..all.len().saturating_sub(WINDOW_SIZE - UPDATE_EVERY));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Backend, Gateway>>()
}
