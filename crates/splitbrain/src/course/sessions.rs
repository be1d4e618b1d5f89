//! A provided node that runs `txn-list-append` transactions against a store one statement at a
//! time, the way a web application uses its database.
//!
//! A node that receives a whole transaction can execute it in one handler, so transactions never
//! overlap and there is nothing to isolate. Clients therefore send their requests to this node. It
//! pauses between statements, and turns each append into a read and a write of the whole list, so
//! that the checker can see every lost update.
//!
//! The store may abort a transaction only if that transaction has written something and conflicts
//! with a concurrent one. A conflict is a concurrent write to a key that it wrote or, if it is
//! serializable, read.
//!
//! The store responds to `Read` with `Value`, and to `Begin`, `Write` and `Commit` with `Done`. It
//! may send `Aborted` or `Unknown` instead. `Rollback` has no response.
//!
//! Nothing is retried. Like a TCP connection, the network must not reorder or duplicate messages.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, ErrorCode, Given, Node, NodeId, RequestId, Time, Wal, ms};

/// How long a session waits for the answer to a statement.
const PATIENCE: Duration = ms(500);
/// How long it thinks now and then, with an open transaction.
const LONG_THOUGHT: Duration = ms(300);

/// The isolation level of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Level {
    /// Snapshot isolation.
    Snapshot,
    /// Strict serializability.
    Serializable,
}

/// A statement or its response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[expect(missing_docs, reason = "`txn` is the number of the transaction; the rest is described")]
#[non_exhaustive]
pub enum Message {
    /// To the store: begin a transaction at this level.
    Begin { txn: u64, level: Level },
    /// To the store: read a key's list.
    Read { txn: u64, key: u64 },
    /// To the store: replace a key's list.
    Write { txn: u64, key: u64, list: Vec<u64> },
    /// To the store: atomically make the writes durable and visible.
    Commit { txn: u64 },
    /// To the store: discard the transaction. No response is needed.
    Rollback { txn: u64 },
    /// From the store: `Begin`, `Write` or `Commit` succeeded.
    Done { txn: u64 },
    /// From the store: the list that was read. It is empty if the key was never written.
    Value { txn: u64, list: Vec<u64> },
    /// From the store: the transaction was aborted because of a conflict, and had no effect.
    Aborted { txn: u64 },
    /// From the store: the transaction was lost in a crash.
    Unknown { txn: u64 },
}

/// The single node in the `application` part. It talks to the single node in the `store` part.
///
/// | Parameter | Meaning | Default |
/// |---|---|---|
/// | `serializable` | 0 for [`Level::Snapshot`] | 1 |
/// | `application.long-percent` | share of statements preceded by a 300 ms pause | 2 |
/// | `application.rollback-percent` | share of write transactions that it rolls back | 5 |
///
/// It reports each statement's response time in the `wait-ms` gauge, and keeps the counters
/// `aborts` and `unfinished`. The latter counts `Unknown` responses and statements that time out
/// after 500 ms.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Sessions {
    level: Level,
    /// The number of the last transaction.
    last: u64,
    open: BTreeMap<u64, Session>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Session {
    client: RequestId,
    /// The micro-operations. The first `done` have their results.
    ops: Vec<Op>,
    done: usize,
    /// The present statement, and the time at which it was sent, if it was.
    statement: Message,
    sent: Option<Time>,
    read: BTreeSet<u64>,
    written: BTreeSet<u64>,
    /// The keys that concurrent transactions have written.
    contested: BTreeSet<u64>,
}

/// A [`Sessions`] timer for the transaction with this number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Timer {
    /// The next statement is due.
    Think(u64),
    /// The response is overdue.
    GiveUp(u64),
}

impl Given for Sessions {
    const PART: &'static str = "application";
    const BESIDE: &'static str = "store";
}

impl Node for Sessions {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// A restart counter, which keeps transaction IDs unique across crashes.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let starts = *cx.disk.get();
        cx.disk.set(starts + 1);
        cx.sync();
        let is_snapshot = cx.parameter("serializable", 1) == 0;
        let level = if is_snapshot { Level::Snapshot } else { Level::Serializable };
        Self { level, last: starts * 1_000_000_000, open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        let Request::Txn { txn: ops } = request;
        self.last += 1;
        let session = Session {
            client,
            ops,
            done: 0,
            statement: Message::Begin { txn: self.last, level: self.level },
            sent: None,
            read: BTreeSet::new(),
            written: BTreeSet::new(),
            contested: self.open.values().flat_map(|other| &other.written).copied().collect(),
        };
        self.open.insert(self.last, session);
        self.send_statement(cx, self.last);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, answer: Message) {
        let txn = answer.txn();
        let Some(mut session) = self.open.remove(&txn) else { return };
        let Some(sent) = session.sent.take() else {
            return cx.always(false, "the store answers each statement once");
        };
        cx.cancel_timer(Timer::GiveUp(txn));
        let waited = cx.now().since(sent).as_millis();
        cx.gauge("wait-ms", usize::try_from(waited).unwrap_or(usize::MAX));
        session.statement = match (&session.statement, answer) {
            (_, Message::Aborted { .. }) => return session.on_aborted(cx, self.level),
            (_, Message::Unknown { .. }) => return session.give_up(cx),
            (Message::Commit { .. }, Message::Done { .. }) => {
                return cx.reply(session.client, Response::TxnOk { txn: session.ops });
            }
            (Message::Read { .. }, Message::Value { list, .. }) => session.on_value(cx, list),
            (Message::Begin { .. } | Message::Write { .. }, Message::Done { .. }) => {
                session.next_statement(cx)
            }
            _ => return cx.always(false, "the store's response matches the statement"),
        };
        let is_long = u64::from(cx.choose(100)) < cx.parameter("application.long-percent", 2);
        let least = if is_long { LONG_THOUGHT } else { Duration::ZERO };
        cx.set_timer(Timer::Think(txn), least..=least + ms(5));
        self.open.insert(txn, session);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Think(txn) => self.send_statement(cx, txn),
            Timer::GiveUp(txn) => {
                if let Some(session) = self.open.remove(&txn) {
                    cx.send(cx.part(Self::BESIDE)[0], Message::Rollback { txn });
                    session.give_up(cx);
                }
            }
        }
    }
}

impl Sessions {
    fn send_statement(&mut self, cx: &mut Context<Self>, txn: u64) {
        let Some(mut session) = self.open.remove(&txn) else { return };
        cx.send(cx.part(Self::BESIDE)[0], session.statement.clone());
        match session.statement {
            Message::Read { key, .. } => _ = session.read.insert(key),
            Message::Write { key, .. } => {
                session.written.insert(key);
                for other in self.open.values_mut() {
                    other.contested.insert(key);
                }
            }
            Message::Rollback { .. } => {
                return cx.reply_error(session.client, ErrorCode::ABORT, "rolled back");
            }
            _ => {}
        }
        session.sent = Some(cx.now());
        cx.set_timer(Timer::GiveUp(txn), PATIENCE);
        self.open.insert(txn, session);
    }
}

impl Session {
    /// The first statement of the next micro-operation, or the end of the transaction.
    fn next_statement(&self, cx: &mut Context<Sessions>) -> Message {
        let txn = self.statement.txn();
        if let Some(&(Op::Read { key, .. } | Op::Append { key, .. })) = self.ops.get(self.done) {
            return Message::Read { txn, key };
        }
        let regrets = u64::from(cx.choose(100)) < cx.parameter("application.rollback-percent", 5);
        match regrets && !self.written.is_empty() {
            true => Message::Rollback { txn },
            false => Message::Commit { txn },
        }
    }

    /// Uses the list that was read, and returns the next statement.
    fn on_value(&mut self, cx: &mut Context<Sessions>, mut found: Vec<u64>) -> Message {
        self.done += 1;
        match &mut self.ops[self.done - 1] {
            Op::Read { list, .. } => {
                *list = (!found.is_empty()).then_some(found);
                self.next_statement(cx)
            }
            Op::Append { key, element } => {
                found.push(*element);
                Message::Write { txn: self.statement.txn(), key: *key, list: found }
            }
        }
    }

    fn on_aborted(&self, cx: &mut Context<Sessions>, level: Level) {
        let (keys, rule) = match level {
            _ if self.written.is_empty() => (&self.written, "a read-only transaction never aborts"),
            Level::Snapshot => {
                (&self.written, "a transaction aborts only on a write-write conflict")
            }
            Level::Serializable => {
                (&self.read, "a transaction aborts only on a read or write conflict")
            }
        };
        cx.always(!keys.is_disjoint(&self.contested), rule);
        cx.count("aborts", 1);
        cx.reply_error(self.client, ErrorCode::TXN_CONFLICT, "aborted");
    }

    fn give_up(&self, cx: &mut Context<Sessions>) {
        let may_be_committed = matches!(self.statement, Message::Commit { .. });
        let code = if may_be_committed { ErrorCode::CRASH } else { ErrorCode::ABORT };
        cx.count("unfinished", 1);
        // This text is part of the digests in learners' reports, so it must not change.
        cx.reply_error(self.client, code, "the store has lost the transaction, or is silent");
    }
}

impl Message {
    /// Returns the ID of the transaction that the message belongs to.
    pub const fn txn(&self) -> u64 {
        let (Self::Begin { txn, .. }
        | Self::Read { txn, .. }
        | Self::Write { txn, .. }
        | Self::Commit { txn }
        | Self::Rollback { txn }
        | Self::Done { txn }
        | Self::Value { txn, .. }
        | Self::Aborted { txn }
        | Self::Unknown { txn }) = self;
        *txn
    }
}

/// Omits the session state, which would clutter failure reports without explaining the store's bug.
impl fmt::Debug for Sessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").field("level", &self.level).finish()
    }
}
