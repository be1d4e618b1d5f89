//! Unique IDs based on an epoch number, which a node gets from a registry whenever it starts.
//!
//! sentence: "Do not ask another node for permission. Instead, make collisions impossible by
//!     building each ID from several parts."
//! reading: not for each id; a node may ask once, when it starts, and names all its ids after that
//!     answer
//! misses: efficient by messages-per-operation

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{self, Id, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

/// The node that assigns epochs.
const REGISTRY: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Registered {
    /// This node's epoch, once it has been assigned.
    epoch: Option<u64>,
    /// The number of IDs issued in this epoch.
    issued: u64,
    /// The requests that are waiting for the epoch to be assigned.
    waiting: Vec<RequestId>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Requests an epoch.
    Hello,
    /// Assigns an epoch.
    Welcome { epoch: u64 },
}

impl Node for Registered {
    type Api = unique_ids::UniqueIds;
    type Message = Message;
    /// Fires when it is time to retry the registration.
    type Timer = ();
    /// The number of epochs assigned so far. Only the registry uses this.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.send(REGISTRY, Message::Hello);
        cx.set_timer((), ms(200));
        Self { epoch: None, issued: 0, waiting: Vec::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.waiting.push(id);
        self.reply_to_waiting(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Hello => {
                let epoch = cx.disk.get() + 1;
                cx.disk.set(epoch);
                cx.sync();
                cx.send(from, Message::Welcome { epoch });
            }
            Message::Welcome { epoch } => {
                self.epoch.get_or_insert(epoch);
                self.reply_to_waiting(cx);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        if self.epoch.is_none() {
            cx.send(REGISTRY, Message::Hello);
            cx.set_timer((), ms(200));
        }
    }
}

impl Registered {
    /// Responds to all waiting requests, if the epoch is known.
    fn reply_to_waiting(&mut self, cx: &mut Context<Self>) {
        let Some(epoch) = self.epoch else { return };
        for id in std::mem::take(&mut self.waiting) {
            self.issued += 1;
            let unique_id = format!("{epoch}-{}", self.issued);
            cx.reply(id, Response::GenerateOk { id: Id::from(unique_id.as_str()) });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Registered>()
}
