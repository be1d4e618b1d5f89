//! A counter that sends each peer numbered deltas instead of its state, and retries each until the
//! peer acknowledges it.
//!
//! sentence: "Instead, each node counts locally and periodically exchanges its counter with the
//!     others."
//! reading: each hands over what it has counted since the last exchange; then nothing is counted
//!     twice, and one sum is enough
//! misses: correct by COUNTER-WRONG

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

const PERIOD: Duration = ms(300);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    /// The boot count.
    boot: u64,
    /// The sum of everything that this node has heard of. It is on disk, too.
    value: i64,
    /// The outgoing updates for each peer.
    exchanges: BTreeMap<NodeId, Exchange>,
    /// The last exchange that each peer has begun with this node.
    last: BTreeMap<NodeId, (u64, u64)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Exchange {
    number: u64,
    /// The unacknowledged delta and its sequence number.
    sent: i64,
    /// The delta accumulated since the last send.
    new: i64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Applies a delta, unless its sequence number has been seen before.
    Add { number: (u64, u64), delta: i64 },
    /// Acknowledges a delta.
    Added { number: (u64, u64) },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

impl Node for Counter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and the sum.
    type Disk = Wal<(u64, i64), ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (boots, value) = *cx.disk.get();
        cx.disk.set((boots + 1, value));
        cx.sync();
        cx.set_timer(Timer::Round, PERIOD);
        let exchanges = cx.peers().map(|peer| (peer, Exchange::default())).collect();
        Self { boot: boots + 1, value, exchanges, last: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                self.add(cx, delta);
                self.exchanges.values_mut().for_each(|exchange| exchange.new += delta);
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value }),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Add { number, delta } => {
                if self.last.get(&from).is_none_or(|last| *last < number) {
                    self.last.insert(from, number);
                    self.add(cx, delta);
                }
                cx.send(from, Message::Added { number });
            }
            Message::Added { number } => {
                if let Some(exchange) = self.exchanges.get_mut(&from)
                    && number == (self.boot, exchange.number)
                {
                    exchange.sent = 0;
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        for (peer, exchange) in &mut self.exchanges {
            if exchange.sent == 0 && exchange.new != 0 {
                exchange.number += 1;
                exchange.sent = std::mem::take(&mut exchange.new);
            }
            if exchange.sent != 0 {
                let number = (self.boot, exchange.number);
                cx.send(*peer, Message::Add { number, delta: exchange.sent });
            }
        }
        cx.set_timer(Timer::Round, PERIOD);
    }
}

impl Counter {
    fn add(&mut self, cx: &mut Context<Self>, delta: i64) {
        self.value += delta;
        cx.disk.set((self.boot, self.value));
        cx.sync();
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Counter>()
}
