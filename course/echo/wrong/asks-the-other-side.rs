//! Echo: the text makes a round trip to another node before the client gets a response.
//!
//! sentence: "`ping` uses an echo to measure round-trip time."
//! reading: an echo shows that the network works, so the text must go over the network
//! misses: efficient by messages-per-operation

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::workload::echo::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, ms};

/// Remembers the pending request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Echo {
    /// How many strings this node has forwarded.
    sent: u64,
    /// The requests whose strings are in flight.
    open: BTreeMap<u64, (RequestId, String)>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks a peer to echo a string.
    There { number: u64, text: String },
    /// Returns the echoed string.
    Back { number: u64, text: String },
}

impl Node for Echo {
    type Api = echo::Echo;
    type Message = Message;
    /// Resends a string that has not come back.
    type Timer = u64;
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { sent: 0, open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Echo { echo } = request;
        self.sent += 1;
        self.open.insert(self.sent, (id, echo));
        self.send(cx, self.sent);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::There { number, text } => cx.send(from, Message::Back { number, text }),
            Message::Back { number, text } => {
                if let Some((id, _)) = self.open.remove(&number) {
                    cx.cancel_timer(number);
                    cx.reply(id, Response::EchoOk { echo: text });
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, number: u64) {
        self.send(cx, number);
    }
}

impl Echo {
    /// Sends or resends a string to the next node.
    fn send(&mut self, cx: &mut Context<Self>, number: u64) {
        let next = cx.peers().find(|peer| *peer > cx.id()).or_else(|| cx.peers().next());
        if let Some((_, text)) = self.open.get(&number) {
            let to = next.unwrap_or(cx.id());
            cx.send(to, Message::There { number, text: text.clone() });
            cx.set_timer(number, ms(200));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Echo>()
}
