//! Primary and backups with heartbeats: the first design that most people write. BROKEN BY DESIGN.
//!
//! PROBLEM     One machine is a single point of failure. A second one should have a copy of the
//!             data, and take over when the first one dies.
//! IDEA        One node is the primary: it answers all clients, sends every write to the backups,
//!             and sends heartbeats. A backup that gets no heartbeat for a while assumes that the
//!             primary is dead, and becomes the primary. If two primaries meet, the one with the
//!             lower number stays. The other becomes its backup, and replaces its own data by a
//!             copy of the primary's.
//! RULES       These rules seem to be enough:
//!             1. Before the client gets its answer, a write is on the primary's disk and on its
//!                way to the backups.
//!             2. Only the primary answers clients, so they all see one order of events.
//!             3. Backups take over one after another: the lower the number, the sooner.
//! MESSAGES    Heartbeat          primary to all: I am up
//!             Put { key, value } primary to all: store this write
//!             Join               backup to a new primary: what did I miss?
//!             Copy { table }     back: the whole table
//! WRONG       *Silence is not death.* To the backups, a primary that is cut off or slow looks
//!             exactly like a dead one. One backup takes over while the old primary still answers
//!             clients. Now both sides believe that they are in charge: this is the split brain
//!             that gives this project its name (Bailis and Kingsbury 2014). When the two sides
//!             meet again, one of them throws away writes that it had acknowledged. This happens
//!             because two primaries break rule 2. And rule 1 is too weak: "on its way" is not
//!             "arrived". So even without a partition, if a primary dies at the wrong moment,
//!             acknowledged writes are lost with it.
//! THE CURE    Neither a longer timeout nor a better detector helps: no timeout can tell a slow
//!             node from a dead one. A primary must know that a majority has a write before it
//!             acknowledges it, and an old primary must get no majority once a new one has begun.
//!             abd.rs has no primary at all; Raft and Viewstamped Replication have one per term.
//! READ NEXT   abd.rs; views/primary.rs, the same design with a service that names the primary

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two heartbeats of the primary.
const HEARTBEAT: Duration = ms(50);
/// The silence after which the first node takes over. The second waits twice as long, and so on.
const SILENCE: Duration = ms(300);

/// A replica of the table, which may be the primary.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PrimaryBackup {
    /// The primary, as far as this node knows; `None` at first.
    primary: Option<NodeId>,
    /// The data.
    table: BTreeMap<u64, u64>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// I am the primary, and I am up.
    Heartbeat,
    /// Store this write.
    Put {
        /// The key that was written.
        key: u64,
        /// Its new value.
        value: u64,
    },
    /// You are my primary now; what did I miss?
    Join,
    /// The whole table.
    Copy {
        /// The primary's table.
        table: BTreeMap<u64, u64>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// On the primary: send a heartbeat.
    Heartbeat,
    /// On a backup: the primary has been silent for too long.
    Silence,
}

impl Node for PrimaryBackup {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The table.
    type Disk = Wal<BTreeMap<u64, u64>, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let node = Self { primary: None, table: cx.disk.get().clone() };
        cx.role("backup");
        node.listen(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if self.primary != Some(cx.id()) {
            let text = match self.primary {
                Some(primary) => format!("ask {primary}, it is the primary"),
                None => "there is no primary yet".into(),
            };
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, text);
            return;
        }
        let held = self.table.get(&request.key()).copied();
        match (request, held) {
            (Request::Write { key, value }, _) => {
                self.put(cx, key, value);
                cx.reply(id, Response::WriteOk);
            }
            (Request::Read { .. }, Some(value)) => {
                cx.reply(id, Response::ReadOk { value });
            }
            (Request::Cas { key, from, to }, Some(value)) if value == from => {
                self.put(cx, key, to);
                cx.reply(id, Response::CasOk);
            }
            (Request::Cas { .. }, Some(value)) => {
                cx.reply_error(id, ErrorCode::PRECONDITION_FAILED, format!("it is {value}"));
            }
            (_, None) => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Heartbeat => self.on_heartbeat(cx, from),
            Message::Join => cx.send(from, Message::Copy { table: self.table.clone() }),
            Message::Put { .. } | Message::Copy { .. } if self.primary != Some(from) => {
                cx.note("ignored: it is no longer my primary");
            }
            Message::Put { key, value } => {
                self.table.insert(key, value);
                cx.disk.set(self.table.clone());
            }
            Message::Copy { table } => {
                self.table = table;
                cx.disk.set(self.table.clone());
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Heartbeat => {
                cx.broadcast(Message::Heartbeat);
                cx.set_timer(Timer::Heartbeat, HEARTBEAT);
            }
            Timer::Silence => self.take_over(cx),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("data", self.table.iter().map(|(key, value)| (key_name(*key), value)));
    }
}

impl PrimaryBackup {
    /// Writes to this node's own disk first, and then to the backups.
    fn put(&mut self, cx: &mut Context<Self>, key: u64, value: u64) {
        self.table.insert(key, value);
        cx.disk.set(self.table.clone());
        cx.sync();
        cx.broadcast(Message::Put { key, value });
    }

    fn take_over(&mut self, cx: &mut Context<Self>) {
        cx.role("primary");
        cx.note("no heartbeat: I take over");
        self.primary = Some(cx.id());
        cx.broadcast(Message::Heartbeat);
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }

    fn on_heartbeat(&mut self, cx: &mut Context<Self>, from: NodeId) {
        let in_charge = self.primary == Some(cx.id());
        if in_charge && cx.id() < from {
            return; // it will get my heartbeat and step down
        }
        if in_charge {
            cx.role("backup");
            cx.note("another primary with a lower number: I step down and take its data");
            cx.cancel_timer(Timer::Heartbeat);
        }
        if self.primary != Some(from) {
            self.primary = Some(from);
            cx.send(from, Message::Join);
        }
        self.listen(cx);
    }

    /// Waits for the next heartbeat. The higher this node's number, the longer it waits.
    fn listen(&self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Silence, SILENCE * (u32::from(cx.id().0) + 1));
    }
}
