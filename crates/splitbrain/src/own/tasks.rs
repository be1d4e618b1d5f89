//! Async nodes, which run on a real Tokio runtime.
//!
//! Libraries call `tokio::spawn` and `tokio::time` directly, so a custom executor cannot run them.
//! Instead, each node gets a single-threaded runtime with a paused clock. A handler advances the
//! clock, delivers its input, and runs all tasks until they are idle. Their [`Io`] calls become the
//! handler's effects. A crash drops the runtime, and a panic in any task fails the handler.
//!
//! Tokio does not expose its next timer deadline, so the clock advances in ticks and a timer may
//! fire up to one tick late. Ready tasks always run in Tokio's fixed order.

mod io;

use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::sync::Arc;
use std::time::Duration;

use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::workload::Workload;
use splitbrain_core::{
    Api, Context, ErrorCode, NodeId, RequestId, Shapes, Time, ms, with_hidden_panics,
};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Notify, SetOnce};
use tokio::time::Instant;

use super::Stored;
use io::Envelope;
pub use io::{Disconnected, Io};

/// An async server. Wrap it in [`Async`] to simulate it. Each request and call runs in its own
/// task.
pub trait AsyncNode: Send + Sync + Sized + 'static {
    /// The client API that the node serves.
    type Api: Workload;
    /// An RPC request from one node to another. See [`Io::call`].
    type Call: Clone + Debug + Send + 'static;
    /// The result of a call.
    type Reply: Debug + Send + 'static;
    /// The node's persistent state. See [`Io::disk`].
    type Disk: Default + Send + Sync + 'static;

    /// How far the clock advances at a time while the node is idle. Use about a tenth of the
    /// shortest relevant timeout, because smaller ticks slow down the test.
    const TICK: Duration = ms(10);

    /// Starts the node, at first boot and after every crash. Requests and calls wait until this
    /// completes.
    fn start(io: Io<Self>) -> impl Future<Output = Self> + Send;

    /// Handles a client request.
    fn on_request(
        &self,
        id: RequestId,
        request: <Self::Api as Api>::Request,
    ) -> impl Future<Output = Result<<Self::Api as Api>::Response, ErrorCode>> + Send;

    /// Handles an RPC from another node. Return `None` to send no reply.
    fn on_call(
        &self,
        from: NodeId,
        call: Self::Call,
    ) -> impl Future<Output = Option<Self::Reply>> + Send;

    /// Returns the node's current role, such as `leader`. Failure timelines show role changes, and
    /// faults can target a role.
    fn role(&self) -> Option<&'static str> {
        None
    }

    /// Describes the state to show in failure timelines and diagrams.
    fn show_shapes(&self, shapes: &mut Shapes) {
        let _ = shapes;
    }

    /// See [`Node::open_work`](splitbrain_core::Node::open_work).
    fn open_work(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Runs the [`AsyncNode`] `N` in the simulator, on its own Tokio runtime.
pub struct Async<N: AsyncNode> {
    runtime: Runtime,
    /// The runtime notifies it when all tasks wait.
    idle: Arc<Notify>,
    node: Arc<SetOnce<N>>,
    io: Io<N>,
    /// The start, on the node's clock and on tokio's.
    started: (Time, Instant),
    role: Option<&'static str>,
    /// The peers whose connection is broken.
    unreachable: BTreeSet<NodeId>,
}

/// The only timer of an async node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Tick;

impl<N: AsyncNode> Async<N> {
    /// Returns the inner node, or `None` until its `start` has completed.
    pub fn node(&self) -> Option<&N> {
        self.node.get()
    }

    /// Advances the clock, passes an input on, and runs all tasks until they wait.
    fn step(&mut self, cx: &mut Context<Self>, input: impl FnOnce(&Self)) {
        let now = self.started.1 + cx.now().since(self.started.0);
        let mut role = None;
        with_hidden_panics(|| {
            self.runtime.block_on(async {
                tokio::time::advance(now.saturating_duration_since(Instant::now())).await;
                input(self);
                self.idle.notified().await;
                role = self.node().and_then(N::role);
            });
        });
        if let Some(name) = role.filter(|_| role != self.role) {
            self.role = role;
            cx.role(name);
        }
        self.io.hand_over(cx);
    }
}

impl<N: AsyncNode> OpaqueNode for Async<N> {
    type Api = N::Api;
    type Message = Envelope<N::Call, N::Reply>;
    type Timer = Tick;
    type Disk = Stored<N::Disk>;

    fn start(cx: &mut Context<Self>) -> Self {
        let idle = Arc::new(Notify::new());
        let (mut builder, parked) = (Builder::new_current_thread(), Arc::clone(&idle));
        builder.enable_time().start_paused(true).on_thread_park(move || parked.notify_waiters());
        // It is drawn in any case, so that the flag changes no other random number.
        let _seed = cx.choose(u32::MAX).to_le_bytes();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&_seed));
        let runtime = builder.build().expect("a runtime without I/O needs nothing of the system");
        let started = (cx.now(), runtime.block_on(async { Instant::now() }));
        let io = Io::new(cx);
        let (node, role, unreachable) = Default::default();
        let mut this = Self { runtime, idle, node, io, started, role, unreachable };
        cx.set_timer(Tick, Duration::ZERO..=N::TICK);
        this.step(cx, |this| {
            let (node, io) = (Arc::clone(&this.node), this.io.clone());
            tokio::spawn(async move { _ = node.set(N::start(io).await) });
        });
        this
    }

    fn on_request(
        &mut self,
        cx: &mut Context<Self>,
        id: RequestId,
        request: <N::Api as Api>::Request,
    ) {
        self.step(cx, |this| {
            let (node, io) = (Arc::clone(&this.node), this.io.clone());
            tokio::spawn(async move {
                io.answer(id, node.wait().await.on_request(id, request).await);
            });
        });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message) {
        self.step(cx, |this| {
            let Some((number, call)) = this.io.receive(message) else { return };
            let (node, io) = (Arc::clone(&this.node), this.io.clone());
            tokio::spawn(async move {
                let reply = node.wait().await.on_call(from, call).await;
                if let (Some(number), Some(reply)) = (number, reply) {
                    io.reply(from, number, reply);
                }
            });
        });
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: Tick) {
        cx.set_timer(Tick, N::TICK);
        // A call that failed at once would let a task that tries again run for ever.
        self.step(cx, |this| this.unreachable.iter().for_each(|peer| this.io.fail_calls(*peer)));
    }

    fn on_disconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        self.unreachable.insert(peer);
        self.step(cx, |this| this.io.fail_calls(peer));
    }

    fn on_reconnect(&mut self, cx: &mut Context<Self>, peer: NodeId) {
        self.unreachable.remove(&peer);
        // The calls since the last tick, or since a restart, may be lost, too.
        self.step(cx, |this| this.io.fail_calls(peer));
    }

    fn syncs_in_background(&self) -> bool {
        true
    }

    fn on_synced(&mut self, cx: &mut Context<Self>) {
        self.step(cx, |this| this.io.end_syncs());
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let _context = self.runtime.enter();
        self.node().inspect(|node| node.show_shapes(shapes));
    }

    fn open_work(&self) -> Vec<String> {
        let _context = self.runtime.enter();
        self.node().map(N::open_work).unwrap_or_default()
    }
}

impl<N: AsyncNode> Debug for Async<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Async").field("role", &self.role).finish_non_exhaustive()
    }
}
