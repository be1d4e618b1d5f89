//! The context of an async node, as a handle that tasks and storage objects can keep.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::panic::Location;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use splitbrain_core::opaque::{NO_LINE, OpaqueNode, Response};
use splitbrain_core::{Context, Effect, ErrorCode, NodeId, RequestId};
use tokio::sync::oneshot;

use super::{Async, AsyncNode};
use crate::own::{Moved, Stored};

/// An async node's handle to the network and its disk. For time, use `tokio::time`.
pub struct Io<N: AsyncNode> {
    id: NodeId,
    node_count: u16,
    disk: Stored<N::Disk>,
    shared: Arc<Mutex<Shared<N>>>,
}

/// The connection broke before a reply arrived. The peer may have executed the call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Disconnected;

/// A message between async nodes. It is printed like its content.
pub enum Envelope<C, R> {
    /// A call, with a number if its caller waits for a reply.
    Call(Option<u64>, C),
    /// A reply, with the number of its call.
    Reply(u64, Moved<R>),
}

struct Shared<N: AsyncNode> {
    /// What the tasks have asked for in this handler. `None` is a sync.
    effects: Vec<Option<Effect<Async<N>>>>,
    /// The calls that wait for a reply, by their numbers.
    calls: BTreeMap<u64, (NodeId, oneshot::Sender<N::Reply>)>,
    last_call: u64,
    parameters: Vec<(String, u64)>,
    /// The tasks that wait until so many writes are durable.
    syncs: Vec<(usize, oneshot::Sender<()>)>,
}

impl<N: AsyncNode> Io<N> {
    /// Returns this node's ID.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Returns all nodes in the cluster, including this one, in ascending order.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<N> {
        NodeId::all(self.node_count)
    }

    /// Sends an RPC immediately, and returns a future for its reply.
    ///
    /// The future never completes if a message is lost, so wrap it in `tokio::time::timeout`. It
    /// can fail with [`Disconnected`] only if the test models links as connections.
    #[track_caller]
    pub fn call(
        &self,
        to: NodeId,
        call: N::Call,
    ) -> impl Future<Output = Result<N::Reply, Disconnected>> + use<N> {
        let (sender, receiver) = oneshot::channel();
        let number = {
            let Shared { calls, last_call, .. } = &mut *self.lock();
            *last_call += 1;
            if calls.len().is_power_of_two() {
                calls.retain(|_, (_, sender)| !sender.is_closed());
            }
            calls.insert(*last_call, (to, sender));
            Some(*last_call)
        };
        self.ask(Effect::Send {
            to,
            message: Envelope::Call(number, call),
            at: Location::caller(),
        });
        async { receiver.await.map_err(|_| Disconnected) }
    }

    /// Sends a one-way message, without expecting a reply.
    #[track_caller]
    pub fn send(&self, to: NodeId, call: N::Call) {
        self.ask(Effect::Send { to, message: Envelope::Call(None, call), at: Location::caller() });
    }

    /// Returns the node's persistent storage. A crash may lose writes that have not been synced.
    pub const fn disk(&self) -> &Stored<N::Disk> {
        &self.disk
    }

    /// Immediately starts syncing all earlier writes, and returns a future that completes once they
    /// are durable.
    ///
    /// Until then, tasks keep running and a crash may still lose the writes. If the sync fails, the
    /// node crashes.
    pub fn sync(&self) -> impl Future<Output = ()> + use<N> {
        let ((sender, receiver), (written, durable)) = (oneshot::channel(), self.disk.counts());
        if durable < written {
            let mut shared = self.lock();
            shared.effects.push(None);
            shared.syncs.push((written, sender));
        }
        async { _ = receiver.await }
    }

    /// See [`Context::parameter`].
    pub fn parameter(&self, name: &str, usual: u64) -> u64 {
        self.lock().parameters.iter().find(|(known, _)| known == name).map_or(usual, |it| it.1)
    }

    /// See [`Context::note`].
    pub fn note(&self, text: impl Into<Cow<'static, str>>) {
        self.ask(Effect::Note(text.into()));
    }

    /// See [`Context::agree`].
    pub fn agree(&self, name: &'static str, subject: u64, value: u64) {
        self.ask(Effect::Agree { name, subject, value });
    }

    /// See [`Context::sometimes`].
    pub fn sometimes(&self, name: &'static str) {
        self.ask(Effect::Reached(name));
    }

    pub(super) fn new(cx: &mut Context<Async<N>>) -> Self {
        // A reply from before a restart must fit no new call.
        let last_call = u64::from(cx.choose(u32::MAX)) << 32;
        let (effects, calls, syncs) = (Vec::new(), BTreeMap::new(), Vec::new());
        let shared = Shared { effects, calls, last_call, parameters: cx.parameters(), syncs };
        let shared = Arc::new(Mutex::new(shared));
        let node_count = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
        Self { id: cx.id(), node_count, disk: cx.disk.clone(), shared }
    }

    /// Makes the requests of the tasks the effects of this handler.
    pub(super) fn hand_over(&self, cx: &mut Context<Async<N>>) {
        for effect in self.lock().effects.drain(..) {
            match effect {
                Some(effect) => cx.ask(effect),
                None => cx.sync(),
            }
        }
    }

    pub(super) fn answer(&self, id: RequestId, answer: Result<Response<Async<N>>, ErrorCode>) {
        let answer = answer.map_err(|code| (code, String::new()));
        self.ask(Effect::Reply { request: id, answer, at: NO_LINE });
    }

    pub(super) fn reply(&self, to: NodeId, number: u64, reply: N::Reply) {
        let message = Envelope::Reply(number, Moved::new(reply));
        self.ask(Effect::Send { to, message, at: NO_LINE });
    }

    /// Passes a reply to its caller, or returns a call.
    pub(super) fn receive(
        &self,
        message: <Async<N> as OpaqueNode>::Message,
    ) -> Option<(Option<u64>, N::Call)> {
        match message {
            Envelope::Call(number, call) => Some((number, call)),
            Envelope::Reply(number, reply) => {
                let (_, caller) = self.lock().calls.remove(&number)?;
                _ = caller.send(reply.take()?);
                None
            }
        }
    }

    pub(super) fn fail_calls(&self, peer: NodeId) {
        self.lock().calls.retain(|_, (to, _)| *to != peer);
    }

    /// Wakes the tasks whose writes are durable.
    pub(super) fn end_syncs(&self) {
        let (_, durable) = self.disk.counts();
        self.lock().syncs.retain(|(written, _)| durable < *written);
    }

    fn ask(&self, effect: Effect<Async<N>>) {
        self.lock().effects.push(Some(effect));
    }

    fn lock(&self) -> MutexGuard<'_, Shared<N>> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<N: AsyncNode> Clone for Io<N> {
    fn clone(&self) -> Self {
        Self { disk: self.disk.clone(), shared: Arc::clone(&self.shared), ..*self }
    }
}

impl<N: AsyncNode> Debug for Io<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Io").field("id", &self.id).finish_non_exhaustive()
    }
}

impl<C: Clone, R> Clone for Envelope<C, R> {
    fn clone(&self) -> Self {
        match self {
            Self::Call(number, call) => Self::Call(*number, call.clone()),
            Self::Reply(number, reply) => Self::Reply(*number, reply.clone()),
        }
    }
}

impl<C: Debug, R> Debug for Envelope<C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Call(_, call) => call.fmt(f),
            Self::Reply(_, reply) => reply.fmt(f),
        }
    }
}

impl fmt::Display for Disconnected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the connection has broken")
    }
}

impl std::error::Error for Disconnected {}
