//! Naive primary-backup replication with heartbeats. **This design is intentionally broken.**
//!
//! To avoid a single point of failure, most people first try something like this. One node is the
//! primary, which serves all clients and sends writes and heartbeats to the backups. A backup that
//! stops receiving heartbeats assumes that the primary is dead and takes over. If two primaries
//! meet, the one with the higher ID steps down and replaces its data with the other's. These rules
//! look sufficient:
//!
//! 1. The primary persists a write and sends it to the backups before acknowledging it.
//! 2. Only the primary serves clients, so they all see the same order of events.
//! 3. Backups take over one at a time, because lower IDs have shorter timeouts.
//!
//! # Why it fails
//!
//! A slow or partitioned primary looks exactly like a dead one, so a backup can take over while the
//! old primary is still serving clients. Both now believe that they are in charge, which defeats
//! rule 2. This is the *split brain* that gives this project its name (Bailis and Kingsbury 2014).
//! When the two reconnect, one of them discards writes that it has acknowledged.
//!
//! Rule 1 is also too weak, because a write that was sent may never arrive. Even without a
//! partition, a badly timed crash of the primary loses acknowledged writes.
//!
//! # How to fix it
//!
//! No timeout or failure detector can distinguish a slow node from a dead one. Instead, a primary
//! must wait for a majority to store a write before acknowledging it, and an old primary must be
//! unable to reach a majority once a new one has taken over. Raft and Viewstamped Replication do
//! this with one primary per term.
//!
//! See `abd.rs` for a design with no primary, and `views/primary.rs` for one in which a service
//! appoints it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How often the primary sends heartbeats.
const HEARTBEAT_INTERVAL: Duration = ms(50);
/// How long n1 waits for a heartbeat before taking over. n2 waits twice as long, and so on.
const FAILOVER_TIMEOUT: Duration = ms(300);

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
    /// Tells the other nodes that the sender is the primary and is alive.
    Heartbeat,
    /// Replicates a write to the backups.
    Put {
        /// The key that was written.
        key: u64,
        /// Its new value.
        value: u64,
    },
    /// Sent by a backup to request a new primary's data.
    Join,
    /// The reply to `Join`, with the full table.
    Copy {
        /// The primary's table.
        table: BTreeMap<u64, u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Fires when the primary's next heartbeat is due.
    Heartbeat,
    /// Fires on a backup that has not received a heartbeat in time.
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
        node.reset_failover_timer(cx);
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
        let current = self.table.get(&request.key()).copied();
        match (request, current) {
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
                cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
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
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
    }

    fn on_heartbeat(&mut self, cx: &mut Context<Self>, from: NodeId) {
        let is_primary = self.primary == Some(cx.id());
        if is_primary && cx.id() < from {
            return; // the other primary will step down when it gets our heartbeat
        }
        if is_primary {
            cx.role("backup");
            cx.note("another primary with a lower number: I step down and take its data");
            cx.cancel_timer(Timer::Heartbeat);
        }
        if self.primary != Some(from) {
            self.primary = Some(from);
            cx.send(from, Message::Join);
        }
        self.reset_failover_timer(cx);
    }

    /// Restarts the wait for a heartbeat. Nodes with higher IDs wait longer.
    fn reset_failover_timer(&self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Silence, FAILOVER_TIMEOUT * (u32::from(cx.id().0) + 1));
    }
}
