//! Leases, which are locks that expire, and the fencing tokens that make them safe.
//!
//! Only one node at a time may write to a store. Because the lock holder might crash, the lock is
//! granted as a *lease* that expires [gray1989 §2]. However, a holder that pauses or has a slow
//! clock may still write after the lock has passed to another node. Each lease therefore has an
//! increasing number called a *fencing token*, and the store rejects a write if it has already seen
//! a higher token (Kleppmann 2016).
//!
//! # Rules
//!
//! 1. The lock service grants a new lease only after the previous one has expired on its own clock.
//! 2. Tokens always increase, even across restarts.
//! 3. The store rejects any token lower than the highest one it has seen.
//! 4. A holder stops writing once its own clock says that the lease has expired. This only avoids
//!    wasted work. Safety comes from rule 3.
//!
//! # Limitations
//!
//! There is no wait queue, so a client gets an error if the lock is taken. The value is kept only
//! in memory. Here, n1 is both the lock service and the store, so it would not really need leases.
//! In real systems, the two are separate.
//!
//! See `paxos.rs` for the consensus that a fault-tolerant lock service needs.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, Wal, ms};

/// The length of a lease.
pub const LEASE: Duration = ms(20);

/// The lock service, which is also the store.
const SERVER: NodeId = NodeId(0);

/// A node that acts as the lock service and store on n1, and as a writer elsewhere.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Lease {
    /// When the latest lease expires, according to the lock service's clock.
    lent_until: Time,
    /// The highest token that the store has seen, and the stored value.
    stored: (u64, Option<u64>),
    /// A writer's pending client request and the value to write.
    wants: Option<(RequestId, u64)>,
}

/// A message between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Requests a lease from the lock service.
    Acquire,
    /// Grants a lease.
    Granted {
        /// The lease's fencing token.
        token: u64,
        /// When the lease expires, in nanoseconds on the lock service's clock.
        until_ns: u64,
    },
    /// Denies a lease because the lock is taken.
    Busy,
    /// Asks the store to write a value.
    Store {
        /// The writer's fencing token.
        token: u64,
        /// The value.
        value: u64,
    },
    /// The result of a write.
    Stored {
        /// Whether the write was accepted.
        ok: bool,
    },
}

impl Node for Lease {
    type Api = LinKv;
    type Message = Message;
    type Timer = ();
    /// The most recently issued token.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        // Rule 1: a restart loses the last lease's expiry time, so wait a full lease period.
        let lent_until = if *cx.disk.get() > 0 { cx.now() + LEASE } else { Time::ZERO };
        Self { lent_until, stored: (*cx.disk.get(), None), wants: None } // rule 3
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Write { value, .. } if cx.id() != SERVER && self.wants.is_none() => {
                self.wants = Some((id, value));
                cx.send(SERVER, Message::Acquire);
            }
            Request::Read { .. } if cx.id() == SERVER => match self.stored.1 {
                Some(value) => cx.reply(id, Response::ReadOk { value }),
                None => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
            },
            _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "wrong node, or too busy"),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Acquire => self.grant(cx, from),
            Message::Store { token, value } => self.store(cx, from, token, value),
            Message::Granted { token, until_ns } => self.write(cx, token, until_ns),
            Message::Stored { ok: true } => {
                if let Some((id, _)) = self.wants.take() {
                    cx.reply(id, Response::WriteOk);
                }
            }
            Message::Busy | Message::Stored { ok: false } => self.give_up(cx),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        if let (token, Some(value)) = self.stored {
            shapes.value("stored", format_args!("{value}, token {token}"));
        }
        if *disk.get() > 0 {
            shapes.value("lent", format_args!("token {}", disk.get()));
        }
    }
}

/// The lock service, and the store.
impl Lease {
    fn grant(&mut self, cx: &mut Context<Self>, to: NodeId) {
        let now = cx.now();
        if now < self.lent_until {
            cx.send(to, Message::Busy); // rule 1
            return;
        }
        self.lent_until = now + LEASE;
        let token = cx.disk.get() + 1;
        cx.disk.set(token);
        cx.sync(); // rule 2
        cx.send(to, Message::Granted { token, until_ns: self.lent_until.as_nanos() });
    }

    fn store(&mut self, cx: &mut Context<Self>, from: NodeId, token: u64, value: u64) {
        let (largest, _) = self.stored;
        if token < largest {
            cx.send(from, Message::Stored { ok: false }); // fenced off
            return;
        }
        cx.always(token >= largest, "no write of an older lease follows one of a newer lease");
        self.stored = (token, Some(value));
        cx.send(from, Message::Stored { ok: true });
    }
}

/// A writer.
impl Lease {
    fn write(&mut self, cx: &mut Context<Self>, token: u64, until_ns: u64) {
        let Some((_, value)) = self.wants else { return };
        if cx.now() < Time::from_nanos(until_ns) {
            cx.send(SERVER, Message::Store { token, value });
        } else {
            self.give_up(cx); // rule 4
        }
    }

    fn give_up(&mut self, cx: &mut Context<Self>) {
        if let Some((id, _)) = self.wants.take() {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "somebody else has the lock");
        }
    }
}
