//! Exactly-once processing with bounded memory. Each gateway makes one call at a time, so the
//! server only needs to remember each gateway's latest call.
//!
//! Requests that arrive during a call are batched into the next one. The server skips a call if it
//! has already applied that call or a later one from the same gateway.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that stores the counter.
const SERVER: NodeId = NodeId(0);
/// How long a gateway waits for a reply before retrying.
const RETRY_INTERVAL: Duration = ms(60);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ExactlyOnce {
    /// The ID of the latest call.
    call_id: CallId,
    /// The requests in the current call, or none once its reply has arrived.
    in_flight: Vec<ClientRequest>,
    /// The requests for the next call.
    queued: Vec<ClientRequest>,
}

/// A client request and the amount to add, which is `None` for a read.
type ClientRequest = (RequestId, Option<u64>);

/// The gateway's boot count and a sequence number within that boot. Later calls have higher IDs.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct CallId {
    boot: u64,
    call: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks the server to add this amount, which may be 0.
    Forward { call_id: CallId, add: u64 },
    /// Returns the result to the gateway.
    Reply { call_id: CallId, total: u64 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

/// The state that survives a crash.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct PersistentState {
    /// How many times this node has started.
    boots: u64,
    /// On the server, the counter's value and the last call applied for each gateway.
    total: u64,
    last: BTreeMap<NodeId, CallId>,
}

impl Node for ExactlyOnce {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<PersistentState, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut state = cx.disk.get().clone();
        state.boots += 1;
        let call_id = CallId { boot: state.boots, call: 0 };
        cx.disk.set(state);
        cx.sync();
        Self { call_id, in_flight: Vec::new(), queued: Vec::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.queued.push(match request {
            Request::Add { delta } => (client, Some(delta)),
            Request::Read => (client, None),
        });
        self.start_next_call(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Forward { call_id, add } => {
                let mut state = cx.disk.get().clone();
                let last = state.last.entry(from).or_default();
                if add > 0 && call_id > *last {
                    *last = call_id;
                    state.total += add;
                    cx.disk.set(state);
                    cx.sync();
                }
                cx.send(from, Message::Reply { call_id, total: cx.disk.get().total });
            }
            Message::Reply { call_id, total } if call_id == self.call_id => {
                for (client, add) in std::mem::take(&mut self.in_flight) {
                    cx.reply(
                        client,
                        match add {
                            Some(_) => Response::AddOk,
                            None => Response::ReadOk { value: total },
                        },
                    );
                }
                cx.cancel_timer(Timer::Retry);
                self.start_next_call(cx);
            }
            Message::Reply { .. } => {} // a duplicate reply to an earlier call
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        self.send_call(cx);
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("total", disk.get().total);
        shapes.value("open calls", self.in_flight.len());
    }
}

impl ExactlyOnce {
    /// Sends the queued requests as one call, unless a call is already in flight.
    fn start_next_call(&mut self, cx: &mut Context<Self>) {
        if self.in_flight.is_empty() && !self.queued.is_empty() {
            self.in_flight = std::mem::take(&mut self.queued);
            self.call_id.call += 1;
            self.send_call(cx);
        }
    }

    /// Sends the current call to the server and schedules a retry.
    fn send_call(&self, cx: &mut Context<Self>) {
        let add = self.in_flight.iter().filter_map(|(_, add)| *add).sum();
        cx.send(SERVER, Message::Forward { call_id: self.call_id, add });
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ExactlyOnce>()
}
