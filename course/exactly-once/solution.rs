//<
//! Exactly once: at-least-once delivery to a server that remembers the names of calls.
//>
//| //! Exactly once: a counter on one node, and gateways that must not count twice.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
//>
//| use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// The node that has the counter.
const SERVER: NodeId = NodeId(0);
//<
/// How long a gateway waits for an answer before it sends the call again.
const RETRY: Duration = ms(150);
//>

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
//<
struct ExactlyOnce {
    /// Server: the sum.
    total: u64,
    /// Server: the names of the calls in the sum.
    counted: BTreeSet<Name>,
    /// Gateway: its boot number, and the number of its calls since that boot.
    boot: u64,
    calls: u64,
    /// Gateway: the calls that are not answered.
    open: BTreeMap<Name, Call>,
}

/// The name of a call. No two calls have the same name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Name {
    gateway: NodeId,
    boot: u64,
    number: u64,
}
//>
//| struct ExactlyOnce {
//|     /// Server: the sum.
//|     total: u64,
//|     /// Gateway: how many calls it has made.
//|     calls: u64,
//|     /// Gateway: the calls that are not answered, by their numbers.
//|     open: BTreeMap<u64, Call>,
//| }

/// A client's request on its way to the server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    client: RequestId,
    request: Request,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// To the server.
    Ask { name: Name, request: Request },
    /// Back to the gateway.
    Answer { name: Name, total: u64 },
    //>
    //| /// To the server. TODO 2: how does the server recognise a call that it has seen before?
    //| Ask { number: u64, request: Request },
    //| /// Back to the gateway. TODO 4: is it the answer to a call that was made since the last crash?
    //| Answer { number: u64, total: u64 },
}

//| /// TODO 1: a call or its answer may be lost. Who notices it, and when?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Retry(Name),
}
//>
//| enum Timer {}

impl Node for ExactlyOnce {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    //<
    /// The number of boots, and a log with the name and the amount of each add in one entry.
    type Disk = Wal<u64, (Name, u64)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let log = cx.disk.log();
        Self {
            total: log.iter().map(|(_, delta)| delta).sum(),
            counted: log.iter().map(|(name, _)| *name).collect(),
            boot,
            calls: 0,
            open: BTreeMap::new(),
        }
    }
    //>
    //| /// TODO 3: which data must survive a crash, and which parts of it must not survive alone?
    //| type Disk = ();
    //|
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self { total: 0, calls: 0, open: BTreeMap::new() }
    //| }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.calls += 1;
        //<
        let name = Name { gateway: cx.id(), boot: self.boot, number: self.calls };
        self.open.insert(name, Call { client, request });
        self.ask(cx, name);
        //>
        //| // The server is a gateway, too: a node may send to itself.
        //| cx.send(SERVER, Message::Ask { number: self.calls, request: request.clone() });
        //| self.open.insert(self.calls, Call { client, request });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            //<
            Message::Ask { name, request } => {
                self.serve(cx, name, &request);
                cx.send(from, Message::Answer { name, total: self.total });
            }
            Message::Answer { name, total } => self.on_answer(cx, name, total),
            //>
            //| Message::Ask { number, request } => {
            //|     if let Request::Add { delta } = request {
            //|         self.total += delta;
            //|     }
            //|     cx.send(from, Message::Answer { number, total: self.total });
            //| }
            //| Message::Answer { number, total } => self.on_answer(cx, number, total),
        }
    }

    //<
    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(name): Timer) {
        self.ask(cx, name);
    }

    //>
    //| fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
    //|     match timer {}
    //| }
    //|
    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("total", self.total);
        shapes.value("open calls", self.open.len());
    }
}

impl ExactlyOnce {
    //<
    /// Server: counts an add, unless it was counted before. When this returns, the add is on disk.
    fn serve(&mut self, cx: &mut Context<Self>, name: Name, request: &Request) {
        if let Request::Add { delta } = request
            && self.counted.insert(name)
        {
            self.total += delta;
            cx.disk.append((name, *delta));
            cx.sync();
        }
    }

    /// Gateway: sends a call, for the first time or again, until it is answered.
    fn ask(&mut self, cx: &mut Context<Self>, name: Name) {
        if let Some(call) = self.open.get(&name) {
            cx.send(SERVER, Message::Ask { name, request: call.request.clone() });
            cx.set_timer(Timer::Retry(name), RETRY);
        }
    }

    /// Gateway: passes the answer on to the client. A second answer to the same call has no effect.
    fn on_answer(&mut self, cx: &mut Context<Self>, name: Name, total: u64) {
        if let Some(call) = self.open.remove(&name) {
            cx.cancel_timer(Timer::Retry(name));
            match call.request {
                Request::Add { .. } => cx.reply(call.client, Response::AddOk),
                Request::Read => cx.reply(call.client, Response::ReadOk { value: total }),
            }
        }
    }
    //>
    //| /// Gateway: passes the answer on to the client.
    //| fn on_answer(&mut self, cx: &mut Context<Self>, number: u64, total: u64) {
    //|     if let Some(call) = self.open.remove(&number) {
    //|         match call.request {
    //|             Request::Add { .. } => cx.reply(call.client, Response::AddOk),
    //|             Request::Read => cx.reply(call.client, Response::ReadOk { value: total }),
    //|         }
    //|     }
    //| }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ExactlyOnce>()
}
