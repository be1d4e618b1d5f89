//! Exactly once: the server remembers the numbers of all calls, so a gateway that has restarted can
//! ask it for the last one.
//!
//! sentence: "A gateway can number its calls, but its counter resets when it crashes."
//! reading: unless it first asks the server how far it had come; then it needs no disk
//! misses: proven by COUNTER-WRONG

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

/// The node that has the counter.
const SERVER: NodeId = NodeId(0);
const RETRY: Duration = ms(150);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ExactlyOnce {
    /// On the server, the sum and the calls that have been applied.
    total: u64,
    counted: BTreeSet<Name>,
    /// On a gateway, the last call number, once the server has reported it.
    last: Option<u64>,
    /// On a gateway, the requests that are waiting for that number.
    waiting: Vec<Call>,
    /// On a gateway, the pending calls, keyed by call number.
    open: BTreeMap<u64, Call>,
}

/// A gateway and its call number.
type Name = (NodeId, u64);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    client: RequestId,
    request: Request,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks the server for this gateway's last call number.
    Hello,
    /// Returns the gateway's last call number.
    Welcome {
        last: u64,
    },
    Ask {
        number: u64,
        request: Request,
    },
    Answer {
        number: u64,
        total: u64,
    },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Hello,
    Retry(u64),
}

impl Node for ExactlyOnce {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    /// On the server, the ID and amount of each call.
    type Disk = Wal<(), (Name, u64)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let log = cx.disk.log();
        let node = Self {
            total: log.iter().map(|(_, delta)| delta).sum(),
            counted: log.iter().map(|(name, _)| *name).collect(),
            last: None,
            waiting: Vec::new(),
            open: BTreeMap::new(),
        };
        node.hello(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.waiting.push(Call { client, request });
        self.call(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Hello => {
                let own = self.counted.iter().filter(|(gateway, _)| *gateway == from);
                let last = own.map(|(_, number)| *number).max().unwrap_or_default();
                cx.send(from, Message::Welcome { last });
            }
            Message::Welcome { last } => {
                self.last.get_or_insert(last);
                cx.cancel_timer(Timer::Hello);
                self.call(cx);
            }
            Message::Ask { number, request } => {
                if self.counted.insert((from, number)) {
                    let delta = if let Request::Add { delta } = request { delta } else { 0 };
                    self.total += delta;
                    cx.disk.append(((from, number), delta));
                    cx.sync();
                }
                cx.send(from, Message::Answer { number, total: self.total });
            }
            Message::Answer { number, total } => {
                if let Some(call) = self.open.remove(&number) {
                    cx.cancel_timer(Timer::Retry(number));
                    match call.request {
                        Request::Add { .. } => cx.reply(call.client, Response::AddOk),
                        Request::Read => cx.reply(call.client, Response::ReadOk { value: total }),
                    }
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Hello => self.hello(cx),
            Timer::Retry(number) => self.ask(cx, number),
        }
    }
}

impl ExactlyOnce {
    fn hello(&self, cx: &mut Context<Self>) {
        cx.send(SERVER, Message::Hello);
        cx.set_timer(Timer::Hello, RETRY);
    }

    /// Sends the queued requests, once the last call number is known.
    fn call(&mut self, cx: &mut Context<Self>) {
        let Some(mut last) = self.last else { return };
        for call in std::mem::take(&mut self.waiting) {
            last += 1;
            self.open.insert(last, call);
            self.ask(cx, last);
        }
        self.last = Some(last);
    }

    fn ask(&self, cx: &mut Context<Self>, number: u64) {
        if let Some(call) = self.open.get(&number) {
            cx.send(SERVER, Message::Ask { number, request: call.request.clone() });
            cx.set_timer(Timer::Retry(number), RETRY);
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ExactlyOnce>()
}
