//! The provided API server, which simulates a store, a lagging cache, a leader lease and the pods.
//!
//! Controllers send `Acquire`, `Renew` and `Write`. The server responds to `Acquire` with
//! `Granted`, to `Write` with `Done`, and to a stale token with `Deposed`. It broadcasts each
//! `View` to all controllers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Context, Given, Node, NodeId, RequestId, Shapes, Time, Wal, ms, us};

use super::store::{Effect, Store};
use super::view::{BROKEN, Verb, View, Write};
use super::{Request, Response, Rollout};

/// How long the leader lease lasts after it is granted or renewed.
pub const LEASE: Duration = ms(500);
/// The maximum interval between views.
const RESYNC: Duration = ms(250);
/// The timeout for an operator's `wait`.
const PATIENCE: Duration = ms(8_000);
/// How long it takes every controller to learn that a rollout has ended, if there are no faults.
const IDLE: Duration = ms(500);

/// The messages between controllers and the [`ApiServer`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Message {
    /// From the server: a snapshot of the state, which may be stale.
    View(View),
    /// To the server: request the lease. It is ignored while any node holds the lease, including
    /// the sender.
    Acquire,
    /// From the server: the receiver is now the leader. This message is sent only once.
    Granted {
        /// The fencing token, which is the revision at which the lease was granted.
        token: u64,
    },
    /// To the server: extend the lease. A successful renewal gets no response.
    Renew {
        /// The fencing token from `Granted`.
        token: u64,
    },
    /// To the server: change the pods.
    Write {
        /// The change.
        write: Write,
        /// An optional fencing token. The write is rejected if a newer one has been granted.
        token: Option<u64>,
    },
    /// From the server: a write was applied or ignored. Retrying it has no effect.
    Done {
        /// The write.
        write: Write,
        /// Views at this revision or later reflect the write.
        revision: u64,
    },
    /// From the server: a `Renew` or `Write` was rejected because its token is stale.
    Deposed {
        /// The rejected token.
        token: u64,
    },
}

/// The node in the `api` part, which stores the spec and runs the pods.
///
/// Each view is delayed by 50% to 100% of the `api.lag-ms` parameter (60 by default), or longer on
/// a slow machine. The server reports the `stall-ms` gauge and the `writes`, `step`, `idle-writes`
/// and `takeovers` counters.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct ApiServer {
    store: Store,
    is_leased: bool,
    /// The views that have not been sent yet, by sequence number.
    cache: BTreeMap<u64, View>,
    views: u64,
    waiting: BTreeSet<RequestId>,
    changed: Option<Time>,
    /// When the rollout started waiting for a controller's next write.
    stalled: Option<Time>,
}

/// The timers of an [`ApiServer`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    Lag(u64),
    Resync,
    Ready(u64),
    Lease,
    Patience(RequestId),
}

impl Given for ApiServer {
    const PART: &'static str = "api";
    const BESIDE: &'static str = "controller";
}

impl Node for ApiServer {
    type Api = Rollout;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Store, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut server = Self { store: cx.disk.get().clone(), ..Self::default() };
        for pod in server.store.view.pods.iter().filter(|pod| !pod.ready) {
            Self::boot(cx, pod.name, pod.version);
        }
        if server.store.leader.is_some() {
            server.extend_lease(cx);
        }
        server.publish(cx);
        server
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let View { replicas, version, .. } = self.store.view;
        match request {
            Request::Scale { replicas } => self.store.specify(replicas.into(), version),
            Request::Deploy { version } => self.store.specify(replicas, version),
            Request::Evict { position } => self.store.evict(position.into()),
            Request::Wait => {
                self.waiting.insert(id);
                cx.set_timer(Timer::Patience(id), PATIENCE);
                return self.observe(cx);
            }
        }
        self.commit(cx);
        cx.reply(id, Response::ChangeOk);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        cx.count("writes", u64::from(matches!(message, Message::Write { .. })));
        match message {
            Message::Acquire if !self.is_leased => {
                cx.count("takeovers", u64::from(self.store.leader.is_some()));
                let token = self.store.elect(from);
                self.extend_lease(cx);
                self.commit(cx);
                cx.send(from, Message::Granted { token });
            }
            Message::Renew { token } | Message::Write { token: Some(token), .. }
                if self.store.leader != Some((token, from)) =>
            {
                cx.send(from, Message::Deposed { token });
            }
            Message::Renew { .. } => self.extend_lease(cx),
            Message::Write { write, .. } => self.on_write(cx, from, write),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Lag(number) => {
                if let Some(view) = self.cache.remove(&number) {
                    cx.broadcast(Message::View(view));
                }
            }
            Timer::Resync => self.publish(cx),
            Timer::Ready(name) => {
                self.store.make_ready(name);
                self.commit(cx);
            }
            Timer::Lease => self.is_leased = false,
            Timer::Patience(id) => self.end_wait(cx, id),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.store.view.show_shapes(shapes);
        if let Some((token, _)) = self.store.leader {
            shapes.value("token", token);
        }
    }
}

impl ApiServer {
    fn on_write(&mut self, cx: &mut Context<Self>, from: NodeId, write: Write) {
        let distance = self.store.view.distance();
        let is_idle = distance == 0 && self.changed.is_none_or(|at| cx.now().since(at) > IDLE);
        cx.count("idle-writes", u64::from(is_idle));
        let effect = self.store.apply(write);
        if effect != Effect::Ignored {
            let leads = self.store.leader.is_some_and(|(_, leader)| leader == from);
            match effect {
                Effect::Breaks(rule) => cx.always(false, rule),
                _ => cx.always(leads, "only the leader changes pods"),
            }
            if write.verb == Verb::Create {
                Self::boot(cx, write.name, self.store.view.version);
            }
            self.commit(cx);
        }
        if self.store.view.distance() < distance {
            cx.count("step", 1);
            self.stalled = self.stalled.map(|_| cx.now());
        }
        cx.send(from, Message::Done { write, revision: self.store.view.revision });
    }

    fn boot(cx: &mut Context<Self>, name: u64, version: u64) {
        if version != BROKEN {
            cx.set_timer(Timer::Ready(name), ms(100)..=ms(300));
        }
    }

    fn extend_lease(&mut self, cx: &mut Context<Self>) {
        self.is_leased = true;
        cx.set_timer(Timer::Lease, LEASE);
    }

    /// Stores and publishes the state, if it has changed.
    #[track_caller]
    fn commit(&mut self, cx: &mut Context<Self>) {
        if cx.disk.get().view.revision != self.store.view.revision {
            cx.disk.set(self.store.clone());
            cx.sync();
            self.changed = Some(cx.now());
            self.publish(cx);
        }
    }

    fn publish(&mut self, cx: &mut Context<Self>) {
        let percent = 50 + u64::from(cx.choose(51));
        let lag = us(cx.parameter("api.lag-ms", 60).saturating_mul(percent * 10));
        self.views += 1;
        self.cache.insert(self.views, self.store.view.clone());
        cx.work(Timer::Lag(self.views), lag);
        cx.set_timer(Timer::Resync, RESYNC);
        self.observe(cx);
    }

    /// Records progress, and responds to waiting clients once the rollout has settled.
    fn observe(&mut self, cx: &mut Context<Self>) {
        let (now, view) = (cx.now(), &self.store.view);
        let since = self.stalled.unwrap_or(now);
        cx.gauge("stall-ms", usize::try_from(now.since(since).as_millis()).unwrap_or(usize::MAX));
        self.stalled = (!view.is_settled() && !view.is_starting()).then_some(since);
        if view.is_settled() {
            while let Some(id) = self.waiting.first() {
                self.end_wait(cx, *id);
            }
        }
    }

    fn end_wait(&mut self, cx: &mut Context<Self>, id: RequestId) {
        if self.waiting.remove(&id) {
            cx.cancel_timer(Timer::Patience(id));
            cx.reply(id, Response::WaitOk { view: self.store.view.clone() });
        }
    }
}

/// Reports show how fields change, so this includes only the fields that explain a rollout.
impl fmt::Debug for ApiServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Store { view, leader, .. } = &self.store;
        f.debug_struct("ApiServer")
            .field("replicas", &view.replicas)
            .field("version", &view.version)
            .field("pods", &view.pods)
            .field("leader", &leader.map(|(_, node)| node))
            .finish()
    }
}
