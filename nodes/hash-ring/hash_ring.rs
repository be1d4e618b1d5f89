//! Consistent hashing, which places servers and keys on a hash ring.
//!
//! When keys are spread across servers, adding or removing a server should move as few of them as
//! possible. Each server has one or more points on a ring, and a key belongs to the server with the
//! first point after the key's hash. A new server therefore takes over only the arcs that lead up
//! to its own points.
//!
//! # Rules
//!
//! 1. n1 is the router. It stores no keys and handles one request at a time.
//! 2. After a membership change, each server releases the keys that it no longer owns. The router
//!    serves no requests until those keys have reached their new owners.
//!
//! # Limitations
//!
//! This node only models key placement, and does not tolerate crashes or message loss. See
//! `course/resharding/README.md` for moving keys while clients are active and nodes fail.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::sharded_kv::{Request, Response, ShardedKv};
use splitbrain_core::workload::{key_name, lin_kv};
use splitbrain_core::{Context, ErrorCode, Key, Node, NodeId, RequestId, Shapes};

const ROUTER: NodeId = NodeId(0);
/// The number of servers in the initial ring. The others can join later.
const INITIAL_MEMBERS: usize = 3;

type Values = BTreeMap<u64, u64>;
type Cx = Context<HashRing>;

/// A node that acts as either the router or a storage server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct HashRing {
    me: NodeId,
    members: BTreeSet<NodeId>,
    /// The number of points (virtual nodes) that each server has on the ring.
    points: u64,
    /// The data stored on this server.
    values: Values,
    /// The router's pending requests. The first one is in progress.
    queue: VecDeque<(RequestId, Request)>,
    /// The number of replies that the router still needs to complete a membership change.
    awaited: usize,
}

/// A message between the router and a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// Forwards a request from the router to the key's owner.
    Ask { request: lin_kv::Request },
    /// The reply to `Ask`.
    Answer { result: Result<lin_kv::Response, ErrorCode> },
    /// Announces the new membership to every server.
    Members { all: BTreeSet<NodeId> },
    /// The reply to `Members`, with the keys that the sender no longer owns.
    Release { values: Values },
    /// Hands released keys to their new owner.
    Take { values: Values },
    /// Acknowledges `Take`.
    Taken,
}

impl Node for HashRing {
    type Api = ShardedKv;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Cx) -> Self {
        let servers = (1..).map(NodeId).take(cx.node_count() - 1);
        Self {
            me: cx.id(),
            members: servers.take(INITIAL_MEMBERS).collect(),
            points: cx.parameter("points", 1).max(1),
            values: Values::new(),
            queue: VecDeque::new(),
            awaited: 0,
        }
    }

    fn on_request(&mut self, cx: &mut Cx, id: RequestId, request: Request) {
        if self.me != ROUTER || self.members.is_empty() {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not the router");
        }
        self.queue.push_back((id, request));
        if self.queue.len() == 1 {
            self.start_request(cx);
        }
    }

    fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        match message {
            Message::Ask { request } => {
                cx.send(from, Message::Answer { result: self.execute(&request) });
            }
            Message::Answer { result } => self.finish_request(cx, result.map(Response::Store)),
            Message::Members { all } => {
                self.members = all;
                let held = std::mem::take(&mut self.values).into_iter();
                let (kept, values) = held.partition(|(key, _)| self.owner(*key) == self.me);
                self.values = kept;
                cx.send(from, Message::Release { values });
            }
            Message::Release { values } => self.on_release(cx, values),
            Message::Take { values } => {
                self.values.extend(values);
                cx.send(from, Message::Taken);
            }
            Message::Taken => self.on_rebalance_ack(cx),
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        if self.me == ROUTER {
            return;
        }
        let points = self.points_of(self.me).filter(|_| self.members.contains(&self.me));
        let keys = || self.values.keys().copied();
        shapes.ring("points", 64, 0, points, None);
        shapes.ring("hashes", 64, 0, keys().map(hash), None);
        shapes.table("keys", keys().map(|key| (key_name(key), "")));
    }
}

/// The ring.
impl HashRing {
    /// Returns the server with the first point after the key's hash, wrapping around the ring.
    fn owner(&self, key: u64) -> NodeId {
        let (position, mut distances) = (hash(key), Vec::new());
        for &server in &self.members {
            for point in self.points_of(server) {
                let distance = point.wrapping_sub(position);
                distances.push((distance, server));
            }
        }
        distances.into_iter().min().expect("one member always stays").1
    }

    fn points_of(&self, server: NodeId) -> impl Iterator<Item = u64> + use<> {
        (0..self.points).map(move |nth| Key::new(SALT).derive(server.0.into()).at(nth))
    }
}

/// Makes server positions independent of key hashes.
const SALT: u64 = 1543;

fn hash(key: u64) -> u64 {
    Key::new(0).at(key)
}

/// The router.
impl HashRing {
    /// Starts the request at the front of the queue.
    fn start_request(&mut self, cx: &mut Cx) {
        match self.queue.front().map(|(_, request)| request.clone()) {
            Some(Request::Store(request)) => {
                cx.send(self.owner(request.key()), Message::Ask { request });
            }
            Some(Request::Join { node }) if cx.peers().any(|peer| peer == node) => {
                self.members.insert(node);
                self.announce(cx);
            }
            Some(Request::Leave { node }) if self.members.len() > 1 => {
                self.members.remove(&node);
                self.announce(cx);
            }
            Some(_) => self.finish_request(cx, Err(ErrorCode::PRECONDITION_FAILED)),
            None => {}
        }
    }

    fn announce(&mut self, cx: &mut Cx) {
        self.awaited = cx.peers().count();
        cx.broadcast(Message::Members { all: self.members.clone() });
    }

    fn on_release(&mut self, cx: &mut Cx, values: Values) {
        let mut by_owner: BTreeMap<NodeId, Values> = BTreeMap::new();
        for (key, value) in values {
            by_owner.entry(self.owner(key)).or_default().insert(key, value);
        }
        self.awaited += by_owner.len();
        for (owner, values) in by_owner {
            cx.send(owner, Message::Take { values });
        }
        self.on_rebalance_ack(cx);
    }

    fn on_rebalance_ack(&mut self, cx: &mut Cx) {
        self.awaited = self.awaited.saturating_sub(1);
        if self.awaited == 0 {
            let has_joined = matches!(self.queue.front(), Some((_, Request::Join { .. })));
            self.finish_request(
                cx,
                Ok(if has_joined { Response::JoinOk } else { Response::LeaveOk }),
            );
        }
    }

    /// Replies to the current request and starts the next one.
    fn finish_request(&mut self, cx: &mut Cx, result: Result<Response, ErrorCode>) {
        match (self.queue.pop_front(), result) {
            (Some((id, _)), Ok(response)) => cx.reply(id, response),
            (Some((id, _)), Err(code)) => cx.reply_error(id, code, code.to_string()),
            (None, _) => {}
        }
        self.start_request(cx);
    }
}

/// A server.
impl HashRing {
    fn execute(&mut self, request: &lin_kv::Request) -> Result<lin_kv::Response, ErrorCode> {
        use lin_kv::Request::{Cas, Read, Write};
        use lin_kv::Response::{CasOk, ReadOk, WriteOk};
        let old = self.values.get(&request.key()).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
        let (value, response) = match *request {
            Read { .. } => return Ok(ReadOk { value: old? }),
            Write { value, .. } => (value, WriteOk),
            Cas { from, to, .. } if old? == from => (to, CasOk),
            Cas { .. } => return Err(ErrorCode::PRECONDITION_FAILED),
        };
        self.values.insert(request.key(), value);
        Ok(response)
    }
}
