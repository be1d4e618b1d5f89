//<
//! Exactly-once processing: at-least-once delivery to a server that deduplicates calls by ID.
//>
//| //! Exactly once: gateways forward requests to a counter, which must never apply one twice.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
//>
//| use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// The node that stores the counter.
const SERVER: NodeId = NodeId(0);
//<
/// How long a gateway waits for a reply before retrying.
const RETRY_INTERVAL: Duration = ms(150);
//>

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
//<
struct ExactlyOnce {
    /// On the server, the counter's value.
    total: u64,
    /// On the server, the IDs of the calls that have been applied.
    applied: BTreeSet<CallId>,
    /// On a gateway, the boot count and the number of calls made since the last boot.
    boot: u64,
    calls: u64,
    /// On a gateway, the calls that are waiting for a reply.
    pending: BTreeMap<CallId, Call>,
}

/// A globally unique call ID, which serves as the idempotency key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct CallId {
    gateway: NodeId,
    boot: u64,
    number: u64,
}
//>
//| struct ExactlyOnce {
//|     /// On the server, the counter's value.
//|     total: u64,
//|     /// On a gateway, the number of calls made so far.
//|     calls: u64,
//|     /// On a gateway, the calls that are waiting for a reply, keyed by call number.
//|     pending: BTreeMap<u64, Call>,
//| }

/// A client request that has been forwarded to the server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    client: RequestId,
    request: Request,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Forwards a request to the server.
    Forward { call_id: CallId, request: Request },
    /// Returns the result to the gateway.
    Reply { call_id: CallId, total: u64 },
    //>
    //| /// Forwards a request to the server. TODO 2: how does the server recognise a duplicate?
    //| Forward { number: u64, request: Request },
    //| /// Returns the result to the gateway. TODO 4: could it be for a call from before a crash?
    //| Reply { number: u64, total: u64 },
}

//| /// TODO 1: a call or its reply may be lost. Which node can detect that, and when?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Retry(CallId),
}
//>
//| enum Timer {}

impl Node for ExactlyOnce {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    //<
    /// The boot count and a log of adds. Each entry stores the ID and the amount atomically.
    type Disk = Wal<u64, (CallId, u64)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let log = cx.disk.log();
        Self {
            total: log.iter().map(|(_, delta)| delta).sum(),
            applied: log.iter().map(|(call_id, _)| *call_id).collect(),
            boot,
            calls: 0,
            pending: BTreeMap::new(),
        }
    }
    //>
    //| /// TODO 3: which data must survive a crash, and which parts must be written atomically?
    //| type Disk = ();
    //|
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self { total: 0, calls: 0, pending: BTreeMap::new() }
    //| }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.calls += 1;
        //<
        let call_id = CallId { gateway: cx.id(), boot: self.boot, number: self.calls };
        self.pending.insert(call_id, Call { client, request });
        self.send_call(cx, call_id);
        //>
        //| // The server also acts as a gateway, since a node can send messages to itself.
        //| cx.send(SERVER, Message::Forward { number: self.calls, request: request.clone() });
        //| self.pending.insert(self.calls, Call { client, request });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            //<
            Message::Forward { call_id, request } => {
                self.apply_once(cx, call_id, &request);
                cx.send(from, Message::Reply { call_id, total: self.total });
            }
            Message::Reply { call_id, total } => self.on_reply(cx, call_id, total),
            //>
            //| Message::Forward { number, request } => {
            //|     if let Request::Add { delta } = request {
            //|         self.total += delta;
            //|     }
            //|     cx.send(from, Message::Reply { number, total: self.total });
            //| }
            //| Message::Reply { number, total } => self.on_reply(cx, number, total),
        }
    }

    //<
    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(call_id): Timer) {
        self.send_call(cx, call_id);
    }

    //>
    //| fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
    //|     match timer {}
    //| }
    //|
    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("total", self.total);
        shapes.value("open calls", self.pending.len());
    }
}

impl ExactlyOnce {
    //<
    /// Applies an add on the server and syncs it to disk, unless it is a duplicate.
    fn apply_once(&mut self, cx: &mut Context<Self>, call_id: CallId, request: &Request) {
        if let Request::Add { delta } = request
            && self.applied.insert(call_id)
        {
            self.total += delta;
            cx.disk.append((call_id, *delta));
            cx.sync();
        }
    }

    /// Sends a pending call to the server and schedules a retry.
    fn send_call(&mut self, cx: &mut Context<Self>, call_id: CallId) {
        if let Some(call) = self.pending.get(&call_id) {
            cx.send(SERVER, Message::Forward { call_id, request: call.request.clone() });
            cx.set_timer(Timer::Retry(call_id), RETRY_INTERVAL);
        }
    }

    /// Relays the server's reply to the client. Duplicate replies are ignored.
    fn on_reply(&mut self, cx: &mut Context<Self>, call_id: CallId, total: u64) {
        if let Some(call) = self.pending.remove(&call_id) {
            cx.cancel_timer(Timer::Retry(call_id));
            match call.request {
                Request::Add { .. } => cx.reply(call.client, Response::AddOk),
                Request::Read => cx.reply(call.client, Response::ReadOk { value: total }),
            }
        }
    }
    //>
    //| /// Relays the server's reply to the client.
    //| fn on_reply(&mut self, cx: &mut Context<Self>, number: u64, total: u64) {
    //|     if let Some(call) = self.pending.remove(&number) {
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
