//! The directory, a provided node that assigns shards to servers.
//!
//! Every join or leave creates a new configuration, which the directory resends to each server
//! until that server replies with `Done`. The directory does not wait before creating the next one,
//! so a slow server can fall several configurations behind.
//!
//! A leave is acknowledged only once all servers have completed its configuration. Hearing from the
//! departing server is not enough, because another server may still be waiting for its response.
//!
//! This directory is a single node. A real one would be replicated, for example with Raft.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::configuration::{SERVERS, first_members};
use super::{Configuration, Request, Response, ShardedKv};
use crate::{Context, Data, ErrorCode, Given, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long the directory waits for a server before it repeats its configurations.
const REPEAT: Duration = ms(200);

/// A message in a cluster with a [`Directory`]. `T` is your own server-to-server message type.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message<T> {
    /// A configuration from the directory, resent until the server replies with `Done`.
    Configuration(Configuration),
    /// Tells the directory that the server has received all its shards for this configuration and
    /// handed off the rest. It no longer needs this configuration or any earlier one.
    Done {
        /// The configuration number.
        number: u64,
    },
    /// One of your own messages between servers.
    Own(T),
}

/// The node that publishes configurations. It runs in the cluster's `directory` part, and its
/// `released` counter tracks how many servers have finished leaving.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Directory<T> {
    /// The last configuration that each server is done with.
    done: BTreeMap<NodeId, u64>,
    /// The operator's latest request for each leaving server.
    waiting: BTreeMap<NodeId, RequestId>,
    messages: PhantomData<fn() -> T>,
}

/// The directory's persistent state.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Records {
    /// All configurations, in the order of their numbers.
    configurations: Vec<Configuration>,
    members: BTreeSet<NodeId>,
    /// The servers that may not go yet, each with the first configuration without it.
    leaving: BTreeMap<NodeId, u64>,
}

/// The directory's retransmission timer.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Repeat;

impl<T: Data> Given for Directory<T> {
    const PART: &'static str = "directory";
    const BESIDE: &'static str = SERVERS;
}

impl<T: Data> Node for Directory<T> {
    type Api = ShardedKv;
    type Message = Message<T>;
    type Timer = Repeat;
    type Disk = Wal<Records, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        if cx.disk.get().configurations.is_empty() {
            let (configurations, members) = (vec![Configuration::first(cx)], first_members(cx));
            cx.disk.set(Records { configurations, members, leaving: BTreeMap::new() });
            cx.sync();
        }
        let node = Self { done: BTreeMap::new(), waiting: BTreeMap::new(), messages: PhantomData };
        node.announce(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Join { node } => self.on_join(cx, id, node),
            Request::Leave { node } => self.on_leave(cx, id, node),
            Request::Store(_) => cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "ask a server"),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message<T>) {
        if let Message::Done { number } = message {
            let done = self.done.entry(from).or_default();
            *done = number.min(cx.disk.get().newest()).max(*done);
            self.release(cx);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Repeat: Repeat) {
        self.announce(cx);
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("configuration", disk.get().newest());
    }
}

impl<T: Data> Directory<T> {
    fn on_join(&self, cx: &mut Context<Self>, id: RequestId, node: NodeId) {
        if node.index() >= cx.node_count() || node == cx.id() {
            return cx.reply_error(id, ErrorCode::NODE_NOT_FOUND, format!("{node} is no server"));
        }
        let mut records = cx.disk.get().clone();
        if records.leaving.contains_key(&node) {
            let why = format!("{node} is still leaving");
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, why);
        }
        if records.members.insert(node) {
            self.publish(cx, records);
        }
        cx.reply(id, Response::JoinOk);
    }

    fn on_leave(&mut self, cx: &mut Context<Self>, id: RequestId, node: NodeId) {
        let mut records = cx.disk.get().clone();
        if records.members.remove(&node) {
            if records.members.is_empty() {
                return cx.reply_error(id, ErrorCode::ABORT, format!("{node} is the last server"));
            }
            records.leaving.insert(node, records.newest() + 1);
            self.publish(cx, records);
        }
        if cx.disk.get().leaving.contains_key(&node) {
            self.waiting.insert(node, id);
        } else {
            cx.reply(id, Response::LeaveOk);
        }
    }

    /// Stores these records with a configuration for their members, and announces it.
    fn publish(&self, cx: &mut Context<Self>, mut records: Records) {
        let next = records.configurations.last().map(|newest| newest.next(&records.members));
        records.configurations.extend(next);
        cx.disk.set(records);
        cx.sync();
        self.announce(cx);
    }

    /// Sends each server the configurations that it is not done with.
    fn announce(&self, cx: &mut Context<Self>) {
        let records = cx.disk.get().clone();
        for server in records.servers() {
            let done = self.done_with(server);
            for configuration in records.configurations.iter().filter(|it| it.number > done) {
                cx.send(server, Message::Configuration(configuration.clone()));
            }
        }
        if self.slowest(&records) < records.newest() {
            cx.set_timer(Repeat, REPEAT);
        }
    }

    /// Lets those servers go on which nobody depends any more.
    fn release(&mut self, cx: &mut Context<Self>) {
        let slowest = self.slowest(cx.disk.get());
        if slowest == cx.disk.get().newest() {
            cx.cancel_timer(Repeat);
        }
        let leaving = cx.disk.get().leaving.clone();
        for (node, _) in leaving.into_iter().filter(|(_, number)| *number <= slowest) {
            let mut records = cx.disk.get().clone();
            records.leaving.remove(&node);
            cx.disk.set(records);
            cx.sync();
            cx.count("released", 1);
            if let Some(id) = self.waiting.remove(&node) {
                cx.reply(id, Response::LeaveOk);
            }
        }
    }

    fn done_with(&self, server: NodeId) -> u64 {
        self.done.get(&server).copied().unwrap_or(0)
    }

    /// The last configuration that all servers are done with.
    fn slowest(&self, records: &Records) -> u64 {
        records.servers().map(|server| self.done_with(server)).min().unwrap_or(0)
    }
}

impl Records {
    fn newest(&self) -> u64 {
        self.configurations.last().map_or(0, |newest| newest.number)
    }

    fn servers(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().chain(self.leaving.keys()).copied()
    }
}

impl<T> fmt::Debug for Directory<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { done, waiting, messages: _ } = self;
        f.debug_struct("Directory").field("done", done).field("waiting", waiting).finish()
    }
}

impl<T: fmt::Debug> fmt::Debug for Message<T> {
    /// Leaves out the wrappers, so that diagrams name a message by its content.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Configuration(configuration) => configuration.fmt(f),
            Self::Done { number } => f.debug_struct("Done").field("number", number).finish(),
            Self::Own(message) => message.fmt(f),
        }
    }
}
